using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Cluster;

/// <summary>The state that all attempts of one mailbox write share.</summary>
internal sealed class KeyedWrite(WriteKey key, ClusterUpgrade upgrade)
{
    public WriteKey Key => key;

    /// <summary>False if a node of 0.6 has joined since the write began. Such a node ignores the key.</summary>
    public bool IsKeyChecked => upgrade.IsComplete;

    /// <summary>True if an attempt has ended without a result. It may have committed, or may still do so.</summary>
    public bool IsInDoubt { get; set; }
}
