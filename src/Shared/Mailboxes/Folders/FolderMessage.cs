namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>One message of a folder as IMAP shows it: 72 bytes, so that 100,000 of them stay small.</summary>
/// <param name="ModSeq">MODSEQ of its last change (RFC 7162 §3.1.1).</param>
/// <param name="Octets">As stored.</param>
/// <param name="WireOctets">With every line ended by CRLF: what RFC822.SIZE and BODY[] name and send.</param>
/// <param name="InternalDate">Unix milliseconds.</param>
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
