using MailCluster.Shared;
using MailCluster.Shared.Learning;

namespace MailCluster.Storage.Stores.Filters.Learning;

/// <summary>
/// Finds mail that users have read and kept, and confirms lessons by what has become of their messages. A new lesson
/// waits for that too, because a user who returns from leave opens old junk a moment before deleting it.
/// </summary>
internal sealed class KeptMailStore(ISqlEngine engine)
{
    private const int BatchMailboxes = 100;
    private const int BatchLessons = 500;

    /// <summary>A mailbox adds this many lessons in a pass once the host has as many as it keeps.</summary>
    private const int RenewalsMax = 2;

    private const string Mailboxes =
        "SELECT a.id FROM account a WHERE a.id > $1 AND a.tenant > 0 "
        + "AND NOT EXISTS (SELECT 1 FROM tenant_junk_opt_out o WHERE o.tenant = a.tenant) ORDER BY a.id LIMIT $2";

    /// <summary>The message m is in INBOX, is seen, and is marked neither as deleted nor as junk.</summary>
    private const string IsKept =
        "m.folder = 1 AND (m.flags & 9) = 1 AND NOT EXISTS (SELECT 1 FROM keyword k WHERE k.mailbox = m.mailbox "
        + "AND lower(k.name) IN ('junk', '$junk') AND ((m.keywords >> k.id) & 1) = 1)";

    // A number is the time at which the message entered its folder. Removed messages have negative numbers.
    // Mail from before the end of a user's import is left out, because another server has sorted it.
    private const string Candidates =
        "SELECT m.mailbox, m.body, m.octets FROM (SELECT mailbox, number, body, octets, folder, flags, keywords, "
        + "internal_date FROM message WHERE mailbox = $1 AND number > 0 AND number <= $2 "
        + "ORDER BY number DESC LIMIT 300) m "
        + $"WHERE {IsKept} AND NOT EXISTS (SELECT 1 FROM junk_lesson l WHERE l.mailbox = $1 AND l.body = m.body) "
        + "AND NOT EXISTS (SELECT 1 FROM old_mail_import i WHERE i.mailbox = $1 AND i.ends >= m.internal_date) "
        + "ORDER BY m.number DESC LIMIT $3";

    private const string Add =
        "INSERT INTO junk_lesson (mailbox, body, octets, kind, at) VALUES ($1, $2, $3, 4, $4) ON CONFLICT DO NOTHING";

    /// <summary>The last column is the kind that the message justifies, or null.</summary>
    private const string Unconfirmed =
        "SELECT l.id, l.at, CAST(CASE WHEN l.kind = 1 THEN 1 ELSE (SELECT min(CASE "
        + @"WHEN (m.flags & 2) <> 0 OR lower(f.special_use) = '\archive' THEN 3 "
        + $"WHEN m.number <= $2 AND {IsKept} THEN 4 END) "
        + "FROM message m JOIN folder f ON f.mailbox = m.mailbox AND f.id = m.folder "
        + "WHERE m.body = l.body AND m.mailbox + 0 = l.mailbox AND m.number > 0) END AS bigint) "
        + "FROM junk_lesson l WHERE l.stage = 0 AND (l.kind <> 4 OR l.at <= $1) ORDER BY l.at LIMIT $3";

    // A commit that changes the lesson meanwhile wins, and is never waited for.
    private const string IfUnchanged =
        " WHERE id IN (SELECT id FROM junk_lesson WHERE id = $1 AND at = $2 AND stage = 0 FOR UPDATE SKIP LOCKED)";

    // Junk that version 0.7.0 has read is not read again. It would become a verdict on its sender.
    private const string Confirm =
        "UPDATE junk_lesson SET kind = $3, stage = CASE WHEN kind = 1 AND is_read = 1 THEN 2 ELSE 1 END" + IfUnchanged;

    /// <summary>Adds unconfirmed lessons for the next mailboxes.</summary>
    /// <returns>The last mailbox that was read, or null at the end; and whether the host has enough lessons.</returns>
    public async Task<(long? Last, bool IsFull)> CollectAsync(
        long after, DateTimeOffset keptSince, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var mailboxes = new SqlLookup<long>(Mailboxes, static row => row.Number(0), after, (long)BatchMailboxes);
        var stored =
            new SqlLookup<long>("SELECT count(*) FROM junk_lesson WHERE kind = 4", static row => row.Number(0));
        await engine.LookUpAsync([mailboxes, stored], cancellationToken).ConfigureAwait(false);
        var isFull = stored.Rows[0] > LessonStore.LessonsMax - BatchLessons;
        if (mailboxes.Rows.IsEmpty)
        {
            return (null, isFull);
        }

        var lookups = mailboxes.Rows.Select(mailbox => new SqlLookup<(long Mailbox, long Body, long Octets)>(
            Candidates, static row => (row.Number(0), row.Number(1), row.Number(2)), mailbox, NumberAt(keptSince),
            (long)(isFull ? RenewalsMax : LessonRules.MessagesMax))).ToArray();
        await engine.LookUpAsync([.. lookups], cancellationToken).ConfigureAwait(false);

        // The mailboxes take turns, so that a few large ones do not fill the batch.
        var found = lookups.SelectMany(static lookup => lookup.Rows.Index()).OrderBy(static each => each.Index)
            .Take(BatchLessons).Select(static each => each.Item);

        // A transaction of several rows could deadlock with a commit, which locks lessons in an order of its own.
        foreach (var (mailbox, body, octets) in found)
        {
            await engine.WriteAsync(
                session => session.RunAsync(Add, mailbox, body, octets, now.ToUnixTimeMilliseconds()),
                cancellationToken).ConfigureAwait(false);
        }

        return (mailboxes.Rows.Length == BatchMailboxes ? mailboxes.Rows[^1] : null, isFull);
    }

    /// <summary>Confirms or deletes the lessons of version 0.7.0, and those that were collected until then.</summary>
    /// <returns>True if there may be more.</returns>
    public async Task<bool> ConfirmAsync(
        DateTimeOffset collectedUntil, DateTimeOffset keptSince, CancellationToken cancellationToken)
    {
        var lessons = await engine.ReadAsync(
            session => session.ListAsync(
                Unconfirmed,
                static row => (Id: row.Number(0), At: row.Number(1), Kind: row.IsNull(2) ? 0 : row.Number(2)),
                collectedUntil.ToUnixTimeMilliseconds(), NumberAt(keptSince), (long)BatchLessons),
            cancellationToken).ConfigureAwait(false);
        foreach (var alike in lessons.GroupBy(static lesson => lesson.Kind))
        {
            await engine.WriteAsync(
                session => alike.Key == 0
                    ? session.RunEachAsync(
                        "DELETE FROM junk_lesson" + IfUnchanged,
                        alike.Select(static one => new object?[] { one.Id, one.At }))
                    : session.RunEachAsync(
                        Confirm, alike.Select(static one => new object?[] { one.Id, one.At, one.Kind })),
                cancellationToken).ConfigureAwait(false);
        }

        return lessons.Length == BatchLessons;
    }

    private static long NumberAt(DateTimeOffset time) => MessageNumber.After(default, time).Value;
}
