using MailCluster.Actors.ColdMail;
using MailCluster.Actors.Jobs;

namespace MailCluster.Storage.ColdMail.Caches;

/// <summary>Stores the uses of folders that this node has collected.</summary>
internal sealed class FolderUseWriter(ISqlEngine engine, FolderUses uses, ExpiryAge age)
{
    private const int UsesPerBatch = 500;

    // A use may have rebuilt any entry, so the next expiry starts at the folder's first message.
    private const string Save = """
        INSERT INTO folder_use (mailbox, folder, kind, used)
        SELECT mailbox, id, $3, $4 FROM folder WHERE mailbox = $1 AND id = $2
        ON CONFLICT (mailbox, folder, kind) DO UPDATE SET used = excluded.used, expired_uid = 0
        WHERE excluded.used > folder_use.used
        """;

    private static readonly TimeSpan IntervalMax = TimeSpan.FromSeconds(30);

    public Job[] CreateJobs()
    {
        if (!age.IsOn)
        {
            return [];
        }

        var interval = TimeSpan.FromTicks(Math.Min(age.Step.Ticks / 2, IntervalMax.Ticks));
        return [new("folder-use", JobScope.Node, interval, (_, stop) => SaveBatchAsync(stop))];
    }

    public async Task<JobStep> SaveBatchAsync(CancellationToken cancellationToken)
    {
        var batch = uses.ListUnsaved(UsesPerBatch);
        if (batch.Length > 0)
        {
            // Rows are written in a fixed order, so nodes that write the same rows cannot deadlock.
            var rows = batch.OrderBy(static use => (use.Key.Mailbox, use.Key.Folder, use.Key.Kind))
                .Select(static object?[] (use) => [use.Key.Mailbox, use.Key.Folder, (long)use.Key.Kind, use.Value]);
            _ = await engine.WriteBookkeepingAsync(session => session.RunEachAsync(Save, rows), cancellationToken)
                .ConfigureAwait(false);
        }

        uses.MarkSaved(batch);
        return JobStep.MoreIf(batch.Length == UsesPerBatch);
    }
}
