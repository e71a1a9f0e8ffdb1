using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Learning;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sieve;

namespace MailCluster.Actors.Storage;

/// <summary>
/// One write within a commit. The store turns it into row changes and knows nothing of the mailbox rules.
/// </summary>
public abstract record StoreOperation
{
    private StoreOperation()
    {
    }

    /// <summary>The number of bytes that count against the limit of the commit queue.</summary>
    public virtual long Weight => 256;

    /// <summary>
    /// Commits a body. <paramref name="Head"/> is its first part, which this commit writes; it is the whole body up to
    /// a size of <see cref="BodyLayout.HeadOctetsMax"/>. The rest was staged earlier as chunks 1 to
    /// <paramref name="Chunks"/>.
    /// </summary>
    public sealed record InsertBody(BodyId Body, ReadOnlyMemory<byte> Head, long Octets, int Chunks) : StoreOperation
    {
        public override long Weight => 256 + Head.Length;
    }

    /// <summary>
    /// Commits a body that consists of <paramref name="Head"/> and the rest of a shared body, which is stored once.
    /// </summary>
    /// <param name="Source">A body that has no source itself. It is in this write batch or in the store.</param>
    /// <param name="Added">The number of bytes at the end of the head that the source does not have.</param>
    /// <param name="Octets">The size of the source plus <paramref name="Added"/>.</param>
    internal sealed record InsertCopyBody(BodyId Body, BodyId Source, byte[] Head, int Added, long Octets)
        : StoreOperation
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

    /// <summary>Deletes the staged chunks of a body that will never be committed.</summary>
    public sealed record DiscardStaged(BodyId Body) : StoreOperation;

    /// <summary>
    /// Adds a message to a folder and advances the mailbox and folder counters to match it (last number, MODSEQ,
    /// UIDNEXT = Uid + 1). The write batch is refused if a message in the mailbox has, or had, the same
    /// <paramref name="ForeignUniqueId"/> (STANXPOP3-C0008).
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
    /// Records that the source message <paramref name="Key"/> was imported, in the same commit that adds the message.
    /// The write batch is refused if the key is already recorded, so nothing is imported twice.
    /// </summary>
    public sealed record RecordImport(MailboxId Mailbox, string Key) : StoreOperation
    {
        /// <summary>The message's body and the importer's note, by which a later pass follows the message.</summary>
        internal (BodyId Body, string Note)? Link { get; init; }
    }

    /// <summary>Deletes the key of a message that the same write batch records under another key.</summary>
    internal sealed record ForgetImport(MailboxId Mailbox, string Key) : StoreOperation;

    /// <summary>Reserves the UIDs below <paramref name="OwnUidsFrom"/> for imported messages.</summary>
    /// <param name="IsUnopened">True if no client has seen the folder with these UIDs.</param>
    internal sealed record ReserveUids(MailboxId Mailbox, FolderId Folder, Uid OwnUidsFrom, bool IsUnopened)
        : StoreOperation, IFolderWrite;

    /// <summary>
    /// Gives messages other UIDs and numbers, and skips those that are gone. They keep their POP3 unique-ids. The write
    /// batch is refused if a client has opened the folder. Cached views must be read again, so the removals up to
    /// <paramref name="ModSeq"/> count as forgotten.
    /// </summary>
    /// <param name="Shift">
    /// If not 0, it is added to all UIDs of the folder, and the same write batch must change the UIDVALIDITY.
    /// </param>
    internal sealed record RenumberMessages(
        MailboxId Mailbox,
        FolderId Folder,
        ImmutableArray<(MessageNumber Number, MessageNumber NewNumber, Uid Uid)> Messages,
        uint Shift,
        ModSeq ModSeq) : StoreOperation, IFolderWrite
    {
        public override long Weight => 256 + (32L * Messages.Length);

        /// <summary>EXAMINE is recorded only for imported folders. A new UIDVALIDITY is safe after it.</summary>
        public long RecentFromMax => Shift == 0 ? 0 : 1;

        public long LastNumber => Messages.IsEmpty ? 0 : Messages[^1].NewNumber.Value;

        public long UidNext => Messages.IsEmpty ? 0 : Messages[^1].Uid.Value + 1L;
    }

    /// <summary>
    /// Sets arrival dates and POP3 unique-ids, and skips messages that are gone. Cached views must be read again, as
    /// after <see cref="RenumberMessages"/>.
    /// </summary>
    internal sealed record CorrectMessages(
        MailboxId Mailbox, FolderId Folder, ImmutableArray<MessageCorrection> Messages, ModSeq ModSeq)
        : StoreOperation, IFolderWrite
    {
        public override long Weight => 256 + (128L * Messages.Length);

        public long Oldest => Messages.Min(static each => each.InternalDate);
    }

