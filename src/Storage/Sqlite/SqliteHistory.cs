using System.Collections.Immutable;
using MailCluster.Storage.History;

namespace MailCluster.Storage.Sqlite;

/// <summary>Detects that the embedded store was rolled back, and accepts a restore on request.</summary>
internal static class SqliteHistory
{
    /// <summary>A single node has no name in its store.</summary>
    public const string Node = "";

    public static StoreHistory Read(Database database, string place)
    {
        var identities = ImmutableArray.CreateBuilder<string>();
        var rows = database.Get("SELECT id FROM history ORDER BY number");
        while (rows.Step())
        {
            identities.Add(rows.Text(0));
        }

        rows.Reset();
        var position = database.Scalar("SELECT token FROM commit_token WHERE lane = 0");
        return new(place, identities.ToImmutable(), 0, position);
    }

    /// <returns>The number of mailboxes.</returns>
    public static long Accept(Database database, StorePosition? remembered, DateTimeOffset now)
    {
        var (accepted, session) = (AcceptedRestore.At(now, remembered?.History), new SqliteQueries(database));
        database.Execute("BEGIN IMMEDIATE");
        try
        {
            for (long? after = 0; after is not null;)
            {
                after = SqliteSqlEngine.Completed(RestoredCounters.AdvanceAsync(session, accepted, after.Value));
            }

            var mailboxes =
                SqliteSqlEngine.Completed(RestoredCounters.FinishAsync(session, accepted, remembered?.History));
            database.Execute("COMMIT");
            return mailboxes;
        }
        catch (Exception)
        {
            database.Rollback();
            throw;
        }
    }
}
