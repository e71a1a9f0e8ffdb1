using System.ComponentModel;
using System.Text.Json.Serialization;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Admin.Migration.OldMail;

/// <summary>The account on the old server.</summary>
internal sealed record OldMailLogin(
    [property: Description("HOST or HOST:PORT. The default port is 993; port 143 uses STARTTLS")] string Server,
    [property: Description("The login name on the old server")] string User,
    string Password)
{
    /// <summary>Leaves the password out.</summary>
    public override string ToString() => $"{User} at {Server}";
}

/// <summary>The state of an import of old mail.</summary>
/// <remarks>The numbers of this and the following enums are stored, so new values go to the end.</remarks>
[JsonConverter(typeof(JsonStringEnumConverter<OldMailState>))]
internal enum OldMailState
{
    /// <summary>The import waits for its first turn.</summary>
    [JsonStringEnumMemberName("queued")]
    Queued,

    [JsonStringEnumMemberName("copying")]
    Copying,

    /// <summary>The import has a problem, and tries again by itself.</summary>
    [JsonStringEnumMemberName("paused")]
    Paused,

    /// <summary>The old mail is here, and new mail is still fetched.</summary>
    [JsonStringEnumMemberName("following")]
    Following,

    [JsonStringEnumMemberName("finished")]
    Finished,

    [JsonStringEnumMemberName("stopped")]
    Stopped = OldMailStore.StoppedState,

    [JsonStringEnumMemberName("failed")]
    Failed,
}

/// <summary>Why a login has failed, or an import is paused or has ended early.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<OldMailProblem>))]
internal enum OldMailProblem
{
    /// <summary>An unknown name, a forbidden address and a closed port look the same.</summary>
    [JsonStringEnumMemberName("unreachable")]
    Unreachable,

    [JsonStringEnumMemberName("certificate")]
    Certificate,

    [JsonStringEnumMemberName("loginRefused")]
    LoginRefused,

    [JsonStringEnumMemberName("tooManyFailures")]
    TooManyFailures,

    [JsonStringEnumMemberName("throttled")]
    Throttled,

    [JsonStringEnumMemberName("timeout")]
    Timeout,

    [JsonStringEnumMemberName("badAnswer")]
    BadAnswer,

    /// <summary>The account has too many folders or messages.</summary>
    [JsonStringEnumMemberName("tooLarge")]
    TooLarge,

    [JsonStringEnumMemberName("sameMailbox")]
    SameMailbox,

    [JsonStringEnumMemberName("mailboxFull")]
    MailboxFull,

    /// <summary>The user is locked, suspended, removed or moving, or may no longer import.</summary>
    [JsonStringEnumMemberName("accountClosed")]
    AccountClosed,

    /// <summary>This server cannot store mail at the moment.</summary>
    [JsonStringEnumMemberName("unavailable")]
    Unavailable,

    [JsonStringEnumMemberName("expired")]
    Expired,
}

[JsonConverter(typeof(JsonStringEnumConverter<OldMailSkipReason>))]
internal enum OldMailSkipReason
{
    [JsonStringEnumMemberName("messageTooLarge")]
    MessageTooLarge,

    [JsonStringEnumMemberName("messageUnreadable")]
    MessageUnreadable,

    [JsonStringEnumMemberName("folderUnreadable")]
    FolderUnreadable,

    /// <summary>The folder's name is too long, or the mailbox has too many folders.</summary>
    [JsonStringEnumMemberName("folderNotCreated")]
    FolderNotCreated,

    /// <summary>Gmail's settings hide All Mail from IMAP, so archived mail without a label is missing.</summary>
    [JsonStringEnumMemberName("allMailHidden")]
    AllMailHidden,

    [JsonStringEnumMemberName("folderIncomplete")]
    FolderIncomplete,
}

internal sealed record OldMailFolder(
    [property: Description("The name that the folder gets here")] string Name,
    string? SpecialUse,
    long Messages,
    [property: Description("Null if the old server did not tell it in time")] long? Octets);

/// <summary>The result of a test. With a problem, it has no folders.</summary>
internal sealed record OldMailPreview(
    OldMailProblem? Problem,
    [property: Description("Explains the problem in English")] string? Advice,
    IReadOnlyList<OldMailFolder> Folders,
    [property: Description("A Gmail message counts once, although each of its labels shows it")] long Messages,
    [property: Description("The sum of the known sizes")] long Octets,
    [property: Description("The storage in use here")] long UsedOctets,
    [property: Description("Null if there is no quota")] long? QuotaOctets)
{
    public bool Fits => QuotaOctets is not { } quota || UsedOctets + Octets <= quota;
}

internal sealed record OldMailSkip(
    string Folder,
    [property: Description("The arrival date of the message, or null for a whole folder")] DateTimeOffset? Date,
    OldMailSkipReason Reason);

internal sealed record OldMailView(
    string Address,
    string Server,
    string User,
    OldMailState State,
    OldMailProblem? Problem,
    [property: Description("Explains the problem in English")] string? Advice,
    DateTimeOffset Started,
    [property: Description("When the import ends at the latest, or when it has ended")] DateTimeOffset Ends,
    [property: Description("When the old server is read next, or null after the end")] DateTimeOffset? NextRun,
    [property: Description("The messages on the old server; 0 before the first login")] long Messages,
    [property: Description("The messages that are here by now")] long Copied,
    long CopiedOctets,
    long SkippedCount,
    [property: Description("The first 100 skipped messages and folders")] IReadOnlyList<OldMailSkip> Skipped)
{
    [Description("While this is true, the password is stored")]
    public bool IsActive => State < OldMailState.Finished;
}
