namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Moves a table to fresh pages, inside the caller's transaction. When SQLite splits a page, it leaves copies of rows
/// in the unused space, even with secure_delete. VACUUM would erase them too, but would copy all mail.
/// </summary>
internal static class TableRewrite
{
    /// <param name="table">No foreign key may refer to it.</param>
    public static async ValueTask RunAsync(ISqlSession session, string table)
    {
        var triggers = await session.ListAsync(
            "SELECT name, sql FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = $1 ORDER BY rowid",
            static row => (Name: row.Text(0), Sql: row.Text(1)), table).ConfigureAwait(false);
        var columns = string.Join(", ", await session.ListAsync(
            "SELECT name FROM pragma_table_info($1)", static row => row.Text(0), table).ConfigureAwait(false));
        string[] statements =
        [
            .. triggers.Select(static trigger => $"DROP TRIGGER {trigger.Name}"),
            $"CREATE TABLE rewritten AS SELECT {columns} FROM {table}",
            $"DELETE FROM {table}",
            $"INSERT INTO {table} ({columns}) SELECT {columns} FROM rewritten",
            "DROP TABLE rewritten",
            .. triggers.Select(static trigger => trigger.Sql),
        ];
        foreach (var statement in statements)
        {
            _ = await session.RunAsync(statement).ConfigureAwait(false);
        }
    }
}
