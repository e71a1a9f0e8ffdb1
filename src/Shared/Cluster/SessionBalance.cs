namespace MailCluster.Shared.Cluster;

/// <param name="Dismissals">How many idle sessions to close now.</param>
/// <param name="HasGivenUp">True if this round found that the closed sessions do not reach the emptier nodes.</param>
internal readonly record struct BalanceStep(int Dismissals, int Mean, bool HasGivenUp = false);

/// <summary>
/// Decides how many idle sessions a node closes so that their clients reconnect to emptier nodes (decision 76). Only
/// the load balancer chooses where a client goes, so the node checks after each trial of a few rounds that it helped.
/// </summary>
internal sealed class SessionBalance
{
    /// <summary>A smaller excess over the mean is not worth disturbing any client.</summary>
    public const int ExcessMin = 10;

    private const int StartPercent = 25;
    private const int StopPercent = 10;
    private const int RoundPercent = 5;
    private const int RoundMax = 200;
    private const int RoundsPerTrial = 6;
    private const int NodesMax = 1024;

    /// <summary>With round robin, the emptier nodes gain at least half as many sessions as one node closes.</summary>
    private const int GainPercentMin = 25;

    private static readonly TimeSpan BackoffMin = TimeSpan.FromHours(1);
    private static readonly TimeSpan BackoffMax = TimeSpan.FromDays(1);

    /// <summary>The nodes seen so far, so that one that misses an answer does not count as new.</summary>
    private HashSet<string> _nodes = [];

    /// <summary>The sessions of the nodes that were below the mean when the trial began.</summary>
    private Dictionary<string, int> _emptier = [];
    private int _rounds;
    private int _dismissed;
    private TimeSpan _resumeAt;

    /// <summary>True during a trial, whose rounds follow each other at short intervals.</summary>
    public bool IsActive => _rounds > 0;

    /// <summary>The pause after the last trial that did not help. A new node ends it.</summary>
    public TimeSpan Backoff { get; private set; }

    /// <param name="own">The sessions of this node.</param>
    /// <param name="idle">How many of them can be closed now.</param>
    /// <param name="others">The sessions of each other node that can take clients.</param>
    /// <param name="now">The time on a monotonic clock.</param>
    public BalanceStep Next(int own, int idle, IReadOnlyDictionary<string, int> others, TimeSpan now)
    {
        if (!_nodes.IsSupersetOf(others.Keys))
        {
            (Backoff, _resumeAt, _rounds) = (TimeSpan.Zero, TimeSpan.Zero, 0);
            _nodes = _nodes.Count < NodesMax ? [.. _nodes, .. others.Keys] : [.. others.Keys];
        }

        var mean = (own + others.Values.Sum()) / (others.Count + 1);
        var tolerated = Math.Max(ExcessMin / 2, mean * StopPercent / 100);
        var isDue = IsActive || (now >= _resumeAt && own - mean > Math.Max(ExcessMin, mean * StartPercent / 100));
        if (_rounds == RoundsPerTrial && !EndTrial(others, now))
        {
            return new(0, mean, HasGivenUp: true);
        }

        var pace = Math.Clamp(((own * RoundPercent) + 99) / 100, 0, RoundMax);
        var dismissals = isDue ? Math.Clamp(own - mean - tolerated, 0, Math.Min(pace, idle)) : 0;
        if (!IsActive && dismissals > 0)
        {
            (_emptier, _dismissed) = (others.Where(node => node.Value < mean).ToDictionary(), 0);
        }

        // A trial goes on without dismissals, because the clients may yet return to this node.
        if (IsActive || dismissals > 0)
        {
            (_rounds, _dismissed) = (_rounds + 1, _dismissed + dismissals);
        }

        return new(dismissals, mean);
    }

    /// <returns>True if the trial helped.</returns>
    private bool EndTrial(IReadOnlyDictionary<string, int> others, TimeSpan now)
    {
        var gain = _emptier.Sum(node => others.GetValueOrDefault(node.Key, node.Value) - node.Value);
        var hasHelped = gain >= _dismissed * GainPercentMin / 100;
        Backoff = hasHelped ? TimeSpan.Zero
            : TimeSpan.FromTicks(Math.Clamp(2 * Backoff.Ticks, BackoffMin.Ticks, BackoffMax.Ticks));
        (_rounds, _resumeAt) = (0, now + Backoff);
        return hasHelped;
    }
}
