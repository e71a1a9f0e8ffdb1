using System.Collections.Immutable;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Diagnosis.MessageTrace;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Tracing;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Tracing;

/// <summary>
/// Collects this node's trace events and writes them in blocks, separately from the mail. Adding an event never waits
/// and never fails. If the store cannot keep up, events are dropped and counted. The fate of an accepted message can
/// still be found, from the commits that store and erase it (<see cref="TraceSearch"/>).
/// </summary>
public sealed class MailTrace : IAsyncDisposable
{
    /// <summary>
    /// The maximum time that one block covers. It allows the blocks of several nodes to be merged in order.
    /// </summary>
    public static readonly TimeSpan BlockSpan = TimeSpan.FromMinutes(1);

    private const int SourcesMax = 50_000;

    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);
    /// <summary>
    /// How often traffic counts are written. A mailbox's messages within one interval cause one row update.
    /// </summary>
    private static readonly TimeSpan TrafficInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan TrimInterval = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _writing = new(1, 1);
    private readonly ITraceStore _store;
    private readonly MailTraceOptions _options;
    private readonly TimeProvider _time;
    private readonly TraceMetrics _metrics;
    private readonly ILogger _log;
    private readonly Queue<Block> _full = [];
    private Block? _open;
    private readonly Dictionary<string, int> _refusals = [];
    private DateTimeOffset _refusalsSince;
    private Dictionary<long, MailTraffic> _traffic = [];
    private JobRunner? _ownRunner;
    private long _trafficWritten;
    private long _written;
    private bool _isFailing;

    public MailTrace(
        ITraceStore store, MailTraceOptions options, TimeProvider time, TraceMetrics metrics, ILoggerFactory log)
    {
        _store = store;
        _options = options;
        _time = time;
        _metrics = metrics;
        _log = log.CreateLogger("MailCluster.Trace");
        _written = _trafficWritten = time.GetTimestamp();
    }

    public bool IsOn => _options.KeepFor > TimeSpan.Zero;

    /// <summary>Also receives every event, even if the trace is turned off.</summary>
    internal ActivityRecorder? Activity { get; init; }

    /// <summary>Counts sent mail by its tenant, which an event does not name.</summary>
    internal SentRecorder? Sent { get; init; }

    /// <summary>Whether each step of a delivery is also logged, even if the trace is turned off.</summary>
    internal bool LogsMessages { get; set; }

    /// <summary>Writes and trims in the background, until disposed. A node uses its own job runner instead.</summary>
    public void Start() => _ownRunner = new JobRunner(_time, _log).Start(CreateJobs());

    internal Job[] CreateJobs() =>
    [
        new("trace-write", JobScope.Node, Tick + _options.WriteInterval, WriteIfDueAsync) { FirstDelay = Tick },
        new("trace-retention", JobScope.Cluster, TrimInterval, TrimAsync) { FirstDelay = Tick, CanWait = true },
    ];

    /// <summary>Records an event at the present time; thread-safe.</summary>
    public void Add(in TraceEvent what)
    {
        var now = _time.GetUtcNow();
        Activity?.Count(what, now);
        if (LogsMessages && DeliveryOutcomes.IsDeliveryStep(what))
        {
            TraceLog.Step(_log, what);
        }

        lock (_gate)
        {
            Count(what);
            if (!IsOn)
            {
                return;
            }

            // An index entry has a source only if its message was refused.
            if (what is { Kind: TraceKind.Refused or TraceKind.LoginFailed }
                    or { Kind: TraceKind.MessageId, Source.Length: > 0 }
                && IsTooMany(what.Source, now))
            {
                _metrics.Dropped(isOfSource: true);
                return;
            }

            if (_open is null || _open.IsOver(now))
            {
                if (_full.Count >= _options.BlocksWaitingMax)
                {
                    _metrics.Dropped(isOfSource: false);
                    return;
                }

                Close();
                _open = new Block(now);
            }

            _open.Writer.Add(what with { Time = now });
        }
    }

    /// <summary>
    /// Writes all events added so far. If the store is unavailable, the task still completes normally.
    /// </summary>
    public Task FlushAsync(CancellationToken cancellationToken) => FlushAsync(withTraffic: true, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        await (_ownRunner?.DisposeAsync() ?? ValueTask.CompletedTask);
        await FlushAsync(CancellationToken.None);
        _writing.Dispose();
    }

    private async Task FlushAsync(bool withTraffic, CancellationToken cancellationToken)
    {
        await _writing.WaitAsync(cancellationToken);
        try
        {
            // A write in progress is not cancelled, because its outcome would then be unknown.
            await WriteAsync(withTraffic);
        }
        finally
        {
            _writing.Release();
        }
    }

    private void Count(in TraceEvent what)
    {
        var more = what.Kind switch
        {
            TraceKind.Delivered => new MailTraffic(1, what.Octets, 0, 0),
            TraceKind.Fetched => new MailTraffic(0, 0, 1, what.Octets),
            _ => default,
        };
        if (more != default && (_traffic.Count < _options.TrafficWaitingMax
            || _traffic.ContainsKey(what.Mailbox.Value)))
        {
            _traffic[what.Mailbox.Value] = _traffic.GetValueOrDefault(what.Mailbox.Value) + more;
        }
    }

    private bool IsTooMany(string source, DateTimeOffset now)
    {
        if (now - _refusalsSince >= BlockSpan || _refusals.Count >= SourcesMax)
        {
            _refusals.Clear();
            _refusalsSince = now;
        }

        var count = _refusals.GetValueOrDefault(source) + 1;
        _refusals[source] = count;
        return count > _options.RefusalsPerSource;
    }

    private void Close()
    {
        if (_open is { } block)
        {
            _full.Enqueue(block);
        }

        _open = null;
    }

    private async Task WriteAsync(bool withTraffic)
    {
        var now = _time.GetUtcNow();
        var batch = Take(withTraffic, now);
        _written = _time.GetTimestamp();
        if (batch.Blocks.IsEmpty && batch.Traffic.Count == 0)
        {
            return;
        }

        try
        {
            await _store.WriteAsync(
                batch.Blocks, (now.Year * 100) + now.Month, [.. batch.Traffic.OrderBy(pair => pair.Key)],
                CancellationToken.None);
            _isFailing = false;
        }
        catch (StoreUnavailableException failure)
        {
            RestoreTraffic(batch.Traffic);
            if (!_isFailing)
            {
                _isFailing = true;
                TraceLog.NotWritten(_log, failure);
            }

            return;
        }

        lock (_gate)
        {
            batch.Grown?.Written = batch.GrownTo;
            for (var i = 0; i < batch.Closed; i++)
            {
                _full.Dequeue();
            }
        }

        _metrics.Written(batch.Events);
    }

    private Batch Take(bool withTraffic, DateTimeOffset now)
    {
        var blocks = ImmutableArray.CreateBuilder<TraceBlock>();
        Dictionary<long, MailTraffic> traffic = [];
        Block[] closed;
        Block? grown = null;
        TraceBlock? copy = null;
        var (grownTo, events) = ((0, 0), 0);
        lock (_gate)
        {
            if (_open?.IsOver(now) == true)
            {
                Close();
            }

            closed = [.. _full];
            if (_open is { } open && open.Writer.Octets.Length > open.Written.Octets)
            {
                (grown, grownTo) = (open, (open.Writer.Count, open.Writer.Octets.Length));
                events = open.Writer.Count - open.Written.Events;
                copy = TracePacking.Unpacked(open.Id, open.Writer);
            }

            if (withTraffic)
            {
                (traffic, _traffic) = (_traffic, []);
            }
        }

        if (copy is not null)
        {
            blocks.Add(TracePacking.Pack(copy));
        }

        // Closed blocks no longer change, so they need no lock.
        foreach (var block in closed)
        {
            blocks.Add(TracePacking.Block(block.Id, block.Writer));
            events += block.Writer.Count - block.Written.Events;
        }

        return new(blocks.ToImmutable(), traffic, closed.Length, grown, grownTo, events);
    }

    private void RestoreTraffic(Dictionary<long, MailTraffic> traffic)
    {
        lock (_gate)
        {
            foreach (var (mailbox, more) in traffic)
            {
                if (_traffic.Count < _options.TrafficWaitingMax)
                {
                    _traffic[mailbox] = _traffic.GetValueOrDefault(mailbox) + more;
                }
            }
        }
    }

    private async Task<JobStep> WriteIfDueAsync(string position, CancellationToken cancellationToken)
    {
        if (_full.Count > 0 || _time.GetElapsedTime(_written) >= _options.WriteInterval)
        {
            var withTraffic = _time.GetElapsedTime(_trafficWritten) >= TrafficInterval;
            _trafficWritten = withTraffic ? _time.GetTimestamp() : _trafficWritten;
            await FlushAsync(withTraffic, cancellationToken);
        }

        // Without recent events, no block is about to fill up.
        var untilDue = _options.WriteInterval - _time.GetElapsedTime(_written);
        return _isFailing ? throw new StoreUnavailableException("The last write of the trace failed.")
            : JobStep.DoneFor(_open is null && untilDue > Tick ? untilDue : Tick);
    }

    private async Task<JobStep> TrimAsync(string position, CancellationToken cancellationToken) => JobStep.MoreIf(
        await _store.TrimAsync(
            TracePacking.IdOf(_time.GetUtcNow() - _options.KeepFor), _options.EventsMax, cancellationToken));

    /// <param name="Closed">The number of closed blocks, which are released once they are written.</param>
    /// <param name="Grown">The open block, if it has grown since the last write.</param>
    /// <param name="Events">The number of events that have not been written before.</param>
    private readonly record struct Batch(
        ImmutableArray<TraceBlock> Blocks, Dictionary<long, MailTraffic> Traffic, int Closed, Block? Grown,
        (int Events, int Octets) GrownTo, int Events);

    private sealed class Block
    {
        public Block(DateTimeOffset now)
        {
            Id = TracePacking.NewId(now);
            Writer = new TraceBlockWriter(TracePacking.StartOf(Id));
        }

        public long Id { get; }

        public TraceBlockWriter Writer { get; }

        /// <summary>How much of the block is in the store. An index entry adds bytes but no event.</summary>
        public (int Events, int Octets) Written { get; set; }

        public bool IsOver(DateTimeOffset now) => Writer.IsFull || now - Writer.Start >= BlockSpan;
    }
}
