using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Bodies;
using MailCluster.Storage.Stores;

namespace MailCluster.Admin.Bodies;

/// <param name="Rate">Bytes of mail per second, or null for the default.</param>
internal sealed record StoreAuditRequest(bool IsQuick, bool DeletesOrphans, long? Rate);

/// <summary>Shows, moves and audits the stored message bodies of all tenants.</summary>
internal sealed class BodyOperations(BodyStorage storage, AuditLog log, TimeProvider time)
{
    public const string ToObjects = "objects";
    public const string ToDatabase = "database";
    public const long RateMin = 64 * 1024;

    private const long DefaultRate = 20 * 1024 * 1024;

    /// <summary>Starts the position of an audit that has checked the rows and is listing the bucket.</summary>
    private const string Listing = "objects:";

    private static readonly Refusal NoObjects =
        Refusal.Conflict("No object store", "Store.Objects is not set on this node.");

    private readonly BodyWalk _walk = new(storage, time);
    private readonly SavedWalks _saved = new(storage.Bodies.Rows.Engine, time);

    public async Task<Outcome<StoreView>> ShowAsync(Caller caller, CancellationToken cancellationToken) =>
        caller.Require(Permission.ReadHost) is { } denied ? denied : new StoreView(
            (storage.Bucket?.Options.Kind ?? ObjectStoreKind.None).ToString().ToLowerInvariant(),
            storage.Bucket?.Options.Location, storage.Bucket?.State.IsWritable == true, storage.Bucket?.State.Problem,
            storage.Settings.SealsAll, await storage.Unmoved.CountAsync(cancellationToken),
            await storage.Bodies.Rows.Engine.ReadAsync(LooseObjects.CountReleasedAsync, cancellationToken),
            storage.Bucket is { State.Problem: null } bucket ? await bucket.Objects.AdviseAsync(cancellationToken)
                : null);

    public async Task<Outcome<StoreStepView>> MoveAsync(
        Caller caller, string? to, WalkPosition position, long? rate, CancellationToken cancellationToken)
    {
        var after = position.After;
        var refusal = caller.Require(Permission.ChangeHost) ?? Check(after, rate) ?? to switch
        {
            ToObjects => await RequireWritableAsync(cancellationToken),
            ToDatabase => null,
            _ => Refusal.Invalid("The direction", $"Set \"to\" to {ToObjects} or {ToDatabase}."),
        };
        if (refusal is not null)
        {
            return refusal;
        }

        await (after is null ? RecordAsync(caller, "store.move", to!, cancellationToken) : Task.CompletedTask);
        return await StepAsync("move", to!, position, RunAsync, cancellationToken);

        async Task<StoreStepView> RunAsync() =>
            ViewOf(await _walk.MoveAsync(to == ToObjects, IdOf(after) ?? 0, rate ?? DefaultRate, cancellationToken));
    }

    public async Task<Outcome<StoreStepView>> AuditAsync(
        Caller caller, WalkPosition position, StoreAuditRequest request, CancellationToken cancellationToken)
    {
        var after = position.After;
        var isListing = storage.Bucket is not null && after?.StartsWith(Listing, StringComparison.Ordinal) == true;
        if ((caller.Require(Permission.ChangeHost) ?? Check(isListing ? null : after, request.Rate)
            ?? (request.DeletesOrphans ? await RequireWritableAsync(cancellationToken) : null)) is { } refusal)
        {
            return refusal;
        }

        return await StepAsync(
            "audit", $"{request.IsQuick} {request.DeletesOrphans}", position, RunAsync, cancellationToken);

        async Task<StoreStepView> RunAsync()
        {
            if (isListing)
            {
                return await ListAsync(caller, after![Listing.Length..], request.DeletesOrphans, cancellationToken);
            }

            var step = ViewOf(await _walk.AuditAsync(
                request.IsQuick, IdOf(after) ?? 0, request.Rate ?? DefaultRate, cancellationToken));
            return step with { Next = step.Next ?? (storage.Bucket is null ? null : Listing) };
        }
    }

