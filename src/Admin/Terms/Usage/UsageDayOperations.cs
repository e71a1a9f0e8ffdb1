using System.ComponentModel;
using System.Globalization;
using MailCluster.Actors.Diagnosis;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Plans;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Usage;

internal readonly record struct UsageDayRequest(
    [property: Description("Lists only the tenant that has this name now")] string? Tenant,
    [property: Description("Lists only the tenant with this permanent id, even if it was removed")] string? TenantId,
    [property: Description("The first day, such as 2026-12-01 (UTC). Default: the first of the last day's month")]
    string? From,
    [property: Description("The last day. Default: today")] string? To);

internal sealed record UsageDayView(
    DateOnly Day,
    [property: Description("The tenant's permanent id")] string TenantId,
    [property: Description("The tenant's name on that day")] string Tenant,
    [property: Description("The tenant's plan at the day's last sample")] string? Plan,
    long Users,
    [property: Description("The users by their own plan, else the tenant's, else none")]
    IReadOnlyDictionary<string, long> UsersByPlan,
    long Domains,
    long Messages,
    long Octets,
    [property: Description("Recipients that other servers have accepted, including forwarded mail")] long Sent)
{
    public string DayText() => Day.ToString("O", CultureInfo.InvariantCulture);

    public string PlansText() => string.Join(' ', UsersByPlan.Select(static one => $"{one.Key}={one.Value}"));
}

/// <summary>Lists what <see cref="DailyUsage"/> has recorded.</summary>
internal sealed class UsageDayOperations(
    CallerDirectory lookup, DailyUsageStore store, DailyUsage usage, SentRecorder sent)
{
    public async Task<Outcome<Page<UsageDayView>>> ListAsync(
        Caller caller, UsageDayRequest request, PageRequest page, CancellationToken cancel)
    {
        if (caller.Require(Permission.ReadTenant) is { } denied)
        {
            return denied;
        }

        if (page.Fault is { } fault)
        {
            return fault;
        }

        var parsed = Parse(request, page);
        if (parsed.Value is not { } query)
        {
            return parsed.Refusal!;
        }

        var scope = await lookup.FindScopeAsync(caller, request.Tenant, cancel);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        if (scope.Value.Name is { } name)
        {
            var tenant = await lookup.FindTenantAsync(caller, name, cancel);
            var asksForOtherId = query.PermanentId is not null && query.PermanentId != tenant?.PermanentId;
            if (tenant is null || asksForOtherId)
            {
                return Refusal.NotFound("tenant", request.TenantId ?? name);
            }

            query = query with { PermanentId = tenant.PermanentId, Reader = caller.Tenant };
        }

        await sent.FlushAsync();
        var rows = await store.ListAsync(query, page.RowsToRead, cancel);
        return page.Of(rows, View, static row => $"{row.Day.DayNumber}/{row.PermanentId}");
    }

    private static Refusal InvalidPeriod() =>
        Refusal.Invalid("The period", "Use days such as 2026-12-01. The first must not be after the last.");

    private static DateOnly? DayOf(string? text, DateOnly preset)
    {
        if (text is null)
        {
            return preset;
        }

        var isValid = DateOnly.TryParseExact(text, "O", CultureInfo.InvariantCulture, DateTimeStyles.None, out var day);
        return isValid ? day : null;
    }

    private static long? NumberOf(string? text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static UsageDayView View(UsageDay row)
    {
        var plans = new SortedDictionary<string, long>(row.UserPlans, StringComparer.Ordinal);
        var usersWithoutOwnPlan = row.Users - plans.Values.Sum();
        if (usersWithoutOwnPlan > 0)
        {
            var tenantPlan = row.Plan ?? PlanText.None;
            plans[tenantPlan] = plans.GetValueOrDefault(tenantPlan) + usersWithoutOwnPlan;
        }

        return new(
            row.Day, IdentityRules.Text(row.PermanentId), row.Name, row.Plan, row.Users, plans, row.Domains,
            row.Messages, row.Octets, row.Sent);
    }

    private Outcome<UsageDayQuery> Parse(UsageDayRequest request, PageRequest page)
    {
        if (DayOf(request.To, usage.Today) is not { } last)
        {
            return InvalidPeriod();
        }

        var startOfMonth = new DateOnly(last.Year, last.Month, 1);
        if (DayOf(request.From, startOfMonth) is not { } first || first > last)
        {
            return InvalidPeriod();
        }

        var tenantId = NumberOf(request.TenantId);
        if (request.TenantId is not null && tenantId is null)
        {
            return Refusal.Invalid("\"tenantId\"", "Use the \"id\" of a tenant.");
        }

        var after = page.After ?? $"{first.DayNumber}/0";
        var numbers = Array.ConvertAll(after.Split('/'), NumberOf);
        if (numbers is not [{ } day, { } id])
        {
            return PageRequest.InvalidAfter;
        }

        return new UsageDayQuery((day, id), last, tenantId, Reader: null);
    }
}
