using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Imap;

/// <summary>
/// Everything a step may ask of the shell, in the order in which it is to happen. A question is the last effect of its
/// step: the session takes no line until it has heard <see cref="ImapSession.Answer"/> or
/// <see cref="ImapSession.Unavailable"/>.
/// </summary>
public abstract record ImapEffect
{
    private ImapEffect()
    {
    }

    /// <summary>Whole responses.</summary>
    public sealed record Respond(ReadOnlyMemory<byte> Octets) : ImapEffect;

    /// <summary>From now on changes of the selected folder are told by <see cref="ImapSession.Changed"/>, or not.
    /// </summary>
    public sealed record Watch(bool IsOn) : ImapEffect;

    /// <summary>No folder is selected any more.</summary>
    public sealed record LeaveFolder : ImapEffect
    {
        public static readonly LeaveFolder Instance = new();
    }

    /// <summary>Flush, close. The last effect of a session.</summary>
    public sealed record End(ConnectionEndReason Reason) : ImapEffect;

    public abstract record Question<TAnswer> : ImapEffect
        where TAnswer : class;

    /// <summary>So many octets come next; small enough to be held.</summary>
    public sealed record ReceiveLiteral(int Octets) : Question<byte[]>;

    /// <summary>So many octets come next, and nobody wants them.</summary>
    public sealed record SkipLiteral(long Octets) : Question<byte[]>;

    /// <summary>The message of an APPEND comes next.</summary>
    /// <param name="IsBinary">It may have NUL in it (RFC 3516 §4.4): its octets stay as they are.</param>
    public sealed record ReceiveMessage(long Octets, bool IsBinary) : Question<ArrivedMessage>;

    public sealed record Authenticate(SaslStep.Question Value) : Question<SaslAnswer>;

    /// <summary>One more session of this user.</summary>
    public sealed record OpenMailbox(AccountId Account) : Question<MailboxOpening>;

    /// <summary>After the flush: drop pipelined input, then TLS (RFC 9051 §6.2.1).</summary>
    public sealed record StartTls : Question<TlsStarted>;

    /// <summary>After the flush: both sides compress (RFC 4978 §3).</summary>
    public sealed record Compress : Question<CompressionStarted>;

    public sealed record ListFolders(bool WithCounts = false) : Question<MailboxFolders>
    {
        /// <summary>If set, the answer needs only this folder, one folder below it, and its subscription.</summary>
        internal string? Only { get; init; }
    }

    public sealed record CountFolder(FolderRow Folder) : Question<FolderCounts>;

    /// <summary>The folder is selected from now on.</summary>
    public sealed record OpenFolder(FolderId Folder, bool IsReadOnly) : Question<OpenedFolder>;

    /// <summary>A folder as it is now; what is selected stays so.</summary>
    public sealed record ReadFolder(FolderId Folder) : Question<OpenedFolder>;

    /// <summary>The selected folder as it is now, with the change of that MODSEQ.</summary>
    public sealed record Refresh(ModSeq AtLeast) : Question<OpenedFolder>;

    /// <param name="Octets">That the mailbox holds more then; they have to fit into its quota.</param>
    public sealed record Change(MailboxChange Value, long Octets = 0) : Question<MailboxChanged>;

    /// <summary>One FETCH response for each message, written by the shell as it reads them.</summary>
    /// <param name="IsUtf8">The client reads headers in UTF-8 (RFC 6855 §3).</param>
    /// <param name="IsRevision2">It expects an envelope in a message/global (RFC 9051 §9, media-message).</param>
    public sealed record Fetch(
        FetchPlan Plan, FolderView View, RecentUids Recent, ImmutableArray<int> Places, bool IsUtf8 = false,
        bool IsRevision2 = false) : Question<Fetched>;

    public sealed record Search(SearchKey.And Keys, FolderView View) : Question<Found>;

    /// <summary>Those that match, in this order (RFC 5256 §3).</summary>
    public sealed record Sort(SearchKey.And Keys, FolderView View, ImmutableArray<SortKey> Order) : Question<Found>;

    /// <summary>Those that match, as conversations (RFC 5256 §3).</summary>
    /// <param name="ByReferences">Otherwise by subject and date.</param>
    public sealed record Thread(SearchKey.And Keys, FolderView View, bool ByReferences) : Question<Threads>;

    /// <summary>What has gone from the selected folder since a MODSEQ.</summary>
    public sealed record FindRemoved(FolderId Folder, ModSeq Since) : Question<RemovedUids>;

    public sealed record ShowQuota : Question<QuotaShown>;
}

/// <summary>A message that came as a literal and is not in any folder yet.</summary>
/// <param name="IsRefused">It could not be kept: the disk is full or the store is away.</param>
public sealed record ArrivedMessage(
    BodyId Body, uint Octets, uint WireOctets, MessageTraits Traits, bool IsRefused = false);

/// <param name="IsInUse">The user has as many sessions as are allowed.</param>
public sealed record MailboxOpening(bool IsInUse);

/// <param name="Binding">For the -PLUS mechanisms; null: they are not offered.</param>
public sealed record TlsStarted(ChannelBinding? Binding);

public sealed record CompressionStarted;

/// <param name="View">Null: the folder is not there any more.</param>
/// <param name="IsExact">It has every write that was acknowledged before the command began.</param>
/// <param name="RecentFrom">No other session has been shown the messages from this UID on; null: none are new.</param>
public sealed record OpenedFolder(FolderView? View, bool IsExact = false, Uid? RecentFrom = null);

/// <param name="Gone">UIDs of messages that have been removed meanwhile and could not be read; null: none.</param>
/// <param name="IsAnyUnknown">Some were not decoded, as nobody knows their transfer encoding.</param>
/// <param name="Downgraded">Ascending UIDs of those whose header was turned into US-ASCII; null: none.</param>
public sealed record Fetched(
    IReadOnlyList<uint>? Gone, bool IsAnyUnknown = false, IReadOnlyList<uint>? Downgraded = null);

/// <summary>Places in the view; ascending, unless they were sorted.</summary>
public sealed record Found(ImmutableArray<int> Places);

/// <summary>In place of what a search was to find: it was given up.</summary>
public sealed record OutOfTime;

/// <summary>Keys of SORT (RFC 5256 §3).</summary>
public enum SortField
{
    Arrival,
    Cc,
    Date,
    From,
    Size,
    Subject,
    To,
}

public readonly record struct SortKey(SortField Field, bool IsReverse);

public sealed record Threads(ImmutableArray<ThreadNode> Roots);

/// <param name="Place">In the view; null: the message itself is not among them.</param>
public sealed record ThreadNode(int? Place, ImmutableArray<ThreadNode> Children);

/// <param name="Uids">Null: that is not known any more.</param>
public sealed record RemovedUids(ImmutableArray<Uid>? Uids);

/// <param name="Limit">Null: there is none.</param>
public sealed record QuotaShown(long Octets, long? Limit);
