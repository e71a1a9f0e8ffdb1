namespace MailCluster.Shared.Fairness;

/// <summary>
/// Keeps busy users from taking the last of the CPU while others are working too (decision 104). Under a CPU quota, a
/// node that uses all of it is stopped for the rest of each period, and no order of work could help the others then.
/// </summary>
internal sealed class Headroom
{
    /// <summary>Above this share of its CPU, the node is short.</summary>
    private const double UsedMax = 0.8;

    private const int SlotsPerCoreMax = 32;

    /// <summary>Busy users alone keep this many slots per core, so that their commits can still be grouped.</summary>
    private const int SlotsPerCoreAlone = 8;

    private static readonly TimeSpan SlotPeriod = TimeSpan.FromMilliseconds(20);

    /// <summary>The node may save up, or owe, this much time. It is well within a quota's period of 100 ms.</summary>
    private static readonly TimeSpan BalanceMax = TimeSpan.FromMilliseconds(10);

    private TimeSpan _readAt;
    private TimeSpan _cpuTime;
    private TimeSpan _slotsSetAt;
    private bool _wasShort;

    /// <summary>The time for which the node would have to idle to be within its share again.</summary>
    private TimeSpan _owed;

    /// <summary>How long busy users may still be paused. They earn it by running, so they keep half.</summary>
    private TimeSpan _pauseLeft;

    private bool _isPausing;

    /// <summary>The cores that the node may use. A quota can make it a fraction.</summary>
    public double Capacity { get; set; } = 1;

    public int Cores => (int)Math.Ceiling(Capacity);

    /// <summary>The number of parts that busy users may have in progress together.</summary>
    public int Slots { get; private set; } = SlotsPerCoreMax;

    public bool IsShort => _owed > TimeSpan.Zero;

    /// <summary>Zero if the next part of a busy user may start now.</summary>
    public TimeSpan Pause => _isPausing ? Min(_owed, _pauseLeft) : TimeSpan.Zero;

    /// <param name="cpuTime">All that the process has used.</param>
    /// <param name="hasCompany">True if anybody else has had work lately.</param>
    public void Update(TimeSpan now, TimeSpan cpuTime, bool hasCompany, int running)
    {
        var elapsed = now - _readAt;
        var excess = ((cpuTime - _cpuTime) / (Capacity * UsedMax)) - elapsed;
        _readAt = now;
        _cpuTime = cpuTime;
        _owed = TimeSpan.FromTicks(Math.Clamp((_owed + excess).Ticks, -BalanceMax.Ticks, 3 * BalanceMax.Ticks));
        if (_isPausing)
        {
            _pauseLeft -= Min(elapsed, _pauseLeft);
        }

        _isPausing = hasCompany && IsShort && _pauseLeft > TimeSpan.Zero;
        _wasShort |= IsShort;
        if (now - _slotsSetAt >= SlotPeriod)
        {
            Slots = NextSlots(now - _slotsSetAt, hasCompany, running);
            _slotsSetAt = now;
            _wasShort = IsShort;
        }
    }

    /// <summary>Counts the time from the start of a busy user's part to its end.</summary>
    public void Ran(TimeSpan duration)
    {
        var earned = duration * ((2 / Math.Min(Capacity, 1)) - 1);
        _pauseLeft = Min(_pauseLeft + earned, 3 * BalanceMax);
    }

    private static TimeSpan Min(TimeSpan first, TimeSpan second) => first < second ? first : second;

    /// <summary>The slots are halved while the node is short, and grow slowly while it has CPU to spare.</summary>
    private int NextSlots(TimeSpan elapsed, bool hasCompany, int running)
    {
        if (_wasShort)
        {
            var min = hasCompany ? Cores : Cores * SlotsPerCoreAlone;
            return Math.Max(min, Math.Min(Slots, running) / 2);
        }

        return (int)Math.Min(Slots + (Cores * (elapsed / SlotPeriod)), Cores * SlotsPerCoreMax);
    }
}
