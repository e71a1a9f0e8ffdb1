using MailCluster.Shared.Cluster;
using Xunit;

namespace MailCluster.Shared.Tests.Cluster;

public sealed class SessionBalanceTests
{
    private static readonly TimeSpan Round = TimeSpan.FromSeconds(10);

    [Theory]
    [InlineData(39, 0, 0)]
    [InlineData(5000, 5000, 5000, 0)]
    [InlineData(900, 900, 900, 0, 0, 0)]
    [InlineData(15_000, 0)]
    public void Sessions_even_out_behind_a_round_robin_balancer(params int[] sessions)
    {
        var (mean, next) = (sessions.Sum() / sessions.Length, 0);

        var dismissals = Play(sessions, TimeSpan.FromHours(2), _ => next++ % sessions.Length);

        Assert.InRange(sessions.Max(), mean, mean + Math.Max(10, mean / 8));
        Assert.InRange(dismissals[^1].At.TotalMinutes, 1, 15);
        Assert.All(dismissals, round => Assert.InRange(round.Count, 1, 200));
    }

    [Theory]
    [InlineData(15, 0, 0)]
    [InlineData(1250, 875, 875)]
    [InlineData(5000, 5000)]
    public void A_small_difference_disturbs_no_client(params int[] sessions) =>
        Assert.Empty(Play(sessions, TimeSpan.FromHours(1), _ => 1));

    /// <summary>The clients return to their node, or move only between the two that the balancer knows.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Trials_that_do_not_help_become_rare(int shift)
    {
        var dismissals = Play([1000, 1000, 0], TimeSpan.FromHours(60), node => (node + shift) % 2);

        Assert.Equal([0, 1, 3, 7, 15, 31, 55], dismissals.Select(round => (int)round.At.TotalHours).Distinct());
        Assert.Equal(7 * 6 * 2, dismissals.Count);
    }

    [Fact]
    public void Clients_that_do_not_reconnect_stop_the_dismissals_until_a_node_is_added()
    {
        var (balance, own) = (new SessionBalance(), 1000);
        Dictionary<string, int> others = new() { ["b"] = 0 };
        for (var round = 0; round < 6; round++)
        {
            own -= balance.Next(own, own, others, round * Round).Dismissals;
        }

        // A node that misses one answer neither restarts the trial nor ends the pause.
        others.Clear();
        Assert.True(balance.Next(own, own, others, 6 * Round).HasGivenUp);
        others["b"] = 0;
        Assert.Equal(0, balance.Next(own, own, others, 7 * Round).Dismissals);
        others["c"] = 0;
        Assert.Equal(3, balance.Next(own, idle: 3, others, 8 * Round).Dismissals);
        others.Clear();
        Assert.Equal(0, balance.Next(own, own, others, 9 * Round).Dismissals);
    }

    [Theory]
    [InlineData(100, 1, 660, 50)]
    [InlineData(6000, 0, 660, 0)]
    [InlineData(6000, 30, 660, 3000)]
    [InlineData(6000, 61, 660, 6000)]
    [InlineData(6000, 5, 20, 3000)]
    [InlineData(6000, 0, 0, 6000)]
    [InlineData(0, 0, 660, 0)]
    public void A_drain_spreads_its_dismissals_over_at_most_a_minute_and_half_its_timeout(
        int sessions, int elapsed, int timeout, int due) =>
        Assert.Equal(due, DrainPace.Due(sessions, TimeSpan.FromSeconds(elapsed), TimeSpan.FromSeconds(timeout)));

    /// <param name="balancer">Returns the new node of a client that the given node has dismissed.</param>
    private static List<(TimeSpan At, int Count)> Play(int[] sessions, TimeSpan duration, Func<int, int> balancer)
    {
        var rules = sessions.Select(_ => new SessionBalance()).ToArray();
        List<(TimeSpan, int)> dismissals = [];
        for (var now = TimeSpan.Zero; now < duration; now += Round)
        {
            foreach (var (node, rule) in rules.Index())
            {
                var others = sessions.Index().Where(other => other.Index != node)
                    .ToDictionary(other => $"node{other.Index}", other => other.Item);
                var count = rule.Next(sessions[node], sessions[node], others, now).Dismissals;
                if (count > 0)
                {
                    dismissals.Add((now, count));
                }

                for (sessions[node] -= count; count > 0; count--)
                {
                    sessions[balancer(node)]++;
                }
            }
        }

        return dismissals;
    }
}
