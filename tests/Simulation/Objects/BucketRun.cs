using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Sqlite;

namespace MailCluster.Simulation.Objects;

/// <summary>
/// Plays deliveries, removals, sweeps, audits and deletions in a seeded order, with crashes, late PUTs, backups,
/// restores and trial restores. Every body of the live database, and of each backup within the retention period, must
/// be readable. When all work has ended, every object must be in use.
/// </summary>
internal abstract class BucketRun : TimeProvider, IDisposable
{
    /// <summary>A part of the statement that releases an orphan or a pack.</summary>
    private const string Release = "VALUES ($1, 1, $2)";

    private static readonly TimeSpan Retention = TimeSpan.FromDays(4);

    private readonly Interleaving _order;
    private readonly List<SavedSite> _backups = [];
    private readonly List<Task> _work = [];
    private DateTimeOffset _now = DateTimeOffset.UnixEpoch;
    private Site? _trial;
    private int _serial;

    protected BucketRun(ulong seed, Database empty, DroppedRule dropped)
    {
        Chance = new(seed);
        Dropped = dropped;
        _order = new(Chance.Split());
        Live = Open(empty, "/live", []);
    }

    public int Deleted { get; private set; }

    public int Restores { get; private set; }

    protected Chance Chance { get; }

    protected DroppedRule Dropped { get; }

    protected SortedDictionary<string, byte[]> Bucket { get; } = new(StringComparer.Ordinal);

    protected Site Live { get; private set; }

    protected abstract int Steps { get; }

    /// <summary>Further things that can happen, each with its weight.</summary>
    protected virtual (int Weight, Action Run)[] OwnMoves => [];

    /// <summary>A query for the names of the objects in use.</summary>
    protected abstract string ListObjects { get; }

    public override DateTimeOffset GetUtcNow() => _now;

    /// <summary>Returns what went wrong, or null.</summary>
    public string? Play()
    {
        (int Weight, Action Run)[] steps =
        [
            (150, Step), (10, () => Start(DeliverAsync(Any()))), (6, () => Start(RemoveAsync(Any()))),
            (4, () => Start(SweepAsync(Any()))), (6, () => Start(CollectAsync(Any()))),
            (2, () => Start(AuditAsync(Any()))), (8, () => Tick(Chance.OneIn(2) ? 1 : 24)), (4, Backup),
            (1, () => _order.Crash(Any().Parts)), (1, () => _order.ArriveLate()), (2, Restore), (1, TryRestore),
            .. OwnMoves,
        ];
        Action[] weighted = [.. steps.SelectMany(static step => Enumerable.Repeat(step.Run, step.Weight))];
        Finish(Live.Ownership.RenewAsync(isReadOnly: false, default));
        for (var step = 0; step < Steps; step++)
        {
            Chance.Of(weighted)();
            if (FindLoss() is { } loss)
            {
                return loss;
            }
        }

        return Settle();
    }

    public void Dispose()
    {
        Live.Parts.Dispose();
        _trial?.Parts.Dispose();
        _backups.ForEach(static backup => backup.Image.Dispose());
    }

    protected abstract Task DeliverAsync(Site site);

    protected abstract Task RemoveAsync(Site site);

    /// <summary>Returns a check that the bucket has all that the site's database needs at this moment.</summary>
    protected abstract Func<bool> CaptureNeeds(Site site);

    /// <summary>Does the work that is left when the faults have ended. Returns what went wrong, or null.</summary>
    protected virtual string? FinishOwnWork() => null;

    protected int NextSerial() => ++_serial;

    protected void Step() => _order.Step();

    private string? Settle()
    {
        _order.Crash(Live.Parts);
        _order.Crash(_trial?.Parts ?? Live.Parts);
        while (_order.ArriveLate())
        {
        }

        Finish(Live.Ownership.ClaimAsync(isForced: true, default));
        if (FinishOwnWork() is { } unfinished)
        {
            return unfinished;
        }

        for (var round = 0; round < 3; round++)
        {
            Finish(SweepAsync(Live));
            Finish(CollectAsync(Live));
            Finish(AuditAsync(Live));
            Tick((int)Retention.TotalHours + 1);
        }

        Finish(CollectAsync(Live));
        return FindLoss() ?? _work.Find(static task => task.IsFaulted)?.Exception!.ToString()
            ?? (Bucket.Count == Live.Parts.Query(ListObjects).Length + 1 ? null : "objects are left");
    }

    private string? FindLoss() =>
        _backups.TrueForAll(static backup => backup.IsWhole()) && CaptureNeeds(Live)() ? null : "mail is lost";

