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

        if (MonthOf(request.Month) is not { } month)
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
        var monthNumber = (month.Year * 100) + month.Month;
        var rows = await tenants.ListUsageAsync(
            scope.Value, page.After, monthNumber, page.RowsToRead, cancellationToken);

        var firstDay = FirstDayOf(month);
        var isPastMonth = firstDay < FirstDayOf(time.GetUtcNow());
        Dictionary<string, UsageDay> recorded = [];
        if (scope.Value is UsageScope.Tenants && isPastMonth)
        {
            recorded = await days.FindLastAsync(rows.Select(static row => row.Name), firstDay, cancellationToken);
        }

        return page.Of(rows, row => View(row, suffix, recorded.GetValueOrDefault(row.Name)), row => row.Name);
    }

    private static DateOnly FirstDayOf(DateTimeOffset month) => new(month.Year, month.Month, 1);

    private static UsageView View(UsageRow row, string suffix, UsageDay? day) => new(
        row.Name + suffix, row.Users, row.Messages, row.Octets, row.Traffic.Received, row.Traffic.ReceivedOctets,
        row.Traffic.Fetched, row.Traffic.FetchedOctets)
    {
        RecordedUsers = day?.Users,
        RecordedMessages = day?.Messages,
        RecordedOctets = day?.Octets,
    };

    /// <summary>Returns the current month if there is no text, and null if the text is invalid.</summary>
    private DateTimeOffset? MonthOf(string? text)
    {
        if (text is null)
        {
            return time.GetUtcNow();
        }

        var isValid = DateTimeOffset.TryParseExact(
            text, "yyyy-MM", CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var month);
        return isValid ? month : null;
    }

    private async Task<Outcome<UsageScope>> ScopeAsync(
        Caller caller, UsageRequest request, CancellationToken cancellationToken)
    {
        if (request.Domain is { } domain)
        {
            if (await lookup.FindDomainAsync(caller, domain, cancellationToken) is not { } found)
            {
                return Refusal.NotFound("domain", domain);
            }

            return new UsageScope.UsersOf(found.Name);
        }

        var scope = await lookup.FindScopeAsync(caller, request.Tenant, cancellationToken);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        if (scope.Value.Name is { } tenant)
        {
            return new UsageScope.DomainsOf(tenant);
        }

        return new UsageScope.Tenants();
    }
}
