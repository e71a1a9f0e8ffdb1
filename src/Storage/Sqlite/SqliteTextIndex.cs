using System.Globalization;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Sqlite;

/// <summary>Text search with an FTS5 index (Migrations/Sqlite/0016_text_index.sql).</summary>
internal sealed class SqliteTextIndex(ISqlEngine engine) : ITextIndex
{
    /// <summary>
    /// The most merge steps after a write, several times what one write needs. The sweeper does the rest.
    /// </summary>
    private const int MergesMax = 16;

    private const string Enter =
        "INSERT INTO indexed_text (mailbox, body) SELECT $1, $2 "
        + "WHERE EXISTS (SELECT 1 FROM message INDEXED BY message_body WHERE body = $2 AND mailbox = $1) "
        + "ON CONFLICT DO NOTHING RETURNING id";

    private readonly TextIndexReader _reader = new(engine);

    /// <summary>
    /// Merges about 32 pages of the index. Each write creates a separate b-tree, and deleted rows stay in theirs until
    /// the trees are merged. FTS5 §6.7 describes the command and how to detect that it did any work.
    /// </summary>
    /// <returns>True when there may be more.</returns>
    public static async ValueTask<bool> MergeAsync(ISqlSession session)
    {
        var before = await CountChangesAsync().ConfigureAwait(false);
        _ = await session.RunAsync("INSERT INTO text_index (text_index, rank) VALUES ('merge', 32)")
            .ConfigureAwait(false);
        return await CountChangesAsync().ConfigureAwait(false) - before >= 2;

        async ValueTask<long> CountChangesAsync() =>
            (await session.ListAsync("SELECT total_changes()", static row => row.Number(0)).ConfigureAwait(false))[0];
    }

    public ValueTask<IndexVerdict[]> FindAsync(
        MailboxId mailbox, TermQuery query, IReadOnlyList<BodyId> bodies, CancellationToken cancellationToken) =>
        _reader.FindAsync(mailbox, query, bodies, cancellationToken);

    public async Task<bool> AddAsync(
        MailboxId mailbox, IReadOnlyList<IndexedText> texts, CancellationToken cancellationToken)
    {
        // The tokens are built here so as not to delay the writer thread, which deliveries wait for.
        (long, string)[] rows = [.. texts.Select(text => (text.Body.Value, TokensOf(mailbox, text)))];
        var isWanted = await engine.WriteAsync(session => AddAsync(session, mailbox, rows), cancellationToken)
            .ConfigureAwait(false);
        var isMore = isWanted;
        for (var merges = 0; isMore && merges < MergesMax; merges++)
        {
            isMore = await engine.WriteAsync(MergeAsync, cancellationToken).ConfigureAwait(false);
        }

        return isWanted;
    }

    private static async ValueTask<bool> AddAsync(ISqlSession session, MailboxId mailbox, (long, string)[] rows)
    {
        if (await session.ListAsync(TenantSql.SearchIndex, static row => row.Number(0) != 0, mailbox.Value)
            .ConfigureAwait(false) is not [true])
        {
            return false;
        }

        var entered = new List<(long Id, string Tokens)>();
        foreach (var (body, tokens) in rows)
        {
            entered.AddRange(await session.ListAsync(Enter, row => (row.Number(0), tokens), mailbox.Value, body)
                .ConfigureAwait(false));
        }

        // The inserts run back to back. Another statement in between could make FTS5 write a b-tree for each row.
        foreach (var (id, tokens) in entered)
        {
            _ = await session.RunAsync("INSERT INTO text_index (rowid, terms) VALUES ($1, $2)", id, tokens)
                .ConfigureAwait(false);
        }

        return true;
    }

    private static string TokensOf(MailboxId mailbox, IndexedText text)
    {
        var prefix = TextIndexReader.PrefixOf(mailbox);
        var tokens = new StringBuilder(text.Terms.Length * (prefix.Length + 7));
        foreach (var term in text.Terms)
        {
            tokens.Append(CultureInfo.InvariantCulture, $"{prefix}{term:x6} ");
        }

        return tokens.ToString();
    }
}
