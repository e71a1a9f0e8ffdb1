using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using System.IO.Pipelines;
using System.Net;
using Akka.Actor;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Shards;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Frontend.Observability;
using MailCluster.Frontend.Options;
using MailCluster.Shared.Smtp;
using MailCluster.Testing;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

public sealed class ConnectionAdmissionTests : IAsyncDisposable
{
    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly ActorSystem _system;
    private readonly ConnectionAdmission _admission;

    public ConnectionAdmissionTests()
    {
        _system = PoolActors.Start();
        var limits = new SourceLimits(
            new ShardActors(_system), new SourceLimitOptions(),
            new LimitsMetrics(_services.GetRequiredService<IMeterFactory>()),
            NullLoggerFactory.Instance);
        _admission = new ConnectionAdmission(limits, null!, new NodeStatus(null!, null!, null!, null!));
    }

    public async ValueTask DisposeAsync()
    {
        await _system.Terminate();
        await _services.DisposeAsync();
    }

    [Theory]
    [Trait("Requirement", "OXSMTP-EV-13")]
    [InlineData(LimitFallback.Refuse, ConnectionRefusal.LimitUnknown)]
    [InlineData(LimitFallback.CountLocally, ConnectionRefusal.LimitUnknown)]
    [InlineData(LimitFallback.Admit, null)]
    public async Task Admission_when_the_source_owner_is_unreachable_is_configurable(
        LimitFallback setting, object? expected)
    {
        await _system.Terminate();
        var binding = Binding(new SourceRules { PerSource = 1, WhenUnreachable = setting }, max: 10);

        var slot = await EnterAsync(binding, "192.0.2.1");

        Assert.Equal(expected, slot.Refusal);
        Assert.Equal(expected is null, slot.HasPermit);
        Assert.Equal(expected is null, slot.IsInBinding);
        Assert.Equal(SmtpGreetingRefusal.NotAvailable, ConnectionRefusals.ForSmtp(ConnectionRefusal.LimitUnknown));
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-15")]
    [Trait("Requirement", "OXSMTP-EV-16")]
    public async Task A_full_listener_refuses_without_asking_the_source_owner()
    {
        var binding = Binding(new SourceRules { PerSource = 1 }, max: 1);
        var first = await EnterAsync(binding, "192.0.2.1");
        Assert.Null(first.Refusal);
        // The per-IP check would have returned SourceFull.
        Assert.Equal(ConnectionRefusal.BindingFull, (await EnterAsync(binding, "192.0.2.1")).Refusal);
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-16")]
    public async Task Connections_refused_by_a_source_limit_use_no_slots()
    {
        var binding = Binding(new SourceRules { PerSource = 1 }, max: 3);
        Assert.Null((await EnterAsync(binding, "192.0.2.1")).Refusal);
        for (var i = 0; i < 10; i++)
        {
            Assert.Equal(ConnectionRefusal.SourceFull, (await EnterAsync(binding, "192.0.2.1")).Refusal);
        }

        Assert.Null((await EnterAsync(binding, "192.0.2.2")).Refusal);
        Assert.Null((await EnterAsync(binding, "192.0.2.3")).Refusal);
        Assert.Equal(ConnectionRefusal.BindingFull, (await EnterAsync(binding, "192.0.2.4")).Refusal);
    }

    [Theory]
    [Trait("Requirement", "OXSMTP-EV-16")]
    [InlineData(20, 100, 5000, 0, 20)]
    [InlineData(20, 2, 5000, 0, 20)]
    [InlineData(200, 2, 5000, 0, 100)]
    [InlineData(200, 2, 5000, 2500, 50)]
    [InlineData(200, 2, 5000, 4999, 1)]
    [InlineData(200, 2, null, 0, 200)]
    [InlineData(null, 2, 5000, 0, 100)]
    [InlineData(null, 100, 5000, 0, int.MaxValue)]
    public void The_share_of_remaining_slots_is_rounded_up(
        int? perSource, int percentage, int? places, int taken, int expected)
    {
        var rules = new SourceRules { PerSource = perSource, Percentage = percentage };

        Assert.Equal(expected, rules.LimitWith(places, taken));
    }

    [Theory]
    [Trait("Requirement", "OXSMTP-EV-14")]
    [Trait("Requirement", "OXSMTP-EV-17")]
    [InlineData("10.1.2.3", true, null)]
    [InlineData("::ffff:10.1.2.3", true, null)]
    [InlineData("10.1.3.4", true, ConnectionRefusal.Blocked)]
    [InlineData("10.1.3.4", false, ConnectionRefusal.NotAccepted)]
    [InlineData("10.1.3.5", true, null)]
    [InlineData("10.1.4.0", true, ConnectionRefusal.Blocked)]
    [InlineData("192.0.2.1", true, ConnectionRefusal.NotAccepted)]
    [InlineData("2001:db8::1", true, null)]
    [InlineData("2001:db8:ffff::1", true, ConnectionRefusal.Blocked)]
    [InlineData("2001:db9::1", true, ConnectionRefusal.NotAccepted)]
    public void The_most_specific_range_decides_and_a_block_wins_a_tie(
        string address, bool isGateway, object? expected)
    {
        var rules = new SourceRules
        {
            Accepted = Ranges("10.0.0.0/8", "10.1.3.5/32", "10.1.4.0/24", "2001:db8::/32"),
            Blocked = Ranges("10.1.3.0/24", "10.1.4.0/24", "2001:db8:ffff::/48"),
            IsGateway = isGateway,
        };

        Assert.Equal(expected, rules.Judge(IPAddress.Parse(address)));
    }

    private static ImmutableArray<IPNetwork> Ranges(params string[] ranges) => [.. ranges.Select(IPNetwork.Parse)];

    private static BindingEdge Binding(SourceRules rules, int max) => new(
        "gateway", "smtp", [], BindingTls.None, [], null, TimeSpan.FromMinutes(1), new ConnectionSlots(max))
    {
        Sources = rules,
    };

    private async Task<ConnectionSlot> EnterAsync(BindingEdge binding, string address)
    {
        var pipe = new Pipe();
        var ends = new Ends(pipe.Reader, pipe.Writer);
        var transport = new DefaultConnectionContext("test", ends, ends)
        {
            RemoteEndPoint = new IPEndPoint(IPAddress.Parse(address), 1),
        };
        using var clock = new IdleClock(TimeProvider.System);
        var connection = new ClientConnection(transport, clock, null, TimeSpan.FromMinutes(1))
        {
            Id = _admission.NextConnection(),
        };
        return await _admission.EnterAsync(connection, binding);
    }

    private sealed record Ends(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
