using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Mailboxes.Emails;

/// <summary>The summary of a mailbox's JMAP index, and how far it has followed the mailbox (decision 89).</summary>
/// <param name="Version">Counts the writes of the index. It is 0 if the mailbox has none.</param>
/// <param name="Seed">A random number in all states, so that they are valid for this index only.</param>
/// <param name="ModSeq">Flag changes and removals are applied up to this MODSEQ.</param>
/// <param name="LastNumber">Messages are indexed up to this number.</param>
/// <param name="IsComplete">The index equals the mailbox as it was at <paramref name="ModSeq"/>.</param>
/// <param name="GoneRows">The number of rows that are kept only to report changes.</param>
internal sealed record EmailIndex(
    long Version, long Seed, long ModSeq, long LastNumber, bool IsComplete, long GoneRows,
    ImmutableArray<IndexedFolder> Folders)
{
    public static readonly EmailIndex None = new(0, 0, 0, 0, false, 0, []);

    public static long Hash(FormattableString text) => BinaryPrimitives.ReadInt64LittleEndian(
        SHA256.HashData(Encoding.UTF8.GetBytes(FormattableString.Invariant(text))));

    /// <summary>Makes the next steps compare all messages with the index. Threads and states remain valid.</summary>
    public EmailIndex Rescan(AccountHead head) =>
        this with { ModSeq = head.ModSeq, LastNumber = 0, IsComplete = false };
}

/// <summary>The time during which JMAP could see one message. The last three values are MODSEQs.</summary>
/// <param name="Received">The INTERNALDATE in Unix milliseconds.</param>
/// <param name="Gone">0 until the message is removed or gets \Deleted.</param>
internal sealed record IndexedRow(
    long Number, FolderId Folder, Uid Uid, BodyId Body, long Thread, long Received, MessageAttributes Flags,
    long Created, long Changed, long Gone)
{
    /// <summary>
    /// Whether inline photos count as attachments, which they did not in 0.8.0. Clients cache the result for ever, so
    /// this is decided when the Email is first indexed.
    /// </summary>
    public bool AttachesPhotos { get; init; }

    public bool ExistedAt(long modSeq) => Created <= modSeq && (Gone == 0 || Gone > modSeq);
}

/// <summary>The counts of RFC 8621 §2. The layout is stored.</summary>
[StructLayout(LayoutKind.Sequential)]
internal readonly record struct EmailCounts(int Emails, int UnreadEmails, int Threads, int UnreadThreads)
{
    /// <summary>Adds a thread's Emails, or subtracts them if the sign is -1.</summary>
    public EmailCounts WithThread(int sign, int emails, int unread) => new(
        Emails + (sign * emails), UnreadEmails + (sign * unread), Threads + sign,
        UnreadThreads + (unread > 0 ? sign : 0));
}

/// <summary>One thread's share of the counts of an <see cref="IndexedFolder"/>.</summary>
internal readonly record struct ThreadTally(
    FolderId Folder, int Rows, int Emails, int Unread, int LocalUnread, int Mixed)
{
    public const MessageAttributes ReadFlags = MessageAttributes.Seen | MessageAttributes.Draft;

    /// <param name="rows">The present rows of whole threads.</param>
    public static IEnumerable<ThreadTally> Of(IReadOnlyCollection<IndexedRow> rows)
    {
        var copies = rows.ToLookup(static row => row.Body, static row => row.Flags & ReadFlags);
        return from row in rows
               group row by (row.Folder, row.Thread) into part
               let emails = part.ToLookup(static one => one.Body, static one => one.Flags & ReadFlags)
               select new ThreadTally(
                   part.Key.Folder, part.Count(), emails.Count, emails.Count(one => IsUnread(copies[one.Key])),
                   emails.Count(IsUnread), emails.Count(one => copies[one.Key].Any(flags => flags != one.First())));

        static bool IsUnread(IEnumerable<MessageAttributes> flags) => EmailKeywords.Unite(flags) == 0;
    }
}

/// <summary>A folder's counts and history, which are kept after its deletion. The layout is stored.</summary>
/// <param name="Id">The default id stands for all deleted folders that are no longer listed.</param>
/// <param name="UidNext">With <paramref name="Deleted"/> and <paramref name="Rows"/>, it reveals new mail.</param>
/// <param name="LocalCounts">They ignore the copies in other folders, which a reader may not know.</param>
/// <param name="Created">This and the next four values are versions of the index.</param>
/// <param name="RowsChanged">The MODSEQ at which a message last came or went.</param>
/// <param name="Added">The MODSEQ at which the last message came, even from another folder.</param>
/// <param name="Delivered">The MODSEQ at which the last new Email came.</param>
/// <param name="Floor">Rows that were gone by this MODSEQ may have been deleted.</param>
/// <param name="Mixed">The number of Emails whose copies differ in \Seen or \Draft.</param>
[StructLayout(LayoutKind.Sequential)]
internal record struct IndexedFolder(
    FolderId Id, Uid UidNext, int Deleted, int Rows, EmailCounts Counts, EmailCounts LocalCounts, long Fingerprint,
    long Created, long Changed, long CountsChanged, long LocalCountsChanged, long Gone, long RowsChanged,
    long Added, long Delivered, long Floor, long Mixed)
{
    public readonly bool ExistedAt(long version) => Created <= version && (Gone == 0 || Gone > version);

    public readonly bool HasRowsOf(FolderRow folder) => Rows == folder.Counts!.Messages - folder.Counts.Deleted;
}
