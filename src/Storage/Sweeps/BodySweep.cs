using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Diagnosis;
using MailCluster.Storage.Upgrades;

namespace MailCluster.Storage.Sweeps;

/// <summary>
/// Deletes bodies that nothing refers to and nobody reads, and the chunks of incompletely received messages. Each
/// method is one small transaction, which skips the rows that others have locked.
/// </summary>
internal sealed class BodySweep(SealedBodyStore bodies, SweepOptions options, TimeProvider time)
{
    private const long BodiesPerBatch = 64;

    private const string Existing = "SELECT id FROM body WHERE id = ANY ($1)";

    internal const string WithoutReference =
        "SELECT b.id FROM body b WHERE b.id = ANY ($1) AND NOT EXISTS (SELECT 1 FROM message m WHERE m.body = b.id) "
        + "AND NOT EXISTS (SELECT 1 FROM spool s WHERE s.body = b.id) "
        + "AND NOT EXISTS (SELECT 1 FROM served_notice n WHERE n.body = b.id) "
        + "AND NOT EXISTS (SELECT 1 FROM body_tail t WHERE t.source = b.id)";

    private const string WithNotice = "SELECT DISTINCT body FROM served_notice WHERE body = ANY ($1)";

    // It returns the id of a packed body, and NULL for any other. A host without packs thus needs no further statement.
    private const string DeleteBodies =
        "DELETE FROM body WHERE id = ANY ($1) RETURNING (SELECT p.body FROM packed_body p WHERE p.body = body.id)";

    // Removes SQLite's index rows of mailboxes that no longer have the body, not even among their removed messages.
    private const string ForgetTexts =
        "DELETE FROM indexed_text WHERE body = $1 "
        + "AND mailbox NOT IN (SELECT abs(mailbox) FROM message WHERE body = $1)";

    private const string DeleteChunksOfSet = """
        DELETE FROM body_chunk WHERE (body, sequence) IN
        (SELECT body, sequence FROM body_chunk WHERE body = ANY ($1) ORDER BY body, sequence DESC LIMIT $2)
        """;

    // With min(), each body costs one index seek under any plan.
    private const string WithoutChunks =
        "SELECT id FROM unnest($1) id WHERE (SELECT min(sequence) FROM body_chunk WHERE body = id) IS NULL";

    private const string DeleteChunksOfRange = """
        DELETE FROM body_chunk WHERE id IN
        (SELECT id FROM body_chunk WHERE id >= $1 AND id < $2 ORDER BY id DESC LIMIT $3)
        """;

    private bool IsSqlite => bodies.Rows.IsSqlite;

    /// <summary>SQLite has a single writer, so mail waits for these transactions.</summary>
    private int ChunksPerBatch => IsSqlite ? 64 : 256;

    public async ValueTask<(bool IsMore, int Deleted)> DeleteUnreferencedAsync(ISqlSession session)
    {
        var keptFor = options.UnreferencedFor;
        var due = await ListDueAsync(session, "unreferenced", keptFor).ConfigureAwait(false);
        if (due.Length == 0)
        {
            return (false, 0);
        }

        var read = due.Select(body => (Body: body, At: bodies.Downloads.LastRead(body) ?? 0))
            .Where(static one => one.At > 0).ToArray();
        if (read.Length > 0)
        {
            await AccountEraser.MarkUnreferencedAsync(session, read).ConfigureAwait(false);
            due = [.. due.Except(read.Select(static one => one.Body))];
        }

        if (IsSqlite)
        {
            _ = await session.RunEachAsync(ForgetTexts, due.Select(static object?[] (body) => [body]))
                .ConfigureAwait(false);
        }

        // A commit that adds a reference to a body locks the body's row. References are looked for in a later
        // statement, which sees all that were committed before this lock, and no new one can appear.
        var locked = await session.NumbersAsync(Existing + " FOR UPDATE SKIP LOCKED", due).ConfigureAwait(false);
        var free = await session.NumbersAsync(WithoutReference, locked.ToArray()).ConfigureAwait(false);
        var emptied = await DeleteChunksAsync(session, [.. free]).ConfigureAwait(false);
        if (bodies.MayHaveObjects)
        {
            _ = await session.RunAsync(LooseObjects.ReleaseOfBodies, emptied, Before(TimeSpan.Zero))
                .ConfigureAwait(false);
        }

        var packed = await session.ListAsync(DeleteBodies, static row => row.NumberOrNull(0), emptied)
            .ConfigureAwait(false);
        _ = await PackChanges.RemoveAsync(session, [.. packed.OfType<long>()], time.GetUtcNow()).ConfigureAwait(false);

        // Referenced bodies are unmarked, and are marked again when they lose a reference. Missing bodies are unmarked
        // too. Bodies that were locked, or that need more transactions, stay marked.
        var skipped = await session.NumbersAsync(Existing, due.Except(locked).ToArray()).ConfigureAwait(false);
        var held = await MarkAgainAsync(session, [.. locked.Except(free)]).ConfigureAwait(false);
        long[] done = [.. due.Except(free.Except(emptied)).Except(skipped).Except(held)];
        _ = await session.RunAsync("DELETE FROM unreferenced WHERE body = ANY ($1)", done).ConfigureAwait(false);
        var messages = await BodyTail.ReleaseAsync(session, emptied, Before(keptFor)).ConfigureAwait(false);
        if (messages.Length > 0)
        {
            // From now on the message trace is the only record of these bodies.
            _ = await TraceStore.WriteAsync(
                session, TracePacking.Erased([.. messages.Select(static body => new BodyId(body))], time.GetUtcNow()))
                .ConfigureAwait(false);
        }

        var stillDue = skipped.Length + (keptFor > TimeSpan.Zero ? 0 : held.Length);
        return (stillDue < due.Length + read.Length, messages.Length);
    }

