using MailCluster.Shared;

namespace MailCluster.Storage.ColdMail;

/// <summary>Tells readers which bodies are packed, without a request to the object store.</summary>
internal static class PackLookup
{
    private const int BodiesPerQuery = 1000;

    /// <summary>A local copy counts as packed if the body in which it continues is.</summary>
    private const string Packed = """
        SELECT body FROM packed_body WHERE body = ANY ($1)
        UNION ALL SELECT t.body FROM body_tail t JOIN packed_body p ON p.body = t.source WHERE t.body = ANY ($1)
        """;

    public static async ValueTask<HashSet<BodyId>> FindAsync(
        ISqlEngine engine, IEnumerable<BodyId> bodies, CancellationToken cancellationToken)
    {
        HashSet<BodyId> packed = [];
        foreach (var some in bodies.Select(static body => body.Value).Chunk(BodiesPerQuery))
        {
            var found = await engine.ReadByIndexAsync(session => session.NumbersAsync(Packed, some), cancellationToken)
                .ConfigureAwait(false);
            packed.UnionWith(found.Select(static body => new BodyId(body)));
        }

        return packed;
    }
}
