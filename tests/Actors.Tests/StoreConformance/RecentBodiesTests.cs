using MailCluster.Shared;
using MailCluster.Storage.Sqlite;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

public sealed class RecentBodiesTests
{
    [Fact]
    public void After_the_ring_wraps_a_body_is_either_complete_or_absent()
    {
        var (recent, random, bodies) = (new RecentBodies(), new Random(TestSeed.Get()), new List<byte[]>());
        var (room, oldest) = (new byte[40_000], 0);
        for (var id = 0; id < 3000; id++)
        {
            bodies.Add(new byte[random.Next(id % 3 == 0 ? 100 : 32 * 1024)]);
            random.NextBytes(bodies[id]);
            recent.Keep(new BodyId(id), bodies[id], isWhole: true);

            // The oldest remaining body is the next to be overwritten.
            int count;
            while (!recent.TryRead(new BodyId(oldest), 0, room, out count))
            {
                Assert.True(++oldest < id - 200);
            }

            Assert.True(room.AsSpan(0, count).SequenceEqual(bodies[oldest]));
        }

        Assert.InRange(oldest, 2000, 2500);
    }

    [Fact]
    public void A_cached_prefix_is_not_mistaken_for_the_whole_body()
    {
        var (recent, room) = (new RecentBodies(), new byte[3]);
        recent.Keep(new BodyId(1), "abcde"u8, isWhole: false);

        Assert.False(recent.TryRead(new BodyId(1), 3, room, out _));
        Assert.True(recent.TryRead(new BodyId(1), 2, room, out _));
        Assert.Equal("cde"u8, room);
    }
}