    /// <summary>
    /// Removes exactly these messages and leaves tombstones with <paramref name="ModSeq"/>. The write batch is refused
    /// if the number of removed rows differs from the number of messages listed, so that no other message can be lost
    /// (invariant I5).
    /// </summary>
    /// <param name="IsMove">
    /// True if the same write batch adds the messages to another folder, so they are not kept for restoring.
    /// </param>
    public sealed record DeleteMessages(
        MailboxId Mailbox, FolderId Folder, ImmutableArray<MessageNumber> Numbers, ModSeq ModSeq, bool IsMove = false)
        : StoreOperation, IFolderWrite
    {
        public override long Weight => 256 + (16L * Numbers.Length);
    }

    /// <summary>
    /// Changes the flags of those listed messages that exist and whose MODSEQ is at most
    /// <paramref name="UnchangedSince"/>. A message whose flags do not change keeps its MODSEQ. Keywords are given as
    /// bit masks.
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
    /// of the same write batch, which gives out the MODSEQ. The sets are as in <see cref="KeywordSet.More"/>.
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

    /// <summary>Null keeps a value, and an empty special use removes it. A missing folder is ignored.</summary>
    internal sealed record DescribeFolder(MailboxId Mailbox, FolderId Folder, string? SpecialUse, int? SortOrder)
        : StoreOperation, IFolderWrite;

    /// <summary>Deletes a folder with its messages.</summary>
    public sealed record DeleteFolder(MailboxId Mailbox, FolderId Folder) : StoreOperation, IFolderWrite;

    public sealed record Subscribe(MailboxId Mailbox, string Name, bool IsSubscribed) : StoreOperation, IFolderWrite;

    /// <summary>Assigns a bit to a keyword that is new to the mailbox.</summary>
    /// <param name="Replaced">The unused keyword that had this bit until now, or null if the bit is new.</param>
    public sealed record InsertKeyword(MailboxId Mailbox, int Bit, string Name, string? Replaced = null)
        : StoreOperation, IFolderWrite;

    /// <summary>Clears \Recent from the messages below this UID.</summary>
    public sealed record RaiseRecent(MailboxId Mailbox, FolderId Folder, Uid UidNext) : StoreOperation, IFolderWrite;

    /// <summary>Sets the folder's UIDVALIDITY and raises its UIDNEXT to at least the given value.</summary>
    public sealed record SetUids(MailboxId Mailbox, FolderId Folder, UidValidity UidValidity, Uid UidNext)
        : StoreOperation, IFolderWrite;

    /// <summary>
    /// Is included in every commit of a large COPY except the last. From the first such commit until
    /// <see cref="EndCopy"/>, messages added to the folder are hidden from readers.
    /// </summary>
    /// <param name="UidEnd">The folder's real UIDNEXT after this commit.</param>
    internal sealed record HideCopy(MailboxId Mailbox, FolderId Folder, Uid UidEnd) : StoreOperation, IFolderWrite;

    /// <summary>Ends <see cref="HideCopy"/>: the hidden messages that are left become visible at once.</summary>
    internal sealed record EndCopy(MailboxId Mailbox) : StoreOperation, IFolderWrite;

    /// <summary>
    /// Changes calendars and address books. The write batch is refused unless the mailbox's change counter is still
    /// <paramref name="Counter"/>.
    /// </summary>
    /// <param name="Octets">The size of all of the mailbox's items after the change.</param>
    internal sealed record WriteCollections(MailboxId Mailbox, long Counter, long Octets, CollectionRows Rows)
        : StoreOperation
    {
        public override long Weight => 1024 + Rows.Put.Sum(static item => 256L + item.Octets);
    }

    /// <summary>
    /// Stores the reply to a write under its key. The write batch is refused if this key, or a later one of its slot,
    /// has been recorded or settled. A single node loses no replies, and never uses this operation.
    /// </summary>
    internal sealed record RecordReceipt(WriteKey Key, byte[] Reply) : StoreOperation
    {
        public override long Weight => 256 + Reply.Length;
    }

    /// <summary>Records that the mailbox has received the quota warning.</summary>
    public sealed record MarkWarned(MailboxId Mailbox) : StoreOperation;

    /// <summary>
    /// Follows a removal. It allows another quota warning if, at this point in the commit order, the mailbox holds
    /// fewer bytes than <paramref name="Below"/>.
    /// </summary>
    public sealed record RearmWarning(MailboxId Mailbox, long Below) : StoreOperation;

