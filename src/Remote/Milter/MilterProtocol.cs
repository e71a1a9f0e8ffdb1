namespace MailCluster.Remote.Milter;

// The protocol has no RFC: the letters and bits are those of Sendmail's include/libmilter/mfdef.h, version 6.

/// <summary>The commands that are sent to a milter (SMFIC_*).</summary>
internal enum MilterCommand : byte
{
    Body = (byte)'B',
    Connect = (byte)'C',

    /// <summary>Macro values for the command named in the first byte. There is no reply.</summary>
    Macros = (byte)'D',
    EndOfMessage = (byte)'E',
    Helo = (byte)'H',

    /// <summary>Ends the session and keeps the socket open for the next one.</summary>
    NextClient = (byte)'K',
    Header = (byte)'L',
    Mail = (byte)'M',
    EndOfHeader = (byte)'N',
    Negotiate = (byte)'O',
    Quit = (byte)'Q',
    Recipient = (byte)'R',
    Data = (byte)'T',
}

/// <summary>The replies of a milter (SMFIR_*). Replies for features that we do not offer are omitted.</summary>
internal enum MilterAnswer : byte
{
    AddRecipient = (byte)'+',
    RemoveRecipient = (byte)'-',

    /// <summary>Adds a recipient with ESMTP parameters.</summary>
    AddRecipientWithParameters = (byte)'2',

    /// <summary>Sendmail closes the client's connection with 421.</summary>
    ShutDown = (byte)'4',
    Accept = (byte)'a',

    /// <summary>The next chunk of a replacement body.</summary>
    ReplaceBody = (byte)'b',
    Continue = (byte)'c',
    Discard = (byte)'d',
    ChangeSender = (byte)'e',

    /// <summary>Sendmail resets the client's connection.</summary>
    Disconnect = (byte)'f',
    AddHeader = (byte)'h',
    InsertHeader = (byte)'i',
    ChangeHeader = (byte)'m',
    Negotiate = (byte)'O',

    /// <summary>The milter is still working.</summary>
    Progress = (byte)'p',
    Quarantine = (byte)'q',
    Reject = (byte)'r',

    /// <summary>The milter does not need the rest of the body.</summary>
    Skip = (byte)'s',
    Defer = (byte)'t',
    Reply = (byte)'y',
}

/// <summary>
/// The changes that a milter may make (SMFIF_*). We offer all except SMFIF_SETSYMLIST (0x100), which requests other
/// macros.
/// </summary>
[Flags]
internal enum MilterActions : uint
{
    None = 0,
    AddHeaders = 0x01,
    ChangeBody = 0x02,
    AddRecipients = 0x04,
    RemoveRecipients = 0x08,
    ChangeHeaders = 0x10,
    Quarantine = 0x20,
    ChangeSender = 0x40,
    AddRecipientsWithParameters = 0x80,
    Ours = 0xFF,
}

/// <summary>The commands that a milter wants skipped or will not reply to (SMFIP_*).</summary>
[Flags]
internal enum MilterSteps : uint
{
    None = 0,
    WithoutConnect = 0x01,
    WithoutHelo = 0x02,
    WithoutMail = 0x04,
    WithoutRecipients = 0x08,
    WithoutBody = 0x10,
    WithoutHeaders = 0x20,
    WithoutEndOfHeader = 0x40,
    SilentAtHeader = 0x80,
    WithoutUnknown = 0x100,
    WithoutData = 0x200,
    TakesSkip = 0x400,
    SilentAtConnect = 0x1000,
    SilentAtHelo = 0x2000,
    SilentAtMail = 0x4000,
    SilentAtRecipient = 0x8000,
    SilentAtData = 0x1_0000,
    SilentAtUnknown = 0x2_0000,
    SilentAtEndOfHeader = 0x4_0000,
    SilentAtBody = 0x8_0000,

    /// <summary>Header values include the space after the colon.</summary>
    KeepsBlank = 0x10_0000,

    /// <summary>
    /// We offer all except SMFIP_RCPT_REJ (0x800), because the milter runs at the end of the message, when rejected
    /// recipients are no longer known.
    /// </summary>
    Ours = 0x1F_F7FF,
}

/// <summary>The result of option negotiation.</summary>
internal readonly record struct MilterAgreement(uint Version, MilterSteps Steps)
{
    /// <summary>The highest protocol version that we support.</summary>
    public const uint VersionMax = 6;

    /// <summary>Older milters close the connection when they receive an unknown command.</summary>
    public bool KnowsData => Version >= 4;

    /// <inheritdoc cref="KnowsData"/>
    public bool KnowsNextClient => Version >= 6;

    public bool Has(MilterSteps step) => (Steps & step) != 0;
}
