using System.Runtime.CompilerServices;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes.Folders;

/// <summary>
/// Caches the views of folders that no session has selected any more, so that the next SELECT reads only the changes
/// instead of all messages. A mailbox may use all free space, but displaces views that are in use only up to its share.
/// The caller must do the locking.
/// </summary>
internal sealed class ClosedViews(long bytesMax, TimeProvider time)
{
    /// <summary>The share of one mailbox is the cache divided by this number.</summary>
    private const int Shares = 4;

    /// <summary>The fixed cost of a view and of its entries here.</summary>
    private const int ViewBytes = 640;

    /// <summary>The fixed cost of a string.</summary>
    private const int StringBytes = 32;

    /// <summary>The keywords that a message holds without a string of its own.</summary>
    private const int InlineKeywords = 63;

    /// <summary>A view that has been closed for this long is no longer in use, and any mailbox may evict it.</summary>
    private static readonly TimeSpan UnusedAfter = TimeSpan.FromHours(1);

    private readonly LinkedList<Entry> _byAge = new();
    private readonly Dictionary<(MailboxId, FolderId), Links> _byFolder = [];
    private readonly Dictionary<MailboxId, Holder> _holders = [];

    /// <summary>The few mailboxes that hold more than their share.</summary>
    private readonly HashSet<Holder> _aboveShare = [];
    private long _bytes;

    /// <summary>Estimates the memory of a view.</summary>
    public static long BytesOf(FolderView view)
    {
        var bytes = ViewBytes + ((long)view.Count * Unsafe.SizeOf<FolderMessage>());
        foreach (var keyword in view.Keywords)
        {
            bytes += BytesOf(keyword);
        }

        if (view.Keywords.Length > InlineKeywords)
        {
            bytes += view.Messages().Sum(static message => BytesOf(message.MoreKeywords));
        }

        return bytes;
    }

    /// <summary>Adds a view. One that is larger than the whole cache is dropped, and evicts nothing.</summary>
    public void Keep(MailboxId mailbox, FolderId folder, FolderView view)
    {
        _ = Take(mailbox, folder);
        var entry = new Entry(mailbox, folder, view, BytesOf(view), time.GetTimestamp());
        if (entry.Bytes > bytesMax)
        {
            return;
        }

        if (!_holders.TryGetValue(mailbox, out var holder))
        {
            holder = new();
            _holders.Add(mailbox, holder);
        }

        _byFolder.Add((mailbox, folder), new(_byAge.AddLast(entry), holder.ByAge.AddLast(entry)));
        Charge(holder, entry.Bytes);
        while (_bytes > bytesMax)
        {
            var victim = ChooseVictim();
            _ = Take(victim.Mailbox, victim.Folder);
        }
    }

    public FolderView? Find(MailboxId mailbox, FolderId folder) =>
        _byFolder.TryGetValue((mailbox, folder), out var links) ? links.OfAll.Value.View : null;

    /// <summary>Removes and returns a folder's view, or returns null if it is not cached.</summary>
    public FolderView? Take(MailboxId mailbox, FolderId folder)
    {
        if (!_byFolder.Remove((mailbox, folder), out var links))
        {
            return null;
        }

        var entry = links.OfAll.Value;
        var holder = _holders[mailbox];
        _byAge.Remove(links.OfAll);
        holder.ByAge.Remove(links.OfMailbox);
        Charge(holder, -entry.Bytes);
        if (holder.ByAge.Count == 0)
        {
            _holders.Remove(mailbox);
        }

        return entry.View;
    }

    private static long BytesOf(string? text) => text is null ? 0 : StringBytes + (text.Length * sizeof(char));

    /// <summary>Prefers an unused view, then the oldest of a mailbox above its share, then the oldest of all.</summary>
    private Entry ChooseVictim()
    {
        var oldest = _byAge.First!.Value;
        if (_aboveShare.Count == 0 || time.GetElapsedTime(oldest.ClosedAt) >= UnusedAfter)
        {
            return oldest;
        }

        var largest = _aboveShare.MaxBy(static holder => holder.Bytes)!;
        return largest.ByAge.First!.Value;
    }

    private void Charge(Holder holder, long bytes)
    {
        _bytes += bytes;
        holder.Bytes += bytes;
        if (holder.Bytes > bytesMax / Shares)
        {
            _aboveShare.Add(holder);
        }
        else
        {
            _aboveShare.Remove(holder);
        }
    }

    private sealed record Entry(MailboxId Mailbox, FolderId Folder, FolderView View, long Bytes, long ClosedAt);

    private readonly record struct Links(LinkedListNode<Entry> OfAll, LinkedListNode<Entry> OfMailbox);

    /// <summary>The views of one mailbox.</summary>
    private sealed class Holder
    {
        public LinkedList<Entry> ByAge { get; } = new();

        public long Bytes { get; set; }
    }
}
