namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Tracks the free pages that the database reuses before its file grows. The value is refreshed after each checkpoint
/// and each sweep, on connections that are busy anyway, so it lags by less than one write-ahead log.
/// </summary>
internal sealed class FreeList
{
    private long _octets;

    public long Octets => Volatile.Read(ref _octets);

    public void Read(Database database) => Volatile.Write(
        ref _octets, database.Scalar("PRAGMA freelist_count") * database.Scalar("PRAGMA page_size"));
}
