using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Shared.Fairness;

namespace MailCluster.Actors.Fairness;

/// <summary>
/// The work of one user in one session or request, which runs in parts of about a millisecond (invariant I20). It
/// collects what the work uses, and asks the scheduler between the parts. One part runs at a time.
/// </summary>
internal sealed class WorkTurn(WorkScheduler scheduler, WorkOwner owner)
{
    /// <summary>A longer time on a thread is a pause of the whole node, and not the user's work.</summary>
    private static readonly TimeSpan SliceMax = TimeSpan.FromMilliseconds(500);

    private long _nodeTicks;
    private long _databaseTicks;
    private long _octets;

    /// <summary>The start of the running part, or 0.</summary>
    private long _partStart;

    private int _locks;

    public WorkOwner Owner => owner;

    public TimeProvider Time => scheduler.Time;

    /// <summary>The whole time in which this work has waited for its turns. Time limits leave it out.</summary>
    public TimeSpan Waited { get; private set; }

    /// <summary>Set while the part holds one of the scheduler's slots. Only the scheduler changes it.</summary>
    public LinkedListNode<(WorkTurn Turn, TimeSpan Since)>? Slot { get; set; }

    /// <summary>True if the user was among the busiest at the start of this part.</summary>
    public bool IsAhead { get; set; }

    /// <summary>
    /// Waits for the current command's next turn if its part is over. Call it between the steps of any long work, but
    /// never while holding a database connection. It costs a timestamp while the part lasts.
    /// </summary>
    public static ValueTask TakeAsync() =>
        CommandWaits.Current?.Turn is { } turn && !turn.TryContinue() ? new(turn.WaitAsync()) : default;

    /// <summary>Charges bytes that were really sent or received to the current command's user.</summary>
    public static void ChargeOctets(long octets) => CommandWaits.Current?.Turn?.AddOctets(octets);

    /// <summary>Until the result is disposed of, the current command only yields its thread, and never waits.</summary>
    public static LockScope HoldLock() => new(CommandWaits.Current?.Turn);

    /// <summary>Returns a turn of the same user, for work that goes on in the background.</summary>
    public WorkTurn Fork() => new(scheduler, owner);

    public void AddNodeTime(TimeSpan time) => Interlocked.Add(ref _nodeTicks, Math.Min(time.Ticks, SliceMax.Ticks));

    public void AddDatabaseTime(TimeSpan time) =>
        Interlocked.Add(ref _databaseTicks, Math.Min(time.Ticks, SliceMax.Ticks));

    public void AddOctets(long octets) => Interlocked.Add(ref _octets, octets);

    /// <summary>Returns false if the caller must await <see cref="WaitAsync"/> before it works on.</summary>
    public bool TryContinue()
    {
        var now = Time.GetTimestamp();
        if (_partStart != 0 && Time.GetElapsedTime(_partStart, now) < scheduler.PartTime)
        {
            return true;
        }

        var mustYield = WorkMeter.Settle(this, now) >= scheduler.PartTime;
        _partStart = scheduler.TryStart(this, TakeCost(), mustYield) ? now : 0;
        return _partStart != 0;
    }

    public async Task WaitAsync()
    {
        var since = Time.GetTimestamp();
        if (IsAhead && _locks == 0)
        {
            using var wait = CommandWaits.Begin(WaitKind.Turn);
            await scheduler.Enqueue(this);
        }
        else
        {
            // Work that is queued for the thread pool goes first.
            await Task.Yield();
        }

        _partStart = Time.GetTimestamp();
        Waited += Time.GetElapsedTime(since, _partStart);
    }

    /// <summary>Ends the part, and charges it. Call it before waiting for the client, and at the end.</summary>
    public void Release()
    {
        _partStart = 0;
        _ = WorkMeter.Settle(this, Time.GetTimestamp());
        scheduler.Finish(this, TakeCost());
    }

    private WorkCost TakeCost() => new(
        new(Interlocked.Exchange(ref _nodeTicks, 0)), new(Interlocked.Exchange(ref _databaseTicks, 0)),
        Interlocked.Exchange(ref _octets, 0));

    internal readonly struct LockScope : IDisposable
    {
        private readonly WorkTurn? _turn;

        public LockScope(WorkTurn? turn)
        {
            _turn = turn;
            _turn?._locks += 1;
        }

        public void Dispose() => _turn?._locks -= 1;
    }
}
