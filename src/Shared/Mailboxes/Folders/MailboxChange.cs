using System.Collections.Immutable;
using MailCluster.Shared.Learning;

namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>A change that IMAP requests from the node that owns a mailbox. Each change is atomic.</summary>
public abstract record MailboxChange
{
    private MailboxChange()
    {
    }

    /// <summary>The junk lesson to record for the messages that are flagged, copied or moved.</summary>
    internal LessonKind Lesson { get; init; }

    /// <param name="UnchangedSince">If set, messages with a higher MODSEQ are left unchanged (RFC 7162 §3.1.3).</param>
    public sealed record SetFlags(
        FolderId Folder, ImmutableArray<MessageNumber> Numbers, FlagChange Flags, ModSeq? UnchangedSince)
        : MailboxChange;

    /// <summary>
    /// Removes all of these messages or none. If one is already gone, the caller must refresh and retry.
    /// </summary>
    /// <param name="Octets">The total stored size of the messages.</param>
    public sealed record Remove(FolderId Folder, ImmutableArray<MessageNumber> Numbers, long Octets) : MailboxChange
    {
        /// <summary>The messages are still in another folder, so they are not kept for restoring.</summary>
        internal bool IsMove { get; init; }

        /// <summary>The size of each message; default if only the sum is known.</summary>
        private ImmutableArray<uint> Sizes { get; init; }

        internal static Remove Of(FolderId folder, ImmutableArray<FolderMessage> messages) => new(
            folder, [.. messages.Select(static message => message.Number)],
            messages.Sum(static message => (long)message.Octets))
        {
            Sizes = [.. messages.Select(static message => message.Octets)],
        };

        /// <summary>The removal of some of the messages. Without their sizes, the last part carries the sum.</summary>
        internal Remove Part(Range range) => new(
            Folder, Numbers[range],
            !Sizes.IsDefault ? Sizes[range].Sum(static size => (long)size)
            : range.End.GetOffset(Numbers.Length) == Numbers.Length ? Octets : 0);
    }

    /// <summary>Adds messages whose bodies are already stored, or are committed with this change.</summary>
    /// <param name="From">
    /// For MOVE, the folder from which the messages are removed in the same commit. Otherwise null.
    /// </param>
    public sealed record Put(
        FolderId Folder,
        ImmutableArray<PutMessage> Messages,
        FolderId? From = null,
        ImmutableArray<MessageNumber> Moved = default) : MailboxChange
    {
        /// <summary>
        /// The numbers of the removed messages that this change restores. It conflicts if one was restored before.
        /// </summary>
        internal ImmutableArray<MessageNumber> Restored { get; init; } = [];
    }

    /// <summary>
    /// Imports a message from another server exactly once, and preserves its UID if possible
    /// (<see cref="ForeignUid"/>).
    /// </summary>
    /// <param name="Key">Identifies the message at its source.</param>
    /// <param name="UniqueId">The POP3 unique-id to preserve, or null.</param>
    /// <param name="UidValidity">The source folder's UIDVALIDITY, or 0 if UIDs are not to be preserved.</param>
    /// <param name="Uid">The UID at the source, or 0 if the message had none yet.</param>
    public sealed record Import(
        FolderId Folder, PutMessage Message, string Key, string? UniqueId, UidValidity UidValidity, Uid Uid)
        : MailboxChange
    {
        /// <summary>The importer's note on the message, which is stored with the key.</summary>
        internal string? Note { get; init; }

        /// <summary>Set if the message was imported before and has been moved at its source since.</summary>
        internal ImportedBefore? Before { get; init; }
    }

    /// <summary>
    /// Gives a folder the UIDVALIDITY of another server's folder, and keeps the low UIDs free for that server's mail.
    /// Messages that are already there get high UIDs. It conflicts if a client has selected them.
    /// </summary>
    /// <param name="UidNext">UIDNEXT is raised to this value.</param>
    internal sealed record AdoptUids(FolderId Folder, UidValidity UidValidity, Uid UidNext) : MailboxChange;

    /// <summary>
    /// Changes the UIDs of messages. It conflicts if a client has opened the folder since <see cref="AdoptUids"/>.
    /// </summary>
    /// <param name="Uids">
    /// The new UIDs, which must keep the order of the folder. If empty, the messages go to the end of the folder.
    /// </param>
    internal sealed record Renumber(FolderId Folder, ImmutableArray<MessageNumber> Numbers, ImmutableArray<Uid> Uids)
        : MailboxChange;

    /// <summary>Gives messages the arrival dates and POP3 unique-ids that they have on another server.</summary>
    internal sealed record Correct(FolderId Folder, ImmutableArray<MessageCorrection> Messages) : MailboxChange;

    /// <summary>Ends an import. New messages then get UIDs above any that the old server would assign.</summary>
    public sealed record EndImport(FolderId Folder) : MailboxChange;

    /// <summary>Creates folders. If one of them already exists, the change conflicts and creates none.</summary>
    public sealed record CreateFolders(ImmutableArray<NewFolder> Folders) : MailboxChange
    {
        /// <summary>Names to subscribe to in the same commit; see <see cref="MailboxChanged.HasSubscribed"/>.</summary>
        internal ImmutableArray<string> Subscriptions { get; init; } = [];
    }

