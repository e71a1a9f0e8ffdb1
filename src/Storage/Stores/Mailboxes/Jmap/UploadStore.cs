using MailCluster.Shared;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Stores.Mailboxes.Jmap;

/// <summary>
/// Records who has uploaded a body through JMAP (RFC 8620 §6). A row is not a reference for the sweeper. Instead, the
/// body counts as unreferenced from the time at which the row expires, so it is deleted whatever happens to the row.
/// </summary>
internal sealed class UploadStore(ISqlEngine engine, TimeProvider time)
{
    /// <summary>The uploads that one user may have at a time.</summary>
    public const int CountMax = 1000;

    public const string DeleteExpired =
        "DELETE FROM upload WHERE body IN "
        + "(SELECT body FROM upload WHERE expires <= $1 ORDER BY expires LIMIT $2 FOR UPDATE SKIP LOCKED)";

    /// <summary>The RFC demands an hour, but a message may take longer to write.</summary>
    public static readonly TimeSpan Lifetime = TimeSpan.FromHours(6);

    /// <summary>Leaves $2 bytes and $3 rows, besides the bodies $4.</summary>
    private const string DeleteOldest = """
        DELETE FROM upload WHERE body IN (
            SELECT body FROM upload WHERE mailbox = $1 AND body IN (
                SELECT body FROM (
                    SELECT body, sum(octets) OVER newer AS total, count(*) OVER newer AS place
                    FROM upload WHERE mailbox = $1 AND NOT (body = ANY ($4))
                    WINDOW newer AS (ORDER BY expires DESC, body DESC)) u
                WHERE total > $2 OR place > $3) FOR UPDATE SKIP LOCKED)
        RETURNING body
        """;

    private const string Renew = """
        ON CONFLICT (body) DO UPDATE
        SET mailbox = excluded.mailbox, target = excluded.target, expires = excluded.expires
        """;

    /// <summary>A user's destroyed drafts are kept under the negated id, so that they displace no upload.</summary>
    public static MailboxId DraftsOf(MailboxId user) => new(-user.Value);

    /// <summary>Lets the sweeper delete the bodies of deleted rows at its next run.</summary>
    /// <returns>The number of bodies.</returns>
    public static async ValueTask<int> ReleaseAsync(ISqlSession session, IReadOnlyList<long> bodies)
    {
        if (bodies.Count > 0)
        {
            _ = await session.RunAsync(
                "UPDATE unreferenced SET since = 0 WHERE body IN "
                + "(SELECT body FROM unreferenced WHERE body = ANY ($1) ORDER BY body FOR UPDATE)",
                bodies.ToArray()).ConfigureAwait(false);
        }

        return bodies.Count;
    }

    /// <summary>Adds or renews committed bodies, and deletes the user's oldest uploads to make room.</summary>
    /// <param name="target">The mailbox in which the user may use the upload.</param>
    /// <param name="octetsMax">The limit for all uploads of the user.</param>
    public Task AddAsync(
        MailboxId user, MailboxId target, (BodyId Body, long Octets)[] bodies, long octetsMax,
        CancellationToken cancellationToken) => engine.WriteAsync(
        async session =>
        {
            var expires = (time.GetUtcNow() + Lifetime).ToUnixTimeMilliseconds();
            var ordered = bodies.OrderBy(static one => one.Body.Value).ToArray();
            var ids = Array.ConvertAll(ordered, static one => one.Body.Value);
            var sizes = Array.ConvertAll(ordered, static one => one.Octets);
            var oldest = await session.NumbersAsync(
                DeleteOldest, user.Value, octetsMax - sizes.Sum(), CountMax - ids.LongLength, ids)
                .ConfigureAwait(false);
            _ = await ReleaseAsync(session, oldest).ConfigureAwait(false);
            await AccountEraser.MarkUnreferencedAsync(session, ids.Select(id => (id, expires))).ConfigureAwait(false);
            SqlColumn[] columns =
            [
                new("body", ids), new("octets", sizes), Same("mailbox", user.Value), Same("target", target.Value),
                Same("expires", expires),
            ];
            await session.InsertAsync("upload", columns, Renew).ConfigureAwait(false);
            return ids.Length;

            SqlColumn Same(string name, long value) => new(name, Array.ConvertAll(ids, _ => value));
        },
        cancellationToken);

    /// <summary>Returns the size, or null if this user has no such upload for that mailbox.</summary>
    public async ValueTask<long?> FindAsync(
        MailboxId user, MailboxId target, BodyId body, CancellationToken cancellationToken) =>
        await engine.ReadByIndexAsync(
            session => session.LookUpAsync(
                "SELECT octets FROM upload WHERE body = $1 AND mailbox = $2 AND target = $3 AND expires > $4",
                static row => row.Number(0), body.Value, user.Value, target.Value,
                time.GetUtcNow().ToUnixTimeMilliseconds()),
            cancellationToken).ConfigureAwait(false) is [var octets] ? octets : null;
}
