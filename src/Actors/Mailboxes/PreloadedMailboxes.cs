using MailCluster.Actors.Cluster;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// Holds mailbox states that were read along with their accounts, so that their actors need no load. A state is used
/// only if nobody can have written since its read began: this node has owned the shard under one epoch (invariant I3),
/// and has had no write to the mailbox in progress (invariant I4).
/// </summary>
internal sealed class PreloadedMailboxes
{
    /// <summary>A mailbox with more folders or keywords than this is left to its actor.</summary>
    public const int NamesMax = 64;

    private const int MailboxesMax = 4096;
    private const long NotOwned = -1;

    private readonly Lock _gate = new();
    private readonly IShardHomes _owners;
    private readonly OutstandingWrites _writes;
    private readonly BoundedCache<MailboxId, (MailboxImage Image, long Epoch, long Clock)> _images;

    // The epochs of this node's shards. An outdated copy is harmless, because epochs are never reused.
    private long[]? _epochs;
    private volatile bool _haveEpochsChanged;

    public PreloadedMailboxes(IShardHomes owners, OutstandingWrites writes, TimeProvider time)
    {
        _owners = owners;
        _writes = writes;
        _images = new(MailboxesMax, TimeSpan.FromMinutes(2), time);
        owners.Changed += () => _haveEpochsChanged = true;
    }

    /// <summary>Reads these mailboxes and their accounts as a set. It does nothing on a single node.</summary>
    public Func<IEnumerable<MailboxId>, Task> ReadAsync { get; set; } = static _ => Task.CompletedTask;

    /// <summary>Call it before the read, and pass each state that was read to the result.</summary>
    public Action<MailboxImage> BeginRead()
    {
        var epochs = Epochs();
        var clock = _writes.Clock;
        return image =>
        {
            if (image.Mailbox.Cell == 0 && epochs[image.Mailbox.Shard] is not NotOwned and var epoch)
            {
                _images.Set(image.Mailbox, (image, epoch, clock));
            }
        };
    }

    /// <summary>Returns the result of a brief load, or null if the store must be read.</summary>
    public MailboxImage? Take(MailboxId mailbox)
    {
        if (!_images.TryGet(mailbox, out var read))
        {
            return null;
        }

        _images.Remove(mailbox);
        var isCurrent = read.Epoch == EpochOf(mailbox.Shard) && _writes.IsQuietSince(mailbox, read.Clock);
        return isCurrent ? read.Image : null;
    }

    private long EpochOf(int shard) =>
        _owners.Find(new ShardId(0, shard)) is { Kind: HomeKind.Here } owner ? owner.Epoch : NotOwned;

    private long[] Epochs()
    {
        lock (_gate)
        {
            if (_epochs is null || _haveEpochsChanged)
            {
                _haveEpochsChanged = false;
                _epochs = [.. Enumerable.Range(0, MailboxId.Shards).Select(EpochOf)];
            }

            return _epochs;
        }
    }
}
