using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Shared.Cluster;
using MailCluster.Testing;
using MailCluster.Testing.Cluster;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using static MailCluster.Actors.Tests.Limits.LimitsRun;

namespace MailCluster.Actors.Tests.Limits.Cluster;

/// <summary>Counts the messages between nodes that the limits cause.</summary>
public sealed class LimitMessageTests : IDisposable
{
    private static readonly LogonName Name = LogonName.Of("alice@example.org");
    private static readonly TimeSpan Round = new SourceLimitOptions().ReportInterval;

    private readonly SeededScheduler _scheduler = new(1);
    private readonly QuietMeters _meters = new();
    private readonly List<object> _sent = [];
    private bool _losesReleases;

    public void Dispose() => _meters.Dispose();

    [Theory]
    [InlineData(3)]
    [InlineData(12)]
    public void A_connection_costs_three_messages_and_a_rate_check_and_a_repeated_login_two_each(int nodes)
    {
        var client = Start(nodes)[1];
        Assert.Equal(3, Count(async () =>
        {
            await client.AdmitAsync(Gateway, Source, 1, 20);
            client.Release(Gateway, Source, 1);
        }));
        Assert.Equal(2, Count(async () => await client.TakeMessageAsync(Gateway, RateKey.Of(Source), 20)));
        Assert.Equal(5, Count(() => LogInAsync(client)));
        Assert.Equal(2, Count(() => LogInAsync(client)));
    }

    [Fact]
    public void A_login_is_recorded_again_after_a_failure_and_when_its_record_has_aged()
    {
        var client = Start(2, new() { Logons = new() { KnownLifetime = TimeSpan.FromMinutes(24) } })[1];
        Count(() => LogInAsync(client));
        client.Logons.Failed(Name, Source, isKnown: true);
        Assert.Equal(3, Count(() => LogInAsync(client)));
        Assert.Equal(2, Count(() => LogInAsync(client)));

        _scheduler.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(3, Count(() => LogInAsync(client)));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(12)]
    public void A_node_sends_two_reports_per_round_and_they_correct_every_lost_release(int count)
    {
        var nodes = Start(count);
        _losesReleases = true;
        foreach (var node in nodes)
        {
            Assert.Equal(Admission.Admitted, _scheduler.Run(() => node.AdmitAsync(Gateway, Source, 1, 20).AsTask()));
            node.Release(Gateway, Source, 1);
        }

        _sent.Clear();
        _scheduler.Advance(Round * (count / 2));

        Assert.Equal(2 * count * (count / 2), _sent.Count);
        Assert.Equal(Admission.Admitted, _scheduler.Run(() => nodes[1].AdmitAsync(Gateway, Source, 2, 1).AsTask()));
    }

    private static async Task LogInAsync(SourceLimits node) =>
        node.Logons.Succeeded(Name, Source, await node.Logons.JudgeAsync(Name, Source));

    private int Count(Func<Task> client)
    {
        _sent.Clear();
        _scheduler.Run(client);
        _scheduler.Advance(TimeSpan.FromMilliseconds(10));
        return _sent.Count;
    }

    /// <summary>Each node owns one shard. The first also owns those of the client's address and name.</summary>
    private SourceLimits[] Start(int count, SourceLimitOptions? options = null)
    {
        var (network, log) = (new SimulatedNetwork(_scheduler), NullLoggerFactory.Instance);
        ImmutableArray<NodeRow> rows =
        [
            .. Enumerable.Range(1, count)
                .Select(id => new NodeRow(new(id), "", new(id), "", NodeState.Up, Round, "", 5)),
        ];
        var owners = rows.ToDictionary(row => new ShardId(0, row.Id.Value), row => row.Peer);
        owners.Add(SourceLimits.ShardOf(Source), rows[0].Peer);
        owners.Add(SourceLimits.ShardOf(Name), rows[0].Peer);
        SourceLimits[] nodes = [.. rows.Select(row => StartNode(row.Peer))];
        _scheduler.Advance(Round * 3.5);
        return nodes;

        SourceLimits StartNode(NodePeer self)
        {
            var homes = new ScriptedHomes(self);
            var system = SimulatedActors.Start(_scheduler.Post, _scheduler.Time, log, _meters);
            var transport = new SimulatedTransport(network, self, homes, system, _meters, log) { Alter = Record };
            var limits = new SourceLimits(transport.Entities, options ?? new(), new LimitsMetrics(_meters), log);
            transport.Links.Expect(rows);
            limits.Residents!.NodesChanged(rows);
            foreach (var (shard, owner) in owners)
            {
                homes.Set(shard, new(owner == self ? HomeKind.Here : HomeKind.There, 1, owner));
            }

            return limits;
        }
    }

    private object? Record(object message)
    {
        _sent.Add(message);
        return _losesReleases && message is SourceProtocol.GiveBack ? null : message;
    }
}
