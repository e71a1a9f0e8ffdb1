using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Mailboxes;

/// <summary>Lets a POP3 session open a maildrop and remove messages at QUIT, whichever node owns the mailbox.</summary>
/// <exception cref="AskFailedException">
/// Thrown by any method on a timeout or if the store is unavailable. The failure is temporary.
/// </exception>
public sealed class Maildrops
{
    private readonly MailboxRegion _region;
    private readonly ShardAsks? _asks;
    private readonly MaildropLinkOptions _options;
    private readonly RemoteMaildrops? _remote;

    /// <summary>Creates an instance for a single node.</summary>
    public Maildrops(MailboxRegion region)
    {
        _region = region;
        _options = new MaildropLinkOptions();
    }

    /// <summary>
    /// Creates an instance for a cluster node, which immediately starts serving requests from other nodes.
    /// </summary>
    public Maildrops(MailboxRegion region, ShardAsks asks, MaildropLinkOptions options, MaildropMetrics metrics)
    {
        _region = region;
        _asks = asks;
        _options = options;
        _remote = new RemoteMaildrops(region, asks, options, metrics);
        _ = new MaildropAnswers(region, asks, options, metrics);
    }

    /// <summary>
    /// Returns a snapshot of the committed messages, or null if the mailbox does not exist. All sessions on this node
    /// that open the same generation share the snapshot. It stays valid if the mailbox moves.
    /// </summary>
    public ValueTask<MaildropSnapshot?> OpenAsync(MailboxId mailbox, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var deadline = _region.Options.OpenDeadline;
        if (_asks is null)
        {
            return _region.SnapshotAsync(mailbox, deadline);
        }

        return _asks.Homes.Find(ShardId.Of(mailbox)).Kind == HomeKind.Here
            ? _asks.RouteAsync<OpenAsk, MaildropSnapshot?>(new OpenAsk(_region, _remote!, mailbox), deadline)
            : _remote!.OpenAsync(mailbox, deadline);
    }

    /// <summary>
    /// Removes exactly these messages. Returns true after the commit, and false if they were not removed. After an
    /// exception, the outcome is unknown. Messages that another session has already removed count as removed. A large
    /// removal takes several commits and may fail partway through (RFC 1939 §6).
    /// </summary>
    public ValueTask<bool> DeleteAsync(
        MailboxId mailbox, ImmutableArray<MessageNumber> numbers, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var deadline = _region.Options.DeleteDeadline;
        if (numbers.IsEmpty)
        {
            return ValueTask.FromResult(true);
        }

        if (numbers.Length > _region.Options.MessagesPerCommit)
        {
            return DeleteInPartsAsync(mailbox, numbers);
        }

        return _asks is null
            ? _region.RemoveAsync(mailbox, numbers, deadline)
            : _asks.RouteAsync<RemoveAsk, bool>(new RemoveAsk(_region, _options, mailbox, numbers), deadline);
    }

    /// <summary>Returns whether this node currently owns the mailbox.</summary>
    public bool IsHome(MailboxId mailbox) => _region.IsHome(mailbox);

    /// <summary>Returns the totals of INBOX, or null if the mailbox does not exist.</summary>
    public ValueTask<MaildropTotals?> ShowAsync(MailboxId mailbox, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var deadline = _region.Options.OpenDeadline;
        return _asks is null
            ? _region.TotalsAsync(mailbox, deadline)
            : _asks.RouteAsync<ShowAsk, MaildropTotals?>(new ShowAsk(_region, mailbox), deadline);
    }

    private async ValueTask<bool> DeleteInPartsAsync(MailboxId mailbox, ImmutableArray<MessageNumber> numbers)
    {
        foreach (var part in numbers.Chunk(_region.Options.MessagesPerCommit))
        {
            if (!await DeleteAsync(mailbox, [.. part], CancellationToken.None))
            {
                return false;
            }
        }

        return true;
    }
}
