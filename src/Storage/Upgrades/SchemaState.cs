namespace MailCluster.Storage.Upgrades;

/// <summary>Runs before the first migration of an existing store. If it throws, the store stays as it was.</summary>
/// <remarks>It may await only its queries, because SQLite migrates synchronously.</remarks>
internal delegate ValueTask MigrationGuard(ISqlSession store, SchemaState schema);

/// <summary>
/// The migrations that a store has had. A program refuses a store whose schema_version is higher than its own, so the
/// migrations of an unfinished upgrade are recorded in schema_pending (invariant I17).
/// </summary>
/// <param name="Required">The schema that a program must know to open the store. It is 0 for an empty store.</param>
/// <param name="Applied">The last migration, including the pending ones.</param>
internal readonly record struct SchemaState(bool IsSqlite, long Required, long Applied)
{
    public const string CreatePendingTable =
        "CREATE TABLE IF NOT EXISTS schema_pending (version integer PRIMARY KEY, name text NOT NULL, "
        + "applied bigint NOT NULL)";

    /// <summary>True if the previous release can start on the store after this version has migrated it.</summary>
    public bool HasWayBack => Required <= PreviousSchema && Applied >= PreviousSchema;

    /// <summary>True if an earlier version has left its own upgrade unfinished. The next start finishes it.</summary>
    public bool HasEarlierUpgrade => Required < PreviousSchema && Applied > Required;

    /// <summary>The table in which further migrations are recorded.</summary>
    public string RecordTable => HasWayBack ? "schema_pending" : "schema_version";

    private int PreviousSchema => Release.Previous.SchemaOf(IsSqlite);

    public static async ValueTask<SchemaState> ReadAsync(ISqlSession session, bool isSqlite)
    {
        var required = await ReadLastAsync(session, isSqlite, "schema_version").ConfigureAwait(false);
        var pending = await ReadLastAsync(session, isSqlite, "schema_pending").ConfigureAwait(false);
        return new(isSqlite, required, Math.Max(required, pending));
    }

    public static async ValueTask<bool> HasTableAsync(ISqlSession session, bool isSqlite, string table)
    {
        var sql = isSqlite ? "SELECT count(*) FROM sqlite_master WHERE name = $1" : "SELECT count(to_regclass($1))";
        return await session.NumberAsync(sql, table).ConfigureAwait(false) > 0;
    }

    /// <summary>Leaves out the pending migrations of a later version, which a program can ignore.</summary>
    public long VersionFor(int newest) => Math.Max(Required, Math.Min(Applied, newest));

    private static async ValueTask<long> ReadLastAsync(ISqlSession session, bool isSqlite, string table)
    {
        if (!await HasTableAsync(session, isSqlite, table).ConfigureAwait(false))
        {
            return 0;
        }

        var sql = $"SELECT CAST(max(version) AS bigint) FROM {table}";
        return await session.NumberAsync(sql).ConfigureAwait(false) ?? 0;
    }
}
