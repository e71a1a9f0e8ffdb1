namespace MailCluster.Actors.Storage;

/// <summary>
/// How a message body is stored: its first part (the head) in the body's own row, the rest in chunks.
/// </summary>
public static class BodyLayout
{
    /// <summary>A body up to this size is written entirely by the final commit, without staged chunks.</summary>
    public const int HeadOctetsMax = 64 * 1024;

    /// <summary>
    /// The size of every staged chunk but the last. It is half of the theoretical maximum: while a large body arrives,
    /// a connection holds the head and one chunk, and these plus its pipes must fit in 256 KiB (invariant I8).
    /// </summary>
    public const int ChunkOctets = 128 * 1024;
}
