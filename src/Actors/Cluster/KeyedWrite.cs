using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Cluster;

/// <summary>The state that all attempts of one mailbox write share.</summary>
internal sealed class KeyedWrite(WriteKey key)
{
    public WriteKey Key => key;

    /// <summary>True if an attempt has ended without a result. It may have committed, or may still do so.</summary>
    public bool IsInDoubt { get; set; }
}
