using MailCluster.Storage.Offline;

namespace MailCluster.Storage.Backups;

/// <summary>
/// The columns that a backup has. A backup is never migrated, because that would change it or need a copy of it.
/// Instead, a query uses the default for each column that a later version added.
/// </summary>
internal sealed class BackupSchema(HashSet<string> columns)
{
    private const string OfSqlite =
        "SELECT t.name || '.' || c.name FROM sqlite_schema t, pragma_table_info(t.name) c "
        + "WHERE t.type = 'table' AND t.sql NOT LIKE 'CREATE VIRTUAL%'";

    private const string OfPostgres =
        "SELECT relname || '.' || attname FROM pg_attribute JOIN pg_class c ON c.oid = attrelid "
        + "WHERE relnamespace = (SELECT relnamespace FROM pg_class WHERE oid = 'schema_version'::regclass)";

    public static async Task<BackupSchema> ReadAsync(StoreInspection backup, CancellationToken cancellationToken) =>
        new(
    [
        .. await backup.ReadAsync(
            session => session.ListAsync(backup is SqliteInspection ? OfSqlite : OfPostgres, static row => row.Text(0)),
            cancellationToken).ConfigureAwait(false),
    ]);

    /// <param name="column">"table.column".</param>
    public bool Has(string column) => columns.Contains(column);

    public string Text(string column) => Has(column) ? column : "NULL";

    public string Number(string column, string preset = "NULL") => $"CAST({(Has(column) ? column : preset)} AS bigint)";
}
