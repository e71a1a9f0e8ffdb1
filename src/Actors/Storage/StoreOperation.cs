using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Storage;

/// <summary>One write of a commit. The store turns it into rows; it never sees a mailbox's rules.</summary>
public abstract record StoreOperation
{
    private StoreOperation()
    {
    }

    /// <summary>Octets that count against the lane's bound.</summary>
    public virtual long Weight => 256;

    /// <summary>
    /// Makes a body live. <paramref name="Head"/> is its beginning (all of it up to <see
    /// cref="BodyLayout.HeadOctetsMax"/>), which travels in this commit; the rest was staged before as chunks
    /// 1..<paramref name="Chunks"/>.
    /// </summary>
    public sealed record InsertBody(BodyId Body, ReadOnlyMemory<byte> Head, long Octets, int Chunks) : StoreOperation
    {
        public override long Weight => 256 + Head.Length;
    }

    /// <summary>
    /// Stages chunk <paramref name="Sequence"/> (from 1) of a body that is still arriving. Every chunk but the last is
    /// full.
    /// </summary>
    public sealed record StageChunk(BodyId Body, int Sequence, ReadOnlyMemory<byte> Octets) : StoreOperation
    {
        public override long Weight => 256 + Octets.Length;
    }

    /// <summary>Drops the staged chunks of a body that will never be live.</summary>
    public sealed record DiscardStaged(BodyId Body) : StoreOperation;

    /// <summary>
    /// Adds a message to a folder and advances the counters of mailbox and folder to what the row carries
    /// (last number, MODSEQ, UIDNEXT = Uid + 1). The unit is refused when a message of the mailbox has, or had, the
    /// same <paramref name="ForeignUniqueId"/> (STANXPOP3-C0008).
    /// </summary>
    public sealed record InsertMessage(
        MailboxId Mailbox,
        FolderId Folder,
        MessageNumber Number,
        Uid Uid,
        ModSeq ModSeq,
        BodyId Body,
        uint Octets,
        uint WireOctets,
        DateTimeOffset InternalDate,
        MessageTraits Traits = MessageTraits.None,
        MessageAttributes Flags = MessageAttributes.None,
        string? ForeignUniqueId = null,
        long Keywords = 0) : StoreOperation, IFolderWrite;

    /// <summary>
    /// Remembers that the source's message <paramref name="Key"/> is in the mailbox, in the commit that puts it there.
    /// The unit is refused when it is there already, so that nothing is imported twice.
    /// </summary>
    public sealed record RecordImport(MailboxId Mailbox, string Key) : StoreOperation;

    /// <summary>
    /// Removes exactly these messages and leaves tombstones under <paramref name="ModSeq"/>. When the number of rows
    /// removed is not the number named, the unit is refused: nothing else may go (I5).
    /// </summary>
    /// <param name="IsMove">They are in another folder by the same unit: not to be brought back.</param>
    public sealed record DeleteMessages(
        MailboxId Mailbox, FolderId Folder, ImmutableArray<MessageNumber> Numbers, ModSeq ModSeq, bool IsMove = false)
        : StoreOperation, IFolderWrite
    {
        public override long Weight => 256 + (16L * Numbers.Length);
    }

    /// <summary>
    /// Changes flags of those that are there and no later than <paramref name="UnchangedSince"/>; a message whose flags
    /// are so already keeps its MODSEQ. Keywords are bits.
    /// </summary>
    public sealed record SetFlags(
        MailboxId Mailbox,
        FolderId Folder,
        ImmutableArray<MessageNumber> Numbers,
        MessageAttributes Removed,
        MessageAttributes Added,
        long KeywordsRemoved,
        long KeywordsAdded,
        ModSeq ModSeq,
        ModSeq? UnchangedSince) : StoreOperation, IFolderWrite
    {
        public override long Weight => 256 + (16L * Numbers.Length);
    }

    /// <summary>
    /// Changes the keywords beyond the first 63. It follows the <see cref="SetFlags"/> or <see cref="InsertMessage"/>
    /// of the same unit, which gives out the MODSEQ. The sets are as in <see cref="KeywordSet.More"/>.
    /// </summary>
    internal sealed record SetMoreKeywords(
        MailboxId Mailbox,
        FolderId Folder,
        ImmutableArray<MessageNumber> Numbers,
        string? Removed,
        string? Added,
        ModSeq ModSeq,
        ModSeq? UnchangedSince = null) : StoreOperation, IFolderWrite
    {
        public override long Weight => 1024 + (16L * Numbers.Length);
    }

    public sealed record InsertFolder(
        MailboxId Mailbox, FolderId Folder, string Name, UidValidity UidValidity, string? SpecialUse)
        : StoreOperation, IFolderWrite;

