using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Sqlite;

/// <summary>Returns free pages to the file system, in transactions so small that mail never waits long.</summary>
internal sealed class IncrementalVacuum(CommitLane lane, FreeList freeList)
{
    private const int PagesPerBatch = 256;

    /// <returns>True if there may be more.</returns>
    public Task<bool> RunBatchAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var work = new WriterWork<bool>(Vacuum, touchesMailboxes: false);
        if (!lane.TryEnqueue(work))
        {
            work.Failed(new StoreUnavailableException("The commit queue is full."));
        }

        return work.Completion;
    }

    private bool Vacuum(Database database)
    {
        freeList.Read(database);

        // Inserts soon reuse free pages, so vacuuming pays off only when at least a quarter of the file is free.
        var free = database.Scalar("PRAGMA freelist_count");
        if (free < PagesPerBatch || free * 4 < database.Scalar("PRAGMA page_count"))
        {
            return false;
        }

        database.Get("PRAGMA incremental_vacuum(256)").Run();
        return true;
    }
}