    public async ValueTask<(bool IsMore, int Deleted)> DeleteStagedAsync(ISqlSession session)
    {
        var due = await ListDueAsync(session, "staged", options.StagedFor).ConfigureAwait(false);
        if (due.Length == 0)
        {
            return (false, 0);
        }

        var emptied = await DeleteChunksAsync(session, due).ConfigureAwait(false);
        _ = await session.RunAsync("DELETE FROM staged WHERE body = ANY ($1)", emptied).ConfigureAwait(false);
        return (true, emptied.Length);
    }

    /// <summary>
    /// Keeps the bodies of served notices marked until the upgrade is finished, and returns them. Release 0.9.0 does
    /// not know that reference, so after a way back it would never delete them.
    /// </summary>
    private async ValueTask<long[]> MarkAgainAsync(ISqlSession session, long[] referenced)
    {
        if (referenced.Length == 0)
        {
            return [];
        }

        var held = await session.NumbersAsync(WithNotice, referenced).ConfigureAwait(false);
        if (held.IsEmpty || await UpgradeStore.IsFinishedAsync(session, IsSqlite).ConfigureAwait(false))
        {
            return [];
        }

        var now = Before(TimeSpan.Zero);
        await AccountEraser.MarkUnreferencedAsync(session, held.Select(body => (body, now))).ConfigureAwait(false);
        return [.. held];
    }

    private async ValueTask<long[]> ListDueAsync(ISqlSession session, string table, TimeSpan age) =>
    [
        .. await session.NumbersAsync(
            $"SELECT body FROM {table} WHERE since <= $1 ORDER BY since LIMIT $2 FOR UPDATE SKIP LOCKED", Before(age),
            BodiesPerBatch).ConfigureAwait(false),
    ];

    /// <summary>
    /// Deletes one batch of chunks and returns the bodies that have none left. Large bodies need several transactions.
    /// </summary>
    private async ValueTask<long[]> DeleteChunksAsync(ISqlSession session, long[] ids)
    {
        if (!IsSqlite)
        {
            _ = await session.RunAsync(DeleteChunksOfSet, ids, ChunksPerBatch).ConfigureAwait(false);
            return [.. await session.NumbersAsync(WithoutChunks, ids).ConfigureAwait(false)];
        }

        // SQLite has no round trips, and the chunks of a body are a range of ids.
        var room = ChunksPerBatch;
        foreach (var (index, body) in ids.Index())
        {
            var first = body << ChunkIds.Shift;
            var end = (body + 1) << ChunkIds.Shift;
            room -= await session.RunAsync(DeleteChunksOfRange, first, end, room).ConfigureAwait(false);
            if (room == 0)
            {
                return ids[..index];
            }
        }

        return ids;
    }

    private long Before(TimeSpan age) => (time.GetUtcNow() - age).ToUnixTimeMilliseconds();
}
