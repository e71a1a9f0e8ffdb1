using System.Diagnostics.Metrics;
using MailCluster.Actors;
using MailCluster.Actors.Storage;

namespace MailCluster.Objects;

/// <summary>The metrics of the object store and of sealed bodies.</summary>
internal sealed class ObjectMetrics
{
    private static readonly InstrumentAdvice<double> SecondsAdvice = new()
    {
        HistogramBucketBoundaries = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    };

    private readonly Counter<long> _requests;
    private readonly Histogram<double> _duration;
    private readonly Counter<long> _transferred;
    private readonly Counter<long> _readFailures;
    private readonly Counter<long> _cacheReads;

    public ObjectMetrics(IMeterFactory factory)
    {
        var meter = factory.Create("MailCluster");
        _requests = meter.CreateCounter<long>(
            "mailcluster.objects.requests", "{request}",
            "Requests to the object store, by operation (put, get, head, delete, list) and result (ok, missing, "
            + "failed).");
        _duration = meter.CreateHistogram(
            "mailcluster.objects.request.duration", "s", "Duration of requests to the object store, by operation.",
            advice: SecondsAdvice);
        _transferred = meter.CreateCounter<long>(
            "mailcluster.objects.transferred", "By", "Bytes of objects, by direction (sent, received).");
        _readFailures = meter.CreateCounter<long>(
            "mailcluster.objects.read.failures", "{read}",
            "Reads of sealed bodies that failed, by reason (unavailable, missing, damaged).")
            .WithSeries(("reason", ["unavailable", "missing", "damaged"]));
        _cacheReads = meter.CreateCounter<long>(
            "mailcluster.objects.cache.reads", "{read}", "Reads from the disk cache, by result (hit, miss).");
        Fallbacks = meter.CreateCounter<long>(
            "mailcluster.objects.fallbacks", "{body}",
            "Large bodies that were stored in the database because they could not become objects at once.");
        Moved = meter.CreateCounter<long>(
            "mailcluster.objects.moved", "{body}", "Stored bodies that were moved, sealed or unsealed.");
        Packed = meter.CreateCounter<long>(
            "mailcluster.objects.packed", "{body}", "Cold bodies that this node has moved into packs.");
        Repacked = meter.CreateCounter<long>(
            "mailcluster.objects.repacked", "{body}", "Bodies that this node has copied to replace sparse packs.");
        Observe("writable", null, () => Writable, "1 while this node can write to the object store, otherwise 0.");
        Observe("unclaimed", null, () => Unclaimed, "1 while this database does not own its bucket.");
        Observe(
            "outdated", null, () => Outdated,
            "1 from finding the bucket older than the database until a complete `store audit`.");
        Observe("unmoved", "{body}", () => Unmoved, "Bodies in the database that wait to become objects.");
        Observe(
            "awaiting.deletion", "{object}", () => AwaitingDeletion,
            "Unused objects that are kept for backups. Counting stops at 100,000.");
        Observe(
            "packing.failing", null, () => PackingFailing,
            "1 from a failure to write or rewrite a pack until a pass of that job ends without one.");
        Observe(
            "suspected", "{body}", () => Suspected,
            "Bodies that cannot be read, and whose loss is not confirmed. Counting stops at 100,000.");
        Observe("lost", "{body}", () => Lost, "Bodies whose loss is confirmed. Counting stops at 100,000.");
        Observe("cache.size", "By", () => CacheOctets, "Size of the objects in this node's disk cache.");

        void Observe(string name, string? unit, Func<long?> value, string description) => meter.CreateObservableGauge(
            $"mailcluster.objects.{name}",
            IEnumerable<Measurement<long>> () => value() is { } known ? [new(known)] : [], unit, description);
    }

    public Counter<long> Fallbacks { get; }

    public Counter<long> Moved { get; }

    public Counter<long> Packed { get; }

    public Counter<long> Repacked { get; }

    /// <summary>A gauge is not reported while its value is null.</summary>
    public long? Writable { get; set; }

    public long? Unclaimed { get; set; }

    public long? Outdated { get; set; }

    public long? Unmoved { get; set; }

    public long? AwaitingDeletion { get; set; }

    public long? PackingFailing { get; set; }

    public long? Suspected { get; set; }

    public long? Lost { get; set; }

    public long? CacheOctets { get; set; }

    public void Requested(string operation, string result, TimeSpan duration)
    {
        _requests.Add(1, new("operation", operation), new("result", result));
        _duration.Record(duration.TotalSeconds, new KeyValuePair<string, object?>("operation", operation));
    }

    public void Transferred(string direction, long octets) =>
        _transferred.Add(octets, new KeyValuePair<string, object?>("direction", direction));

    public void ReadFailed(ObjectFault fault) =>
        _readFailures.Add(1, new KeyValuePair<string, object?>("reason", fault.ToString().ToLowerInvariant()));

    public void CacheRead(bool isHit) =>
        _cacheReads.Add(1, new KeyValuePair<string, object?>("result", isHit ? "hit" : "miss"));
}
