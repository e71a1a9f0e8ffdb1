using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Admin.Domains.Certificates;

/// <summary>Shows the state of the certificates from the ACME CA, and requests renewals.</summary>
/// <param name="accounts">Null if ACME is off.</param>
internal sealed class CertificateOperations(
    CallerDirectory lookup, CertificateStore store, TimeProvider time, AcmeAccountStore? accounts = null)
{
    /// <summary>All tenants share the CA's limits, so none may use them up by forcing renewals.</summary>
    public static readonly TimeSpan TenantRenewalInterval = TimeSpan.FromDays(1);

    private static readonly CertificatesView Off = new(IsEnabled: false, null, [], null);

    /// <param name="name">Selects one certificate by its domain or by one of its names.</param>
    /// <param name="onlyStuck">Lists only certificates that are missing or expired, or that have a problem.</param>
    public async Task<Outcome<CertificatesView>> ListAsync(
        Caller caller, string? name, bool onlyStuck, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadTenant) ?? page.Fault) is { } denied)
        {
            return denied;
        }

        if (!TryParseAfter(page.After, out var after))
        {
            return PageRequest.InvalidAfter;
        }

        var named = name is null ? null : await FindAsync(caller, name, cancellationToken);
        if (named is [])
        {
            return NotFound(name!);
        }

        if (accounts is null)
        {
            return Off;
        }

        var now = time.GetUtcNow();
        var states = new CertificateStates(await accounts.FindAsync(cancellationToken), now);
        var rows = named is not null ? [.. named.Select(static one => one.Row)] : await store.ListAsync(
            new(caller.Tenant, onlyStuck ? now : null), after, page.RowsToRead, cancellationToken);
        var found = page.Of(
            rows, states.View, static last => FormattableString.Invariant($"{last.Id.Subject}/{last.Id.Domain}"));
        return new CertificatesView(IsEnabled: true, states.Paused, found.Items, found.Next);
    }

    /// <summary>
    /// Has DNS checked and a new certificate ordered now. For a tenant, the pace and a pause of all orders still apply,
    /// because they protect the other tenants.
    /// </summary>
    public async Task<Refusal?> RenewAsync(Caller caller, string name, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        var found = await FindAsync(caller, name, cancellationToken);
        if (found is not [var (row, tenant), ..])
        {
            return NotFound(name);
        }

        if (accounts is null)
        {
            return Refusal.Conflict("ACME is off", "Set Acme.DirectoryUrl and restart the node to get certificates.");
        }

        var now = time.GetUtcNow();
        var hasFailed = row.Progress.Problem is not null
            || row.Progress.Names?.Any(static one => one.Failures > 0) == true;
        if (!caller.May(Permission.ChangeHost)
            && row.Progress.LastOrder + (hasFailed ? TimeSpan.FromHours(1) : TenantRenewalInterval) is { } next
            && next > now)
        {
            return Refusal.Conflict(
                "The certificate was ordered recently",
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"The CA limits orders, so you can request the next one for {row.Id.Subject} at {next:u}. New "
                    + $"names and failed orders are tried automatically."));
        }

        using var audit = caller.Audit("certificate.renew", tenant, row.Id.Subject);
        var isHost = caller.May(Permission.ChangeHost);
        if (isHost && (await accounts.FindAsync(cancellationToken)).Pause.Until > now)
        {
            _ = await accounts.ChangePauseAsync(
                static pause => pause with
                {
                    PausedUntil = DateTimeOffset.UnixEpoch, HeldUntil = DateTimeOffset.UnixEpoch,
                },
                cancellationToken);
        }

        foreach (var one in found)
        {
            _ = await store.RequestAsync(one.Row.Id, isPaced: !isHost, now, cancellationToken);
        }

        return null;
    }

    /// <summary>
    /// Returns the state of a domain's names for the DNS check, or null if ACME is off. Names that did not point here
    /// are checked again, because the administrator may just have published them.
    /// </summary>
    internal async Task<IReadOnlyList<CertificateNameView>?> RecheckAsync(
        DomainRecord domain, CancellationToken cancellationToken)
    {
        if (accounts is null)
        {
            return null;
        }

        var (row, now) = (await RowAsync(domain, cancellationToken), time.GetUtcNow());
        if (row.Progress.Names?.Any(
            static name => name.Check is NameCheck.NoAddress or NameCheck.Elsewhere or NameCheck.Unknown) == true)
        {
            _ = await store.RecheckAsync(row.Id, now, cancellationToken);
        }

        return [.. new CertificateStates(await accounts.FindAsync(cancellationToken), now).Of(row)];
    }

    private static Refusal NotFound(string name) => Refusal.NotFound("domain or host name", name);

    private static bool TryParseAfter(string? text, out CertificateId? after)
    {
        after = text?.Split('/') is [var subject, var number] && !subject.Any(char.IsControl)
            && long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var domain)
            ? new(domain, subject)
            : null;
        return text is null || after is not null;
    }

    /// <summary>Finds two certificates if the host's name is also a hosted domain.</summary>
    private async Task<List<Found>> FindAsync(Caller caller, string name, CancellationToken cancellationToken)
    {
        List<Found> found = [];
        name = DomainName.Fold(name.Trim().TrimEnd('.'));
        if (MailAddressText.DomainFault(name) is not null)
        {
            return found;
        }

        if (await lookup.FindDomainAsync(caller, name, cancellationToken) is { } domain)
        {
            found.Add(new(await RowAsync(domain, cancellationToken), domain.Tenant));
        }

        if (caller.Tenant is null
            && await store.FindAsync(new(0, DomainName.ToAscii(name)), cancellationToken) is { } host)
        {
            found.Add(new(host, null));
        }

        if (found.Count == 0 && name.Split('.', 2) is [var label, var rest]
            && CertificateId.DomainLabels.Contains(label)
            && await lookup.FindDomainAsync(caller, rest, cancellationToken) is { } parent)
        {
            found.Add(new(await RowAsync(parent, cancellationToken), parent.Tenant));
        }

        return found;
    }

    /// <summary>The row of a new domain is added in the background, so it may not exist yet.</summary>
    private async Task<CertificateRow> RowAsync(DomainRecord domain, CancellationToken cancellationToken)
    {
        var id = new CertificateId(domain.Id.Value, DomainName.ToAscii(DomainName.Fold(domain.Name)));
        return await store.FindAsync(id, cancellationToken) ?? new(id, time.GetUtcNow(), 0, 0, new(), null);
    }

    private sealed record Found(CertificateRow Row, TenantId? Tenant);
}
