using MailCluster.Actors.Cluster;
using MailCluster.Actors.Limits;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using Xunit;

namespace MailCluster.Actors.Tests.Limits.Cluster;

/// <summary>A node counts its own clients while the node that counts their limits has failed (decision 17).</summary>
public sealed class LocalCountingTests : IDisposable
{
    private const string Gateway = "gateway";
    private const int Limit = 2;

    private static readonly SourceKey Source = SourceKey.Of([192, 0, 2, 1]);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly LimitsCluster _cluster = new(
        1, [SourceLimits.ShardOf(Source)], new() { Logons = new() { FailuresPerSource = Limit } });

    private long _connections;

    public LocalCountingTests()
    {
        _cluster.Network.Silence = Second * 10;
        var owner = _cluster.Owner.Self;
        Node.Homes.Nodes = [new(owner.Id, "owner", owner.Incarnation, "", NodeState.Up, Second * 15, "1", 1)];
        Node.Homes.IsLeased = true;
    }

    private LimitsNode Node => _cluster.All[1];

    public void Dispose() => _cluster.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void All_checks_together_wait_at_most_three_seconds_and_still_limit(bool isSilent)
    {
        Fail(isSilent);
        List<object> results = [];

        _cluster.Scheduler.Post(() => _ = ServeAsync());
        _cluster.Scheduler.Advance(Second * 3);

        object[] allowed = [false, Admission.Admitted, RateVerdict.Taken];
        Assert.Equal([.. allowed, .. allowed, true, Admission.TooMany, RateVerdict.Exceeded], results);

        async Task ServeAsync()
        {
            for (var client = 0; client <= Limit; client++)
            {
                results.Add((await Node.Limits.Logons.JudgeAsync(null, Source)).IsRefused);
                results.Add(await AdmitAsync(Node, OwnerFallback.CountLocally));
                results.Add(await Node.Limits.TakeMessageAsync(
                    Gateway, RateKey.Of(Source), Limit, OwnerFallback.CountLocally));
                Node.Limits.Logons.Failed(null, Source, isKnown: false);
            }
        }
    }

    [Fact]
    public void The_next_owner_counts_the_connections_that_were_admitted_locally()
    {
        Fail(isSilent: false);
        Assert.Equal(Admission.Admitted, Admit(Node));
        Node.Homes.Set(HomeKind.Moving, 1);
        Assert.Equal(Admission.Admitted, Admit(Node));

        _cluster.Scheduler.Post(() => _ = _cluster.KillAsync(_cluster.Owner));
        _cluster.Scheduler.Advance(Second * 4);

        Assert.Equal(Admission.TooMany, Admit(_cluster.All[2]));
    }

    [Fact]
    public void A_listener_that_refuses_waits_for_the_takeover()
    {
        Fail(isSilent: false);

        Assert.Null(Admit(Node, OwnerFallback.Wait, seconds: 30));
    }

    [Fact]
    public void A_node_without_a_lease_admits_nobody()
    {
        Fail(isSilent: false);
        Node.Homes.IsLeased = false;

        Assert.Equal(Admission.Unreachable, Admit(Node, seconds: 4));
    }

    [Fact]
    public void A_slow_move_is_awaited_while_all_nodes_answer()
    {
        _cluster.Owner.Homes.Set(HomeKind.Moving, 1);
        _cluster.Network.Latency = Second / 4;

        Assert.Null(Admit(Node, seconds: 30));
    }

    [Fact]
    public void Limits_are_exact_again_when_a_paused_owner_resumes()
    {
        Assert.Equal(Admission.Admitted, Admit(_cluster.Owner));
        Fail(isSilent: true);
        Assert.Equal(Admission.Admitted, Admit(Node));

        _cluster.Network.Resume(_cluster.Owner.Self);
        _cluster.Scheduler.Advance(Second);

        Assert.Equal(Admission.TooMany, Admit(Node));
    }

    private void Fail(bool isSilent)
    {
        if (isSilent)
        {
            _cluster.Network.Pause(_cluster.Owner.Self);
        }
        else
        {
            _cluster.Network.Crash(_cluster.Owner.Self);
        }
    }

    /// <summary>Returns null if the client is still waiting after this time.</summary>
    private Admission? Admit(LimitsNode node, OwnerFallback fallback = OwnerFallback.CountLocally, int seconds = 3)
    {
        Admission? admission = null;
        _cluster.Scheduler.Post(() => _ = ConnectAsync());
        _cluster.Scheduler.Advance(Second * seconds);
        return admission;

        async Task ConnectAsync() => admission = await AdmitAsync(node, fallback);
    }

    private ValueTask<Admission> AdmitAsync(LimitsNode node, OwnerFallback fallback) =>
        node.Limits.AdmitAsync(Gateway, LimitKey.Of(Source), ++_connections, Limit, fallback);
}
