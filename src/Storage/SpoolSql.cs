namespace MailCluster.Storage;

/// <summary>Spool queries that work on both engines.</summary>
/// <remarks>
/// "local = TRUE" is valid in PostgreSQL and lets SQLite use the index spool_due. A bare "local" would not.
/// </remarks>
internal static class SpoolSql
{
    /// <summary>
    /// Selects the columns that <see cref="SpoolColumns.Read(ISqlRow)"/> expects. Append a WHERE clause.
    /// </summary>
    public const string Rows = $"SELECT {SpoolColumns.Names} FROM spool ";

    public const string Find = Rows + "WHERE id = $1";

    public const string ListOfBody = Rows + "WHERE body = $1 ORDER BY id LIMIT 1000";

    public const string ListDue =
        Rows + "WHERE local = TRUE AND shard = $1 AND mailbox = $2 AND next_attempt <= $3 "
        + "ORDER BY next_attempt, id LIMIT $4";

    /// <summary>Selects when the oldest local row that is due before $1 was queued, or NULL if there is none.</summary>
    public const string FindOldest = "SELECT min(queued) FROM spool WHERE local = TRUE AND next_attempt < $1";
}
