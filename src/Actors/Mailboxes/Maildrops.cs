using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Actors.Mailboxes;

/// <summary>Lets a POP3 session open a maildrop and remove messages at QUIT, whichever node owns the mailbox.</summary>
/// <exception cref="AskFailedException">
/// Thrown by any method on a timeout or if the store is unavailable. The failure is temporary.
/// </exception>
public sealed partial class Maildrops
{
    private readonly MailboxRegion _region;
    private readonly RemoteMaildrops? _remote;

    /// <summary>Creates an instance for a single node.</summary>
    public Maildrops(MailboxRegion region) => _region = region;

    /// <summary>Creates an instance for a cluster node. Call it before the node joins.</summary>
    public Maildrops(MailboxRegion region, MaildropLinkOptions options, MaildropMetrics metrics)
    {
        _region = region;
        if (region.Relay is { } relay)
        {
            _remote = new RemoteMaildrops(region, options, metrics);
            region.Dependencies.Streams = new MaildropStreams(relay, options, metrics);
        }
    }

    /// <summary>
    /// Returns a snapshot of the committed messages, or null if the mailbox does not exist. All sessions on this node
    /// that open the same generation share the snapshot. It stays valid if the mailbox moves.
    /// </summary>
    public ValueTask<MaildropSnapshot?> OpenAsync(MailboxId mailbox, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var deadline = _region.Options.OpenDeadline;
        return _remote is null ? _region.SnapshotAsync(mailbox, deadline) : _remote.OpenAsync(mailbox, deadline);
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

        return _region.RemoveAsync(mailbox, numbers, deadline);
    }

    /// <summary>Returns whether this node currently owns the mailbox.</summary>
    public bool IsHome(MailboxId mailbox) => _region.IsHome(mailbox);

    /// <summary>Returns the totals of INBOX, or null if the mailbox does not exist.</summary>
    public ValueTask<MaildropTotals?> ShowAsync(MailboxId mailbox, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return _region.TotalsAsync(mailbox, _region.Options.OpenDeadline);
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
