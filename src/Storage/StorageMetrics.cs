using System.Diagnostics.Metrics;

namespace MailCluster.Storage;

/// <summary>The metrics of the store, registered on the shared MailCluster meter.</summary>
internal sealed class StorageMetrics : IDisposable
{
    private static readonly InstrumentAdvice<double> SecondsAdvice = new()
    {
        HistogramBucketBoundaries = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    };

    private static readonly InstrumentAdvice<int> UnitsAdvice = new()
    {
        HistogramBucketBoundaries = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000],
    };

    private readonly Meter _meter;
    private Postgres.DatabaseProbe? _probe;
    private Postgres.Availability? _availability;

    public StorageMetrics(IMeterFactory factory)
    {
        _meter = factory.Create("MailCluster");
        Commits = _meter.CreateCounter<long>(
            "mailcluster.store.commits", "{commit}", "Database transactions committed for write batches.");
        CommitUnits = _meter.CreateHistogram(
            "mailcluster.store.commit.units", "{unit}", "Write batches per transaction.", advice: UnitsAdvice);
        CommitSeconds = _meter.CreateHistogram(
            "mailcluster.store.commit.duration", "s", "Time from the start of a transaction until it is durable.",
                advice: SecondsAdvice);
        UnitsRefused = _meter.CreateCounter<long>(
            "mailcluster.store.units.refused", "{unit}", "Write batches refused as invalid or conflicting.");
        UnitsFailed = _meter.CreateCounter<long>(
            "mailcluster.store.units.failed", "{unit}", "Write batches that failed because the store could not write.");
        UnitsFenced = _meter.CreateCounter<long>(
            "mailcluster.store.units.fenced", "{unit}",
            "Write batches that were not written because their shard had changed owner.");
        LaneFull = _meter.CreateCounter<long>(
            "mailcluster.store.lane.full", "{unit}", "Write batches rejected because the commit queue was full.");
        Checkpoints = _meter.CreateCounter<long>(
            "mailcluster.store.checkpoints", "{checkpoint}",
                "SQLite checkpoints, which copy the write-ahead log into the database.");
        Reads = _meter.CreateCounter<long>("mailcluster.store.reads", "{read}", "Reads from the database.");
        BodiesSwept = _meter.CreateCounter<long>(
            "mailcluster.store.bodies.swept", "{body}", "Message bodies deleted because nothing refers to them.");
        CreateDatabaseInstruments();
    }

    public Counter<long> Commits { get; }

    public Histogram<int> CommitUnits { get; }

    public Histogram<double> CommitSeconds { get; }

    public Counter<long> UnitsRefused { get; }

    public Counter<long> UnitsFailed { get; }

    public Counter<long> UnitsFenced { get; }

    public Counter<long> LaneFull { get; }

    public Counter<long> Checkpoints { get; }

    public Counter<long> Reads { get; }

    public Counter<long> BodiesSwept { get; }

    public void ObserveLane(Func<long> octets) => _meter.CreateObservableGauge(
        "mailcluster.store.lane.octets", octets, "By", "Bytes waiting in the commit queue.");

    public void ObserveDatabase(Postgres.DatabaseProbe probe, Postgres.Availability availability)
    {
        _probe = probe;
        _availability = availability;
    }

    private bool IsUnwritable() => _probe is { HasRenewalFailed: true }
        || _availability is { Fault: not null, IsRolledBack: false, IsNodeLost: false };

    /// <summary>With SQLite, these are always 0.</summary>
    private void CreateDatabaseInstruments()
    {
        _ = _meter.CreateObservableGauge(
            "mailcluster.store.round_trip", () => _probe?.RoundTrip.TotalSeconds ?? 0, "s",
            "Round-trip time to PostgreSQL.");
        _ = _meter.CreateObservableGauge(
            "mailcluster.store.oldest_transaction", () => _probe?.OldestTransaction.TotalSeconds ?? 0, "s",
            "Age of the oldest open transaction of any program in the PostgreSQL database.");
        _ = _meter.CreateObservableGauge(
            "mailcluster.store.login_refused", () => _probe is { Login.IsRefused: true } ? 1 : 0, null,
            "1 while PostgreSQL refuses this node's login.");
        _ = _meter.CreateObservableCounter(
            "mailcluster.store.connections.refused", () => _probe?.Login.Refusals ?? 0, "{connection}",
            "New connections that PostgreSQL refused.");
        _ = _meter.CreateObservableGauge(
            "mailcluster.store.commits_lost", () => _availability is { IsRolledBack: true } ? 1 : 0, null,
            "1 if PostgreSQL has lost commits. The node writes nothing until the restore is accepted.");
        _ = _meter.CreateObservableGauge(
            "mailcluster.store.unwritable", () => IsUnwritable() ? 1 : 0, null,
            "1 while this node cannot write to PostgreSQL for another reason than lost commits.");
        _ = _meter.CreateObservableCounter(
            "mailcluster.store.primary_changes", () => _probe?.Primary.Generation ?? 0, "{change}",
            "Times that this node replaced all connections, after a failover, switchover or restart of PostgreSQL.");
    }

    public void ObserveWal(Func<long> octets) => _meter.CreateObservableGauge(
        "mailcluster.store.wal.size", octets, "By", "Size of the SQLite write-ahead log.");

    public void ObserveFreeList(Func<long> octets) => _meter.CreateObservableGauge(
        "mailcluster.store.reusable.size", octets, "By",
            "Free space inside the database file that is reused before the file grows.");

    public void Dispose() => _meter.Dispose();
}
