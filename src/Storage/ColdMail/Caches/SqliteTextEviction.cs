namespace MailCluster.Storage.ColdMail.Caches;

/// <summary>Deletes entries of a single node's full-text index. A trigger deletes their terms.</summary>
internal sealed class SqliteTextEviction : ICacheEviction
{
    private const string Entries = "FROM indexed_text WHERE mailbox = $1 AND body = ANY ($2)";

    public async ValueTask<long[]> FindAsync(ISqlSession session, long mailbox, long[] bodies) =>
        [.. await session.NumbersAsync($"SELECT body {Entries}", mailbox, bodies).ConfigureAwait(false)];

    public async ValueTask EvictAsync(ISqlSession session, long mailbox, long[] bodies) =>
        _ = await session.RunAsync($"DELETE {Entries}", mailbox, bodies).ConfigureAwait(false);
}
