using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Tracing;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Copies the mail that members send as a shared mailbox to its Sent folder. The copy is a spool row in the commit that
/// accepts the message, so it is made exactly once, and the mailbox cannot delay the message.
/// </summary>
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class SentCopies(
    OpenFolders folders, MailboxQuotas quotas, ISpoolStore spool, MailTrace trace, TimeProvider time)
{
    public const string Reason = "copy for the Sent folder";

    private const string Sent = @"\Sent";

    private readonly FolderSetup _setup = new(folders);

    /// <summary>
    /// Returns the row to commit with the message. A full mailbox still gets its copy, up to twice its quota, like a
    /// copy to Trash. Beyond that, the result is null.
    /// </summary>
    public async ValueTask<SpoolRow?> PlanAsync(AcceptedMessage message, AccountRecord mailbox)
    {
        var envelope = message.Envelope;
        var row = new SpoolRow(
            spool.NextId(), mailbox.Id.Mailbox, message.Body, checked((uint)message.Octets), message.WireOctets,
            new(TraceHeaders.AddressOf(envelope.From), mailbox.Address, envelope.Body, envelope.SmtpUtf8,
                envelope.User?.Address)
            {
                Origin = message.Origin, Wishes = new(NotifyOn.Never),
            },
            time.GetUtcNow(), 0, DateTimeOffset.UnixEpoch, null,
            (message.Traits & (MessageTraits.Binary | MessageTraits.Utf8Header)) | MessageTraits.ArchiveCopy
                | MessageTraits.SentCopy);
        if (await quotas.HasRoomInTrashAsync(row.Mailbox, message.Octets, CancellationToken.None))
        {
            return row;
        }

        trace.Add(SpoolSender.EventOf(row, TraceKind.Removed, $"no {Reason}: the mailbox is far above its quota"));
        return null;
    }

    /// <summary>Directs a delivery to the Sent folder, which is created if needed, or else to the inbox.</summary>
    public async ValueTask<MailboxCommand.Deliver> FileAsync(MailboxId mailbox, MailboxCommand.Deliver copy)
    {
        var (outcome, all) = await _setup.ApplyAsync(
            mailbox, static existing => FolderPlan.ForUse(existing, Sent), CancellationToken.None);
        if (outcome == ChangeOutcome.Unavailable)
        {
            throw new StoreUnavailableException("The Sent folder could not be created.");
        }

        var folder = all?.Folders.Where(static row => FolderPlan.IsFor(row, Sent)).MinBy(static row => row.Id.Value);
        return copy with
        {
            Filings = new Dictionary<MailboxId, ImmutableArray<FiledCopy>>
            {
                [mailbox] = [new(folder?.Id ?? FolderId.Inbox, MessageAttributes.Seen, [])],
            },
        };
    }
}
