using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Terms.Usage;

/// <summary>The routes of <see cref="UsageOperations"/>.</summary>
internal static class UsageEndpoints
{
    public static void Map(RouteGroupBuilder admin)
    {
        admin.Tagged("Tenants").MapGet("/usage",
                ([AsParameters] UsageRequest request, [AsParameters] PageRequest page, Caller caller,
                    UsageOperations usage, CancellationToken cancel) =>
                    usage.ListAsync(caller, request, page, cancel).OkAsync())
            .Describe("listUsage", "Lists users, messages, storage and traffic by tenant, domain or user", 404)
            .WithDescription("Storage is the current total. Traffic is counted per calendar month.");
        admin.Tagged("Tenants").MapGet("/usage/days",
                ([AsParameters] UsageDayRequest request, [AsParameters] PageRequest page, Caller caller,
                    UsageDayOperations usage, CancellationToken cancel) =>
                    usage.ListAsync(caller, request, page, cancel).OkAsync())
            .Describe("listUsageDays", "Lists the usage of present and removed tenants by day", 404)
            .WithDescription("Users, domains and storage are the highest of the day's hourly samples.");
    }
}