    public async Task<Outcome<StoreView>> ClaimAsync(Caller caller, bool isForced, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        if (storage.Bucket is not { Options.ReadOnly: false } bucket)
        {
            return NotWritable();
        }

        try
        {
            using var audit = caller.Audit("store.claim", null, bucket.Options.Location).Set("force", null, isForced);
            if (await bucket.Ownership.ClaimAsync(isForced, cancellationToken) is { } problem)
            {
                return Refusal.Conflict("The bucket was not claimed", problem);
            }
        }
        catch (ObjectStoreException failure)
        {
            return Unavailable(failure);
        }

        await storage.CheckAsync(cancellationToken);
        return await ShowAsync(caller, cancellationToken);
    }

    private static long? IdOf(string? after) =>
        long.TryParse(after, NumberStyles.None, CultureInfo.InvariantCulture, out var id) ? id : null;

    private static Refusal? Check(string? after, long? rate) =>
        after is not null && IdOf(after) is null ? Refusal.Invalid("The position", "Use the \"next\" of the last step.")
        : rate < RateMin ? Refusal.Invalid("The rate", "Use at least 64 KiB per second.")
        : null;

    private static Refusal Unavailable(Exception failure) =>
        new(RefusalKind.Unavailable, "The store is unavailable", failure.Message);

    private async Task<Outcome<StoreStepView>> StepAsync(
        string command, string options, WalkPosition position, Func<Task<StoreStepView>> step,
        CancellationToken cancellationToken)
    {
        var (_, objects, sealsAll) = storage.Settings;
        var walk = new ResumableWalk(_saved, command, $"{options} {sealsAll} {objects?.ReadOnly} {objects?.Location}");
        try
        {
            return await walk.StepAsync(position, step, cancellationToken);
        }
        catch (Exception failure) when (failure is StoreUnavailableException or ObjectStoreException)
        {
            return Unavailable(failure);
        }
    }

    private static StoreStepView ViewOf(WalkStep step) => new(
        step.Next?.ToString(CultureInfo.InvariantCulture), step.Position, step.Bodies, step.Octets,
        [
            .. step.Findings.Select(static finding => new StoreFindingView(
                finding.Fault.ToString().ToLowerInvariant(),
                finding.Body.Id.ToString("X", CultureInfo.InvariantCulture), finding.Body.Name, finding.Problem,
                finding.Mailboxes)),
        ]);

    private async Task<StoreStepView> ListAsync(
        Caller caller, string after, bool deletes, CancellationToken cancellationToken)
    {
        var collector = storage.Bucket!.Collector;
        var (orphans, last) = await collector.FindOrphansAsync(after.Length == 0 ? null : after, cancellationToken);
        if (deletes && orphans.Count > 0)
        {
            using var audit = caller.Audit("store.delete-orphans", null, storage.Bucket.Options.Location)
                .Set("objects", null, orphans.Count);
            await collector.ReleaseAsync(orphans, cancellationToken);
        }

        var problem = deletes ? "It will be deleted after the backup retention period." : "No message uses it.";
        return new(
            last is null ? null : Listing + last, 1, 0, 0,
            [.. orphans.Select(orphan => new StoreFindingView("orphaned", null, orphan.Name, problem, []))]);
    }

    /// <summary>Checks the bucket now, so that a copy of the database never acts on an old result.</summary>
    private async Task<Refusal?> RequireWritableAsync(CancellationToken cancellationToken)
    {
        await storage.CheckAsync(cancellationToken);
        return storage.Bucket?.State.MayWrite == true ? null : NotWritable();
    }

    private Refusal NotWritable() => storage.Bucket is not { } bucket ? NoObjects
        : bucket.Options.ReadOnly
            ? Refusal.Conflict(
                "The object store is read-only", "Store.Objects.ReadOnly or Restore.Trial is set on this node.")
        : new(RefusalKind.Unavailable, "The object store cannot be used", bucket.State.Problem ?? "Try again.");

    private async Task RecordAsync(Caller caller, string action, string target, CancellationToken cancellationToken)
    {
        using var audit = caller.Audit(action, null, target);
        await log.RecordAsync(audit, cancellationToken);
    }
}
