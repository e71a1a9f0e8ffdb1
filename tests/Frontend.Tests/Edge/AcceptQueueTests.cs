using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Tests.Conformance;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

/// <summary>
/// Tests the order in which connections are admitted under CPU overload. Listeners and connections are real, and the
/// test decides when scheduled work runs.
/// </summary>
public sealed class AcceptQueueTests : IAsyncDisposable
{
    private static readonly TimeSpan Late = TimeSpan.FromMilliseconds(11);

    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly ManualTime _time = new();
    private readonly Queue<IThreadPoolWorkItem> _turns = new();
    private readonly List<Socket> _clients = [];
    private OverloadGate _gate;
    private Task _reads = Task.CompletedTask;

    public AcceptQueueTests() => _gate = NewGate(TimeSpan.FromMilliseconds(50));

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        _gate.Dispose();
        await _services.DisposeAsync();
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-15")]
    public async Task Under_load_connections_are_queued_with_users_before_gateway_clients()
    {
        await using var gateway = Listen(isGateway: true);
        await using var users = Listen(isGateway: false);
        BeLate();
        await ConnectAsync(gateway, 12);
        await ConnectAsync(users, 5);
        Assert.Equal(17, _gate.Waiting);

        // Each round admits eight connections, up to six of them from users. Only five users are waiting.
        _turns.Dequeue().Execute();
        Assert.Equal(9, _gate.Waiting);
        Assert.Equal(5, await CountAsync(users));
        Assert.Equal(3, await CountAsync(gateway));

        _time.Advance(Late);
        _turns.Dequeue().Execute();
        Assert.Equal(1, _gate.Waiting);
        Assert.Equal(8, await CountAsync(gateway));

        _turns.Dequeue().Execute();
        Assert.Equal(1, await CountAsync(gateway));
        Assert.Empty(_turns);
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(500, true)]
    public async Task With_timely_scheduling_only_a_long_backlog_makes_a_connection_wait(int backlog, bool waits)
    {
        await using var listener = Listen(isGateway: false);
        using Socket client = new(SocketType.Stream, ProtocolType.Tcp);
        _gate.NoteAccept(TimeSpan.FromMilliseconds(backlog));

        Assert.Equal(waits, _gate.Enter((MailAccept)listener, client));
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-15")]
    public async Task A_long_queue_at_one_listener_neither_delays_nor_sheds_the_clients_of_others()
    {
        await using var imap = Listen(isGateway: false);
        await using var submission = Listen(isGateway: false);
        await using var gateway = Listen(isGateway: true);
        BeLate();
        await ConnectAsync(imap, 30);
        _time.Advance(TimeSpan.FromMilliseconds(200));
        await ConnectAsync(submission, 4);
        await ConnectAsync(gateway, 3);

        _turns.Dequeue().Execute();
        Assert.Equal((3, 3, 2), (await CountAsync(imap), await CountAsync(submission), await CountAsync(gateway)));

        _time.Advance(TimeSpan.FromMilliseconds(100));
        _turns.Dequeue().Execute();
        Assert.Equal((0, 1, 1), (await CountAsync(imap), await CountAsync(submission), await CountAsync(gateway)));
        Assert.Equal(0, _gate.Waiting);
    }

    [Fact]
    public async Task A_closing_listener_admits_its_queued_connections()
    {
        await using var listener = Listen(isGateway: true);
        await using var other = Listen(isGateway: true);
        BeLate();
        await ConnectAsync(other, 2);
        await ConnectAsync(listener, 3);

        await listener.UnbindAsync(Cancel);

        for (var count = 0; count < 3; count++)
        {
            await using var connection = await listener.AcceptAsync(Cancel);
            Assert.NotNull(connection);
        }

        Assert.Null(await listener.AcceptAsync(Cancel));
        Assert.Equal(2, _gate.Waiting);
    }

    [Fact]
    public async Task A_connection_that_is_never_served_does_not_block_the_queue()
    {
        _gate.Dispose();
        _gate = NewGate(TimeSpan.FromSeconds(10));
        await using var listener = Listen(isGateway: false);
        BeLate();
        await ConnectAsync(listener, 3);
        _turns.Clear();

        _time.Advance(TimeSpan.FromSeconds(4));

        Assert.Equal(3, await CountAsync(listener, 3));
    }

    [Fact]
    public async Task Connections_wait_until_the_queued_reads_are_served()
    {
        await using var listener = Listen(isGateway: false);
        var served = new TaskCompletionSource();
        _reads = served.Task;
        _gate.NoteAccept(TimeSpan.Zero);
        _time.Advance(Late);
        await ConnectAsync(listener, 3);

        Assert.Empty(_turns);
        Assert.Equal(3, _gate.Waiting);

        // On a pool thread, the gate continues before SetResult returns.
        await Task.Run(served.SetResult, Cancel);
        _turns.Dequeue().Execute();
        Assert.Equal(3, await CountAsync(listener, 3));
    }

    private OverloadGate NewGate(TimeSpan maxTurnDelay) => new(
        new BackPressureOptions(0, null, maxTurnDelay), new EdgeMetrics(_services.GetRequiredService<IMeterFactory>()),
        _time, NullLogger<OverloadGate>.Instance, _turns.Enqueue)
    {
        WaitForReads = () => _reads,
    };

    /// <summary>Simulates overload: the next admission round is scheduled but does not run in time.</summary>
    private void BeLate()
    {
        _gate.NoteAccept(TimeSpan.Zero);
        Assert.Single(_turns);
        _time.Advance(Late);
    }

    private async Task ConnectAsync(IConnectionListener listener, int count)
    {
        var expected = _gate.Waiting + count;
        for (; count > 0; count--)
        {
            Socket client = new(SocketType.Stream, ProtocolType.Tcp);
            _clients.Add(client);
            await client.ConnectAsync(listener.EndPoint, Cancel);
        }

        while (_gate.Waiting != expected)
        {
            Cancel.ThrowIfCancellationRequested();
            await Task.Yield();
        }
    }

    /// <summary>Counts the admitted connections, waiting for the given minimum if there is one.</summary>
    private static async Task<int> CountAsync(IConnectionListener listener, int atLeast = 0)
    {
        var count = 0;
        while (true)
        {
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
            var accepting = listener.AcceptAsync(stop.Token);
            if (!accepting.IsCompleted && count >= atLeast)
            {
                await stop.CancelAsync();
            }

            try
            {
                await using var connection = await accepting;
                count++;
            }
            catch (OperationCanceledException)
            {
                return count;
            }
        }
    }

    private IConnectionListener Listen(bool isGateway)
    {
        BindingEdge binding = new(
            "name", "smtp", [], BindingTls.StartTls, [], null, TimeSpan.FromMinutes(1), new ConnectionSlots(null))
        {
            IsGateway = isGateway,
        };
        return new MailTransport(_gate, _time, NullLogger<MailTransport>.Instance)
            .Listen(new IPEndPoint(IPAddress.Loopback, 0), binding);
    }
}
