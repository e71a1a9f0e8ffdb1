using System.Collections.Immutable;
using MailCluster.Storage.Stores.Filters;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Storage.Stores.Accounts;

/// <summary>
/// Erases removed accounts and their mailboxes in short transactions, so that other mail is committed in between. The
/// first transaction marks the account as <see cref="Erasing"/>. It can then no longer be restored, and the sweeper of
/// any node finishes the job if it is interrupted.
/// </summary>
/// <param name="bodiesAge">The bodies count as unreferenced for this long already, so they are deleted sooner.</param>
internal sealed class AccountEraser(ISqlEngine engine, TimeProvider time, TimeSpan bodiesAge)
{
    /// <summary>The value of account.removed while the account is being erased.</summary>
    public const long Erasing = -1;

    /// <summary>Rows per transaction: a few milliseconds of work.</summary>
    internal const int BatchRows = 500;

    private const string FindDue = "SELECT id FROM account WHERE removed <= $1 ORDER BY removed LIMIT 1";

    // A body counts as unreferenced since it last lost a reference. The sweeper checks whether any remain.
    private const string KeepLatest =
        "ON CONFLICT (body) DO UPDATE SET since = "
        + "CASE WHEN unreferenced.since > excluded.since THEN unreferenced.since ELSE excluded.since END";

    private static readonly string s_deleteMessages = OwnedTables.Messages.DeleteBatch + " RETURNING body";

    /// <summary>Hands bodies that have lost a reference over to the sweeper.</summary>
    public static ValueTask MarkUnreferencedAsync(ISqlSession session, IEnumerable<(long Body, long Since)> bodies)
    {
        // Every writer locks these rows in the order of the bodies, which prevents deadlocks.
        var rows = bodies.GroupBy(static row => row.Body, static row => row.Since).OrderBy(static row => row.Key)
            .ToArray();
        return session.InsertAsync(
            "unreferenced",
            [
                new("body", Array.ConvertAll(rows, static row => row.Key)),
                new("since", Array.ConvertAll(rows, static row => row.Max())),
            ],
            KeepLatest);
    }

    /// <summary>Erases some rows of an account that was removed at or before the given time.</summary>
    /// <returns>False if there is no such account.</returns>
    public async Task<bool> EraseDueBatchAsync(long before, CancellationToken cancellationToken)
    {
        if (await engine.ReadAsync(session => session.NumberAsync(FindDue, before), cancellationToken)
            .ConfigureAwait(false) is not { } account)
        {
            return false;
        }

        _ = await engine.ChangeAsync(
            DirectoryScope.OfLogin(account),
            session => EraseBatchAsync(session, account, before), static _ => default, cancellationToken)
            .ConfigureAwait(false);
        return true;
    }

    /// <summary>Erases accounts that are marked as <see cref="Erasing"/>.</summary>
    public async Task EraseAsync(ImmutableArray<long> accounts, CancellationToken cancellationToken)
    {
        foreach (var account in accounts)
        {
            await EraseAsync(account, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task EraseAsync(long account, CancellationToken cancellationToken)
    {
        while (await engine.ChangeAsync(
            DirectoryScope.OfLogin(account),
            session => EraseBatchAsync(session, account, Erasing), static _ => default, cancellationToken)
            .ConfigureAwait(false))
        {
        }
    }

    /// <returns>True if rows may be left.</returns>
    private async ValueTask<bool> EraseBatchAsync(ISqlSession session, long account, long before)
    {
        if (await session.RunAsync(
            "UPDATE account SET removed = $3 WHERE id = $1 AND removed <= $2", account, before, Erasing)
            .ConfigureAwait(false) == 0)
        {
            // The account was restored in the meantime, or another node has finished erasing it.
            return false;
        }

        // Waits for a running commit to this mailbox, and blocks later ones.
        _ = await session.NumbersAsync("SELECT id FROM folder WHERE mailbox = $1 ORDER BY id FOR UPDATE", account)
            .ConfigureAwait(false);
        var room = BatchRows;
        foreach (var table in OwnedTables.OfMailbox)
        {
            room -= await DeleteRowsAsync(session, table, account, room).ConfigureAwait(false);
            if (room <= 0)
            {
                return true;
            }
        }

        _ = await session.RunAsync(QuarantineStore.ExpireOfMailbox, account).ConfigureAwait(false);
        _ = await session.RunAsync("DELETE FROM account WHERE id = $1", account).ConfigureAwait(false);
        return false;
    }

    private ValueTask<int> DeleteRowsAsync(ISqlSession session, MailboxTable table, long mailbox, int limit)
    {
        if (table == OwnedTables.Messages)
        {
            return DeleteMessagesAsync(session, mailbox, limit);
        }

        if (table == OwnedTables.ServedNotices)
        {
            return DeleteNoticesAsync(session, mailbox, limit);
        }

        return table == OwnedTables.Uploads
            ? DeleteUploadsAsync(session, mailbox, limit)
            : session.RunAsync(table.DeleteBatch, mailbox, limit);
    }

    /// <summary>The record of a deleted notice may be the last reference to its body.</summary>
    private async ValueTask<int> DeleteNoticesAsync(ISqlSession session, long mailbox, int limit)
    {
        var delete = OwnedTables.ServedNotices.DeleteBatch + " RETURNING body";
        var bodies = await session.NumbersAsync(delete, mailbox, limit).ConfigureAwait(false);
        if (!bodies.IsEmpty)
        {
            await ReleaseAsync(session, bodies).ConfigureAwait(false);
        }

        return bodies.Length;
    }

    private static async ValueTask<int> DeleteUploadsAsync(ISqlSession session, long mailbox, int limit)
    {
        var delete = OwnedTables.Uploads.DeleteBatch + " RETURNING body";
        var uploads = await session.NumbersAsync(delete, mailbox, limit).ConfigureAwait(false);
        var drafts = await session.NumbersAsync(
            delete, UploadStore.DraftsOf(new(mailbox)).Value, limit - uploads.Length).ConfigureAwait(false);
        return await UploadStore.ReleaseAsync(session, [.. uploads, .. drafts]).ConfigureAwait(false);
    }

    /// <summary>Deletes messages but leaves their bodies to the sweeper, as they may be shared or being sent.</summary>
    private async ValueTask<int> DeleteMessagesAsync(ISqlSession session, long mailbox, int limit)
    {
        var bodies = await session.NumbersAsync(s_deleteMessages, mailbox, limit).ConfigureAwait(false);
        if (bodies.Length < limit)
        {
            bodies = bodies.AddRange(
                await session.NumbersAsync(s_deleteMessages, -mailbox, limit - bodies.Length).ConfigureAwait(false));
        }

        await ReleaseAsync(session, bodies).ConfigureAwait(false);
        return bodies.Length;
    }

    private ValueTask ReleaseAsync(ISqlSession session, ImmutableArray<long> bodies)
    {
        var since = (time.GetUtcNow() - bodiesAge).ToUnixTimeMilliseconds();
        return MarkUnreferencedAsync(session, bodies.Select(body => (body, since)));
    }
}