    protected Site Any() => _trial is not null && Chance.OneIn(3) ? _trial : Live;

    protected void Start(Task work) => _work.Add(work);

    protected void Finish(Task work)
    {
        Start(work);
        while (!_order.IsIdle)
        {
            _order.Step();
        }
    }

    protected void Tick(int hours)
    {
        _now += TimeSpan.FromHours(hours);
        while (_backups is [var oldest, ..] && _now - oldest.At > Retention)
        {
            oldest.Image.Dispose();
            _backups.RemoveAt(0);
        }
    }

    private void Backup() => _backups.Add(new(_now, Live.Parts.Backup(), new(Live.Needs), CaptureNeeds(Live)));

    /// <summary>Replaces the live database with a backup, accepts the restore, and claims the bucket.</summary>
    private void Restore()
    {
        if (_backups.Count > 0)
        {
            var backup = Chance.Of(_backups);
            Live.Parts.Dispose();
            Live = Open(backup.Image, "/live", new(backup.Needs));
            Accept(Live);
            Start(Live.Ownership.ClaimAsync(isForced: true, default));
            Restores++;
        }
    }

    /// <summary>Starts nodes on a copy beside the live database. The restore may or may not be accepted.</summary>
    private void TryRestore()
    {
        if (_backups.Count > 0)
        {
            var (backup, isAccepted) = (Chance.Of(_backups), Chance.OneIn(2));
            _trial?.Parts.Dispose();
            _trial = Open(backup.Image, isAccepted ? "/live" : "/trial", new(backup.Needs));
            if (isAccepted)
            {
                Accept(_trial);
            }

            if (Dropped == DroppedRule.OnlyTheOwnerDeletes)
            {
                Start(_trial.Ownership.ClaimAsync(isForced: true, default));
            }
        }
    }

    private void Accept(Site site) => site.Parts.Query(
        FormattableString.Invariant($"INSERT INTO history SELECT max(number) + 1, 'h{NextSerial()}' FROM history"));

    private Site Open(Database image, string directory, Dictionary<string, byte[]> needs)
    {
        var parts = new SimulatedSite(image, Bucket, _order, Plant);
        var ownership = new BucketOwnership(parts, parts, directory, this);
        var retention = Dropped == DroppedRule.DeletionWaitsForBackups ? Retention / 2 : Retention;
        return new(parts, ownership, new(parts, parts, ownership, retention, this), needs);
    }

    /// <summary>Returns the statement that runs in place of one of the product, or null to skip it.</summary>
    private string? Plant(string sql) => Dropped switch
    {
        DroppedRule.AClaimRestartsTheWait when Has(sql, "UPDATE loose_object SET since") => null,
        DroppedRule.OrphansAreReleased when Has(sql, Release) => null,
        DroppedRule.OnlyAnEmptyPackIsReleased => Replace(sql, "WHERE p.pack = pack.id", "WHERE false"),
        DroppedRule.AReplacedPackWaitsForBackups => Replace(sql, Release, "VALUES ($1, 1, $2 - 1000000000)"),
        DroppedRule.TheAuditKnowsPacks => Replace(sql, "SELECT name FROM pack", "SELECT '' FROM pack"),
        _ => sql,
    };

    private static bool Has(string sql, string part) => sql.Contains(part, StringComparison.Ordinal);

    private static string Replace(string sql, string part, string by) =>
        sql.Replace(part, by, StringComparison.Ordinal);

    private Task<bool> SweepAsync(Site site) =>
        site.Parts.WriteAsync(session => LooseObjects.ReleaseAbandonedAsync(session, _now), default);

    private async Task CollectAsync(Site site)
    {
        var deleted = await site.Collector.DeleteAsync(default);
        Deleted += deleted;
    }

    private async Task AuditAsync(Site site)
    {
        if (Dropped == DroppedRule.AReplacedPackWaitsForBackups)
        {
            // The planted statement would also release orphans early, and the loss must come from a pack.
            return;
        }

        for (string? after = ""; after is not null;)
        {
            (var orphans, after) = await site.Collector.FindOrphansAsync(after, default);
            await site.Collector.ReleaseAsync(orphans, default);
        }
    }

    /// <param name="Needs">The content of each body, under a key that the run chooses.</param>
    protected sealed record Site(
        SimulatedSite Parts, BucketOwnership Ownership, ObjectCollector Collector, Dictionary<string, byte[]> Needs);

    private sealed record SavedSite(
        DateTimeOffset At, Database Image, Dictionary<string, byte[]> Needs, Func<bool> IsWhole);
}
