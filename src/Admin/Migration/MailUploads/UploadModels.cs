using System.ComponentModel;
using System.Text.Json.Serialization;
using MailCluster.Actors.Delivery;

namespace MailCluster.Frontend.Admin;

/// <summary>What happened to one uploaded message.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<UploadOutcome>))]
public enum UploadOutcome
{
    /// <summary>The message was committed.</summary>
    [JsonStringEnumMemberName("stored")]
    Stored,

    [JsonStringEnumMemberName("alreadyThere")]
    AlreadyThere,

    /// <summary>The same request would be refused again.</summary>
    [JsonStringEnumMemberName("refused")]
    Refused,

    /// <summary>The same request may succeed later.</summary>
    [JsonStringEnumMemberName("unavailable")]
    Unavailable,
}

public sealed record UploadResult(
    UploadOutcome Outcome,
    [property: Description("Why the message was refused, or which part of it was not stored")] string? Reason = null)
{
    internal static UploadResult Of(ImportVerdict verdict) => verdict switch
    {
        ImportVerdict.Stored => new(UploadOutcome.Stored),
        ImportVerdict.StoredWithoutKeywords => new(
            UploadOutcome.Stored, "Without its keywords: the mailbox has reached its keyword limit."),
        ImportVerdict.NoFolder => new(UploadOutcome.Refused, "Its folder no longer exists."),
        ImportVerdict.AlreadyThere => new(UploadOutcome.AlreadyThere),
        ImportVerdict.UniqueIdTaken => new(
            UploadOutcome.Refused, "Another message of the mailbox has, or had, the same unique-id."),
        _ => new(UploadOutcome.Unavailable),
    };
}

/// <param name="Keys">Values of the Idempotency-Key header.</param>
public sealed record MessageKeys(IReadOnlyList<string> Keys);

public sealed record UploadAnswer(IReadOnlyList<UploadResult> Results);

public sealed record WantedFolder(
    [property: Description("Levels are separated by /")] string Name,
    [property: Description("Such as \\Sent (RFC 6154 §2). Ignored if another folder has it")] string? SpecialUse = null,
    [property: Description("Whether mail clients show the folder")] bool IsSubscribed = true);

public sealed record WantedFolders(IReadOnlyList<WantedFolder> Folders)
{
    [Description("Does not create a special folder when the mailbox already keeps mail in one for the same use")]
    public bool? Merges { get; init; }
}

/// <param name="Folders">Folder numbers.</param>
public sealed record EndedFolders(IReadOnlyList<int> Folders);

public sealed record FolderImageView(
    int Number, string Name, string? SpecialUse, [property: Description("IMAP's UIDVALIDITY")] uint UidValidity);

public sealed record FolderViews(IReadOnlyList<FolderImageView> Folders);
