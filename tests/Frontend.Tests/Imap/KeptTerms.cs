using System.Collections.Concurrent;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Tests.Imap;

/// <summary>An in-memory full-text index.</summary>
internal sealed class KeptTerms : ITextIndex
{
    private readonly ConcurrentDictionary<(MailboxId, BodyId), HashSet<int>> _terms = [];

    public int Count => _terms.Count;

    public bool FailsToFind { get; set; }

    /// <summary>Called before each write. It can wait, throw, or return false if the mailbox has no index.</summary>
    public Func<MailboxId, IReadOnlyList<IndexedText>, Task<bool>> Writing { get; set; } =
        static (_, _) => Task.FromResult(true);

    public ValueTask<IndexVerdict[]> FindAsync(
        MailboxId mailbox, TermQuery query, IReadOnlyList<BodyId> bodies, CancellationToken cancellationToken) =>
        FailsToFind ? throw new StoreUnavailableException("The index takes too long.") :
        new([.. bodies.Select(body => !_terms.TryGetValue((mailbox, body), out var terms) ? IndexVerdict.NotIndexed
            : terms.Contains(TextTerms.TooMany) || query.Alternatives.Any(needed => terms.IsSupersetOf(needed))
                ? IndexVerdict.Candidate : IndexVerdict.RuledOut)]);

    public async Task<bool> AddAsync(
        MailboxId mailbox, IReadOnlyList<IndexedText> texts, CancellationToken cancellationToken)
    {
        if (!await Writing(mailbox, texts))
        {
            return false;
        }

        foreach (var text in texts)
        {
            _terms.TryAdd((mailbox, text.Body), [.. text.Terms]);
        }

        return true;
    }
}
