using Xunit;

namespace MailCluster.Remote.Tests.Ldap;

internal static class Mutations
{
    public static Random Seeded()
    {
        var seed = TestSeed.Get();
        TestContext.Current.TestOutputHelper!.WriteLine($"MAILCLUSTER_SEED={seed}");
        return new Random(seed);
    }

    /// <summary>Replaces, inserts or removes one to three items.</summary>
    public static T[] Of<T>(List<T> items, Random random, Func<T> any)
    {
        for (var left = random.Next(1, 4); left > 0; left--)
        {
            var (at, kind) = (random.Next(items.Count), random.Next(4));
            if (kind != 0)
            {
                items.RemoveAt(at);
            }

            if (kind != 1)
            {
                items.Insert(at, any());
            }
        }

        return [.. items];
    }
}
