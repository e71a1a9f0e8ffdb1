using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Mailboxes;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Storage.Repair;

/// <summary>The messages of one body in one mailbox that get new ids in one commit.</summary>
/// <param name="ModSeq">The mailbox's MODSEQ before the messages were read.</param>
/// <param name="Present">The messages that are still in the mailbox, as they are now.</param>
/// <param name="Deleted">The records of the messages that return.</param>
/// <param name="Restorable">The removed messages with this body, which "mailbox restore" could still put back.</param>
internal sealed record Renewal(
    ModSeq ModSeq, ImmutableArray<RemovedMessage> Present, ImmutableArray<ServedNotice> Deleted,
    ImmutableArray<MessageNumber> Restorable)
{
    public bool IsEmpty => Present.IsEmpty && Deleted.IsEmpty;

    public IEnumerable<RemovedMessage> Messages => Present.Concat(Deleted.Select(static notice => notice.Message));
}

/// <summary>Finds out which messages of a repaired body need new ids (decision 102).</summary>
internal sealed class RenewalStore(ISqlEngine engine, TimeProvider time)
{
    /// <summary>The most messages of one commit. Further copies of the body follow in the next.</summary>
    private const int MessagesMax = 250;

    private const int AlikeMax = 100;

    private const string ListPresent = "SELECT mailbox, number FROM message WHERE body = $1 AND removed IS NULL";

    private const string ListRestorable = $"""
        SELECT m.number FROM message m WHERE m.body = $1 AND m.mailbox + $2 = 0 AND NOT EXISTS
        (SELECT 1 FROM import_mark i WHERE i.mailbox = $2 AND i.source = '{RemovedMessage.MarkPrefix}' || m.number)
        """;

    private const string ListAlike = """
        SELECT body FROM message
        WHERE mailbox = $1 AND number > $2 AND internal_date = $3 AND octets = $4 AND body <> $5
            AND (folder = $7 OR folder IN (SELECT f.id FROM folder f WHERE f.mailbox = $1 AND f.name = $8))
        LIMIT $6
        """;

    /// <summary>Lets the records of a body follow their messages, and returns the work in one mailbox.</summary>
    /// <returns>Null if a message has just been moved. Call it again then.</returns>
    public Task<Renewal?> PrepareAsync(MailboxId mailbox, BodyId body, CancellationToken cancellationToken) =>
        engine.WriteAsync(session => PrepareAsync(session, mailbox, body), cancellationToken);

    /// <summary>
    /// Lists the bodies of later messages with the same date and size in the notice's folder. A restore may have added
    /// them, and may have created that folder again.
    /// </summary>
    public async Task<BodyId[]> ListAlikeAsync(ServedNotice notice, CancellationToken cancellationToken)
    {
        var message = notice.Message;
        var bodies = await engine.ReadAsync(
            session => session.NumbersAsync(
                ListAlike, notice.Mailbox.Value, notice.Newest.Value, message.Received.ToUnixTimeMilliseconds(),
                (long)message.Octets, message.Body.Value, AlikeMax, (long)message.FolderId.Value,
                message.Folder?.Name ?? ""),
            cancellationToken).ConfigureAwait(false);
        return [.. bodies.Select(static body => new BodyId(body))];
    }

    /// <summary>Deletes the records of messages that need nothing more.</summary>
    public Task ForgetAsync(MailboxId mailbox, IEnumerable<MessageNumber> numbers) => engine.WriteAsync(
        async session =>
        {
            var places = numbers.Select(number => new MessagePlace(mailbox, number));
            await ServedNoticeRows.DeleteAsync(session, places, time.GetUtcNow()).ConfigureAwait(false);
            return true;
        },
        CancellationToken.None);

    private async ValueTask<Renewal?> PrepareAsync(ISqlSession session, MailboxId mailbox, BodyId body)
    {
        var modSeq = AccountHeadLookup.ModSeqOf(mailbox);
        await session.LookUpAsync(modSeq).ConfigureAwait(false);
        var places = await session.ListAsync(ListPresent, ServedNoticeRows.ReadPlace, body.Value).ConfigureAwait(false);
        var present = places.ToHashSet();
        if (!await TryFollowAsync(session, body, present).ConfigureAwait(false))
        {
            return null;
        }

        var all = await ServedNoticeRows.ListAsync(session, body).ConfigureAwait(false);
        var notices = all.Where(notice => notice.Mailbox == mailbox).Take(MessagesMax)
            .ToLookup(notice => present.Contains(notice.Place));
        MessageNumber[] numbers = [.. notices[true].Select(static notice => notice.Message.Number)];
        var messages = await RemovedMessageReads.FindPresentAsync(session, mailbox, numbers).ConfigureAwait(false);
        if (messages.Length < numbers.Length)
        {
            return null;
        }

        var restorable = await session.ListAsync(
            ListRestorable, static row => new MessageNumber(row.Number(0)), body.Value, mailbox.Value)
            .ConfigureAwait(false);
        return new(modSeq.Rows.FirstOrDefault(), messages, [.. notices[false]], restorable);
    }

    /// <summary>Gives each moved or copied notice its own record, so that each mailbox can be handled alone.</summary>
    private async ValueTask<bool> TryFollowAsync(ISqlSession session, BodyId body, HashSet<MessagePlace> present)
    {
        var notices = await ServedNoticeRows.ListAsync(session, body).ConfigureAwait(false);
        var fates = NoticeFates.Of(notices, present);
        foreach (var copies in fates.Copies.GroupBy(static place => place.Mailbox, static place => place.Number))
        {
            if (!await ServedNoticeRows.AddAsync(session, copies.Key, body, [.. copies]).ConfigureAwait(false))
            {
                return false;
            }
        }

        var superseded = fates.Superseded.Select(static notice => notice.Place);
        await ServedNoticeRows.DeleteAsync(session, superseded, time.GetUtcNow()).ConfigureAwait(false);
        return true;
    }
}
