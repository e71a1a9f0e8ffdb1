using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Migration.ImportPasses;

internal sealed record PassFolder(
    int Number,
    string Name,
    string? SpecialUse,
    uint UidValidity,
    uint UidNext,
    bool IsSubscribed,
    [property: Description("The folder has another server's UIDVALIDITY, and no client has opened it since")]
    bool IsUnopened,
    long Messages,
    long Octets);

internal sealed record PassFolders(
    IReadOnlyList<PassFolder> Folders,
    [property: Description("If true, a pass may not delete anything")] bool IsMoveFinished,
    [property: Description("The user has finished a move, or has logged in here")] bool IsInUse,
    [property: Description("The user is moving here, and cannot use the mailbox yet")] bool IsArriving = false,
    [property: Description("Why the node refuses corrections now, or null. Only version 0.9.0 refuses them")]
    string? CorrectionRefusal = null);

internal sealed record MarkedMessage(
    int Folder, long Number, uint Uid, long ModSeq, string Flags, IReadOnlyList<string> Keywords,
    [property: Description("The arrival date")] DateTimeOffset? Arrived = null,
    [property: Description("The POP3 unique-id, unless it is the number")] string? UniqueId = null);

internal sealed record MarkView(
    [property: Description("The idempotency key")] string Key,
    string? Note,
    [property: Description("The uploaded message and its copies, wherever they are now")]
    IReadOnlyList<MarkedMessage> Messages);

internal sealed record MarkPage(IReadOnlyList<MarkView> Items, string? Next);

internal sealed record PresentMessage(
    MarkedMessage State, long Octets, [property: Description("The arrival date in Unix seconds")] long Date);

internal sealed record PresentPage(IReadOnlyList<PresentMessage> Items, long? Next);

internal sealed record ContentDigests(
    [property: Description("In the order of the request; empty for a message that is gone. Ask again for any rest")]
    IReadOnlyList<string> Items);

internal sealed record MarkOwner(string Key, string Note, string Address);

internal sealed record MarkOwners(IReadOnlyList<MarkOwner> Items);

/// <param name="Value">Null is left out of the JSON, because the generated writer turns it into an empty value.</param>
internal sealed record MetadataEntry(
    [property: Description("0 for an entry of the server")] int Folder,
    string Name,
    [property: Description("Null removes the entry"), JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    byte[]? Value = null);

internal sealed record MetadataEntries(IReadOnlyList<MetadataEntry> Items);

internal sealed record RenamedFolder(int Folder, string Name);

internal sealed record ChangedSubscription(string Name, bool IsSubscribed);

internal sealed record ChangedFlags(long Number, long ModSeq, string Flags, IReadOnlyList<string> Keywords);

internal sealed record MovedMessage(
    ChangedFlags Message, ChangedMark Mark, int Folder, uint UidValidity, uint Uid, string? UniqueId = null);

internal sealed record DeletedMessage(long Number, long ModSeq, string Key);

internal sealed record ChangedMark(
    string Key,
    [property: Description("Null deletes the key")] string? Note = null,
    [property: Description("The key that this one replaces")] string? FormerKey = null,
    [property: Description("A stored message that the new key stands for")] long? Number = null);

internal sealed record PassChanges(
    IReadOnlyList<RenamedFolder>? Renames = null,
    IReadOnlyList<ChangedSubscription>? Subscriptions = null,
    IReadOnlyList<ChangedFlags>? Flags = null,
    IReadOnlyList<MovedMessage>? Moves = null,
    IReadOnlyList<DeletedMessage>? Deletions = null,
    [property: Description("Only empty folders without subfolders or special use are deleted")]
    IReadOnlyList<int>? DeletedFolders = null,
    IReadOnlyList<ChangedMark>? Marks = null,
    IReadOnlyList<MetadataEntry>? Metadata = null);

internal sealed record CorrectedMessage(
    long Number, DateTimeOffset Arrived, [property: Description("Null keeps the unique-id")] string? UniqueId = null);

internal sealed record PassCorrections(
    int Folder,
    IReadOnlyList<CorrectedMessage> Messages,
    [property: Description("A special use that the folder takes from any other")] string? SpecialUse = null);

internal sealed record PassResult([property: Description("The number of messages and folders changed")] int Changed);

internal sealed record SourceUids(
    int Folder,
    uint UidValidity,
    uint UidNext = 1,
    [property: Description("Messages that have another UID at the source")] IReadOnlyList<long>? Numbers = null,
    [property: Description("Their UIDs at the source")] IReadOnlyList<uint>? Uids = null);

internal sealed record UidResult([property: Description("False if a client has opened the folder")] bool IsKept);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(PassFolders))]
[JsonSerializable(typeof(MarkPage))]
[JsonSerializable(typeof(PresentPage))]
[JsonSerializable(typeof(ContentDigests))]
[JsonSerializable(typeof(MarkOwners))]
[JsonSerializable(typeof(MetadataEntries))]
[JsonSerializable(typeof(PassChanges))]
[JsonSerializable(typeof(PassCorrections))]
[JsonSerializable(typeof(PassResult))]
[JsonSerializable(typeof(SourceUids))]
[JsonSerializable(typeof(UidResult))]
internal sealed partial class PassJson : JsonSerializerContext;
