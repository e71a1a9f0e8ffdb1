using System.Globalization;
using MailCluster.Storage.Sqlite;
using Xunit;

namespace MailCluster.Simulation.Objects;

/// <summary>Prepares the runs of a test.</summary>
internal static class BucketRuns
{
    private static readonly string[] Tables =
    [
        "body", "body_store", "counter", "history", "id_block", "loose_object", "message_cache", "pack",
        "replaced_pack", "body_fault",
    ];

    /// <summary>Each run copies the database dozens of times, so it keeps only the tables that the runs use.</summary>
    public static Database CreateStore(params string[] moreTables)
    {
        var store = Database.OpenInMemory();
        Migrator.Run(store, DateTimeOffset.UnixEpoch);
        var unused = new SqliteQueries(store).ListAsync(
            """
            SELECT 'DROP ' || type || ' IF EXISTS ' || name FROM sqlite_schema
            WHERE (type IN ('table', 'view') AND name NOT LIKE 'sqlite%' AND NOT name = ANY ($1))
                OR (type = 'trigger' AND tbl_name IN ('mailbox', 'message'))
            ORDER BY rootpage
            """,
            static row => row.Text(0), [Tables.Concat(moreTables).ToArray()]);
        store.Execute($"{string.Join(';', SqliteSqlEngine.Completed(unused))}; VACUUM");
        return store;
    }

    public static int CountSeeds(int usual)
    {
        if (TestSeed.IsSingle)
        {
            return 1;
        }

        var wanted = Environment.GetEnvironmentVariable("MAILCLUSTER_SEEDS");
        return int.TryParse(wanted, CultureInfo.InvariantCulture, out var seeds) ? seeds : SeedCount.Of(usual);
    }

    /// <summary>Without a synchronization context, every continuation runs on the thread of the run.</summary>
    public static Task WithoutContext(Action test) => Task.Run(test, TestContext.Current.CancellationToken);
}
