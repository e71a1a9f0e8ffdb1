using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared.Tracing;

namespace MailCluster.Actors.Diagnosis;

/// <summary>
/// Counts this node's mail, refusals and connections by the hour, for the cluster-wide charts. It writes one small row
/// at most once a minute, and nothing while the node is idle. A crash loses the last minute.
/// </summary>
internal sealed class ActivityRecorder : IAsyncDisposable
{
    public const int HoursKept = 7 * 24;

    private const int NamesMax = 4096;
    private const int NamesStored = 25;
    private const int ReasonLengthMax = 120;

    /// <summary>During a longer outage of the store, the counts of the oldest hours are lost.</summary>
    private const int HoursWaitingMax = 24;

    private readonly Lock _gate = new();
    private readonly IActivityStore _store;
    private readonly Func<long> _queueLength;
    private readonly TimeProvider _time;
    private readonly DelayedWrite _write;
    private readonly bool _storesSources;
    private readonly long _run = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long)));

    /// <summary>The hours with unwritten counts, oldest first. The newest stays after it has been written.</summary>
    private readonly List<Tally> _hours = [];

    /// <param name="options">Client addresses are not stored if the trace is turned off.</param>
    public ActivityRecorder(IActivityStore store, Func<long> queueLength, MailTraceOptions options, TimeProvider time)
    {
        (_store, _queueLength, _time) = (store, queueLength, time);
        _storesSources = options.KeepFor > TimeSpan.Zero;
        _write = new DelayedWrite(WriteAsync, time);
    }

    public static DateTimeOffset HourOf(DateTimeOffset time) =>
        new(time.UtcTicks - (time.UtcTicks % TimeSpan.TicksPerHour), TimeSpan.Zero);

    public void Count(in TraceEvent what, DateTimeOffset now)
    {
        switch (what.Kind)
        {
            case TraceKind.Delivered:
                Add(now, ActivityEvents.Delivered);
                break;
            case TraceKind.Sent:
                Add(now, ActivityEvents.Sent);
                break;
            case TraceKind.Returned:
                Add(now, ActivityEvents.Returned);
                break;
            case TraceKind.Refused:
                Add(now, ActivityEvents.Refused, what.Source, Generalize(what.Reason));
                break;
            case TraceKind.LoginFailed:
                Add(now, ActivityEvents.LoginFailed, what.Source, "Failed login");
                break;
            case TraceKind.Waiting:
                // The next write notes the length of the queue.
                _write.Changed();
                break;
        }
    }

    /// <param name="refusal">Why the connection was refused, or null if it is served.</param>
    public void CountConnection(string source, string? refusal) =>
        Add(_time.GetUtcNow(), ActivityEvents.Connected, source, refusal);

    public Task FlushAsync() => _write.FlushAsync();

    public ValueTask DisposeAsync() => _write.DisposeAsync();

    /// <summary>
    /// Leaves addresses and host names out of a reply, so that replies of one kind are counted together.
    /// </summary>
    private static string Generalize(string reply)
    {
        var words = reply.Split(' ').Select(static (word, index) =>
            word.Any(char.IsControl) || (index > 1 && word.AsSpan().TrimEnd(".:,;)").ContainsAny("@.:")) ? "…" : word);
        var text = string.Join(' ', words);
        return text.Length <= ReasonLengthMax ? text : string.Concat(text.EnumerateRunes().Take(ReasonLengthMax));
    }

    private void Add(DateTimeOffset now, string name, string source = "", string? refusal = null)
    {
        lock (_gate)
        {
            var tally = TallyOf(now);
            tally.Events.Add(name);
            var hasSource = _storesSources && source.Length > 0;
            if (hasSource && name == ActivityEvents.Connected)
            {
                tally.Connections.Add(source);
            }

            if (refusal is not null)
            {
                tally.Reasons.Add(refusal);
            }

            if (refusal is not null && hasSource)
            {
                tally.Refusals.Add(source);
            }
        }

        _write.Changed();
    }

    /// <summary>If the clock is set back, counting goes on in the newest hour.</summary>
    private Tally TallyOf(DateTimeOffset now)
    {
        if (_hours is not [.., var newest] || newest.Hour < HourOf(now))
        {
            _hours.RemoveRange(0, Math.Max(0, _hours.Count + 1 - HoursWaitingMax));
            _hours.Add(new Tally(HourOf(now)));
        }

        return _hours[^1];
    }

    private async Task WriteAsync()
    {
        var (now, queue) = (_time.GetUtcNow(), _queueLength());
        ActivityHour[] rows;
        lock (_gate)
        {
            var current = TallyOf(now);
            (current.QueuePeak, current.QueueLast) = (Math.Max(current.QueuePeak, queue), queue);
            rows = [.. _hours.Select(tally => tally.ToRow(_run, now))];
        }

        foreach (var row in rows)
        {
            await _store.WriteAsync(row, now.AddHours(-HoursKept), CancellationToken.None);
        }

        lock (_gate)
        {
            _hours.RemoveAll(tally => tally.Hour < rows[^1].Hour);
        }
    }

    private sealed class Tally(DateTimeOffset hour)
    {
        public DateTimeOffset Hour => hour;

        public TopCounts Events { get; } = new(NamesMax);

        public TopCounts Reasons { get; } = new(NamesMax);

        public TopCounts Connections { get; } = new(NamesMax);

        public TopCounts Refusals { get; } = new(NamesMax);

        public long QueuePeak { get; set; }

        public long QueueLast { get; set; }

        public ActivityHour ToRow(long run, DateTimeOffset now) => new(
            hour, run, now, QueuePeak, QueueLast, Events.Top(NamesStored), Reasons.Top(NamesStored),
            Connections.Top(NamesStored), Refusals.Top(NamesStored));
    }
}
