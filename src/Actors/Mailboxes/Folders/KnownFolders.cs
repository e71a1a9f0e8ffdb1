using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Mailboxes.Folders;

/// <summary>
/// Remembers the ids of folders by name, for the mailboxes that this node owns. Their actors report each rename and
/// deletion before it is acknowledged. What was read under another epoch of the shard is not used.
/// </summary>
internal sealed class KnownFolders(IShardHomes owners)
{
    /// <summary>The number of mailboxes and names together. At the limit, the cache is emptied.</summary>
    private const int WeightMax = 64 * 1024;

    private readonly Lock _gate = new();
    private readonly Dictionary<MailboxId, Names> _mailboxes = [];
    private int _weight;

    /// <summary>Returns null if the folder does not exist, which is not remembered.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<FolderId?> FindAsync(IFolderStore store, MailboxId mailbox, string name)
    {
        Names? names = null;
        if (owners.Find(ShardId.Of(mailbox)) is { Kind: HomeKind.Here } owner)
        {
            lock (_gate)
            {
                names = _mailboxes.GetValueOrDefault(mailbox);
                names = names is not null && (names.IsChanging || names.Epoch == owner.Epoch)
                    ? names : Replace(mailbox, new(owner.Epoch, isChanging: false));
                if (names.Ids.TryGetValue(name, out var known))
                {
                    return known;
                }
            }
        }

        var found = (await store.FindAsync(mailbox, name, CancellationToken.None))?.Find(name)?.Id;
        lock (_gate)
        {
            // A change during the query has replaced or removed the entry.
            if (found is { } id && names is { IsChanging: false } && _mailboxes.GetValueOrDefault(mailbox) == names
                && names.Ids.TryAdd(name, id))
            {
                Grow();
            }
        }

        return found;
    }

    /// <summary>
    /// Stops remembering the mailbox's folders, because a write may change their names even if it reports a failure.
    /// </summary>
    public void BeginChange(MailboxId mailbox)
    {
        lock (_gate)
        {
            Replace(mailbox, new(0, isChanging: true));
        }
    }

    /// <summary>Call it when a change is committed.</summary>
    public void EndChange(MailboxId mailbox)
    {
        lock (_gate)
        {
            Remove(mailbox);
        }
    }

    /// <summary>Call it when the mailbox is loaded, which ends a change that has failed.</summary>
    public void Loaded(MailboxId mailbox)
    {
        lock (_gate)
        {
            if (_mailboxes.GetValueOrDefault(mailbox) is { IsChanging: true })
            {
                Remove(mailbox);
            }
        }
    }

    private void Remove(MailboxId mailbox) =>
        _weight -= _mailboxes.Remove(mailbox, out var names) ? 1 + names.Ids.Count : 0;

    private Names Replace(MailboxId mailbox, Names names)
    {
        Remove(mailbox);
        _mailboxes[mailbox] = names;
        Grow();
        return names;
    }

    private void Grow()
    {
        if (++_weight > WeightMax)
        {
            _mailboxes.Clear();
            _weight = 0;
        }
    }

    private sealed class Names(long epoch, bool isChanging)
    {
        public long Epoch => epoch;

        public bool IsChanging => isChanging;

        public Dictionary<string, FolderId> Ids { get; } = [];
    }
}
