using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Mailboxes.ColdMail;
using MailCluster.Admin.Operations;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Repair;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Mailboxes.ObjectStorage;

/// <param name="Rate">Bytes of mail per second, or null for the default.</param>
internal sealed record StoreAuditRequest(bool IsQuick, bool DeletesOrphans, long? Rate)
{
    public bool Repairs { get; init; }

    public bool ConfirmsLosses { get; init; }
}

/// <summary>Shows, moves and audits the stored message bodies of all tenants.</summary>
internal sealed class BodyOperations(BodyStorage storage, PackStatus packs, AuditLog log, TimeProvider time)
{
    public const string ToObjects = "objects";
    public const string ToDatabase = "database";
    public const long RateMin = 64 * 1024;

    private const long DefaultRate = 20 * 1024 * 1024;

    /// <summary>Starts the position of an audit that has checked all bodies and is listing the bucket.</summary>
    private const string Listing = "objects:";

    private static readonly Refusal NoObjects =
        Refusal.Conflict("No object store", "Store.Objects is not set on this node.");

    private static readonly Refusal BadPosition = Refusal.Invalid("The position", "Use the \"next\" of the last step.");

    private readonly BodyWalk _walk = new(storage, time);
    private readonly SavedWalks _saved = new(storage.Bodies.Rows.Engine, time);

    private string? PhaseAfterPacks => storage.Bucket is null ? null : Listing;