    /// <summary>
    /// Records that no message in the folder is older than <paramref name="Oldest"/>, which is null if the folder is
    /// empty. It does nothing if a message has arrived after <paramref name="LastNumber"/>, because that message may
    /// have an older date.
    /// </summary>
    public sealed record RaiseOldest(
        MailboxId Mailbox, FolderId Folder, DateTimeOffset? Oldest, MessageNumber LastNumber) : StoreOperation;

    /// <summary>Adds a copy to the spool. Its body must be in this write batch or already in the store.</summary>
    public sealed record InsertSpool(SpoolRow Row) : StoreOperation
    {
        public override long Weight => 1024;
    }

    /// <summary>
    /// Removes a copy from the spool, in the same write batch that adds it to its mailbox. The write batch is refused
    /// if the copy is already gone, so nothing is delivered twice (invariant I2).
    /// </summary>
    public sealed record TakeSpooled(SpoolId Id) : StoreOperation;

    /// <summary>
    /// Records a failed attempt and when the next one is due. A null time means no retry until one is requested. It
    /// does nothing if the copy has been delivered in the meantime.
    /// </summary>
    public sealed record DeferSpooled(SpoolId Id, int Attempts, DateTimeOffset? NextAttempt, string? LastError)
        : StoreOperation;

    /// <summary>
    /// Removes and then adds marks on a copy for a remote recipient, and keeps its other marks. It does nothing if the
    /// copy is gone.
    /// </summary>
    public sealed record MarkSpooled(SpoolId Id, SpoolMarks Added, SpoolMarks Removed = SpoolMarks.None)
        : StoreOperation;

    /// <summary>
    /// Records that a domain's servers are unreachable, which defers all its mail until the next attempt. It replaces
    /// any earlier record.
    /// </summary>
    public sealed record NoteTrouble(DomainTrouble Trouble) : StoreOperation;

    /// <summary>Adds an entry to the audit log, together with an administrator's change to the queue.</summary>
    internal sealed record RecordAudit(AuditEntry Entry, DateTimeOffset Now) : StoreOperation;

    /// <summary>Records what Sieve scripts have seen or answered, and deletes the mailbox's expired marks.</summary>
    internal sealed record RecordSieveMarks(MailboxId Mailbox, ImmutableArray<DuplicateMark> Marks, DateTimeOffset Now)
        : StoreOperation;

    /// <summary>
    /// Queues lessons for the junk filters. It does nothing if the user has given enough of them today, or if the
    /// tenant has opted out.
    /// </summary>
    internal sealed record RecordLessons(MailboxId Mailbox, LessonKind Kind, DateTimeOffset Now) : StoreOperation
    {
        /// <summary>Messages that are in the mailbox after the earlier operations of the write batch.</summary>
        public ImmutableArray<MessageNumber> Numbers { get; init; } = [];

        /// <summary>Set instead of <see cref="Numbers"/> for a message that is still in the spool.</summary>
        public SpoolId? Spooled { get; init; }

        /// <summary>Deletes the junk lessons of the messages, and adds none.</summary>
        public bool Withdraws { get; init; }
    }

    /// <summary>Queues an event for each webhook that subscribes to it.</summary>
    internal sealed record RecordEvent(WebhookEvent Event) : StoreOperation;

    /// <summary>Deletes the counts of a DMARC or TLS report, in the write batch that queues the report.</summary>
    internal sealed record TakeReportCounts(ImmutableArray<long> Ids) : StoreOperation;

    /// <summary>Sets the time from which a copy expires. It accompanies a <see cref="DeferSpooled"/>.</summary>
    internal sealed record RestartLifetime(SpoolId Id, DateTimeOffset Now) : StoreOperation;

    /// <summary>Records that an address has not accepted a DMARC or TLS report, so that it gets no more.</summary>
    internal sealed record RecordReportRefusal(string Address, DateTimeOffset Now) : StoreOperation;

    /// <summary>Ends a domain's backoff, if it has one, because it accepts mail again.</summary>
    public sealed record ClearTrouble(string Domain) : StoreOperation;

    /// <summary>
    /// Adds to a user's count of remote recipients. The write batch is refused if the count would exceed
    /// <paramref name="PerHour"/> in this clock hour, or <paramref name="PerDay"/> in this hour plus the 23 before it.
    /// </summary>
    /// <param name="User">A user, or one of the <see cref="Sending.SentCounters"/>.</param>
    /// <param name="PerHour">0 means no limit.</param>
    /// <param name="PerDay">0 means no limit.</param>
    public sealed record CountSent(AccountId User, DateTimeOffset Now, int Recipients, int PerHour, int PerDay)
        : StoreOperation;
}
