using System.Collections.Immutable;
using MailCluster.Shared.Learning;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap;

/// <summary>
/// An action that the session requests from its I/O driver. The driver performs effects in order. A question is always
/// the last effect of a step: the session accepts no line until the driver calls <see cref="ImapSession.Answer"/> or
/// <see cref="ImapSession.Unavailable"/>.
/// </summary>
public abstract record ImapEffect
{
    private ImapEffect()
    {
    }

    /// <summary>Sends one or more complete responses.</summary>
    public sealed record Respond(ReadOnlyMemory<byte> Octets) : ImapEffect;

    /// <summary>Starts or stops calling <see cref="ImapSession.Changed"/> when the selected folder changes.</summary>
    public sealed record Watch(bool IsOn) : ImapEffect;

    /// <summary>Releases the selected folder.</summary>
    public sealed record LeaveFolder : ImapEffect
    {
        public static readonly LeaveFolder Instance = new();
    }

    /// <summary>Flushes the output and closes the connection. This is a session's last effect.</summary>
    public sealed record End(ConnectionEndReason Reason) : ImapEffect;

    public abstract record Question<TAnswer> : ImapEffect
        where TAnswer : class;

    /// <summary>Reads a literal that is small enough to keep in memory.</summary>
    public sealed record ReceiveLiteral(int Octets) : Question<byte[]>;

    /// <summary>Reads and discards a literal.</summary>
    public sealed record SkipLiteral(long Octets) : Question<byte[]>;

    /// <summary>Streams the message of an APPEND to the store.</summary>
    /// <param name="IsBinary">The message may contain NUL (RFC 3516 §4.4), and its bytes are kept unchanged.</param>
    public sealed record ReceiveMessage(long Octets, bool IsBinary) : Question<ArrivedMessage>;

    public sealed record Authenticate(SaslStep.Question Value) : Question<SaslAnswer>;

    /// <summary>Opens the user's mailbox, which counts against the user's session limit.</summary>
    public sealed record OpenMailbox(AccountId Account) : Question<MailboxOpening>;

    /// <summary>Flushes the output, discards pipelined input and starts TLS (RFC 9051 §6.2.1).</summary>
    public sealed record StartTls : Question<TlsStarted>;

    /// <summary>Flushes the output and starts compression in both directions (RFC 4978 §3).</summary>
    public sealed record Compress : Question<CompressionStarted>;

    public sealed record ListFolders(bool WithCounts = false) : Question<MailboxFolders>
    {
        /// <summary>If set, the answer needs only this folder, one folder below it, and its subscription.</summary>
        internal string? Only { get; init; }

        /// <summary>The rights that the command needs on the folder <see cref="Only"/>.</summary>
        internal AccessRights Needs { get; init; }

        /// <summary>The command will open the folder <see cref="Only"/> next.</summary>
        internal bool WillOpen { get; init; }

        /// <summary>The answer includes the folders that others share with the user.</summary>
        internal bool WithShares { get; init; }
    }

    public sealed record CountFolder(FolderRow Folder) : Question<FolderCounts>;

    /// <summary>Selects a folder.</summary>
    public sealed record OpenFolder(FolderId Folder, bool IsReadOnly) : Question<OpenedFolder>
    {
        /// <inheritdoc cref="FolderRow.Access"/>
        internal FolderAccess? Access { get; init; }
    }

    /// <summary>Reads the current state of a folder without selecting it.</summary>
    public sealed record ReadFolder(FolderId Folder) : Question<OpenedFolder>
    {
        /// <inheritdoc cref="FolderRow.Access"/>
        internal FolderAccess? Access { get; init; }
    }

    /// <summary>
    /// Reads the current state of the selected folder, including at least the change with this MODSEQ.
    /// </summary>
    public sealed record Refresh(ModSeq AtLeast) : Question<OpenedFolder>;

    /// <param name="Octets">The number of bytes that the change adds, which must fit within the quota.</param>
    public sealed record Change(MailboxChange Value, long Octets = 0) : Question<MailboxChanged>
    {
        /// <summary>New folders get no grants from their parents, because they are the target of a RENAME.</summary>
        internal bool InheritsNothing { get; init; }

        /// <summary>Set if messages of the selected folder are copied or moved: its role, and the target.</summary>
        internal (FolderRole From, FolderRow To)? Route { get; init; }

        /// <summary>
        /// The access to the folder that gets messages or is deleted. Changes of flags and removals of messages always
        /// concern the selected folder.
        /// </summary>
        internal FolderAccess? Access { get; init; }
    }

    /// <summary>Sends one FETCH response per message. The driver writes them as it reads the messages.</summary>
    /// <param name="Places">The requested messages, as zero-based indexes in <paramref name="View"/>.</param>
    /// <param name="IsUtf8">The client accepts UTF-8 headers (RFC 6855 §3).</param>
    /// <param name="IsRevision2">
    /// The client expects an envelope for message/global parts (RFC 9051 §9, media-message).
    /// </param>
    public sealed record Fetch(
        FetchPlan Plan, FolderView View, RecentUids Recent, ImmutableArray<int> Places, bool IsUtf8 = false,
        bool IsRevision2 = false) : Question<Fetched>;

