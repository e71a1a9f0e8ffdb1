using MailCluster.Admin.Domains.DnsRecords;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Admin.Domains.DomainSetups;

/// <summary>Lists the domains whose setup is not finished, each with its next step.</summary>
internal sealed class StuckDomainOperations(
    CallerDirectory lookup, DomainClaimStore claims, DomainSetupStore setups, MxMonitor monitor)
{
    /// <summary>A page reads at least this many domains to find those at one step, and then ends.</summary>
    private const int ScannedRows = 500;

    /// <summary>A page looks up the MX of this many domains that have received mail, and so may be finished.</summary>
    private const int LookupsMax = 20;

    /// <param name="step">Null for all steps.</param>
    public async Task<Outcome<Page<StuckDomainView>>> ListAsync(
        Caller caller, string? tenant, string? step, PageRequest page, CancellationToken cancel)
    {
        if ((caller.Require(Permission.ReadTenant) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        var scope = await lookup.FindScopeAsync(caller, tenant, cancel);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        if (step is not null && !SetupSteps.All.Contains(step))
        {
            return Refusal.Invalid("The step", $"Use {SetupSteps.Forms}.");
        }

        var after = page.After is null ? new StuckPosition(null, null) : StuckPosition.Parse(page.After);
        if (after is null)
        {
            return PageRequest.InvalidAfter;
        }

        List<Row> rows = [];
        if (after.Domain is null && step is null or SetupSteps.Proof)
        {
            var pending = await claims.ListNewestAsync(scope.Value.Id, after.Claim, page.RowsToRead, cancel);
            rows.AddRange(pending.Select(static claim => new Row(
                new(claim.Name, claim.TenantName, SetupSteps.Proof, claim.Created), StuckPosition.After(claim))));
        }

        string? next = null;
        if (rows.Count <= page.Rows && step != SetupSteps.Proof)
        {
            var limit = Math.Max(page.RowsToRead, step is null ? PageRequest.DefaultRows : ScannedRows);
            var active = await ReadActiveAsync(scope.Value.Id, after, limit, cancel);
            rows.AddRange(active.Where(setup => IsStuckAt(setup, step)).Select(RowOf));
            next = active.Length == limit ? StuckPosition.After(active[^1]) : null;
        }

        return new Page<StuckDomainView>(
            [.. rows.Take(page.Rows).Select(static row => row.View)],
            rows.Count > page.Rows ? rows[page.Rows - 1].Position : next);
    }

    private static bool IsStuckAt(DomainSetup setup, string? step)
    {
        var next = SetupSteps.NextOf(setup);
        return setup.TenantLock != HostLock.Terminated && next != SetupSteps.Finished && next == (step ?? next);
    }

    private static Row RowOf(DomainSetup setup) =>
        new(new(setup.Name, setup.TenantName, SetupSteps.NextOf(setup), setup.Added), StuckPosition.After(setup));

    private async Task<DomainSetup[]> ReadActiveAsync(
        TenantId? tenant, StuckPosition after, int limit, CancellationToken cancel)
    {
        var rows = await setups.ListAsync(tenant, after.Domain, limit, cancel);
        var doubtful = rows.Where(static row => SetupSteps.HasArrived(row) && !row.IsMxRight).Take(LookupsMax).ToList();
        if (doubtful.Count == 0)
        {
            return [.. rows];
        }

        var stored = await monitor.States.FindAsync(doubtful.Select(static row => row.Name), cancel);
        var found = await monitor.CheckAsync(stored, MxMonitor.ListTimeout, cancel);
        var right = found.Where(static mx => mx.State == "right").Select(static mx => mx.Domain).ToHashSet();
        return [.. rows.Select(row => row with { IsMxRight = row.IsMxRight || right.Contains(row.Domain) })];
    }

    private sealed record Row(StuckDomainView View, string Position);
}
