using MailCluster.Actors.Storage;
using MailCluster.Shared;
using Npgsql;

namespace MailCluster.Storage.Postgres;

internal sealed class PostgresMailboxStore(ReadPool pool) : IMailboxStore
{
    public ValueTask<MailboxImage?> LoadAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        pool.LookUpAsync(LoadAsync, (mailbox, (int?)null), cancellationToken);

    ValueTask<MailboxImage?> IMailboxStore.LoadBriefAsync(
        MailboxId mailbox, int inboxMax, CancellationToken cancellationToken) =>
        pool.LookUpAsync(LoadAsync, (mailbox, (int?)inboxMax), cancellationToken);

    Task<byte[]?> IMailboxStore.SettleAsync(WriteKey key) => pool.WriteAsync(
        async (connection, stop) =>
        {
            object[] values = [key.Requester.Value, key.Slot, key.Sequence];
            _ = await Sql.RunAsync(connection, ReceiptSql.Cancel, stop, values).ConfigureAwait(false);
            return await Sql.ScalarAsync<byte[]>(connection, ReceiptSql.Find, stop, values).ConfigureAwait(false);
        },
        CancellationToken.None);

    public ValueTask<ImportStanding> FindImportAsync(
        MailboxId mailbox, string key, string? foreignUniqueId, CancellationToken cancellationToken) =>
        pool.ReadAsync(
            static async (connection, import, stop) =>
            {
                await using var command = new NpgsqlCommand(
                    "SELECT CASE WHEN EXISTS (SELECT FROM import_mark WHERE mailbox = $1 AND source = $2) THEN 1 "
                    + "WHEN EXISTS (SELECT FROM foreign_unique_id WHERE mailbox = $1 AND unique_id = $3) THEN 2 "
                    + "ELSE 0 END",
                    connection)
                {
                    Parameters =
                    {
                        new NpgsqlParameter<long> { TypedValue = import.Mailbox.Value },
                        new NpgsqlParameter<string> { TypedValue = import.Key },
                        new NpgsqlParameter<string?> { TypedValue = import.Foreign },
                    },
                };
                return (int)(await command.ExecuteScalarAsync(stop).ConfigureAwait(false))! switch
                {
                    1 => ImportStanding.Imported,
                    2 => ImportStanding.UniqueIdTaken,
                    _ => ImportStanding.New,
                };
            },
            (Mailbox: mailbox, Key: key, Foreign: foreignUniqueId),
            cancellationToken);

    private static ValueTask<MailboxImage?> LoadAsync(
        LookupConnection lent, (MailboxId Mailbox, int? InboxMax) load, CancellationToken cancellationToken) =>
        new MailboxLoad(load.Mailbox, load.InboxMax)
            .RunAsync(new PostgresQueries(lent.Connection, cancellationToken) { IsTuned = lent.IsTuned });
}
