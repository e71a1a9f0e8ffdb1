using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Sqlite;

/// <summary>Queries the FTS5 index of a single node.</summary>
internal sealed class TextIndexReader(ISqlEngine engine)
{
    /// <summary>
    /// Lists the indexed bodies in a range, negating the ids of those that cannot match. It is one statement so that
    /// both facts come from one snapshot; otherwise a body indexed in between would appear not to match. It is not
    /// paged, because each page would evaluate all matches in the mailbox again. The result takes at most eight bytes
    /// per message.
    /// </summary>
    public const string Statement =
        "SELECT CASE WHEN id IN (SELECT rowid FROM text_index WHERE text_index MATCH $4) THEN body ELSE -body END "
        + "FROM indexed_text WHERE mailbox = $1 AND body BETWEEN $2 AND $3 ORDER BY body";

    /// <summary>
    /// Returns the prefix of a mailbox's tokens, which is followed by the term as six hexadecimal digits. This keeps a
    /// search out of other mailboxes' entries, and no tokenizer or locale changes such a token.
    /// </summary>
    public static string PrefixOf(MailboxId mailbox) =>
        string.Create(CultureInfo.InvariantCulture, $"{mailbox.Value}x");

    public static string ExpressionOf(MailboxId mailbox, TermQuery query)
    {
        ArgumentOutOfRangeException.ThrowIfZero(query.Alternatives.Length);
        var prefix = PrefixOf(mailbox);
        return string.Join(" OR ", query.Alternatives.Add([TextTerms.TooMany]).Select(
            terms => $"({string.Join(" AND ", terms.Select(Token))})"));

        string Token(int term) => prefix + term.ToString("x6", CultureInfo.InvariantCulture);
    }

    /// <inheritdoc cref="ITextIndex.FindAsync"/>
    public async ValueTask<IndexVerdict[]> FindAsync(
        MailboxId mailbox, TermQuery query, IReadOnlyList<BodyId> bodies, CancellationToken cancellationToken)
    {
        if (bodies.Count == 0)
        {
            return [];
        }

        var verdicts = new IndexVerdict[bodies.Count];
        long[] wanted = [.. bodies.Select(static body => body.Value)];
        int[] indexes = [.. Enumerable.Range(0, wanted.Length)];
        Array.Sort(wanted, indexes);
        object[] values = [mailbox.Value, wanted[0], wanted[^1], ExpressionOf(mailbox, query)];
        var rows = await engine.ReadAsync(
            session => session.ListAsync(Statement, static row => row.Number(0), values), cancellationToken)
            .ConfigureAwait(false);
        var next = 0;
        foreach (var row in rows)
        {
            for (var body = Math.Abs(row); next < wanted.Length && wanted[next] <= body; next++)
            {
                verdicts[indexes[next]] = wanted[next] < body ? IndexVerdict.NotIndexed
                    : row < 0 ? IndexVerdict.RuledOut : IndexVerdict.Candidate;
            }
        }

        return verdicts;
    }
}
