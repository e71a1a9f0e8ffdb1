using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Usage;

internal sealed class UsageOperations(
    CallerDirectory lookup, ITenantStore tenants, DailyUsageStore days, MailTrace trace, TimeProvider time)
{
    public async Task<Outcome<Page<UsageView>>> ListAsync(
        Caller caller, UsageRequest request, PageRequest page, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadTenant) is { } denied)
        {
            return denied;
        }

        if (page.Fault is { } fault)
        {
            return fault;
        }

        var month = time.GetUtcNow();
        if (request.Month is { } text && !DateTimeOffset.TryParseExact(
            text, "yyyy-MM", CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out month))
        {
            return Refusal.Invalid("\"month\"", "Use a year and a month, such as 2026-12.");
        }

        var scope = await ScopeAsync(caller, request, cancellationToken);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        var suffix = scope.Value is UsageScope.UsersOf users ? $"@{users.Domain}" : "";
        await trace.FlushAsync(cancellationToken);
        var rows = await tenants.ListUsageAsync(
            scope.Value, page.After, (month.Year * 100) + month.Month, page.RowsToRead, cancellationToken);
        var (first, now) = (new DateOnly(month.Year, month.Month, 1), time.GetUtcNow());
        var recorded = scope.Value is not UsageScope.Tenants || first >= new DateOnly(now.Year, now.Month, 1) ? []
            : await days.FindLastAsync(rows.Select(static row => row.Name), first, cancellationToken);
        return page.Of(rows, row => View(row, suffix, recorded.GetValueOrDefault(row.Name)), row => row.Name);
    }

    private static UsageView View(UsageRow row, string suffix, UsageDay? day) => new(
        row.Name + suffix, row.Users, row.Messages, row.Octets, row.Traffic.Received, row.Traffic.ReceivedOctets,
        row.Traffic.Fetched, row.Traffic.FetchedOctets)
    {
        RecordedUsers = day?.Users,
        RecordedMessages = day?.Messages,
        RecordedOctets = day?.Octets,
    };

    private async Task<Outcome<UsageScope>> ScopeAsync(
        Caller caller, UsageRequest request, CancellationToken cancellationToken)
    {
        if (request.Domain is { } domain)
        {
            return await lookup.FindDomainAsync(caller, domain, cancellationToken) is { } found
                ? new UsageScope.UsersOf(found.Name) : Refusal.NotFound("domain", domain);
        }

        var scope = await lookup.FindScopeAsync(caller, request.Tenant, cancellationToken);
        return scope.IsRefused ? scope.Refusal
            : scope.Value.Name is { } tenant ? new UsageScope.DomainsOf(tenant)
            : new UsageScope.Tenants();
    }
}
