using System.ComponentModel;
using System.Globalization;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Domains.DnsRecords;

internal sealed record MxStateView(
    string Domain,
    [property: Description("missing (there is no MX record) or different (it leads to another host)")] string State,
    DateTimeOffset Checked);

/// <summary>Shows the domains that cannot receive mail.</summary>
internal sealed class MxOperations(CallerDirectory lookup, MxMonitor monitor)
{
    /// <summary>A list looks up this many of the newest domains itself, and as many of those that it shows.</summary>
    private const int LookupsMax = 20;

    /// <summary>Lists the domains whose MX records do not lead to this host, newest first.</summary>
    public async Task<Outcome<Page<MxStateView>>> ListWrongAsync(
        Caller caller, string? tenant, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadTenant) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        var scope = await lookup.FindScopeAsync(caller, tenant, cancellationToken);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        if (!page.TryAfterNumber(out var after))
        {
            return PageRequest.InvalidAfter;
        }

        var of = scope.Value.Id;
        var before = page.After is null ? long.MaxValue : after;
        var newest = await monitor.States.ListAsync(of, onlyWrong: false, before, LookupsMax, cancellationToken);
        var wrong = await monitor.States.ListAsync(of, onlyWrong: true, before, LookupsMax, cancellationToken);
        await monitor.CheckAsync([.. newest.Union(wrong)], MxMonitor.ListTimeout, cancellationToken);
        var rows = await monitor.States.ListAsync(of, onlyWrong: true, before, page.RowsToRead, cancellationToken);
        return page.Of(
            rows, static row => new MxStateView(row.Name, row.State!, row.Checked),
            static row => row.Domain.Value.ToString(CultureInfo.InvariantCulture));
    }

    /// <summary>Returns by name the MX state of a page of domains, or "suspended" if their tenant is.</summary>
    public async Task<Outcome<Dictionary<string, string?>>> FindAsync(
        Caller caller, IEnumerable<string> names, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadTenant) is { } denied)
        {
            return denied;
        }

        var stored = await monitor.States.FindAsync(names, cancellationToken);
        var managed = stored.RemoveAll(row => !caller.Manages(row.Tenant));
        var rows = await monitor.CheckAsync(managed, MxMonitor.ListTimeout, cancellationToken);
        return rows.ToDictionary(static row => row.Name, static row => row.IsTenantSuspended ? "suspended" : row.State);
    }
}
