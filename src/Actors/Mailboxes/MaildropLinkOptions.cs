namespace MailCluster.Actors.Mailboxes;

/// <summary>Limits for accessing maildrops that another node owns.</summary>
public sealed record MaildropLinkOptions
{
    /// <summary>
    /// A snapshot up to this size is sent in the reply itself. The default is 8 KiB, or about 500 messages. Larger ones
    /// would delay other replies.
    /// </summary>
    public int WholeOctetsMax { get; init; } = 8 * 1024;

    /// <summary>The size of each part of a larger snapshot. The default is 32 KiB.</summary>
    public int PartOctets { get; init; } = 32 * 1024;

    /// <summary>The maximum number of parts in flight per stream. The default is 8.</summary>
    public int PartsAhead { get; init; } = 8;

    /// <summary>
    /// The maximum number of streams that a node sends concurrently. The default is 256. Further callers wait and
    /// retry.
    /// </summary>
    public int StreamsMax { get; init; } = 256;

    /// <summary>
    /// How long a stream may go unread before it is abandoned. The default is 10 s, the same as the timeout for
    /// opening.
    /// </summary>
    public TimeSpan StreamPatience { get; init; } = TimeSpan.FromSeconds(10);

    [Obsolete("This option has no effect: streams have back pressure, and a removal always fits into one frame.")]
    public TimeSpan SendPause { get; init; } = TimeSpan.FromMilliseconds(2);

    /// <summary>
    /// The number of mailboxes for which this node remembers the snapshot that its sessions hold. The default is
    /// 65,536. The references are weak, so only sessions keep a snapshot in memory.
    /// </summary>
    public int KnownMax { get; init; } = 65_536;

    [Obsolete("This option has no effect: streams have back pressure, and a removal always fits into one frame.")]
    public int NumbersInPart { get; init; } = 4096;

    [Obsolete("This option has no effect: streams have back pressure, and a removal always fits into one frame.")]
    public int RemovalsMax { get; init; } = 64;

    [Obsolete("This option has no effect: streams have back pressure, and a removal always fits into one frame.")]
    public int RemovalNumbersMax { get; init; } = 1_000_000;
}
