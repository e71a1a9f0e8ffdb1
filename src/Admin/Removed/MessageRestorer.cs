using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;

namespace MailCluster.Frontend.Admin;

/// <summary>
/// Brings removed messages back the way that mail comes: through the spool, so that their mailbox's home gives each a
/// new number (I4), whichever node was asked. A mark in the same commit sees to it that none comes twice (I2).
/// </summary>
internal sealed class MessageRestorer(
    IRemovedStore removed, ISpoolStore spool, ICommitter committer, Spool delivery, TimeProvider time)
{
    /// <summary>How many are on their way; others were brought back before.</summary>
    /// <exception cref="StoreUnavailableException">The store takes no writes now; what was begun is finished by asking
    /// again.</exception>
    public async Task<int> RestoreAsync(AccountRecord account, ImmutableArray<RemovedMessage> messages)
    {
        if (messages.IsEmpty)
        {
            return 0;
        }

        var restored = messages.Length;
        if (!await TryCommitAsync(account, messages))
        {
            // One of them is back already, after an answer that was lost.
            restored = 0;
            foreach (var message in messages)
            {
                restored += await TryCommitAsync(account, [message]) ? 1 : 0;
            }
        }

        await removed.ForgetMessagesAsync(
            account.Id.Mailbox, [.. messages.Select(message => message.Number)], CancellationToken.None);
        delivery.Wake([account.Id.Mailbox]);
        return restored;
    }

    private async Task<bool> TryCommitAsync(AccountRecord account, ImmutableArray<RemovedMessage> messages)
    {
        var unit = new CommitUnit(1);
        unit.Contribute(committer, null, [.. messages.SelectMany(message => Operations(account, message))]);
        return await unit.Completion switch
        {
            CommitOutcome.Committed => true,
            CommitOutcome.Refused => false,
            var outcome => throw new StoreUnavailableException($"The store does not take writes now: {outcome}."),
        };
    }

    private StoreOperation[] Operations(AccountRecord account, RemovedMessage message)
    {
        var mailbox = account.Id.Mailbox;
        var isBinary = message.Traits.HasFlag(MessageTraits.Binary);
        return
        [
            new StoreOperation.RecordImport(
                mailbox, string.Create(CultureInfo.InvariantCulture, $"removed {message.Number.Value}")),
            new StoreOperation.InsertSpool(new SpoolRow(
                spool.NextId(), mailbox, message.Body, message.Octets, message.WireOctets,
                new SpoolEnvelope(
                    "", account.Address, isBinary ? SmtpBodyKind.BinaryMime : SmtpBodyKind.EightBitMime,
                    message.Traits.HasFlag(MessageTraits.Utf8Header), null),
                time.GetUtcNow(), 0, DateTimeOffset.UnixEpoch, null, message.Traits)),
        ];
    }
}
