using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.Certificates;
using MailCluster.Admin.Domains.HostedRouting;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Outbound.Dkim;
using MailCluster.Frontend.Admin;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.DnsRecords;

/// <summary>Manages the DKIM keys of a domain and checks the DNS records that it should publish.</summary>
internal sealed class DomainRecordOperations(
    CallerDirectory lookup, ISigningKeyStore store, ExpectedRecords expected, DkimKeyring keyring,
    DomainSettingStore settings, CertificateOperations certificates, MxMonitor monitor, DomainRouter router)
{
    /// <summary>
    /// Compares the domain's DNS records with the expected ones. It also creates the domain's first DKIM keys, and
    /// activates every key whose record is published, if the caller may change the domain.
    /// </summary>
    public Task<Outcome<DomainRecordsView>> CheckAsync(
        Caller caller, string domain, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ReadTenant, domain, cancellationToken)
        .RunAsync(owned => CheckRecordsAsync(caller, owned, cancellationToken));

    public Task<Outcome<SigningKeysView>> ListKeysAsync(
        Caller caller, string domain, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ReadTenant, domain, cancellationToken).RunAsync<SigningKeysView>(async owned =>
            await keyring.ViewAsync(owned, cancellationToken));

    public Task<Outcome<SigningKeysView>> AddKeysAsync(
        Caller caller, string domain, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ChangeTenant, domain, cancellationToken)
        .RunAsync<SigningKeysView>(async owned =>
        {
            var name = DomainName.ToAscii(domain);
            var chosen = await settings.FindAsync(owned.Name, cancellationToken);
            var change = await keyring.AddAsync(
                caller, owned, DkimKeyring.Algorithms.Where(chosen.Allows), cancellationToken);
            if (await keyring.ExplainAsync(change, name, cancellationToken) is { } refusal)
            {
                return refusal;
            }

            return await keyring.ViewAsync(owned, cancellationToken);
        });

    public async Task<Refusal?> RemoveKeyAsync(
        Caller caller, string domain, string selector, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        var owned = await lookup.FindDomainAsync(caller, domain, cancellationToken);
        using var audit = caller.Audit("dkim.remove", owned?.Tenant, domain).Set("selector", selector, null);
        if (!caller.IsHost && owned is null)
        {
            return Refusal.NotFound("key", selector);
        }

        var change = await store.RemoveAsync(DomainName.ToAscii(domain), selector, cancellationToken);
        return change == DirectoryChange.Done ? null : Refusal.NotFound("key", selector);
    }

    /// <summary>Creates one key of each algorithm, because not all receivers support Ed25519 (RFC 8463).</summary>
    /// <param name="domain">The name in A-labels.</param>
    public static async Task<DirectoryChange> MakeKeysAsync(
        string domain, ISigningKeyStore store, TimeProvider time, CancellationToken cancellationToken)
    {
        foreach (var algorithm in DkimKeyring.Algorithms)
        {
            var change = await store.AddAsync(
                SigningKeys.Make(domain, algorithm, time.GetUtcNow()), cancellationToken);
            if (change != DirectoryChange.Done)
            {
                return change;
            }
        }

        return DirectoryChange.Done;
    }

    private static DomainRecordView View(PublishedRecord record) =>
        new(record.Name, record.Type, record.Wanted, record.Found, record.State.ToString().ToLowerInvariant(),
            record.Why)
        {
            Purpose = record.Purpose(), Optional = record.IsOptional(),
        };

    private async Task<Outcome<DomainRecordsView>> CheckRecordsAsync(
        Caller caller, DomainRecord owned, CancellationToken cancellationToken)
    {
        var mayChange = caller.May(Permission.ChangeTenant);
        if (mayChange)
        {
            await keyring.AddMissingAsync(caller, owned, cancellationToken);
        }

        var found = await expected.CheckAsync(owned, cancellationToken);
        if (mayChange)
        {
            _ = await keyring.ActivatePublishedAsync(caller, owned, found, cancellationToken);
        }

        await router.RefreshAsync([owned.Name], cancellationToken);
        await monitor.CheckAsync([new(owned.Id, owned.Name)], MxMonitor.CheckTimeout, cancellationToken);
        return new DomainRecordsView([.. found.Select(View)])
        {
            Zone = ZoneRecords.ToZoneFile(found),
            RoutingWarnings = await router.AdviseAsync(owned.Name, cancellationToken),
            Certificates = await certificates.RecheckAsync(owned, cancellationToken),
        };
    }
}
