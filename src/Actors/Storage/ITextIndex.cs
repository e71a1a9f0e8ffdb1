using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Storage;

/// <summary>The result of looking up a message in the full-text index.</summary>
public enum IndexVerdict
{
    NotIndexed,

    /// <summary>The message may match. Its text must be searched to be sure.</summary>
    Candidate,

    RuledOut,
}

/// <param name="Terms">The terms that <see cref="TextTerms.Of"/> returns.</param>
public readonly record struct IndexedText(BodyId Body, ImmutableArray<int> Terms);

/// <summary>
/// The database's full-text index. It is keyed by mailbox and body, so copies and moves need no new entry. An entry may
/// be lost at any time, and is deleted once its mailbox has no message with that body.
/// </summary>
public interface ITextIndex
{
    /// <summary>Returns a verdict for each body, in the same order.</summary>
    /// <param name="query">Must not be <see cref="TermQuery.Any"/>.</param>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    ValueTask<IndexVerdict[]> FindAsync(
        MailboxId mailbox, TermQuery query, IReadOnlyList<BodyId> bodies, CancellationToken cancellationToken);

    /// <summary>
    /// Adds entries in one transaction, which may delay deliveries. Existing entries are kept, and bodies that are not
    /// in the mailbox are ignored.
    /// </summary>
    /// <returns>False if the mailbox is gone or its tenant has turned the index off.</returns>
    /// <exception cref="StoreUnavailableException">Nothing was written, or the result is unknown.</exception>
    Task<bool> AddAsync(MailboxId mailbox, IReadOnlyList<IndexedText> texts, CancellationToken cancellationToken);
}