    public sealed record RenameFolder(MailboxId Mailbox, FolderId Folder, string Name) : StoreOperation, IFolderWrite;

    /// <summary>Deletes a folder with its messages.</summary>
    public sealed record DeleteFolder(MailboxId Mailbox, FolderId Folder) : StoreOperation, IFolderWrite;

    public sealed record Subscribe(MailboxId Mailbox, string Name, bool IsSubscribed) : StoreOperation, IFolderWrite;

    /// <summary>The name of a keyword that the mailbox had not yet.</summary>
    /// <param name="Replaced">The keyword that has this bit so far, and is on no message; null: the bit is new.</param>
    public sealed record InsertKeyword(MailboxId Mailbox, int Bit, string Name, string? Replaced = null)
        : StoreOperation, IFolderWrite;

    /// <summary>Messages below this UID are not \Recent any more.</summary>
    public sealed record RaiseRecent(MailboxId Mailbox, FolderId Folder, Uid UidNext) : StoreOperation, IFolderWrite;

    /// <summary>The folder's UIDVALIDITY from now on, and what its UIDNEXT is at least.</summary>
    public sealed record SetUids(MailboxId Mailbox, FolderId Folder, UidValidity UidValidity, Uid UidNext)
        : StoreOperation, IFolderWrite;

    /// <summary>
    /// Part of each commit of a large COPY but the last. The first one hides the messages that are added to the folder
    /// from now on: readers see the folder as it is now, until <see cref="EndCopy"/>.
    /// </summary>
    /// <param name="UidEnd">The folder's real UIDNEXT after this commit.</param>
    internal sealed record HideCopy(MailboxId Mailbox, FolderId Folder, Uid UidEnd) : StoreOperation, IFolderWrite;

    /// <summary>Ends <see cref="HideCopy"/>: the hidden messages that are left become visible at once.</summary>
    internal sealed record EndCopy(MailboxId Mailbox) : StoreOperation, IFolderWrite;

    /// <summary>The mailbox has had the notice that it is nearly full.</summary>
    public sealed record MarkWarned(MailboxId Mailbox) : StoreOperation;

    /// <summary>
    /// Behind a removal: when the mailbox, as it is at this place of the lane, holds fewer octets than <paramref
    /// name="Below"/>, the next notice may come.
    /// </summary>
    public sealed record RearmWarning(MailboxId Mailbox, long Below) : StoreOperation;

    /// <summary>
    /// No message of the folder is older than <paramref name="Oldest"/> (null: it has none). Nothing when a message has
    /// arrived since <paramref name="LastNumber"/>, which may be older.
    /// </summary>
    public sealed record RaiseOldest(
        MailboxId Mailbox, FolderId Folder, DateTimeOffset? Oldest, MessageNumber LastNumber) : StoreOperation;

    /// <summary>Adds a copy that waits for its mailbox; its body is in this unit or in the store.</summary>
    public sealed record InsertSpool(SpoolRow Row) : StoreOperation
    {
        public override long Weight => 1024;
    }

    /// <summary>
    /// Removes a copy, in the unit that puts it into its mailbox. When it is gone already the unit is refused: nothing
    /// arrives twice (I2).
    /// </summary>
    public sealed record TakeSpooled(SpoolId Id) : StoreOperation;

    /// <summary>
    /// Notes an attempt that failed and when the next one is due; null: never, until somebody asks for it. Of a copy
    /// that has arrived meanwhile there is nothing to note.
    /// </summary>
    public sealed record DeferSpooled(SpoolId Id, int Attempts, DateTimeOffset? NextAttempt, string? LastError)
        : StoreOperation;

    /// <summary>
    /// Removes, then adds marks of a copy for a host elsewhere; its other marks stay. Nothing when it is gone.
    /// </summary>
    public sealed record MarkSpooled(SpoolId Id, SpoolMarks Added, SpoolMarks Removed = SpoolMarks.None)
        : StoreOperation;

    /// <summary>
    /// A domain whose hosts cannot be reached: all that waits for it rests until then. Replaces what was noted before.
    /// </summary>
    public sealed record NoteTrouble(DomainTrouble Trouble) : StoreOperation;

    /// <summary>The domain takes mail again. Nothing when nothing was noted.</summary>
    public sealed record ClearTrouble(string Domain) : StoreOperation;

    /// <summary>
    /// Counts recipients elsewhere to which a user sends. The unit is refused when this makes more than <paramref
    /// name="PerHour"/> in this clock hour, or more than <paramref name="PerDay"/> in it and the 23 before.
    /// </summary>
    /// <param name="PerHour">0: no limit.</param>
    /// <param name="PerDay">0: no limit.</param>
    public sealed record CountSent(AccountId User, DateTimeOffset Now, int Recipients, int PerHour, int PerDay)
        : StoreOperation;
}
