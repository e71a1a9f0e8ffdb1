using System.Collections.Immutable;

namespace MailCluster.Shared.Imap;

/// <summary>The data items that FETCH can return, other than body sections.</summary>
[Flags]
public enum FetchItems
{
    None = 0,
    Uid = 1,
    Attributes = 2,
    InternalDate = 4,
    Size = 8,
    ModSeq = 16,
    Envelope = 32,

    /// <summary>BODY: the structure without its extension data.</summary>
    Body = 64,
    BodyStructure = 128,
    EmailId = 256,
    ThreadId = 512,
    SaveDate = 1024,

    /// <summary>A short excerpt of the message's text (RFC 8970 §3).</summary>
    Preview = 2048,

    /// <summary>The items that require reading the stored message.</summary>
    OfText = Envelope | OfBody,

    /// <summary>The items that require reading the body and not only the header.</summary>
    OfBody = Body | BodyStructure | Preview,
}

public enum SectionText
{
    /// <summary>A whole part, or the whole message.</summary>
    All,
    Header,
    HeaderFields,
    HeaderFieldsNot,
    Text,
    Mime,
}

/// <summary>
/// Whether a section is returned as stored, or decoded for BINARY or BINARY.SIZE (RFC 9051 §6.4.5.1).
/// </summary>
public enum SectionForm
{
    AsItIs,
    Decoded,
    DecodedSize,
}

/// <summary>A body section that FETCH requests (RFC 9051 §6.4.5.1).</summary>
/// <param name="Name">The section's name in the response, without the offset.</param>
/// <param name="Part">The 1-based part numbers, outermost first. Empty for the whole message.</param>
/// <param name="Length">
/// The length of a partial fetch. Without an <paramref name="Offset"/> it is 0 and the whole section is sent.
/// </param>
public sealed record BodySection(
    string Name,
    ImmutableArray<int> Part,
    SectionText Text,
    ImmutableArray<string> Fields,
    uint? Offset = null,
    uint Length = 0,
    SectionForm Form = SectionForm.AsItIs);

/// <summary>The parsed items and modifiers of one FETCH command.</summary>
/// <param name="SetsSeen">The command reads a section without PEEK, which sets \Seen (RFC 9051 §6.4.5).</param>
/// <param name="ChangedSince">Limits the result to messages with a higher MODSEQ (RFC 7162 §3.1.4.1).</param>
/// <param name="WithRemoved">The VANISHED modifier: expunged messages are reported first (RFC 7162 §3.2.6).</param>
public sealed record FetchPlan(
    FetchItems Items, ImmutableArray<BodySection> Sections, bool SetsSeen, ModSeq? ChangedSince = null,
    bool WithRemoved = false)
{
    /// <summary>The only content requested is BODY[], as when a client downloads a folder.</summary>
    public bool IsDownload => (Items & FetchItems.OfText) == 0
        && Sections is [{ Part: [], Text: SectionText.All, Offset: null, Form: SectionForm.AsItIs }];
}
