using System.ComponentModel;
using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Frontend.Admin;

/// <summary>Whose use is asked for: bound from the query; neither: a row for each tenant.</summary>
internal readonly record struct UsageRequest(
    [property: Description("A row for each domain of this customer")] string? Tenant,
    [property: Description("A row for each user of this domain")] string? Domain,
    [property: Description("Whose traffic is meant, such as 2026-12, in UTC; absent: the present one")] string? Month);

internal static class UsageEndpoints
{
    public static void Map(RouteGroupBuilder admin) =>
        admin.MapGet("/usage", ListAsync).WithTags("Tenants").WithName("listUsage")
            .WithSummary("Users, messages, octets and traffic, by tenant, domain or user")
            .WithDescription("Messages are counted one by one: some million a second.")
            .ProducesProblem(StatusCodes.Status404NotFound);

    private static async Task<Results<Ok<Page<UsageView>>, ProblemHttpResult>> ListAsync(
        [AsParameters] UsageRequest request, [AsParameters] PageRequest page, ITenantStore tenants,
        IDirectoryStore directory, MailTrace trace, TimeProvider time, CancellationToken cancellationToken)
    {
        if (page.Fault is { } fault)
        {
            return fault;
        }

        var month = time.GetUtcNow();
        if (request.Month is { } text && !DateTimeOffset.TryParseExact(
            text, "yyyy-MM", CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out month))
        {
            return AdminProblem.Invalid("\"month\"", "It is a year and a month, such as 2026-12.");
        }

        UsageScope scope;
        var suffix = "";
        if (request.Domain is { } domain)
        {
            if (await directory.FindDomainAsync(domain, cancellationToken) is not { } found)
            {
                return AdminProblem.NotFound("domain", domain);
            }

            (scope, suffix) = (new UsageScope.UsersOf(found.Name), $"@{found.Name}");
        }
        else if (request.Tenant is { } tenant)
        {
            if (await tenants.FindAsync(tenant, cancellationToken) is null)
            {
                return AdminProblem.NotFound("tenant", tenant);
            }

            scope = new UsageScope.DomainsOf(tenant);
        }
        else
        {
            scope = new UsageScope.Tenants();
        }

        await trace.FlushAsync(cancellationToken);
        var rows = await tenants.ListUsageAsync(
            scope, page.After, (month.Year * 100) + month.Month, page.Asked, cancellationToken);
        return TypedResults.Ok(page.Of(rows, row => View(row, suffix), row => row.Name));
    }

    private static UsageView View(UsageRow row, string suffix) => new(
        row.Name + suffix, row.Users, row.Messages, row.Octets, row.Traffic.Received, row.Traffic.ReceivedOctets,
        row.Traffic.Fetched, row.Traffic.FetchedOctets);
}
