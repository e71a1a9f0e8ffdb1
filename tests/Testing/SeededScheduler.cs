using System.Collections.Concurrent;

namespace MailCluster.Testing;

/// <summary>
/// Runs everything on the calling thread in virtual time. A seeded generator picks the next piece of work among those
/// that are ready. The same seed always gives the same run, and different seeds give different interleavings. Time does
/// not pass until <see cref="Advance"/> is called.
/// </summary>
public sealed class SeededScheduler
{
    private readonly ConcurrentQueue<Action> _foreign = new();
    private readonly List<Action> _ready = [];
    private readonly Context _context;
    private ulong _random;
    private ulong _trace = 14695981039346656037;
    private int _runningOn;

    public SeededScheduler(ulong seed)
    {
        _random = seed;
        _context = new Context(this);
        Time = new VirtualTime();
    }

    /// <summary>
    /// The clock for the actor system and everything else in the run. It starts at 2026-01-01T00:00:00Z.
    /// </summary>
    public VirtualTime Time { get; }

    /// <summary>A hash of all scheduling choices so far and their times. Identical runs have the same hash.</summary>
    public ulong Trace => _trace;

    /// <summary>The maximum number of steps in one run. A run that exceeds it is assumed to be endless.</summary>
    public long StepsMax { get; init; } = 10_000_000;

    /// <summary>
    /// Allows real threads to complete some work, such as password hashing. Their results are picked up between steps,
    /// so the run is no longer reproducible.
    /// </summary>
    public bool TakesForeignWork { get; init; }

    /// <summary>
    /// Schedules an action among the actors' messages. Simulated stores use this to complete requests.
    /// </summary>
    public void Post(Action action)
    {
        if (TakesForeignWork && _runningOn != Environment.CurrentManagedThreadId)
        {
            _foreign.Enqueue(action);
            return;
        }

        if (_runningOn != 0 && _runningOn != Environment.CurrentManagedThreadId)
        {
            throw new InvalidOperationException(
                "Work came from another thread, so the run would not repeat. Post completions on the scheduler.");
        }

        _ready.Add(action);
    }

    /// <summary>Schedules an action after a delay.</summary>
    public void PostAfter(TimeSpan due, Action action) => Time.At(due, () => Post(action));

    /// <summary>Runs until all remaining work is waiting for time to pass.</summary>
    public void RunUntilIdle() => Loop(static () => false);

    /// <summary>Advances the clock and runs each piece of work at the time it becomes due.</summary>
    public void Advance(TimeSpan time)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        var target = Time.Now + time;
        RunUntilIdle();
        while (Time.NextDue is { } due && due <= target)
        {
            FireAt(due);
            RunUntilIdle();
        }

        Time.Now = target;
    }

    /// <summary>
    /// Runs asynchronous code to completion and advances the clock as needed. Its continuations are scheduled like all
    /// other work.
    /// </summary>
    /// <exception cref="InvalidOperationException">The code waits for something that can no longer happen.</exception>
    public void Run(Func<Task> body)
    {
        var task = Begin(body);
        while (!task.IsCompleted)
        {
            Loop(() => task.IsCompleted);
            if (!task.IsCompleted)
            {
                FireAt(Time.NextDue ?? throw new InvalidOperationException("Nothing can run and nothing falls due."));
            }
        }

        task.GetAwaiter().GetResult();
    }

    /// <inheritdoc cref="Run(Func{Task})"/>
    public T Run<T>(Func<Task<T>> body)
    {
        Task<T>? task = null;
        Run(() => (Task)(task = body()));
        return task!.GetAwaiter().GetResult();
    }

    private Task Begin(Func<Task> body)
    {
        Task? task = null;
        InContext(() => task = body());
        return task!;
    }

    private void FireAt(TimeSpan due)
    {
        Time.Now = due;
        InContext(Time.FireNext);
    }

    private void Loop(Func<bool> isDone) => InContext(() =>
    {
        for (var steps = 0L; TakeForeign() > 0 && !isDone(); steps++)
        {
            if (steps == StepsMax)
            {
                throw new InvalidOperationException($"Still busy after {StepsMax} steps.");
            }

            var choice = (int)(Next() % (ulong)_ready.Count);
            Note((ulong)choice);
            Note((ulong)_ready.Count);
            Note((ulong)Time.Now.Ticks);
            var work = _ready[choice];
            _ready[choice] = _ready[^1];
            _ready.RemoveAt(_ready.Count - 1);

            // Earlier work may have replaced the context, and awaits would then resume outside the scheduler.
            SynchronizationContext.SetSynchronizationContext(_context);
            work();
        }
    });

    /// <returns>The number of actions that are ready to run.</returns>
    private int TakeForeign()
    {
        while (_foreign.TryDequeue(out var action))
        {
            _ready.Add(action);
        }

        return _ready.Count;
    }

    private void InContext(Action action)
    {
        if (_runningOn != 0)
        {
            throw new InvalidOperationException("The scheduler runs already.");
        }

        var before = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(_context);
        _runningOn = Environment.CurrentManagedThreadId;
        try
        {
            action();
        }
        finally
        {
            _runningOn = 0;
            SynchronizationContext.SetSynchronizationContext(before);
        }
    }

    /// <summary>FNV-1a, a word at a time.</summary>
    private void Note(ulong value) => _trace = (_trace ^ value) * 1099511628211;

    /// <summary>SplitMix64, which gives the same numbers in every process and runtime version.</summary>
    private ulong Next()
    {
        var z = _random += 0x9E3779B97F4A7C15;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EB;
        return z ^ (z >> 31);
    }

    /// <summary>Makes awaits inside a run resume on the scheduler.</summary>
    private sealed class Context(SeededScheduler scheduler) : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state) => scheduler.Post(() => d(state));

        public override void Send(SendOrPostCallback d, object? state) => d(state);

        public override SynchronizationContext CreateCopy() => this;
    }
}