    public async Task<Outcome<StoreView>> ShowAsync(Caller caller, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadHost) is { } denied)
        {
            return denied;
        }

        var bucket = storage.Bucket;
        var kind = bucket?.Options.Kind ?? ObjectStoreKind.None;
        var unmoved = await storage.Unmoved.CountAsync(cancellationToken);
        var released = await storage.Bodies.Rows.Engine.ReadAsync(LooseObjects.CountReleasedAsync, cancellationToken);
        string? advice = null;
        if (bucket is { State.Problem: null })
        {
            advice = await bucket.Objects.AdviseAsync(cancellationToken);
        }

        var faults = await storage.Faults.CountAsync(cancellationToken);
        var age = await storage.ReadAgeAsync(cancellationToken);
        return new StoreView(
            kind.ToString().ToLowerInvariant(), bucket?.Options.Location, bucket?.State.IsWritable == true,
            bucket?.State.Problem, storage.Settings.SealsAll, unmoved, released, advice,
            await packs.ReadAsync(cancellationToken), faults.Suspected, faults.Lost,
            age.Warning is { } outdated ? $"{outdated} {BucketAge.Remedy}" : null);
    }

    public async Task<Outcome<StoreStepView>> MoveAsync(
        Caller caller, string? to, WalkPosition position, long? rate, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        var after = position.After;
        if (Check(after, rate) is { } invalid)
        {
            return invalid;
        }

        var refusal = to switch
        {
            ToObjects => await RequireWritableAsync(cancellationToken),
            ToDatabase => await RequireNoPackingAsync(position, cancellationToken),
            _ => Refusal.Invalid("The direction", $"Set \"to\" to {ToObjects} or {ToDatabase}."),
        };
        if (refusal is not null)
        {
            return refusal;
        }

        if (after is null)
        {
            await RecordAsync(caller, "store.move", to!, cancellationToken);
        }

        return await StepAsync("move", to!, position, RunAsync, cancellationToken);

        async Task<StoreStepView> RunAsync()
        {
            var step = ViewOf(
                await _walk.MoveAsync(to == ToObjects, IdOf(after) ?? 0, rate ?? DefaultRate, cancellationToken));
            if (to == ToObjects || step.Next is not null)
            {
                return step;
            }

            // Another node may have packed mail again behind the walk.
            var totals = await storage.Bodies.Rows.Engine.ReadAsync(PackRows.ReadTotalsAsync, cancellationToken);
            return step with { StillPacked = totals.Bodies };
        }
    }

    public async Task<Outcome<StoreStepView>> AuditAsync(
        Caller caller, WalkPosition position, StoreAuditRequest request, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        var after = position.After;
        var isListing = storage.Bucket is not null && after?.StartsWith(Listing, StringComparison.Ordinal) == true;
        if (AuditPosition.Parse(isListing ? null : after) is not { } start)
        {
            return BadPosition;
        }

        if (Check(null, request.Rate) is { } invalid)
        {
            return invalid;
        }

        if (request.DeletesOrphans)
        {
            var refusal = await RequireWritableAsync(cancellationToken);
            if (refusal is not null)
            {
                return refusal;
            }
        }

        var mending = MendingOf(request);
        if (after is null && mending is not null)
        {
            await RecordAsync(caller, $"store.{mending}", storage.Bucket?.Options.Location ?? "", cancellationToken);
        }

        var options = $"{request.IsQuick} {request.DeletesOrphans} {mending}".TrimEnd();
        return await StepAsync("audit", options, position, RunAsync, cancellationToken);

        Task<StoreStepView> RunAsync() => TrackAuditAsync(isFirst: after is null, AuditStepAsync, cancellationToken);

        Task<StoreStepView> AuditStepAsync() => isListing
            ? ListAsync(caller, after![Listing.Length..], request.DeletesOrphans, cancellationToken)
            : AuditBodiesAsync(start, request, cancellationToken);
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

        await bucket.Spares.CheckAllSoonAsync(cancellationToken);
        await storage.CheckAsync(cancellationToken);
        return await ShowAsync(caller, cancellationToken);
    }

    private static long? IdOf(string? after) =>
        long.TryParse(after, NumberStyles.None, CultureInfo.InvariantCulture, out var id) ? id : null;

    private static Refusal? Check(string? after, long? rate)
    {
        if (after is not null && IdOf(after) is null)
        {
            return BadPosition;
        }

        if (rate < RateMin)
        {
            return Refusal.Invalid("The rate", "Use at least 64 KiB per second.");
        }

        return null;
    }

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

    /// <summary>Names what an audit does with its findings, or returns null if it only reports them.</summary>
    private static string? MendingOf(StoreAuditRequest request) => request switch
    {
        { ConfirmsLosses: true } => "confirm-losses",
        { Repairs: true } => "repair",
        _ => null,
    };

    private static StoreStepView ViewOf(WalkStep step) => new(
        step.Next?.ToString(CultureInfo.InvariantCulture), step.Position, step.Bodies, step.Octets,
        [.. step.Findings.Select(ViewOf)]);

    private static StoreFindingView ViewOf(BodyFinding finding)
    {
        var isRepaired = finding.Status == FindingStatus.Repaired;
        var status = finding.Status?.ToString().ToLowerInvariant();
        var kind = isRepaired ? status! : finding.Fault.ToString().ToLowerInvariant();
        var message = finding.Body.Id.ToString("X", CultureInfo.InvariantCulture);
        return new(kind, message, finding.Body.Name, finding.Problem, finding.Mailboxes, status);
    }

    private async Task<StoreStepView> AuditBodiesAsync(
        AuditPosition start, StoreAuditRequest request, CancellationToken cancellationToken)
    {
        var options = new AuditOptions(request.IsQuick, request.Rate ?? DefaultRate)
        {
            Repairs = request.Repairs,
            ConfirmsLosses = request.ConfirmsLosses,
        };
        var step = await new BodyAudit(storage, options, time).StepAsync(start, cancellationToken);
        return ViewOf(step.Walked) with { Next = step.Next?.ToString() ?? PhaseAfterPacks };
    }

    /// <summary>An audit that began after the bucket was found outdated ends that warning.</summary>
    private async Task<StoreStepView> TrackAuditAsync(
        bool isFirst, Func<Task<StoreStepView>> run, CancellationToken cancellationToken)
    {
        var engine = storage.Bodies.Rows.Engine;
        if (isFirst)
        {
            _ = await engine.WriteBookkeepingAsync(BucketAge.BeginAuditAsync, cancellationToken);
        }

        var step = await run();
        if (step.Next is null)
        {
            _ = await engine.WriteBookkeepingAsync(BucketAge.EndAuditAsync, cancellationToken);
            _ = await storage.ReadAgeAsync(cancellationToken);
        }

        return step;
    }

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

    /// <summary>Asks the nodes once, before the first step of a move.</summary>
    private async Task<Refusal?> RequireNoPackingAsync(WalkPosition position, CancellationToken cancellationToken)
    {
        if (position.After is not null)
        {
            return null;
        }

        var names = await packs.ListPackingNodesAsync(cancellationToken);
        if (names is not [_, ..])
        {
            return null;
        }

        return Refusal.Conflict(
            "The moved mail would be packed again",
            $"Packing is on at {string.Join(", ", names)}. Set Store.Objects.ReadOnly, or remove "
            + "Store.Objects.PackAfter, on all nodes first.");
    }

    private Refusal NotWritable()
    {
        if (storage.Bucket is not { } bucket)
        {
            return NoObjects;
        }

        if (bucket.Options.ReadOnly)
        {
            return Refusal.Conflict(
                "The object store is read-only", "Store.Objects.ReadOnly or Restore.Trial is set on this node.");
        }

        return new(RefusalKind.Unavailable, "The object store cannot be used", bucket.State.Problem ?? "Try again.");
    }

    private async Task RecordAsync(Caller caller, string action, string target, CancellationToken cancellationToken)
    {
        using var audit = caller.Audit(action, null, target);
        await log.RecordAsync(audit, cancellationToken);
    }
}
