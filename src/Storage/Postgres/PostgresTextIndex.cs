using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Postgres;

/// <summary>Text search with a GIN index (Migrations/Postgres/0018_text_index.sql).</summary>
internal sealed class PostgresTextIndex(ISqlEngine engine) : ITextIndex
{
    /// <summary>
    /// Waits for the running writes to the index of tenant $1. Later writes cannot overtake it: an advisory lock is
    /// granted only "if it does not conflict with any existing or waiting lock request" (PostgreSQL,
    /// src/backend/storage/lmgr/README). A row locked FOR SHARE has no such queue.
    /// </summary>
    public const string AwaitWrites = $"SELECT pg_advisory_xact_lock({TenantLocks}, ($1 % 2147483647)::integer)";

    /// <summary>The first key of the advisory locks; the second is the tenant (PostgreSQL §13.3.5).</summary>
    private const string TenantLocks = "1296651593";

    private const string BeginWrite =
        $"SELECT pg_advisory_xact_lock_shared({TenantLocks}, (abs(tenant) % 2147483647)::integer) "
        + "FROM account WHERE id = $1";

    // Rows are inserted in a fixed order, so nodes that write the same rows cannot deadlock.
    private const string Add =
        "INSERT INTO indexed_text (mailbox, body, terms, version) "
        + "SELECT $1, n.body, n.terms, 1 FROM unnest($2::bigint[], $3::bytea[]) AS n (body, terms) "
        + "WHERE $1 IN (SELECT mailbox FROM message m WHERE m.body = n.body OFFSET 0) "
        + "ORDER BY n.body ON CONFLICT DO NOTHING";

    public TextIndexReader Reader { get; } =
        new(engine, "body", "SELECT * FROM text_candidates($4::tsquery)", " & ", " | ");

    public ValueTask<IndexVerdict[]> FindAsync(
        MailboxId mailbox, TermQuery query, IReadOnlyList<BodyId> bodies, CancellationToken cancellationToken) =>
        Reader.FindAsync(mailbox, query, bodies, cancellationToken);

    public Task<bool> AddAsync(
        MailboxId mailbox, IReadOnlyList<IndexedText> texts, CancellationToken cancellationToken)
    {
        long[] bodies = [.. texts.Select(static text => text.Body.Value)];
        byte[][] terms = [.. texts.Select(Packed)];
        return engine.WriteAsync(
            async session =>
            {
                // The setting is read after the lock is taken: either this write sees that the index is off, or the
                // purge waits for it and then finds its rows.
                _ = await session.RunAsync(BeginWrite, mailbox.Value).ConfigureAwait(false);
                if (await session.ListAsync(TenantSql.SearchIndex, static row => row.Number(0) != 0, mailbox.Value)
                    .ConfigureAwait(false) is not [true])
                {
                    return false;
                }

                _ = await session.RunAsync(Add, mailbox.Value, bodies, terms).ConfigureAwait(false);
                return true;
            },
            cancellationToken);
    }

    /// <summary>Packs each term into three bytes, big-endian.</summary>
    private static byte[] Packed(IndexedText text)
    {
        var (octets, at) = (new byte[text.Terms.Length * 3], 0);
        foreach (var term in text.Terms)
        {
            octets[at++] = (byte)(term >> 16);
            octets[at++] = (byte)(term >> 8);
            octets[at++] = (byte)term;
        }

        return octets;
    }
}
