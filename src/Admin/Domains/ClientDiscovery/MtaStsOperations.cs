using MailCluster.Admin.Operations;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.ClientDiscovery;

/// <summary>Manages the mode of the MTA-STS policy that the host serves for a domain (RFC 8461 §5).</summary>
internal sealed class MtaStsOperations(
    CallerDirectory lookup, DomainSettingStore settings, PublicEndpoints endpoints, DomainRecords records)
{
    public Task<Outcome<MtaStsView>> GetAsync(
        Caller caller, string domain, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ReadTenant, domain, cancellationToken).RunAsync<MtaStsView>(async owned =>
            View((await settings.FindAsync(owned.Name, cancellationToken)).MtaStsMode));

    public async Task<Outcome<MtaStsView>> SetAsync(
        Caller caller, string domain, MtaStsRequest request, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        var mode = request.Mode?.ToLowerInvariant();
        if (mode is not (null or "testing" or "enforce" or "none"))
        {
            return Refusal.Invalid("The mode", "Use testing, enforce or none.");
        }

        if (await lookup.FindDomainAsync(caller, domain, cancellationToken) is not { } owned)
        {
            return Refusal.NotFound("domain", domain);
        }

        if (mode == "enforce")
        {
            var refusal = await CheckExchangersAsync(owned.Name, cancellationToken);
            if (refusal is not null)
            {
                return refusal;
            }
        }

        var old = await settings.FindAsync(owned.Name, cancellationToken);
        using var audit = caller.Audit("domain.mta-sts", owned).Set("mode", old.MtaStsMode, mode);
        await settings.SetMtaStsAsync(owned.Id, mode, cancellationToken);
        return View(mode);
    }

    /// <summary>Senders cache an enforced policy, so a wrong one blocks mail even after it is corrected.</summary>
    private async Task<Refusal?> CheckExchangersAsync(string domain, CancellationToken cancellationToken)
    {
        var (unlisted, isKnown) = await records.FindUnlistedExchangerAsync(
            DomainName.ToAscii(domain), endpoints.Exchangers, cancellationToken);
        if (unlisted is not null)
        {
            return Refusal.Conflict(
                "The policy would block mail",
                $"{domain} has the MX host {unlisted}, but the policy allows only "
                + $"{string.Join(", ", endpoints.Exchangers)}. Change the MX record first.");
        }

        if (!isKnown)
        {
            return Refusal.Conflict(
                "The policy cannot be checked",
                $"The DNS lookup of the MX records of {domain} failed, so the policy might block mail. Try again.");
        }

        return null;
    }

    private MtaStsView View(string? chosenMode)
    {
        var hosted = endpoints.StsPolicyOf(chosenMode);
        return new(
            hosted.Policy.Mode.ToString().ToLowerInvariant(), chosenMode is null, hosted.Text,
            $"v=STSv1; id={hosted.Id}", endpoints.WebHostName is not null);
    }
}
