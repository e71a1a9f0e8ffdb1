namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>The IMAP metadata of one message. It takes 72 bytes, so that large folders need little memory.</summary>
/// <param name="ModSeq">The MODSEQ of the message's last change (RFC 7162 §3.1.1).</param>
/// <param name="Octets">The stored size in bytes.</param>
/// <param name="WireOctets">The size with CRLF line ends, which RFC822.SIZE reports and BODY[] sends.</param>
/// <param name="InternalDate">The INTERNALDATE in Unix milliseconds.</param>
/// <param name="Keywords">Bit n stands for <see cref="FolderView.Keywords"/>[n], up to 62.</param>
public readonly record struct FolderMessage(
    MessageNumber Number,
    Uid Uid,
    ModSeq ModSeq,
    BodyId Body,
    uint Octets,
    uint WireOctets,
    long InternalDate,
    MessageTraits Traits,
    MessageAttributes Flags,
    long Keywords)
{
    /// <inheritdoc cref="KeywordSet.More"/>
    internal string? MoreKeywords { get; init; }

    internal KeywordSet AllKeywords => new(Keywords, MoreKeywords);

    public bool IsSeen => (Flags & MessageAttributes.Seen) != 0;

    public bool IsDeleted => (Flags & MessageAttributes.Deleted) != 0;
}
