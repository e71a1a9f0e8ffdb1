namespace MailCluster.Harness;

/// <summary>Sets the number of runs of a seeded test. The quick tier plays a fifth of them, and CI plays all.</summary>
public static class SeedCount
{
    public static int Of(int all) => TestTier.IsQuick ? all / 5 : all;
}
