using MailCluster.Actors.Limits;
using MailCluster.Shared;
using Xunit;
using static MailCluster.Actors.Tests.Limits.LimitsRun;

namespace MailCluster.Actors.Tests.Limits.Cluster;

/// <summary>Nodes of different versions must agree on the shard and the entity id of every source.</summary>
public sealed class SourceShardTests
{
    [Fact]
    public void An_entity_id_names_its_source()
    {
        LimitKey[] sources =
        [
            LimitKey.Of(Source), LimitKey.Of(Address("2001:db8::1")), LimitKey.Of(new AccountId(26)),
            LimitKey.Of(new LogonName(255)), LimitKey.Of("mx-1/Ä", RateKey.All),
        ];
        Assert.Equal(
            ["ipv4-c0000201", "ipv6-20010db800000000", "user-1a", "name-ff", "listener-0-mx-1/Ä"],
            sources.Select(source => source.ToEntityId()));
        Assert.All(sources, source => Assert.Equal(source, LimitKey.OfEntityId(source.ToEntityId())));
    }

    [Fact]
    public void The_mapping_from_sources_to_shards_is_stable() => Assert.Equal(
        "540 148 929 350 400 297 538 49",
        string.Join(
            ' ',
            SourceLimits.ShardOf(Source).Number,
            SourceLimits.ShardOf(Other).Number,
            SourceLimits.ShardOf(Address("2001:db8::1")).Number,
            SourceLimits.ShardOf(new AccountId(1)).Number,
            SourceLimits.ShardOf(new AccountId(long.MaxValue)).Number,
            SourceLimits.ShardOf(LogonName.Of("alice@example.org")).Number,
            SourceLimits.ShardOf(Gateway, RateKey.All).Number,
            SourceLimits.ShardOf("Ä", RateKey.All).Number));

    [Fact]
    public void Consecutive_addresses_spread_over_all_shards()
    {
        var counts = new int[MailboxId.Shards];
        for (var i = 0; i < 1000 * MailboxId.Shards; i++)
        {
            counts[SourceLimits.ShardOf(new SourceKey(false, (ulong)i)).Number]++;
        }

        Assert.InRange(counts.Min(), 800, 1000);
        Assert.InRange(counts.Max(), 1000, 1200);
    }
}
