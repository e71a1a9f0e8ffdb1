namespace MailCluster.Storage.ColdMail.Caches;

/// <summary>Deletes parsed headers, structures and outlines. All mailboxes that have a body share them.</summary>
internal sealed class HeaderEviction : ICacheEviction
{
    private const string Find = "SELECT DISTINCT body FROM message_cache WHERE body = ANY ($1)";

    // A row that is locked is being deleted by somebody else.
    private const string Delete = """
        DELETE FROM message_cache WHERE body = ANY ($1) AND (body, kind) IN
        (SELECT body, kind FROM message_cache WHERE body = ANY ($1) FOR UPDATE SKIP LOCKED)
        """;

    public async ValueTask<long[]> FindAsync(ISqlSession session, long mailbox, long[] bodies) =>
        [.. await session.NumbersAsync(Find, bodies).ConfigureAwait(false)];

    public async ValueTask EvictAsync(ISqlSession session, long mailbox, long[] bodies) =>
        _ = await session.RunAsync(Delete, bodies).ConfigureAwait(false);
}
