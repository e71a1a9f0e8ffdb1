using System.Globalization;
using System.Reflection;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Upgrades;
using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Sqlite;

/// <summary>Applies the pending SQL migrations in order, in one transaction.</summary>
internal static class Migrator
{
    public static int NewestVersion => Scripts()[^1].Version;

    /// <param name="last">The version at which to stop.</param>
    /// <returns>The number of scripts applied.</returns>
    /// <exception cref="StoreOpenException">The schema is newer than this program.</exception>
    public static int Run(
        Database database, DateTimeOffset now, MigrationGuard? guard = null, ILogger? log = null,
        int last = int.MaxValue)
    {
        var scripts = Scripts().FindAll(script => script.Version <= last);
        database.Execute("BEGIN IMMEDIATE");
        try
        {
            RefuseForeign(database);
            database.Execute(
                "CREATE TABLE IF NOT EXISTS schema_version (version INTEGER PRIMARY KEY, name TEXT NOT NULL, "
                    + "applied INTEGER NOT NULL)");
            var session = new SqliteQueries(database);
            var schema = SqliteSqlEngine.Completed(SchemaState.ReadAsync(session, isSqlite: true));
            var newest = scripts[^1].Version;
            var present = schema.VersionFor(newest);
            if (present > newest)
            {
                throw new StoreOpenException(
                    $"The database has schema version {present}, but this program supports only versions up to "
                        + $"{newest}. Use a newer version of MailCluster.");
            }

            if (guard is not null && present > 0 && present < newest)
            {
                SqliteSqlEngine.Complete(guard(session, schema));
            }

            if (schema.HasEarlierUpgrade)
            {
                SqliteSqlEngine.Complete(EarlierUpgrade.FinishAsync(session, schema, now));
            }

            database.Execute(SchemaState.CreatePendingTable);
            var applied = 0;
            foreach (var (version, name, sql) in scripts)
            {
                if (version > present)
                {
                    database.Execute(sql);
                    var insert = database.Get(
                        $"INSERT INTO {schema.RecordTable} (version, name, applied) VALUES (?, ?, ?)");
                    insert.Bind(1, version);
                    insert.Bind(2, name);
                    insert.Bind(3, now.ToUnixTimeMilliseconds());
                    insert.Run();
                    applied++;
                }
            }

            _ = SqliteSqlEngine.Completed(DomainFolds.RenewAsync(session));
            database.Execute("COMMIT");
            if (schema.HasEarlierUpgrade && log is not null)
            {
                EarlierUpgrade.Log(log, schema);
            }

            return applied;
        }
        catch (Exception)
        {
            database.Rollback();
            throw;
        }
    }

    // Our tables must not be added to another program's database.
    public static void RefuseForeign(Database database)
    {
        if (database.Scalar("SELECT count(*) FROM sqlite_master") > 0
            && database.Scalar("SELECT count(*) FROM sqlite_master WHERE name = 'schema_version'") == 0)
        {
            throw new StoreOpenException(
                "The database was created by another program. Give MailCluster its own data directory.");
        }
    }

    private static List<(int Version, string Name, string Sql)> Scripts()
    {
        const string Folder = "Sqlite/";
        var assembly = Assembly.GetExecutingAssembly();
        var scripts = new List<(int, string, string)>();
        foreach (
            var name in assembly.GetManifestResourceNames().Where(name =>
                name.StartsWith(Folder, StringComparison.Ordinal)))
        {
            using var reader = new StreamReader(assembly.GetManifestResourceStream(name)!);
            var file = name[Folder.Length..];
            scripts.Add((int.Parse(file.AsSpan(0, 4), CultureInfo.InvariantCulture), file, reader.ReadToEnd()));
        }

        scripts.Sort((left, right) => left.Item1.CompareTo(right.Item1));
        return scripts;
    }
}
