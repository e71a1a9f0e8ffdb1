using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using System.Text;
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
/// Tests which connections are rejected under overload and with which reply, using real sockets and injected delays.
/// </summary>
public sealed class MailAcceptTests : IAsyncDisposable
{
    private static readonly TimeSpan Turn = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Commit = TimeSpan.FromSeconds(1);
    private static readonly byte[] Alert = [21, 3, 3, 0, 2, 2, 80];

    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly ManualTime _time = new();
    private readonly OverloadGate _gate;

    public MailAcceptTests()
    {
        var metrics = new EdgeMetrics(_services.GetRequiredService<IMeterFactory>());
        _gate = new OverloadGate(
            new BackPressureOptions(0, null, Turn, Commit), metrics, _time, NullLogger<OverloadGate>.Instance)
        {
            WaitForReads = static () => Task.CompletedTask,
        };
    }

    public ValueTask DisposeAsync() => _services.DisposeAsync();

    [Fact]
    public async Task Without_a_backlog_every_connection_is_admitted()
    {
        foreach (var (binding, _) in Bindings())
        {
            await using var listener = Listen(binding);
            Assert.Equal("let in", await TryAsync(listener, binding));
        }
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-15")]
    public async Task A_connection_that_waits_too_long_gets_the_refusal_of_its_protocol()
    {
        foreach (var (binding, refusal) in Bindings())
        {
            using var gate = StalledGate(Turn, Commit);
            await using var listener = Listen(binding, gate);
            var reply = TryAsync(listener, binding);
            Assert.True(SpinWait.SpinUntil(() => gate.Waiting == 1, TimeSpan.FromMinutes(1)));

            _time.Advance(Turn * 6);
            ((IThreadPoolWorkItem)gate).Execute();

            Assert.Equal(refusal, await reply);
            Assert.Equal(
                $"new connections {(binding.IsGateway ? "to gateway listeners " : "")}are rejected: connections wait "
                + "too long to be served", gate.Reason);
            _time.Advance(TimeSpan.FromSeconds(2));
            Assert.Null(gate.Reason);
        }
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-15")]
    public async Task Slow_commits_shed_only_gateway_clients()
    {
        foreach (var (binding, refusal) in Bindings())
        {
            await using var listener = Listen(binding);
            PlantCommits(Commit * 2);
            Assert.Equal(binding.IsGateway ? refusal : "let in", await TryAsync(listener, binding));
        }
    }

    [Fact]
    public void A_slow_mailbox_does_not_count_as_a_slow_store()
    {
        for (var slow = 0; slow < 20; slow++)
        {
            _gate.NoteCommit(Commit * 30);
            _time.Advance(TimeSpan.FromMilliseconds(500));
            if (slow % 5 == 0)
            {
                _gate.NoteCommit(TimeSpan.FromMilliseconds(5));
            }

            Assert.False(_gate.IsStoreSlow);
        }
    }

    [Fact]
    public async Task A_zero_threshold_disables_shedding()
    {
        using var off = StalledGate(TimeSpan.Zero, TimeSpan.Zero);
        for (var late = 0; late < 20; late++)
        {
            off.NoteAccept(TimeSpan.FromSeconds(9));
            off.NoteCommit(TimeSpan.FromSeconds(9));
            _time.Advance(TimeSpan.FromMilliseconds(200));
        }

        var binding = Bindings()[0].Binding;
        await using var listener = Listen(binding, off);
        Assert.Equal("let in", await TryAsync(listener, binding));
    }

    [Fact]
    public async Task A_listener_closes_cleanly_while_connections_arrive()
    {
        var cancel = TestContext.Current.CancellationToken;
        for (var round = 0; round < 50; round++)
        {
            var listener = Listen(Bindings()[0].Binding);
            var at = (IPEndPoint)listener.EndPoint;
            var isOver = false;
            var callers = Enumerable.Range(0, 4).Select(_ => Task.Run(
                async () =>
                {
                    while (!Volatile.Read(ref isOver))
                    {
                        try
                        {
                            using Socket client = new(SocketType.Stream, ProtocolType.Tcp);
                            await client.ConnectAsync(at, cancel);
                        }
                        catch (SocketException)
                        {
                            return;
                        }
                    }
                },
                cancel)).ToArray();
            for (var accepted = 0; accepted < 20; accepted++)
            {
                await using var connection = await listener.AcceptAsync(cancel);
                Assert.NotNull(connection);
            }

            await listener.UnbindAsync(cancel);
            while (await listener.AcceptAsync(cancel) is { } late)
            {
                await late.DisposeAsync();
            }

            await listener.DisposeAsync();
            Volatile.Write(ref isOver, true);
            await Task.WhenAll(callers);
        }
    }

    private static (BindingEdge Binding, string Refusal)[] Bindings() =>
    [
        (Binding("smtp", BindingTls.StartTls, isGateway: true),
            "421 4.3.2 Too many connections, try again later\r\n"),
        (Binding("smtp", BindingTls.StartTls), "421 4.3.2 Too many connections, try again later\r\n"),
        (Binding("smtp", BindingTls.Implicit), Encoding.Latin1.GetString(Alert)),
        (Binding("pop3", BindingTls.None), "-ERR [SYS/TEMP] Too many connections, closing connection\r\n"),
        (Binding("pop3", BindingTls.Implicit), Encoding.Latin1.GetString(Alert)),
    ];

    private static BindingEdge Binding(string protocol, BindingTls tls, bool isGateway = false) => new(
        "name", protocol, [], tls, [], null, TimeSpan.FromMinutes(1), new ConnectionSlots(null))
    {
        IsGateway = isGateway,
    };

    private IConnectionListener Listen(BindingEdge binding, OverloadGate? gate = null) =>
        new MailTransport(gate ?? _gate, _time, NullLogger<MailTransport>.Instance)
            .Listen(new IPEndPoint(IPAddress.Loopback, 0), binding);

    /// <summary>Returns a gate whose probe is overdue, so that it queues every connection.</summary>
    private OverloadGate StalledGate(TimeSpan turn, TimeSpan commit)
    {
        var gate = new OverloadGate(
            new BackPressureOptions(0, null, turn, commit),
            new EdgeMetrics(_services.GetRequiredService<IMeterFactory>()), _time, NullLogger<OverloadGate>.Instance,
            static _ => { }) { WaitForReads = static () => Task.CompletedTask };
        gate.NoteAccept(TimeSpan.Zero);
        _time.Advance(Turn);
        return gate;
    }

    private static async Task<string> TryAsync(IConnectionListener listener, BindingEdge binding)
    {
        var cancel = TestContext.Current.CancellationToken;
        using Socket client = new(SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(listener.EndPoint, cancel);
        if (binding.Tls == BindingTls.Implicit)
        {
            // Simulate a client whose first bytes arrive before the server examines the connection.
            await client.SendAsync("\x16\x03\x01 the beginning of a handshake"u8.ToArray(), cancel);
        }

        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var accepting = listener.AcceptAsync(stop.Token).AsTask();
        var buffer = new byte[256];
        var reading = client.ReceiveAsync(buffer, cancel).AsTask();
        if (await Task.WhenAny(accepting, reading) == accepting)
        {
            await using var accepted = (await accepting)!;
            return "let in";
        }

        var text = new StringBuilder();
        for (var count = await reading; count > 0; count = await client.ReceiveAsync(buffer, cancel))
        {
            text.Append(Encoding.Latin1.GetString(buffer, 0, count));
        }

        await stop.CancelAsync();
        try
        {
            await accepting;
        }
        catch (OperationCanceledException)
        {
            // The listener did not return the rejected connection, so the accept was still pending.
        }

        return text.ToString();
    }

    private void PlantCommits(TimeSpan delay)
    {
        for (var sample = 0; sample < 9; sample++)
        {
            _gate.NoteCommit(delay);
            _time.Advance(TimeSpan.FromMilliseconds(150));
        }
    }
}
