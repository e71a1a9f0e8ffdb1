namespace MailCluster.Integration.Support;

/// <summary>The lease of the nodes of a <see cref="NodeCluster"/>.</summary>
internal enum Lease
{
    /// <summary>30 s, so that a busy machine does not disturb a test of something else.</summary>
    Long,

    /// <summary>2.5 s, for a test that waits for the lease of a node that is killed, paused or cut off.</summary>
    Short,

    /// <summary>The program's default, which depends on its version.</summary>
    Default,
}
