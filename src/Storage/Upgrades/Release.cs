namespace MailCluster.Storage.Upgrades;

/// <summary>A released version, with its schema on each engine.</summary>
internal sealed record Release(string Name, int SqliteSchema, int PostgresSchema, int WireVersion)
{
    public static readonly Release V070 = new("0.7.0", 57, 61, 4);
    public static readonly Release V080 = new("0.8.0", 74, 88, 5);
    public static readonly Release V090 = new("0.9.0", 83, 100, 6);

    /// <summary>The only release that runs beside this version, and that a host can go back to.</summary>
    public static Release Previous => V090;

    /// <summary>Returns the release that has this schema, or null if it is none of those above.</summary>
    public static Release? Find(long schema, bool isSqlite) =>
        Array.Find([V070, V080, V090], release => release.SchemaOf(isSqlite) == schema);

    public int SchemaOf(bool isSqlite) => isSqlite ? SqliteSchema : PostgresSchema;
}
