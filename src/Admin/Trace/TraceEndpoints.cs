using System.Collections.Immutable;
using System.ComponentModel;
using System.Globalization;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Tracing;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Frontend.Admin;

/// <summary>Which events are asked for: bound from the query; absent: all.</summary>
internal readonly record struct TraceRequest(
    [property: Description("As the 250 and Received: named it")] string? Id,
    [property: Description("Of a sender, recipient or user; a domain: all of it")] string? Address,
    [property: Description("To or from the domains of this customer")] string? Tenant,
    [property: Description("From this time on (RFC 3339)")] DateTimeOffset? Since,
    [property: Description("Before this time (RFC 3339)")] DateTimeOffset? Until,
    [property: Description("A part of it, such as 5.1.1 or unknown")] string? Reason,
    [property: Description("One sort of events, as they are named")] string? Event);

/// <summary>What became of messages and logins, on whatever node.</summary>
internal static class TraceEndpoints
{
    private const string Tag = "Trace";
    private const int DomainsMax = 10_000;
    private const int TopCount = 10;

    private static readonly ImmutableArray<(TraceKind Kind, string Name)> Names =
    [
        (TraceKind.Delivered, "delivered"), (TraceKind.Waiting, "waiting"), (TraceKind.Refused, "refused"),
        (TraceKind.Fetched, "fetched"), (TraceKind.Removed, "removed"), (TraceKind.LoginFailed, "login-failed"),
        (TraceKind.Erased, "erased"), (TraceKind.Sent, "sent"), (TraceKind.Returned, "returned"),
    ];

    public static void Map(RouteGroupBuilder admin)
    {
        admin.MapGet("/trace", ListAsync).WithTags(Tag).WithName("listTrace")
            .WithSummary("What became of messages and logins, the newest first")
            .WithDescription(
                "Of all nodes; what other nodes than the asked one did in the last seconds may be missing. A page may have fewer "
                + "rows than its limit, or none, and a next one: then much was looked at.")
            .ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapGet("/reports/daily", ReportAsync).WithTags(Tag).WithName("getDailyReport")
            .WithSummary("A day in numbers, with the most frequent refusals, senders and users");
    }

    private static async Task<Results<Ok<Page<TraceView>>, ProblemHttpResult>> ListAsync(
        [AsParameters] TraceRequest request, [AsParameters] PageRequest page, TraceSearch trace,
        IDirectoryStore directory, ITenantStore tenants, MailboxQuotas mailboxes, CancellationToken cancellationToken)
    {
        if (page.Fault is { } fault)
        {
            return fault;
        }

        TracePlace? before = null;
        if (page.After is { } after)
        {
            if (!TracePlace.TryParse(after, out var place))
            {
                return AdminProblem.Invalid("\"after\"", "It is the \"next\" of the page before.");
            }

            before = place;
        }

        var (filter, problem) = await FilterAsync(request, directory, tenants, cancellationToken);
        if (problem is not null)
        {
            return problem;
        }

        var found = await trace.FindAsync(filter, before, page.Asked - 1, cancellationToken);
        var views = new List<TraceView>(found.Events.Length);
        foreach (var what in found.Events)
        {
            var mailbox = what.Mailbox == default
                ? null : await mailboxes.FindAsync(what.Mailbox, cancellationToken);
            views.Add(View(what, mailbox?.Address));
        }

        return TypedResults.Ok(new Page<TraceView>(views, found.Next?.ToString()));
    }

    private static async ValueTask<(TraceFilter Filter, ProblemHttpResult? Problem)> FilterAsync(
        TraceRequest request, IDirectoryStore directory, ITenantStore tenants, CancellationToken cancellationToken)
    {
        var filter = new TraceFilter { Since = request.Since, Until = request.Until, Reason = request.Reason };
        if (request.Id is { } id)
        {
            if (!long.TryParse(id, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number)
                || number <= 0)
            {
                return (filter, AdminProblem.Invalid("\"id\"", "It is what stands behind the 250, such as 1A2B."));
            }

            filter = filter with { Message = new BodyId(number) };
        }

        if (request.Event is { } name)
        {
            var kind = Names.FirstOrDefault(one => one.Name.Equals(name, StringComparison.OrdinalIgnoreCase)).Kind;
            if (kind == default)
            {
                return (filter, AdminProblem.Invalid(
                    "\"event\"", $"It is one of {string.Join(", ", Names.Select(one => one.Name))}."));
            }

            filter = filter with { Kind = kind };
        }

        if (request.Address is { } address)
        {
            filter = filter with { Address = address };
            if (MailAddressText.TrySplit(address, out var localPart, out var domain, out _)
                && await directory.FindAccountAsync(localPart, domain, cancellationToken) is { } account)
            {
                filter = filter with { Mailbox = account.Id.Mailbox };
            }
        }

        if (request.Tenant is not { } tenant)
        {
            return (filter, null);
        }

        if (await tenants.FindAsync(tenant, cancellationToken) is not { } found)
        {
            return (filter, AdminProblem.NotFound("tenant", tenant));
        }

        var domains = await tenants.ListDomainsAsync(found.Id, DomainsMax + 1, cancellationToken);
        return domains.Length > DomainsMax
            ? (filter, AdminProblem.Invalid(
                "\"tenant\"", $"{found.Name} has more than {DomainsMax} domains: name one of them as \"address\"."))
            : (filter with { Domains = domains }, null);
    }

    private static async Task<Ok<ReportView>> ReportAsync(
        [Description("Such as 2026-12-18, in UTC; absent: the last 24 hours")] DateOnly? day, TraceSearch trace,
        TimeProvider time, CancellationToken cancellationToken)
    {
        var until = day is { } date
            ? new DateTimeOffset(date.AddDays(1), TimeOnly.MinValue, TimeSpan.Zero) : time.GetUtcNow();
        var since = until.AddDays(-1);
        var (summary, isPartial) = await trace.SummarizeAsync(since, until, cancellationToken);
        return TypedResults.Ok(new ReportView(
            since, until, isPartial, summary.Count(TraceKind.Delivered), summary.OctetsDelivered,
            summary.Count(TraceKind.Waiting), summary.Count(TraceKind.Refused), summary.Count(TraceKind.LoginFailed),
            summary.Count(TraceKind.Fetched), summary.Count(TraceKind.Removed), Views(summary.TopRefusals(TopCount)),
            Views(summary.TopSenders(TopCount)), Views(summary.TopUsers(TopCount))));
    }

    private static TotalView[] Views(ImmutableArray<TraceTotal> totals) =>
        [.. totals.Select(total => new TotalView(total.Name, total.Count, total.Octets))];

    private static TraceView View(in TraceEvent what, string? mailbox)
    {
        var kind = what.Kind;
        var isMail = kind is TraceKind.Delivered or TraceKind.Waiting or TraceKind.Refused;
        return new(
            what.Time,
            Names.FirstOrDefault(one => one.Kind == kind).Name ?? "unknown",
            what.Message == default ? null : what.Message.Value.ToString("X", CultureInfo.InvariantCulture),
            mailbox,
            Given(what.Source),
            isMail ? what.Sender : null,
            Given(what.Recipient),
            Given(what.User),
            what.Octets == 0 ? null : what.Octets,
            Given(what.Reason));
    }

    private static string? Given(string text) => text.Length == 0 ? null : text;
}
