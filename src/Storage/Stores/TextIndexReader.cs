using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores;

/// <summary>Asks the full-text index of either engine.</summary>
/// <param name="candidates">A query for the keys of the rows of indexed_text that match the expression $4.</param>
/// <param name="key">The column of these keys.</param>
/// <param name="and">The operators of the expression.</param>
internal sealed class TextIndexReader(ISqlEngine engine, string key, string candidates, string and, string or)
{
    /// <summary>
    /// The indexed bodies in a range, negative where they are ruled out. It is one statement so that both answers are
    /// of the same moment: a body that is indexed between two would seem ruled out. It has no pages, as each page
    /// would list all matches of the mailbox again. The result is at most eight octets for each of its messages.
    /// </summary>
    public string Statement { get; } =
        $"SELECT CASE WHEN {key} IN ({candidates}) THEN body ELSE -body END FROM indexed_text "
        + "WHERE mailbox = $1 AND body BETWEEN $2 AND $3 ORDER BY body";

    /// <summary>
    /// What each token of a mailbox begins with; six hexadecimal digits of a term follow. So no search reads the lists
    /// of another mailbox, and no tokenizer or locale changes a token.
    /// </summary>
    public static string PrefixOf(MailboxId mailbox) =>
        string.Create(CultureInfo.InvariantCulture, $"{mailbox.Value}x");

    public string ExpressionOf(MailboxId mailbox, TermQuery query)
    {
        ArgumentOutOfRangeException.ThrowIfZero(query.Alternatives.Length);
        var prefix = PrefixOf(mailbox);
        return string.Join(or, query.Alternatives.Add([TextTerms.TooMany]).Select(
            terms => $"({string.Join(and, terms.Select(Token))})"));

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
        int[] places = [.. Enumerable.Range(0, wanted.Length)];
        Array.Sort(wanted, places);
        object[] values = [mailbox.Value, wanted[0], wanted[^1], ExpressionOf(mailbox, query)];
        var rows = await engine.ReadAsync(
            session => session.ListAsync(Statement, static row => row.Number(0), values), cancellationToken)
            .ConfigureAwait(false);
        var next = 0;
        foreach (var row in rows)
        {
            for (var body = Math.Abs(row); next < wanted.Length && wanted[next] <= body; next++)
            {
                verdicts[places[next]] = wanted[next] < body ? IndexVerdict.NotIndexed
                    : row < 0 ? IndexVerdict.RuledOut : IndexVerdict.Candidate;
            }
        }

        return verdicts;
    }
}
