using System.Net;
using System.Threading.Channels;
using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.Streams.TestKit;
using MailCluster.Frontend.Edge.Accept;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.ActorKit.Tests;

/// <summary>Tests the stream stages that accept connections and decide whether to admit them.</summary>
public sealed class EdgeStageTests : ActorKit
{
    private readonly List<int> _dropped = [];
    private readonly TaskCompletionSource<bool>[] _verdicts = [.. Enumerable.Range(0, 10).Select(_ => NewVerdict())];
    private readonly IMaterializer _materializer;
    private int _asked;
    private Action _whenAsked = static () => { };

    public EdgeStageTests() => _materializer = Sys.Materializer();

    [Fact]
    public void Admitted_connections_pass_in_verdict_order_and_refused_ones_are_dropped()
    {
        var (clients, sessions) = RunAsk(max: 10);
        sessions.Request(10);
        for (var client = 0; client < 4; client++)
        {
            clients.SendNext(client);
        }

        _verdicts[2].SetResult(true);
        sessions.ExpectNext(2);
        _verdicts[1].SetResult(false);
        _verdicts[3].SetResult(true);
        sessions.ExpectNext(3);

        // The listener has stopped, but waiting connections still get a verdict.
        clients.SendComplete();
        _verdicts[0].SetResult(true);
        sessions.ExpectNext(0);
        sessions.ExpectComplete();
        Assert.Empty(_dropped);
    }

    [Fact]
    public void No_admission_is_requested_while_the_waiting_queue_is_full()
    {
        var (clients, sessions) = RunAsk(max: 2);
        sessions.Request(10);
        clients.SendNext(0);
        clients.SendNext(1);
        clients.SendNext(2);
        _verdicts[2].SetResult(true);
        sessions.ExpectNoMsg(TimeSpan.FromMilliseconds(100));
        Assert.Equal(2, Volatile.Read(ref _asked));
        _verdicts[1].SetResult(true);
        sessions.ExpectNext(1);
        sessions.ExpectNext(2);
    }

    [Fact]
    public void Stopping_the_graph_closes_admitted_connections_without_a_session()
    {
        var (clients, sessions) = RunAsk(max: 10);
        clients.SendNext(0);
        clients.SendNext(1);
        _verdicts[0].SetResult(true);
        clients.SendNext(2);
        sessions.Cancel();
        clients.ExpectCancellation();
        AwaitAssert(() => Assert.Equal([0], Dropped()));
        _verdicts[1].SetResult(true);
        _verdicts[2].SetResult(false);
        AwaitAssert(() => Assert.Equal([0, 1], Dropped()));
    }

    [Fact]
    public void A_verdict_that_comes_while_the_graph_ends_is_not_lost()
    {
        _verdicts[0] = new TaskCompletionSource<bool>();
        var (clients, sessions) = RunAsk(max: 10);
        clients.SendNext(0);
        AwaitAssert(() => Assert.Equal(1, Volatile.Read(ref _asked)));
        using var isBusy = new ManualResetEventSlim();
        using var goOn = new ManualResetEventSlim();
        _whenAsked = () =>
        {
            isBusy.Set();
            goOn.Wait(TimeSpan.FromSeconds(10));
        };
        clients.SendNext(1);
        Assert.True(isBusy.Wait(TimeSpan.FromSeconds(10)));

        // The stage receives the cancellation first and the verdict second. The continuation runs on this thread.
        sessions.Cancel();
        _verdicts[0].SetResult(true);
        goOn.Set();
        AwaitAssert(() => Assert.Equal([0], Dropped()));
    }

    [Fact]
    public async Task A_listener_accepts_on_demand_and_is_reused_by_the_next_graph()
    {
        await using var listener = new QueueListener();
        var accepts = new Accepts(listener);
        var first = RunAccepts(accepts);
        first.EnsureSubscription();
        Assert.Equal(0, listener.Accepted);
        first.Request(1);
        listener.Connect("a");
        first.ExpectNext("a");
        first.Request(1);
        AwaitAssert(() => Assert.Equal(2, listener.Accepted));

        // An accept is still pending. The next connection must go to the next graph.
        first.Cancel();
        var second = RunAccepts(accepts);
        second.Request(1);
        listener.Connect("b");
        second.ExpectNext("b");
        Assert.Equal(2, listener.Accepted);
        second.Request(1);
        await listener.UnbindAsync(default);
        second.ExpectComplete();
    }

    private static TaskCompletionSource<bool> NewVerdict() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private int[] Dropped()
    {
        lock (_dropped)
        {
            return [.. _dropped];
        }
    }

    private (TestPublisher.Probe<int> Clients, TestSubscriber.Probe<int> Sessions) RunAsk(int max) =>
        this.SourceProbe<int>()
            .Via(new AskStage<int>(Ask, Drop, max))
            .ToMaterialized(this.SinkProbe<int>(), Keep.Both)
            .Run(_materializer);

    private ValueTask<bool> Ask(int client)
    {
        Interlocked.Increment(ref _asked);
        _whenAsked();
        return new ValueTask<bool>(_verdicts[client].Task);
    }

    private void Drop(int client)
    {
        lock (_dropped)
        {
            _dropped.Add(client);
        }
    }

    private TestSubscriber.Probe<string> RunAccepts(Accepts accepts) =>
        Source.FromGraph(new ConnectionSource<string>(accepts, static transport => transport.ConnectionId))
            .RunWith(this.SinkProbe<string>(), _materializer);

    private sealed class QueueListener : IConnectionListener
    {
        private readonly Channel<ConnectionContext> _clients = Channel.CreateUnbounded<ConnectionContext>();
        private int _accepted;

        public int Accepted => Volatile.Read(ref _accepted);

        public EndPoint EndPoint { get; } = new IPEndPoint(IPAddress.Loopback, 25);

        public void Connect(string name) => _clients.Writer.TryWrite(new DefaultConnectionContext(name));

        public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
        {
            Interlocked.Increment(ref _accepted);
            return await _clients.Reader.WaitToReadAsync(cancellationToken) && _clients.Reader.TryRead(out var client)
                ? client : null;
        }

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
        {
            _clients.Writer.TryComplete();
            return ValueTask.CompletedTask;
        }

        public ValueTask DisposeAsync() => UnbindAsync();
    }
}
