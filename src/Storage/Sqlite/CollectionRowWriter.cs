using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Calendars;

namespace MailCluster.Storage.Sqlite;

/// <summary>Writes a change to calendars and address books inside the caller's transaction.</summary>
internal static class CollectionRowWriter
{
    /// <summary>Returns null on success, and otherwise why the write batch is refused.</summary>
    public static string? Write(Database database, CounterCache counters, StoreOperation.WriteCollections write)
    {
        var session = new SqliteQueries(database);
        if (counters.Find(write.Mailbox.Value) is not { } mailbox
            || SqliteSqlEngine.Completed(session.RunAsync(CollectionSql.Begin, CollectionSql.BeginValues(write))) != 1)
        {
            return CollectionSql.Conflict;
        }

        foreach (var (sql, values) in CollectionSql.Of(write))
        {
            _ = SqliteSqlEngine.Completed(session.RunAsync(sql, values));
        }

        mailbox.CollectionOctets = write.Octets;
        counters.Resized(mailbox);
        return null;
    }
}
