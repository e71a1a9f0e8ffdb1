using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Filters.Sieve;

internal sealed class SieveDeliveryStore(ISqlEngine engine) : ISieveDeliveryStore
{
    /// <summary>The marks that a mailbox keeps. Beyond it, those that expire first are deleted.</summary>
    public const long MarksMax = 10_000;

    private const string Trim =
        "DELETE FROM sieve_mark WHERE mailbox = $1 AND expires <= coalesce((SELECT m.expires FROM sieve_mark m "
        + "WHERE m.mailbox = $1 AND m.expires > $2 ORDER BY m.expires DESC LIMIT 1 OFFSET $3), $2)";

    private const string Mark =
        "INSERT INTO sieve_mark (mailbox, hash, expires) SELECT id, $2, $3 FROM mailbox WHERE id = $1 "
        + "ON CONFLICT (mailbox, hash) DO UPDATE SET expires = excluded.expires";

    /// <summary>Returns the statements that the commit path of either engine runs for the operation.</summary>
    public static IEnumerable<(string Sql, object[] Values)> StatementsOf(StoreOperation operation) =>
        operation is not StoreOperation.RecordSieveMarks record ? [] : record.Marks
            .Select(mark => (Mark, (object[])[record.Mailbox.Value, mark.Key, mark.Expires.ToUnixTimeMilliseconds()]))
            .Prepend((Trim, [record.Mailbox.Value, record.Now.ToUnixTimeMilliseconds(), MarksMax]));

    public ValueTask<StoredScript?> FindAsync(SieveOwner owner, string? name) => engine.ReadAsync(
        session => name is null
            ? SieveScriptStore.GetActiveAsync(session, owner) : SieveScriptStore.GetAsync(session, owner, name),
        CancellationToken.None);

    public async ValueTask<bool> HasMarkAsync(MailboxId mailbox, string key, DateTimeOffset now) =>
        await engine.ReadAsync(
            session => session.NumberAsync(
                "SELECT expires FROM sieve_mark WHERE mailbox = $1 AND hash = $2", mailbox.Value, key),
            CancellationToken.None).ConfigureAwait(false) > now.ToUnixTimeMilliseconds();
}
