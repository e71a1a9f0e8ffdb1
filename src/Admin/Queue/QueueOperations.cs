using System.Collections.Immutable;
using System.ComponentModel;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using Microsoft.AspNetCore.Http.HttpResults;

namespace MailCluster.Frontend.Admin;

/// <summary>Whose held messages are meant: bound from the query.</summary>
internal readonly record struct HeldRequest(
    [property: Description("Who logged in to send them; absent: everybody's")] string? User,
    [property: Description("The sender is told that nobody tries any more; absent: he hears nothing")] bool? Return);

/// <summary>Holding, letting go and dropping what waits, and why it does.</summary>
internal static class QueueOperations
{
    public const SpoolMarks Held = SpoolMarks.HeldByLimit | SpoolMarks.HeldByOperator;

    private const int PageRows = 500;

    public static void Map(RouteGroupBuilder admin, string tag)
    {
        admin.MapGet("/queue/{id}/why", WhyAsync).WithTags(tag).WithName("explainQueued")
            .WithSummary("Why it is still here").ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPost("/queue/{id}/hold", HoldAsync).WithTags(tag).WithName("holdQueued")
            .WithSummary("Keeps one that is for another host from being sent")
            .ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPost("/queue/{id}/release", ReleaseAsync).WithTags(tag).WithName("releaseQueued")
            .WithSummary("Lets one go that is held").ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPost("/queue/{id}/remove", RemoveAsync).WithTags(tag).WithName("removeQueued")
            .WithSummary("Drops one of them").ProducesProblem(StatusCodes.Status404NotFound);
        admin.MapPost("/queue/release", ReleaseAllAsync).WithTags(tag).WithName("releaseQueue")
            .WithSummary("Lets all go that are held").AddEndpointFilter(Only("user", "return"));
        admin.MapPost("/queue/remove", RemoveAllAsync).WithTags(tag).WithName("removeQueue")
            .WithSummary("Drops all that are held").AddEndpointFilter(Only("user", "return"));
    }

    /// <summary>A filter that is unknown or empty is refused: without it the change would be made to all.</summary>
    public static Func<EndpointFilterInvocationContext, EndpointFilterDelegate, ValueTask<object?>> Only(
        params string[] names) => (context, next) => context.HttpContext.Request.Query.Any(parameter =>
            !names.Contains(parameter.Key, StringComparer.OrdinalIgnoreCase)
            || parameter.Value is not [{ Length: > 0 }])
        ? new(AdminProblem.Invalid("The query", "A parameter is empty, repeated, or not one that this change takes."))
        : next(context);

    private static async Task<Results<Ok<QueueReasonView>, ProblemHttpResult>> WhyAsync(
        string id, ISpoolStore spool, QueueTroubles troubles, OutboundOptions options, TimeProvider time,
        CancellationToken cancellationToken)
    {
        if (await QueueEndpoints.RowAsync(id, spool, cancellationToken) is not { } row)
        {
            return AdminProblem.NotFound("queued message", id);
        }

        var trouble = (await troubles.FindAsync([row], cancellationToken)).GetValueOrDefault(row.Id.Value);
        return TypedResults.Ok(new QueueReasonView(QueueReason.Of(row, trouble, options.IsOn, time.GetUtcNow())));
    }

    private static Task<Results<Ok<QueueChangeView>, ProblemHttpResult>> HoldAsync(
        string id, ISpoolStore spool, QueueWrites writes, CancellationToken cancellationToken) =>
        ChangeAsync(id, spool, isHeld: false, writes.HoldAsync, cancellationToken);

    private static Task<Results<Ok<QueueChangeView>, ProblemHttpResult>> ReleaseAsync(
        string id, ISpoolStore spool, QueueWrites writes, CancellationToken cancellationToken) =>
        ChangeAsync(id, spool, isHeld: true, writes.ReleaseAsync, cancellationToken);

    private static async Task<Results<Ok<QueueChangeView>, ProblemHttpResult>> ChangeAsync(
        string id, ISpoolStore spool, bool isHeld, Func<ImmutableArray<SpoolRow>, Task> change,
        CancellationToken cancellationToken)
    {
        if (await QueueEndpoints.RowAsync(id, spool, cancellationToken) is not { } row)
        {
            return AdminProblem.NotFound("queued message", id);
        }

        if (row.Remote is not { } remote)
        {
            return AdminProblem.Invalid("\"id\"", "It is for a mailbox of ours; only mail for other hosts is held.");
        }

        if (remote.IsHeld != isHeld)
        {
            return TypedResults.Ok(new QueueChangeView(0));
        }

        await change([row]);
        return TypedResults.Ok(new QueueChangeView(1));
    }

    private static async Task<Results<Ok<QueueChangeView>, ProblemHttpResult>> RemoveAsync(
        string id, [AsParameters] HeldRequest request, ISpoolStore spool, QueueWrites writes,
        CancellationToken cancellationToken)
    {
        if (await QueueEndpoints.RowAsync(id, spool, cancellationToken) is not { } row)
        {
            return AdminProblem.NotFound("queued message", id);
        }

        await writes.RemoveAsync([row], request.Return ?? false);
        return TypedResults.Ok(new QueueChangeView(1));
    }

    private static async Task<Ok<QueueChangeView>> ReleaseAllAsync(
        [AsParameters] HeldRequest request, IOutboundStore outbound, QueueWrites writes,
        CancellationToken cancellationToken) =>
        TypedResults.Ok(new QueueChangeView(
            await EachHeldAsync(request.User, outbound, writes.ReleaseAsync, cancellationToken)));

    private static async Task<Ok<QueueChangeView>> RemoveAllAsync(
        [AsParameters] HeldRequest request, IOutboundStore outbound, QueueWrites writes,
        CancellationToken cancellationToken) =>
        TypedResults.Ok(new QueueChangeView(await EachHeldAsync(
            request.User, outbound, rows => writes.RemoveAsync(rows, request.Return ?? false), cancellationToken)));

    private static async Task<long> EachHeldAsync(
        string? user, IOutboundStore outbound, Func<ImmutableArray<SpoolRow>, Task> change,
        CancellationToken cancellationToken)
    {
        var changed = 0L;
        ImmutableArray<SpoolRow> rows;
        var after = default(SpoolId);
        do
        {
            rows = await outbound.ListMarkedAsync(
                Held, user, after, PageRows, cancellationToken);
            if (!rows.IsEmpty)
            {
                await change(rows);
                changed += rows.Length;
                after = rows[^1].Id;
            }
        }
        while (rows.Length == PageRows);
        return changed;
    }
}