    public sealed record RenameFolders(ImmutableArray<(FolderId Folder, string Name)> Folders) : MailboxChange;

    /// <summary>Deletes a folder and its messages.</summary>
    public sealed record DeleteFolder(FolderId Folder) : MailboxChange;

    public sealed record Subscribe(ImmutableArray<string> Names, bool IsSubscribed) : MailboxChange;

    /// <summary>Records that a session has seen all messages below this UID as \Recent.</summary>
    public sealed record SeeRecent(FolderId Folder, Uid UidNext) : MailboxChange;

    /// <summary>Sets a folder's special use and sort order. It is valid only in a <see cref="Batch"/>.</summary>
    /// <param name="Folder">0 stands for the folder that the batch has created last.</param>
    /// <param name="SpecialUse">Null keeps the use, and an empty string removes it.</param>
    /// <param name="SortOrder">Null keeps the order.</param>
    internal sealed record DescribeFolder(FolderId Folder, string? SpecialUse, int? SortOrder) : MailboxChange;

    /// <summary>
    /// Makes several changes in one commit and under one MODSEQ. A batch without changes writes nothing, and only
    /// notifies those who watch the mailbox.
    /// </summary>
    /// <param name="Changes">Removals come last, at most one for each folder. A Put must not name a source.</param>
    internal sealed record Batch(ImmutableArray<MailboxChange> Changes, ChangeCondition? Condition) : MailboxChange;
}

/// <param name="InternalDate">The arrival date in Unix milliseconds.</param>
/// <param name="UniqueId">Null keeps the POP3 unique-id.</param>
internal readonly record struct MessageCorrection(MessageNumber Number, long InternalDate, string? UniqueId);

/// <summary>How much a write can invalidate what another caller has read. The numbers are sent between nodes.</summary>
internal enum WriteImpact
{
    Delivery = 0,
    Change = 1,
    Removal = 2,
}

/// <summary>Makes a batch conflict if a write of at least this impact has a MODSEQ above the given one.</summary>
internal sealed record ChangeCondition(ModSeq Since, WriteImpact Impact)
{
    /// <summary>If set, the batch also conflicts unless this is <see cref="MailboxChanged.FolderVersion"/>.</summary>
    public long? FolderVersion { get; init; }
}

/// <summary>The place and the key of a message that an import moves.</summary>
internal sealed record ImportedBefore(FolderId Folder, MessageNumber Number, string Key);

public sealed record NewFolder(string Name, string? SpecialUse);

/// <param name="InternalDate">The INTERNALDATE in Unix milliseconds.</param>
public sealed record PutMessage(
    BodyId Body,
    uint Octets,
    uint WireOctets,
    MessageTraits Traits,
    long InternalDate,
    MessageAttributes Flags,
    ImmutableArray<string> Keywords);

/// <summary>The result of a change. The numeric values are sent between nodes and must not change.</summary>
public enum ChangeOutcome
{
    Done = 0,

    /// <summary>A message or folder no longer exists. Nothing was changed.</summary>
    Conflict = 1,

    /// <summary>The limit for folders, keywords or UIDs was reached. Nothing was changed.</summary>
    LimitReached = 2,

    /// <summary>The change would exceed the quota.</summary>
    OverQuota = 3,

    /// <summary>A temporary failure. Nothing was changed.</summary>
    Unavailable = 4,

    /// <summary>Contact with the owning node was lost, so the change may or may not have been made.</summary>
    Unknown = 5,

    /// <summary>Another message has, or had, the POP3 unique-id of the one that was to be imported.</summary>
    UniqueIdTaken = 6,
}

/// <param name="ModSeq">The MODSEQ assigned to the change.</param>
/// <param name="UidValidity">The UIDVALIDITY of the folder to which messages were added.</param>
/// <param name="FirstUid">The UID of the first added message. The others have consecutive UIDs.</param>
public sealed record MailboxChanged(
    ChangeOutcome Outcome, ModSeq ModSeq = default, UidValidity UidValidity = default, Uid FirstUid = default)
{
    /// <summary>
    /// The committed parts of a change that was split, in order; the other members then describe the last part that was
    /// tried. Empty if the change was not split.
    /// </summary>
    internal ImmutableArray<ChangePart> Parts { get; init; } = [];

    /// <summary>True if subscriptions were made along with new folders.</summary>
    internal bool HasSubscribed { get; init; }

    /// <summary>
    /// Changes of folders have no MODSEQ, so the actor counts them in memory. A batch that fails its condition gets the
    /// count, and a read after this reply shows all the counted changes.
    /// </summary>
    internal long FolderVersion { get; init; }

    /// <summary>
    /// Returns the committed parts. A change that was not split counts as one part with this many messages.
    /// </summary>
    internal ImmutableArray<ChangePart> PartsMade(int messages) =>
        Parts.IsEmpty && Outcome == ChangeOutcome.Done ? [new(messages, this)] : Parts;
}

/// <summary>One commit of a change that was split.</summary>
internal sealed record ChangePart(int Messages, MailboxChanged Changed);
