using MailCluster.Shared;
using MailCluster.Shared.Limits;

namespace MailCluster.Actors.Limits;

/// <summary>
/// Counts failed logins for all shards of this node. The counts outlive connections by minutes, and a table entry is
/// much smaller than an actor. Only the actor of a key's shard changes its entry.
/// </summary>
internal sealed class LogonFailures(LogonLimitOptions options, TimeProvider time, LimitKey.Comparer comparer)
{
    /// <summary>A name's successful logins from one address are recorded this often per lifetime: hourly.</summary>
    private const int RecordsPerLifetime = 24;

    private readonly Lock _gate = new();
    private readonly long _started = time.GetTimestamp();
    private readonly ExpiringMap<LimitKey, FailureLevel> _unknownSources =
        new(options.FailingMax, options.Window.Ticks, comparer);
    private readonly ExpiringMap<Pair, FailureLevel> _known =
        new(options.KnownMax, options.KnownLifetime.Ticks, new PairComparer(comparer));

    /// <summary>A reload replaces the limits and delays. The tables keep their sizes and lifetimes.</summary>
    public LogonLimitOptions Options { get; set; } = options;

    /// <summary>Number of entries, including some whose failures have expired.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _unknownSources.Count;
            }
        }
    }

    private long Now => time.GetElapsedTime(_started).Ticks;

    /// <param name="from">The client address; null when <paramref name="subject"/> is that address.</param>
    public LogonVerdict Judge(LimitKey subject, SourceKey? from)
    {
        if (LimitOf(subject) is not { } limit)
        {
            return LogonVerdict.Free;
        }

        lock (_gate)
        {
            var now = Now;
            if (from is { } source && _known.TryGet(new(subject, source), now, out var own))
            {
                var age = now - own.ForgottenAt;
                return Weigh(own, now, limit, isKnown: true) with
                {
                    IsSuccessRecorded = age >= 0 && age < Options.KnownLifetime.Ticks / RecordsPerLifetime,
                };
            }

            _unknownSources.TryGet(subject, now, out var all);
            return Weigh(all, now, limit, isKnown: false);
        }
    }

    public void Fail(LimitKey subject, SourceKey? from)
    {
        if (LimitOf(subject) is not { } limit)
        {
            return;
        }

        lock (_gate)
        {
            var now = Now;
            if (from is { } source && _known.TryGet(new(subject, source), now, out var own))
            {
                _known.Set(new(subject, source), own.Add(now, EachOf(limit), limit), now);
            }
            else
            {
                _unknownSources.TryGet(subject, now, out var all);
                _unknownSources.Set(subject, all.Add(now, EachOf(limit), limit), now);
            }
        }
    }

    /// <summary>Records a successful login from this address and clears the name's failures from there.</summary>
    public void Succeed(LimitKey subject, SourceKey from)
    {
        lock (_gate)
        {
            // This level counts no failure, and tells the age of the record.
            var now = Now;
            _known.Set(new(subject, from), new FailureLevel(ForgottenAt: now), now);
        }
    }

    private int? LimitOf(LimitKey subject) => subject.IsSource ? Options.FailuresPerSource : Options.FailuresPerUser;

    private long EachOf(int limit) => Math.Max(Options.Window.Ticks / limit, 1);

    private LogonVerdict Weigh(FailureLevel level, long now, int limit, bool isKnown)
    {
        var failures = level.At(now, EachOf(limit));
        if (failures >= limit)
        {
            return new(Options.MaxDelay, IsRefused: true, isKnown);
        }

        var over = failures - Options.FreeFailures;
        if (over <= 0)
        {
            return new(TimeSpan.Zero, IsRefused: false, isKnown);
        }

        // After 30 doublings any delay exceeds the maximum.
        var delay = Options.FirstDelay.Ticks << Math.Min(over - 1, 30);
        return new(TimeSpan.FromTicks(Math.Min(delay, Options.MaxDelay.Ticks)), IsRefused: false, isKnown);
    }

    private readonly record struct Pair(LimitKey Name, SourceKey Source);

    private sealed class PairComparer(LimitKey.Comparer homes) : IEqualityComparer<Pair>
    {
        public bool Equals(Pair x, Pair y) => homes.Equals(x.Name, y.Name) && x.Source == y.Source;

        public int GetHashCode(Pair pair) =>
            homes.GetHashCode(pair.Name) ^ (homes.GetHashCode(LimitKey.Of(pair.Source)) * 31);
    }
}
