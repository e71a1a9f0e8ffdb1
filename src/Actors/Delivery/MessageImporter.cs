using MailCluster.Actors.Cluster;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Imports messages from other servers into a mailbox exactly once. The commit that stores a message also stores its
/// import key, and the store rejects a duplicate key.
/// </summary>
public sealed partial class MessageImporter
{
    private readonly MailboxRegion _region;
    private readonly IMailboxStore _store;
    private readonly DeliveryOptions _options;
    private readonly TimeProvider _time;
    private readonly DeliveryMetrics _metrics;
    private readonly ForwardedImport? _forwarded;
    private readonly OpenFolders? _folders;

    /// <summary>
    /// In a cluster, create the importer before the node joins: other nodes may send requests at once.
    /// </summary>
    /// <param name="folders">May be null if no message has a <see cref="ImportedMessage.Place"/>.</param>
    public MessageImporter(
        MailboxRegion region, IMailboxStore store, DeliveryOptions options, TimeProvider time, DeliveryMetrics metrics,
        OpenFolders? folders = null)
    {
        _folders = folders;
        _region = region;
        _store = store;
        _options = options;
        _time = time;
        _metrics = metrics;
        _forwarded = region.Relay is { } relay ? new ForwardedImport(relay, options, ImportHereAsync) : null;
    }

    /// <summary>
    /// Returns the other node that owns the mailbox, or null if this node owns it or the owner is unknown.
    /// </summary>
    public NodePeer? HomeOf(MailboxId mailbox) =>
        _region.Owners.Find(ShardId.Of(mailbox)) is { Kind: HomeKind.There } there ? there.Peer : null;

    /// <summary>Returns the maximum size of the unstaged head of a message that goes to the given node.</summary>
    public int HeadOctetsMaxFor(NodePeer? home) =>
        home is null ? BodyLayout.HeadOctetsMax : _options.ImportedHeadMax;

    /// <summary>
    /// Checks a message before its content is read. Returns <see cref="ImportVerdict.Stored"/> if it should be
    /// uploaded, and otherwise the reason why not.
    /// </summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<ImportVerdict> LookAsync(
        MailboxId mailbox, string key, string? uniqueId, CancellationToken cancellationToken) =>
        _region.Owners.Find(ShardId.Of(mailbox)).Kind is not (HomeKind.Here or HomeKind.There) ? ImportVerdict.NotHere
        : await _store.FindImportAsync(mailbox, key, uniqueId, cancellationToken) switch
        {
            ImportStanding.Imported => ImportVerdict.AlreadyThere,
            ImportStanding.UniqueIdTaken => ImportVerdict.UniqueIdTaken,
            _ => ImportVerdict.Stored,
        };

    /// <summary>
    /// Imports a message. It is queued for the mailbox or the owning node before this method returns, so messages from
    /// one source keep their order without waiting for each other's commits.
    /// </summary>
    /// <param name="home">
    /// The result of <see cref="HomeOf"/>. It must be the same for all messages that have to keep their order.
    /// </param>
    public Task<ImportVerdict> ImportAsync(ImportedMessage message, NodePeer? home) =>
        message.Place is { } place ? PutAsync(message, place)
        : home is null ? ImportHereAsync(message)
        : _forwarded is null || HomeOf(message.Mailbox) != home ? Task.FromResult(ImportVerdict.NotHere)
        : _forwarded.AskAsync(message);

    private async Task<ImportVerdict> PutAsync(ImportedMessage message, ImportPlace place)
    {
        // Copy the head, because the caller may give up and reuse its buffer before the commit ends.
        var body = new StoreOperation.InsertBody(
            message.Body, message.Head.ToArray(), message.Octets, message.Chunks);
        var put = new PutMessage(
            message.Body, message.Octets, message.WireOctets, MessageTraits.None,
            message.Origin.InternalDate.ToUnixTimeMilliseconds(), message.Origin.Flags, place.Keywords);
        var change = new MailboxChange.Import(
            place.Folder, put, message.Key, message.Origin.UniqueId, place.UidValidity, place.Uid)
        {
            Note = message.Note,
        };
        try
        {
            var changed = await _folders!.ChangeAsync(message.Mailbox, change, [body]);
            var isPlain = changed.Outcome == ChangeOutcome.LimitReached && place.Keywords.Length > 0;
            if (isPlain)
            {
                changed = await _folders.ChangeAsync(
                    message.Mailbox, change with { Message = put with { Keywords = [] } }, [body]);
            }

            switch (changed.Outcome)
            {
                case ChangeOutcome.Done:
                    _metrics.Imported();
                    return isPlain ? ImportVerdict.StoredWithoutKeywords : ImportVerdict.Stored;
                case ChangeOutcome.UniqueIdTaken:
                    return ImportVerdict.UniqueIdTaken;
                case ChangeOutcome.Conflict:
                    var verdict = await AskAgainAsync(message);
                    return verdict == ImportVerdict.Stored ? ImportVerdict.NoFolder : verdict;
                default:
                    return ImportVerdict.Unavailable;
            }
        }
        catch (AskFailedException)
        {
            return ImportVerdict.Unavailable;
        }
    }

    private Task<ImportVerdict> ImportHereAsync(ImportedMessage message)
    {
        var first = Begin(message);
        return FinishAsync(message, first);
    }

    private Deliver Begin(ImportedMessage message)
    {
        var delivery = new Deliver(
            _region,
            [message.Mailbox],
            new StoreOperation.InsertBody(message.Body, message.Head, message.Octets, message.Chunks),
            new MailboxCommand.Deliver(
                message.Body, message.Octets, message.WireOctets, MessageTraits.None, message.Origin),
            new StoreOperation.RecordImport(message.Mailbox, message.Key)
            {
                Link = message.Note is { } note ? (message.Body, note) : null,
            });
        delivery.Begin();
        return delivery;
    }

    private async Task<ImportVerdict> FinishAsync(ImportedMessage message, Deliver delivery)
    {
        for (var attempt = 1; ; attempt++)
        {
            using var deadline = _time.CreateTimer(
                static state => ((Deliver)state!).TryGiveUp(), delivery, _options.ImportPatience,
                Timeout.InfiniteTimeSpan);
            var outcome = await delivery.Unit.Completion;
            if (outcome == CommitOutcome.Committed)
            {
                _metrics.Imported();
                return ImportVerdict.Stored;
            }

            if (delivery.HasMoved || !_region.IsHome(message.Mailbox))
            {
                return ImportVerdict.NotHere;
            }

            if (outcome != CommitOutcome.Refused || attempt == _options.AttemptsMax)
            {
                return ImportVerdict.Unavailable;
            }

            if (delivery.Refusal == MailboxRefusal.UniqueIdTaken)
            {
                return ImportVerdict.UniqueIdTaken;
            }

            // Either another upload of the same message came first, or the mailbox was reloaded.
            var verdict = await AskAgainAsync(message);
            if (verdict != ImportVerdict.Stored)
            {
                return verdict;
            }

            delivery = Begin(message);
        }
    }

    private async ValueTask<ImportVerdict> AskAgainAsync(ImportedMessage message)
    {
        try
        {
            return await LookAsync(message.Mailbox, message.Key, message.Origin.UniqueId, CancellationToken.None);
        }
        catch (StoreUnavailableException)
        {
            return ImportVerdict.Unavailable;
        }
    }
}
