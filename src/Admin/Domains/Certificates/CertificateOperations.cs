using System.Collections.Immutable;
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

    private static readonly TimeSpan TenantRetryInterval = TimeSpan.FromHours(1);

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

        List<Found>? named = null;
        if (name is not null)
        {
            named = await FindAsync(caller, name, cancellationToken);
            if (named is [])
            {
                return NotFound(name);
            }
        }

        if (accounts is null)
        {
            return Off;
        }

        var now = time.GetUtcNow();
        var states = new CertificateStates(await accounts.FindAsync(cancellationToken), now);
        ImmutableArray<CertificateRow> rows;
        if (named is not null)
        {
            rows = [.. named.Select(static one => one.Row)];
        }
        else
        {
            var filter = new CertificateFilter(caller.Tenant, onlyStuck ? now : null);
            rows = await store.ListAsync(filter, after, page.RowsToRead, cancellationToken);
        }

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
        if (found is [])
        {
            return NotFound(name);
        }

        if (accounts is null)
        {
            return Refusal.Conflict("ACME is off", "Set Acme.DirectoryUrl and restart the node to get certificates.");
        }

        var now = time.GetUtcNow();
        var (row, tenant) = found[0];
        var isHost = caller.May(Permission.ChangeHost);
        if (!isHost && RefuseEarlyOrder(row, now) is { } tooEarly)
        {
            return tooEarly;
        }

        using var audit = caller.Audit("certificate.renew", tenant, row.Id.Subject);
        if (isHost)
        {
            await EndPauseAsync(accounts, now, cancellationToken);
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

        var row = await RowAsync(domain, cancellationToken);
        var now = time.GetUtcNow();
        var needsRecheck = row.Progress.Names?.Any(
            static name => name.Check is NameCheck.NoAddress or NameCheck.Elsewhere or NameCheck.Unknown) == true;
        if (needsRecheck)
        {
            _ = await store.RecheckAsync(row.Id, now, cancellationToken);
        }

        var states = new CertificateStates(await accounts.FindAsync(cancellationToken), now);
        return [.. states.Of(row)];
    }

    private static Refusal NotFound(string name) => Refusal.NotFound("domain or host name", name);

    private static Refusal? RefuseEarlyOrder(CertificateRow row, DateTimeOffset now)
    {
        var hasFailed = row.Progress.Problem is not null
            || row.Progress.Names?.Any(static one => one.Failures > 0) == true;
        var interval = hasFailed ? TenantRetryInterval : TenantRenewalInterval;
        if (row.Progress.LastOrder + interval is not { } next || next <= now)
        {
            return null;
        }

        return Refusal.Conflict(
            "The certificate was ordered recently",
            string.Create(
                CultureInfo.InvariantCulture,
                $"The CA limits orders, so you can request the next one for {row.Id.Subject} at {next:u}. New "
                + $"names and failed orders are tried automatically."));
    }

    private static async Task EndPauseAsync(
        AcmeAccountStore accounts, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var account = await accounts.FindAsync(cancellationToken);
        if (account.Pause.Until > now)
        {
            _ = await accounts.ChangePauseAsync(
                static pause => pause with
                {
                    PausedUntil = DateTimeOffset.UnixEpoch, HeldUntil = DateTimeOffset.UnixEpoch,
                },
                cancellationToken);
        }
    }

    private static bool TryParseAfter(string? text, out CertificateId? after)
    {
        after = null;
        if (text is null)
        {
            return true;
        }

        if (text.Split('/') is not [var subject, var number])
        {
            return false;
        }

        if (subject.Any(char.IsControl)
            || !long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var domain))
        {
            return false;
        }

        after = new(domain, subject);
        return true;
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

        if (caller.Tenant is null)
        {
            var host = await store.FindAsync(new(0, DomainName.ToAscii(name)), cancellationToken);
            if (host is not null)
            {
                found.Add(new(host, null));
            }
        }

        if (found.Count > 0)
        {
            return found;
        }

        if (await FindParentAsync(caller, name, cancellationToken) is { } parent)
        {
            found.Add(new(await RowAsync(parent, cancellationToken), parent.Tenant));
        }

        return found;
    }

    /// <summary>Finds the domain whose certificate covers a name such as mail.example.test.</summary>
    private async Task<DomainRecord?> FindParentAsync(Caller caller, string name, CancellationToken cancellationToken)
    {
        if (name.Split('.', 2) is not [var label, var parent])
        {
            return null;
        }

        if (!CertificateId.DomainLabels.Contains(label))
        {
            return null;
        }

        return await lookup.FindDomainAsync(caller, parent, cancellationToken);
    }

    /// <summary>The row of a new domain is added in the background, so it may not exist yet.</summary>
    private async Task<CertificateRow> RowAsync(DomainRecord domain, CancellationToken cancellationToken)
    {
        var id = new CertificateId(domain.Id.Value, DomainName.ToAscii(DomainName.Fold(domain.Name)));
        return await store.FindAsync(id, cancellationToken) ?? new(id, time.GetUtcNow(), 0, 0, new(), null);
    }

    private sealed record Found(CertificateRow Row, TenantId? Tenant);
}
