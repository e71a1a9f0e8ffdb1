using System.Collections.Immutable;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Mailboxes.Jmap;

/// <summary>Stores the records of JMAP submissions as JSON. The mail does not depend on them.</summary>
internal sealed class SubmissionStore(ISqlEngine engine)
{
    /// <summary>A mailbox keeps this many of its newest records.</summary>
    public const long RecordsMax = 200;

    public const string DeleteExpired =
        "DELETE FROM jmap_submission WHERE (mailbox, id) IN "
        + "(SELECT mailbox, id FROM jmap_submission WHERE sent <= $1 ORDER BY sent LIMIT $2 FOR UPDATE SKIP LOCKED)";

    public static readonly TimeSpan KeepFor = TimeSpan.FromDays(7);

    private const string Newest = "FROM jmap_submission WHERE mailbox = $1 ORDER BY sent + 0 DESC, id DESC LIMIT $2";

    public ValueTask<ImmutableArray<string>> ListAsync(MailboxId mailbox) => engine.ReadAsync(
        session => session.ListAsync(
            $"SELECT properties {Newest}", static row => row.Text(0), mailbox.Value, RecordsMax),
        CancellationToken.None);

    public Task AddAsync(MailboxId mailbox, string id, DateTimeOffset sent, string properties) => engine.WriteAsync(
        async session =>
        {
            _ = await session.RunAsync(
                $"DELETE FROM jmap_submission WHERE mailbox = $1 AND id NOT IN (SELECT id {Newest})", mailbox.Value,
                RecordsMax - 1).ConfigureAwait(false);
            return await session.RunAsync(
                "INSERT INTO jmap_submission (mailbox, id, sent, properties) SELECT id, $2, $3, $4 FROM mailbox "
                + "WHERE id = $1 ON CONFLICT DO NOTHING", mailbox.Value, id, sent.ToUnixTimeMilliseconds(), properties)
                .ConfigureAwait(false);
        },
        CancellationToken.None);

    public Task DeleteAsync(MailboxId mailbox, string id) => engine.WriteAsync(
        session => session.RunAsync("DELETE FROM jmap_submission WHERE mailbox = $1 AND id = $2", mailbox.Value, id),
        CancellationToken.None);
}