    public sealed record Search(SearchKey.And Keys, FolderView View) : Question<Found>;

    /// <summary>Finds the matching messages and sorts them (RFC 5256 §3).</summary>
    public sealed record Sort(SearchKey.And Keys, FolderView View, ImmutableArray<SortKey> Order) : Question<Found>;

    /// <summary>Finds the matching messages and groups them into threads (RFC 5256 §3).</summary>
    /// <param name="ByReferences">True for REFERENCES, and false for ORDEREDSUBJECT.</param>
    public sealed record Thread(SearchKey.And Keys, FolderView View, bool ByReferences) : Question<Threads>
    {
        /// <summary>With <see cref="ByReferences"/>, selects REFS instead of REFERENCES.</summary>
        internal bool IsRefs { get; init; }
    }

    /// <summary>Finds the UIDs that have been expunged from the selected folder since a MODSEQ.</summary>
    public sealed record FindRemoved(FolderId Folder, ModSeq Since) : Question<RemovedUids>;

    public sealed record ShowQuota : Question<QuotaShown>
    {
        /// <summary>The quota root, which is empty for the session's own mailbox.</summary>
        internal string Root { get; init; } = "";
    }

    /// <summary>Creates a folder in the namespace of other users.</summary>
    internal sealed record CreateShared(string Name) : Question<MailboxChanged>;

    /// <summary>Renames a folder. At least one of the names is in the namespace of other users.</summary>
    internal sealed record RenameShared(string From, string To) : Question<MailboxChanged>;

    internal sealed record ReadAcl(FolderRow Folder) : Question<Grant[]>;

    internal sealed record WriteAcl(FolderRow Folder, string Identifier, RightsChange Rights)
        : Question<MailboxChanged>;

    /// <summary>Reads all annotations of a folder, or with null the user's server annotations (RFC 5464).</summary>
    internal sealed record ReadAnnotations(FolderRow? Folder) : Question<Annotation[]>;

    /// <summary>Sets or removes all of these annotations, or none.</summary>
    internal sealed record WriteAnnotations(FolderRow? Folder, Annotation[] Entries) : Question<MailboxChanged>;
}

/// <summary>A message that was received as a literal and is not in any folder yet.</summary>
/// <param name="IsRefused">
/// The message could not be stored, because the disk is full or the store is unavailable.
/// </param>
public sealed record ArrivedMessage(
    BodyId Body, uint Octets, uint WireOctets, MessageTraits Traits, bool IsRefused = false);

/// <param name="IsInUse">The user has reached the session limit.</param>
public sealed record MailboxOpening(bool IsInUse)
{
    /// <summary>Null unless the old server has accepted the login, and gets all further commands.</summary>
    internal Doors.DoorResult? Passed { get; init; }
}

/// <param name="Binding">The channel binding for the -PLUS mechanisms, or null if they are not offered.</param>
public sealed record TlsStarted(ChannelBinding? Binding);

public sealed record CompressionStarted;

/// <param name="View">Null if the folder no longer exists.</param>
/// <param name="IsExact">The view includes every write that was acknowledged before the command began.</param>
/// <param name="RecentFrom">The first UID that no other session has seen, or null if there are no new messages.</param>
public sealed record OpenedFolder(FolderView? View, bool IsExact = false, Uid? RecentFrom = null)
{
    /// <summary>The present rights on the selected folder, or null if it is the user's own.</summary>
    internal FolderAccess? Access { get; init; }
}

/// <param name="Gone">The UIDs of messages that were removed before they could be read, or null.</param>
/// <param name="IsAnyUnknown">Some parts were not decoded because their transfer encoding is unknown.</param>
/// <param name="Downgraded">The ascending UIDs of messages whose header was downgraded to US-ASCII, or null.</param>
public sealed record Fetched(
    IReadOnlyList<uint>? Gone, bool IsAnyUnknown = false, IReadOnlyList<uint>? Downgraded = null);

/// <summary>The matching messages as indexes in the view. They are ascending, except for SORT.</summary>
public sealed record Found(ImmutableArray<int> Places);

/// <summary>Replaces the result of a search that exceeded its time limit.</summary>
public sealed record OutOfTime;

/// <summary>Keys of SORT (RFC 5256 §3, RFC 5957 §4).</summary>
public enum SortField
{
    Arrival,
    Cc,
    Date,
    From,
    Size,
    Subject,
    To,
    DisplayFrom,
    DisplayTo,
}

public readonly record struct SortKey(SortField Field, bool IsReverse);

public sealed record Threads(ImmutableArray<ThreadNode> Roots);

/// <param name="Place">The index in the view, or null for the placeholder of a missing message.</param>
public sealed record ThreadNode(int? Place, ImmutableArray<ThreadNode> Children);

/// <param name="Uids">Null if the expunge history does not reach back that far.</param>
public sealed record RemovedUids(ImmutableArray<Uid>? Uids);

/// <param name="Limit">The quota in bytes, or null if there is none.</param>
public sealed record QuotaShown(long Octets, long? Limit);
