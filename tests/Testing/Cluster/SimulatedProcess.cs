
namespace MailCluster.Testing.Cluster;

/// <summary>Thrown to a client when the process that it is connected to has exited.</summary>
public sealed class ProcessEndedException() : Exception("The process has ended.");

/// <summary>
/// A simulated process. All actor messages, timers and continuations of its code run through it. Killing it stops them
/// for good. Pausing it, like SIGSTOP, makes them wait while its monotonic clock and the rest of the simulation keep
/// running.
/// </summary>
public sealed class SimulatedProcess
{
    private readonly SeededScheduler _world;
    private readonly Context _context;
    private readonly List<Action> _standing = [];
    private readonly Queue<Action> _inbound = new();
    private readonly List<IOpenCall> _calls = [];
    private SynchronizationContext? _outside;

    public SimulatedProcess(SeededScheduler world)
    {
        _world = world;
        _context = new Context(this);
        Time = new Clock(this);
    }

    /// <summary>The process's clock. The wall clock may be skewed, but the monotonic clock is accurate.</summary>
    public TimeProvider Time { get; }

    /// <summary>
    /// How far the wall clock is ahead of the simulation's. A negative value means that it is behind.
    /// </summary>
    public TimeSpan ClockSkew { get; set; }

    public bool IsDead { get; private set; }

    public bool IsPaused { get; private set; }

    /// <summary>Schedules an action in the process. The action never runs if the process is dead.</summary>
    public void Post(Action action)
    {
        if (!IsDead)
        {
            _world.Post(() => Step(action));
        }
    }

    /// <summary>
    /// Delivers socket input immediately and in order. Input is buffered while the process is paused.
    /// </summary>
    public void Deliver(Action action)
    {
        if (IsDead)
        {
            return;
        }

        if (IsPaused || _inbound.Count > 0)
        {
            _inbound.Enqueue(action);
        }
        else
        {
            Enter(action);
        }
    }

    /// <summary>
    /// Runs a client's request in the process. Fails with <see cref="ProcessEndedException"/> if the process is dead or
    /// is killed before it replies.
    /// </summary>
    public Task<T> CallAsync<T>(Func<Task<T>> body)
    {
        var call = new OpenCall<T>(body);
        if (IsDead)
        {
            call.Break();
            return call.Answer;
        }

        _calls.Add(call);
        Post(() => _ = AnswerAsync(call));
        return call.Answer;
    }

    /// <summary>
    /// Runs an external call, such as a database statement. The call continues if the process is paused or killed. Its
    /// result is handled inside the process.
    /// </summary>
    public T Outside<T>(Func<T> call)
    {
        var before = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(before is Context ? _outside : before);
        try
        {
            return call();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
        }
    }

    /// <summary>
    /// Runs an action immediately as code of this process, to start or inspect it. Do not call this from inside the
    /// process.
    /// </summary>
    public void Enter(Action action)
    {
        var before = SynchronizationContext.Current;
        _outside = before is Context other ? other.Process._outside : before;
        SynchronizationContext.SetSynchronizationContext(_context);
        try
        {
            action();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(before);
        }
    }

    /// <summary>Kills the process, like <c>kill -9</c>.</summary>
    public void Kill()
    {
        IsDead = true;
        _standing.Clear();
        _inbound.Clear();
        IOpenCall[] calls = [.. _calls];
        _calls.Clear();
        foreach (var call in calls)
        {
            _world.Post(call.Break);
        }
    }

    /// <summary>Pauses the process, like SIGSTOP.</summary>
    public void Pause() => IsPaused = !IsDead;

    /// <summary>
    /// Resumes the process, like SIGCONT. Pending work runs in any order, and buffered input in arrival order.
    /// </summary>
    public void Resume()
    {
        if (!IsPaused)
        {
            return;
        }

        IsPaused = false;
        foreach (var action in _standing)
        {
            Post(action);
        }

        _standing.Clear();
        if (_inbound.Count > 0)
        {
            Post(DrainInbound);
        }
    }

    private void DrainInbound()
    {
        while (_inbound.TryPeek(out var action))
        {
            action();
            _inbound.TryDequeue(out _);
        }
    }

    private void Step(Action action)
    {
        if (IsPaused)
        {
            _standing.Add(action);
        }
        else if (!IsDead)
        {
            Enter(action);
        }
    }

    private async Task AnswerAsync<T>(OpenCall<T> call)
    {
        try
        {
            call.Succeed(await call.Body());
        }
        catch (Exception failure)
        {
            // Pass every exception on to the client.
            call.Fail(failure);
        }
        finally
        {
            _calls.Remove(call);
        }
    }

    private interface IOpenCall
    {
        void Break();
    }

    private sealed class OpenCall<T>(Func<Task<T>> body) : IOpenCall
    {
        private readonly TaskCompletionSource<T> _answer = new();

        public Func<Task<T>> Body => body;

        public Task<T> Answer => _answer.Task;

        public void Succeed(T value) => _answer.TrySetResult(value);

        public void Fail(Exception failure) => _answer.TrySetException(failure);

        public void Break() => _answer.TrySetException(new ProcessEndedException());
    }

    /// <summary>Makes awaits inside the process resume in the process.</summary>
    private sealed class Context(SimulatedProcess process) : SynchronizationContext
    {
        public SimulatedProcess Process => process;

        public override void Post(SendOrPostCallback d, object? state) => process.Post(() => d(state));

        public override void Send(SendOrPostCallback d, object? state) => d(state);

        public override SynchronizationContext CreateCopy() => this;
    }

    private sealed class Clock(SimulatedProcess process) : TimeProvider
    {
        private readonly VirtualTime _time = process._world.Time;

        public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

        public override long TimestampFrequency => _time.TimestampFrequency;

        public override DateTimeOffset GetUtcNow() => _time.GetUtcNow() + process.ClockSkew;

        public override long GetTimestamp() => _time.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            new Timer(process, () => callback(state), dueTime, period);
    }

    /// <summary>A timer that expires while the process is paused fires once when the process resumes.</summary>
    private sealed class Timer : ITimer
    {
        private readonly SimulatedProcess _process;
        private readonly Action _callback;
        private readonly ITimer _timer;
        private long _version;
        private bool _isHeld;

        public Timer(SimulatedProcess process, Action callback, TimeSpan dueTime, TimeSpan period)
        {
            _process = process;
            _callback = callback;
            _timer = process._world.Time.CreateTimer(static self => ((Timer)self!).Fire(), this, dueTime, period);
        }

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            _version++;
            _isHeld = false;
            return _timer.Change(dueTime, period);
        }

        public void Dispose()
        {
            _version++;
            _timer.Dispose();
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private void Fire()
        {
            if (_process.IsDead)
            {
                Dispose();
            }
            else if (!_process.IsPaused)
            {
                _process.Enter(_callback);
            }
            else if (!_isHeld)
            {
                _isHeld = true;
                var version = _version;
                _process._standing.Add(() =>
                {
                    if (version == _version)
                    {
                        _isHeld = false;
                        _callback();
                    }
                });
            }
        }
    }
}
