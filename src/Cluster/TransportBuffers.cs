namespace MailCluster.Cluster;

/// <summary>Configures DotNetty's buffers, for which Akka has no settings.</summary>
internal static class TransportBuffers
{
    /// <summary>Call it before Akka.Remote first starts. DotNetty reads these environment variables once.</summary>
    public static void Configure()
    {
        // Each thread's arena grows in chunks of 1 MiB instead of 16 MiB. A chunk holds four of the largest frames.
        SetDefault("io.netty.allocator.maxOrder", "7");

        // The detector records a stack trace for one buffer in 128, for a log that nobody receives.
        SetDefault("io.netty.leakDetection.level", "Disabled");
    }

    private static void SetDefault(string name, string value) =>
        Environment.SetEnvironmentVariable(name, Environment.GetEnvironmentVariable(name) ?? value);
}
