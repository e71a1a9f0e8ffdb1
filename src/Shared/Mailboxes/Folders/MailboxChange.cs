using System.Collections.Immutable;

namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>A change that IMAP requests from the owner of a mailbox. Each is made completely or not at all.</summary>
public abstract record MailboxChange
{
    private MailboxChange()
    {
    }

    /// <param name="UnchangedSince">Messages with a higher MODSEQ stay as they are (RFC 7162 §3.1.3); null: none does.
    /// </param>
    public sealed record SetFlags(
        FolderId Folder, ImmutableArray<MessageNumber> Numbers, FlagChange Flags, ModSeq? UnchangedSince)
        : MailboxChange;

    /// <summary>Exactly these, all or none: when one of them is gone, the asker looks again.</summary>
    /// <param name="Octets">Sum of their sizes, as stored.</param>
    public sealed record Remove(FolderId Folder, ImmutableArray<MessageNumber> Numbers, long Octets) : MailboxChange
    {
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

    /// <summary>Adds messages whose bodies are in the store, or come with this change.</summary>
    /// <param name="From">Where they are removed at the same time (MOVE); null: they stay there.</param>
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
    /// Adds a message of another server, once, under the UID that it had there where that can be (<see
    /// cref="ForeignUid"/>).
    /// </summary>
    /// <param name="Key">Names it at its source.</param>
    /// <param name="UniqueId">POP3 unique-id that it keeps; null: it brings none.</param>
    /// <param name="UidValidity">UIDVALIDITY of the folder there; 0: its UIDs are not to be kept.</param>
    /// <param name="Uid">There; 0: it had none yet.</param>
    public sealed record Import(
        FolderId Folder, PutMessage Message, string Key, string? UniqueId, UidValidity UidValidity, Uid Uid)
        : MailboxChange;

    /// <summary>What arrives from now on gets UIDs that the other server does not give.</summary>
    public sealed record EndImport(FolderId Folder) : MailboxChange;

    /// <summary>Those that are there already are no fault.</summary>
    public sealed record CreateFolders(ImmutableArray<NewFolder> Folders) : MailboxChange;

    public sealed record RenameFolders(ImmutableArray<(FolderId Folder, string Name)> Folders) : MailboxChange;

    /// <summary>With its messages.</summary>
    public sealed record DeleteFolder(FolderId Folder) : MailboxChange;

    public sealed record Subscribe(ImmutableArray<string> Names, bool IsSubscribed) : MailboxChange;

    /// <summary>A session has been shown everything below this UID as recent.</summary>
    public sealed record SeeRecent(FolderId Folder, Uid UidNext) : MailboxChange;
}

public sealed record NewFolder(string Name, string? SpecialUse);

/// <param name="InternalDate">Unix milliseconds.</param>
public sealed record PutMessage(
    BodyId Body,
    uint Octets,
    uint WireOctets,
    MessageTraits Traits,
    long InternalDate,
    MessageAttributes Flags,
    ImmutableArray<string> Keywords);

/// <summary>The numbers are sent between nodes.</summary>
public enum ChangeOutcome
{
    Done = 0,

    /// <summary>Something named is not there any more; nothing was changed.</summary>
    Conflict = 1,

    /// <summary>No more folders, keywords or UIDs can be had; nothing was changed.</summary>
    LimitReached = 2,

    /// <summary>What was to be added does not fit into the quota.</summary>
    OverQuota = 3,

    /// <summary>Nothing was changed; later perhaps.</summary>
    Unavailable = 4,

    /// <summary>Its home was lost in the middle: nobody knows whether it was made.</summary>
    Unknown = 5,

    /// <summary>Another message has, or had, the POP3 unique-id of the one that was to be imported.</summary>
    UniqueIdTaken = 6,
}

/// <param name="ModSeq">MODSEQ that the change has got.</param>
/// <param name="UidValidity">UIDVALIDITY of the folder that got messages.</param>
/// <param name="FirstUid">UID of the first message that was put; the others follow it without a gap.</param>
public sealed record MailboxChanged(
    ChangeOutcome Outcome, ModSeq ModSeq = default, UidValidity UidValidity = default, Uid FirstUid = default)
{
    /// <summary>
    /// If the change was split, the parts that were made, in order; the other members then describe the last part that
    /// was tried. Empty if it was not split.
    /// </summary>
    internal ImmutableArray<ChangePart> Parts { get; init; } = [];

    /// <summary>The parts that were made of a change of this many messages, whether it was split or not.</summary>
    internal ImmutableArray<ChangePart> PartsMade(int messages) =>
        Parts.IsEmpty && Outcome == ChangeOutcome.Done ? [new(messages, this)] : Parts;
}

/// <summary>One commit of a change that was split.</summary>
internal sealed record ChangePart(int Messages, MailboxChanged Changed);
