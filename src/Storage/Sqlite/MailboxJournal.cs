using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Caches the folders of one mailbox and the latest writes to their messages. A read can see a commit before the writer
/// reports it, so applying a write that <see cref="Folders"/> already includes has no effect.
/// </summary>
internal sealed class MailboxJournal
{
    /// <summary>The maximum number of folders and subscriptions. A mailbox with more is not cached.</summary>
    private const int NamesMax = 128;

    /// <summary>The number of writes kept. A view that is further behind is refreshed from the database.</summary>
    private const int WritesMax = 16;

    /// <summary>The maximum number of messages in one cached write.</summary>
    private const int NumbersMax = 64;

    private readonly Queue<(FolderId Folder, ModSeq ModSeq, IFolderWrite Write)> _writes = new();

    /// <summary>For each folder, the MODSEQ after which the journal has every write.</summary>
    private readonly Dictionary<FolderId, long> _completeAfter = [];

    /// <summary>Null until the folders have been read.</summary>
    public MailboxFolders? Folders { get; private set; }

    /// <summary>Null until the keywords have been read.</summary>
    public ImmutableArray<string>? Keywords { get; set; }

    /// <summary>True if the folder list was too long to cache. The journal then stays empty.</summary>
    public bool HasManyFolders { get; private set; }

    public void Begin(MailboxFolders? read)
    {
        HasManyFolders |= Folders is null && read?.Folders.Length + read?.Subscribed.Length > NamesMax;
        if (Folders is null && read is not null && !HasManyFolders)
        {
            Folders = read;
            foreach (var folder in read.Folders)
            {
                _completeAfter[folder.Id] = folder.HighestModSeq.Value;
            }
        }
    }

    /// <summary>Applies a committed write. Returns false if it cannot, which makes the journal stale.</summary>
    public bool TryFollow(IFolderWrite write) => write switch
    {
        StoreOperation.InsertMessage added => TryAdd(added, added.Folder, added.ModSeq, added.Uid.Value + 1),
        StoreOperation.DeleteMessages { Numbers.Length: <= NumbersMax } gone => TryAdd(gone, gone.Folder, gone.ModSeq),
        StoreOperation.SetFlags { Numbers.Length: <= NumbersMax } set => TryAdd(set, set.Folder, set.ModSeq),
        StoreOperation.RaiseRecent seen => TryRaise(seen.Folder, default, 0, seen.UidNext.Value),
        _ => false,
    };

    /// <summary>Returns the changes since the view was read, or null if the database must be queried.</summary>
    public FolderDelta? ChangesSince(FolderView view)
    {
        var since = view.HighestModSeq.Value;
        if (Keywords is not { } keywords || FolderIndexOf(view.Folder) is not (>= 0 and var index))
        {
            return null;
        }

        var folder = Folders!.Folders[index];
        if (folder.UidValidity != view.UidValidity || since < _completeAfter[folder.Id]
            || since > folder.HighestModSeq.Value)
        {
            return null;
        }

        var changed = new Dictionary<MessageNumber, FolderMessage>();
        var removed = new List<Uid>();
        foreach (var (id, modSeq, write) in _writes)
        {
            if (id == folder.Id && modSeq.Value > since)
            {
                Replay(write, view, changed, removed);
            }
        }

        return new(folder.HighestModSeq, folder.UidNext, keywords, [.. changed.Values], [.. removed]);
    }

    /// <summary>Applies a write to the messages in memory, as the writer did to their rows.</summary>
    private static void Replay(
        IFolderWrite write, FolderView view, Dictionary<MessageNumber, FolderMessage> changed, List<Uid> removed)
    {
        switch (write)
        {
            case StoreOperation.InsertMessage added:
                changed[added.Number] = new(
                    added.Number, added.Uid, added.ModSeq, added.Body, added.Octets, added.WireOctets,
                    added.InternalDate.ToUnixTimeMilliseconds(), added.Traits, added.Flags, added.Keywords);
                break;
            case StoreOperation.DeleteMessages gone:
                foreach (var number in gone.Numbers)
                {
                    if (Find(number) is { } message)
                    {
                        removed.Add(message.Uid);
                    }
                }

                break;
            case StoreOperation.SetFlags set:
                foreach (var number in set.Numbers)
                {
                    if (Find(number) is { } message)
                    {
                        changed[number] = WithFlags(message, set);
                    }
                }

                break;
        }

        FolderMessage? Find(MessageNumber number) => changed.TryGetValue(number, out var now) ? now : view.Find(number);
    }

    private static FolderMessage WithFlags(FolderMessage message, StoreOperation.SetFlags set)
    {
        var after = message with
        {
            Flags = (message.Flags & ~set.Removed) | set.Added,
            Keywords = (message.Keywords & ~set.KeywordsRemoved) | set.KeywordsAdded,
        };
        return after == message || message.ModSeq.Value > set.UnchangedSince?.Value
            ? message : after with { ModSeq = set.ModSeq };
    }

    private bool TryAdd(IFolderWrite write, FolderId folder, ModSeq modSeq, uint uidNext = 0)
    {
        if (_writes.Count == WritesMax && _writes.Dequeue() is var oldest)
        {
            _completeAfter[oldest.Folder] = Math.Max(_completeAfter[oldest.Folder], oldest.ModSeq.Value);
        }

        _writes.Enqueue((folder, modSeq, write));
        return TryRaise(folder, modSeq, uidNext, 0);
    }

    private bool TryRaise(FolderId id, ModSeq modSeq, uint uidNext, uint recentFrom)
    {
        if (FolderIndexOf(id) is not (>= 0 and var index))
        {
            return false;
        }

        var folder = Folders!.Folders[index];
        Folders = Folders with
        {
            Folders = Folders.Folders.SetItem(index, folder with
            {
                HighestModSeq = new(Math.Max(folder.HighestModSeq.Value, modSeq.Value)),
                UidNext = new(Math.Max(folder.UidNext.Value, uidNext)),
                RecentFrom = new(Math.Max(folder.RecentFrom.Value, recentFrom)),
            }),
        };
        return true;
    }

    /// <summary>Returns the folder's index, or -1 if it does not exist or the folders are not loaded.</summary>
    private int FolderIndexOf(FolderId id)
    {
        for (var index = 0; index < Folders?.Folders.Length; index++)
        {
            if (Folders.Folders[index].Id == id)
            {
                return index;
            }
        }

        return -1;
    }
}
