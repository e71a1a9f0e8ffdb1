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
    private readonly MailTransport _transport;

    public MailAcceptTests()
    {
        var metrics = new EdgeMetrics(_services.GetRequiredService<IMeterFactory>());
        _gate = new OverloadGate(
            new BackPressureOptions(0, null, Turn, Commit), metrics, _time, NullLogger<OverloadGate>.Instance);
        _transport = new MailTransport(_gate, _time, NullLogger<MailTransport>.Instance);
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
    public async Task Long_connection_waits_shed_gateway_clients_but_not_users()
    {
        foreach (var (binding, refusal) in Bindings())
        {
            await using var listener = Listen(binding);
            await AwaitAsync(
                binding.IsGateway ? refusal : "let in", listener, binding, () => PlantTurns(Turn * 1.5));
        }
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-15")]
    public async Task Continued_overload_also_sheds_new_user_connections()
    {
        foreach (var (binding, refusal) in Bindings())
        {
            await using var listener = Listen(binding);
            await AwaitAsync(refusal, listener, binding, () => PlantTurns(Turn * 5));
        }
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-15")]
    public async Task Slow_commits_shed_only_gateway_clients()
    {
        foreach (var (binding, refusal) in Bindings())
        {
            await using var listener = Listen(binding);
            await AwaitAsync(
                binding.IsGateway ? refusal : "let in", listener, binding, () => PlantCommits(Commit * 2));
        }
    }

    [Fact]
    public void Shedding_ends_after_a_timely_connection_or_one_idle_second()
    {
        const string Because = "are rejected: connections wait too long to be served";
        Assert.Null(_gate.Reason);
        PlantTurns(Turn * 5);
        Assert.Equal(ShedReason.Turn, _gate.Judge(isGateway: false));
        Assert.Equal($"new connections {Because}", _gate.Reason);

        _gate.NoteTurn(Turn * 1.5);
        Assert.Equal(ShedReason.None, _gate.Judge(isGateway: false));
        Assert.Equal(ShedReason.Turn, _gate.Judge(isGateway: true));
        Assert.Equal($"new connections to gateway listeners {Because}", _gate.Reason);
        _gate.NoteTurn(Turn);
        Assert.Equal(ShedReason.None, _gate.Judge(isGateway: true));
        Assert.Null(_gate.Reason);

        PlantTurns(Turn * 5);
        _time.Advance(TimeSpan.FromMilliseconds(939));
        Assert.Equal(ShedReason.Turn, _gate.Judge(isGateway: true));
        _time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.Equal(ShedReason.None, _gate.Judge(isGateway: true));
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

            Assert.Equal(ShedReason.None, _gate.Judge(isGateway: true));
        }
    }

    [Fact]
    public void A_zero_threshold_disables_shedding()
    {
        var off = new OverloadGate(
            new BackPressureOptions(0, null, TimeSpan.Zero, TimeSpan.Zero),
            new EdgeMetrics(_services.GetRequiredService<IMeterFactory>()), _time, NullLogger<OverloadGate>.Instance);
        for (var late = 0; late < 20; late++)
        {
            off.NoteTurn(TimeSpan.FromSeconds(9));
            off.NoteCommit(TimeSpan.FromSeconds(9));
            _time.Advance(TimeSpan.FromMilliseconds(200));
        }

        Assert.Equal(ShedReason.None, off.Judge(isGateway: true));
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

    private IConnectionListener Listen(BindingEdge binding) =>
        _transport.Listen(new IPEndPoint(IPAddress.Loopback, 0), binding);

    /// <summary>
    /// Retries until the expected reply arrives. The test connection itself may be served on time and end the overload.
    /// </summary>
    private static async Task AwaitAsync(
        string expected, IConnectionListener listener, BindingEdge binding, Action plant)
    {
        var found = "";
        for (var tries = 0; tries < 100 && found != expected; tries++)
        {
            plant();
            found = await TryAsync(listener, binding);
        }

        Assert.Equal(expected, found);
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

    private void PlantTurns(TimeSpan delay)
    {
        for (var sample = 0; sample < 5; sample++)
        {
            _gate.NoteTurn(delay);
            _time.Advance(TimeSpan.FromMilliseconds(60));
        }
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
