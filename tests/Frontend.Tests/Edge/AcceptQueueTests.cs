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
    private readonly OverloadGate _gate;
    private readonly MailTransport _transport;

    public AcceptQueueTests()
    {
        var metrics = new EdgeMetrics(_services.GetRequiredService<IMeterFactory>());
        _gate = new OverloadGate(
            new BackPressureOptions(0, null, TimeSpan.FromMilliseconds(50)), metrics, _time,
            NullLogger<OverloadGate>.Instance, _turns.Enqueue);
        _transport = new MailTransport(_gate, _time, NullLogger<MailTransport>.Instance);
    }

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
        await BeLateAsync(gateway);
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

        // The queue is now empty and scheduling is on time, so the next connection is admitted at once.
        _turns.Dequeue().Execute();
        Assert.Equal(1, await CountAsync(gateway));
        Assert.Empty(_turns);
        await ConnectAsync(users, 1, waits: false);
        Assert.Equal(1, await CountAsync(users, 1));
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-15")]
    public async Task Long_waits_shed_new_connections_starting_with_gateway_clients()
    {
        await using var gateway = Listen(isGateway: true);
        await using var users = Listen(isGateway: false);
        await BeLateAsync(gateway);
        await ConnectAsync(gateway, 1);

        Pass(TimeSpan.FromMilliseconds(300));
        Assert.Equal(ShedReason.Turn, _gate.Judge(isGateway: true));
        Assert.Equal(ShedReason.None, _gate.Judge(isGateway: false));

        await ConnectAsync(users, 9);
        Pass(TimeSpan.FromMilliseconds(450));
        Assert.Equal(ShedReason.Turn, _gate.Judge(isGateway: false));

        // Admit all waiting connections, so that a new one would not have to wait.
        while (_turns.TryDequeue(out var turn))
        {
            turn.Execute();
        }

        _gate.NoteTurn(TimeSpan.Zero);
        Assert.Equal(ShedReason.None, _gate.Judge(isGateway: true));
        Assert.Equal(ShedReason.None, _gate.Judge(isGateway: false));
        Assert.Equal((1, 9), (await CountAsync(gateway), await CountAsync(users)));
    }

    [Fact]
    public async Task A_closing_listener_admits_its_queued_connections()
    {
        await using var listener = Listen(isGateway: true);
        await using var other = Listen(isGateway: true);
        await BeLateAsync(listener);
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
        await using var listener = Listen(isGateway: false);
        await BeLateAsync(listener);
        await ConnectAsync(listener, 3);
        _turns.Clear();

        _time.Advance(TimeSpan.FromSeconds(4));

        Assert.Equal(3, await CountAsync(listener, 3));
    }

    /// <summary>Simulates overload: the next admission round is scheduled but does not run in time.</summary>
    private async Task BeLateAsync(IConnectionListener listener)
    {
        await ConnectAsync(listener, 1, waits: false);
        Assert.Equal(1, await CountAsync(listener, 1));
        Assert.Single(_turns);
        _time.Advance(Late);
    }

    /// <summary>Advances the time and takes samples, without admitting any connection.</summary>
    private void Pass(TimeSpan duration)
    {
        for (var sample = 0; sample < 10; sample++)
        {
            _time.Advance(duration / 10);
            _gate.NoteTurn(TimeSpan.Zero);
        }
    }

    private async Task ConnectAsync(IConnectionListener listener, int count, bool waits = true)
    {
        var expected = _gate.Waiting + (waits ? count : 0);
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
        return _transport.Listen(new IPEndPoint(IPAddress.Loopback, 0), binding);
    }
}
