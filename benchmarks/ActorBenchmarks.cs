using Akka.Actor;
using BenchmarkDotNet.Attributes;
using MailCluster.Actors.Runtime;
using MailCluster.Testing;

namespace MailCluster.Benchmarks;

/// <summary>
/// Measures Tell and Ask as a node's actors receive them, on the real thread pool. To run it on one core:
/// taskset -c 1 dotnet run -c Release --project benchmarks -- --filter '*ActorBenchmarks*' --job short --inProcess
/// </summary>
[MemoryDiagnoser]
public class ActorBenchmarks : IAsyncDisposable
{
    private const int Tells = 100_000;
    private const int Questions = 10_000;
    private const int Callers = 20;
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(30);
    private static readonly object One = 1;

    private ActorSystem _system = null!;
    private IActorRef _counter = null!;
    private IActorRef _echo = null!;
    private IActorRef _inline = null!;
    private SemaphoreSlim _counted = null!;

    [GlobalSetup]
    public void Setup()
    {
        _counted = new SemaphoreSlim(0);
        _system = PoolActors.Start();
        _counter = _system.ActorOf(Props.Create(() => new Counter(_counted)));
        _echo = _system.ActorOf(Props.Create<Echo>());
        _inline = _system.ActorOf(Props.Create<Echo>().WithDispatcher(NodeActors.InlineDispatcher));
    }

    [GlobalCleanup]
    public Task Cleanup() => DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        await _system.Terminate();
        _counted.Dispose();
    }

    /// <summary>One sender sends to one actor and waits until all messages are handled.</summary>
    [Benchmark(OperationsPerInvoke = Tells)]
    public Task Tell()
    {
        for (var i = 0; i < Tells; i++)
        {
            _counter.Tell(One);
        }

        return _counted.WaitAsync();
    }

    /// <summary>One caller awaits each reply, so each request passes through the thread pool twice.</summary>
    [Benchmark(OperationsPerInvoke = Questions)]
    public Task<int> AskInTurn() => Task.Run(() => AskMany(_echo, Questions));

    /// <summary>Several callers each have one request outstanding, as sessions do.</summary>
    [Benchmark(OperationsPerInvoke = Questions)]
    public Task AskFromTwentyCallers()
    {
        var callers = new Task[Callers];
        for (var i = 0; i < Callers; i++)
        {
            callers[i] = Task.Run(() => AskMany(_echo, Questions / Callers));
        }

        return Task.WhenAll(callers);
    }

    /// <summary>One caller asks an idle actor, which runs on the caller's thread.</summary>
    [Benchmark(OperationsPerInvoke = Questions)]
    public Task<int> AskInline() => AskMany(_inline, Questions);

    private async Task<int> AskMany(IActorRef actor, int times)
    {
        var sum = 0;
        for (var i = 0; i < times; i++)
        {
            sum += await Question.AskAsync<int>(_system, actor, One, Deadline);
        }

        return sum;
    }

    private sealed class Counter(SemaphoreSlim counted) : UntypedActor
    {
        private int _count;

        protected override void OnReceive(object message)
        {
            _count += (int)message;
            if (_count == Tells)
            {
                _count = 0;
                counted.Release();
            }
        }
    }

    private sealed class Echo : UntypedActor
    {
        protected override void OnReceive(object message) => Sender.Tell(message);
    }
}
