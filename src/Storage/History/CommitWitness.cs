using System.Globalization;

namespace MailCluster.Storage.History;

/// <summary>The number of commits that one commit connection of a node has made.</summary>
internal readonly record struct CommitToken(long Node, long Lane, long Commits);

/// <summary>
/// Remembers the highest commit tokens that a node has seen, its own and those of its peers. A token never decreases,
/// so a lower one proves a rollback, even if the node that made the lost commits has died. It is not thread-safe.
/// </summary>
internal sealed class CommitWitness
{
    private readonly Dictionary<(long Node, long Lane), long> _seen = [];

    public void Remember(IEnumerable<CommitToken> tokens)
    {
        foreach (var (node, lane, commits) in tokens)
        {
            _seen[(node, lane)] = Math.Max(commits, _seen.GetValueOrDefault((node, lane)));
        }
    }

    /// <summary>Describes the lost commits, or returns null if there are none.</summary>
    /// <param name="stored">All tokens of the database, read after the last call of <see cref="Remember"/>.</param>
    public string? FindLoss(IEnumerable<CommitToken> stored)
    {
        var now = stored.ToDictionary(static token => (token.Node, token.Lane), static token => token.Commits);
        return _seen.Where(seen => now.GetValueOrDefault(seen.Key) < seen.Value)
            .Select(seen => Describe(new(seen.Key.Node, seen.Key.Lane, seen.Value), now.GetValueOrDefault(seen.Key)))
            .FirstOrDefault();
    }

    public static string Describe(CommitToken made, long stored) => string.Create(
        CultureInfo.InvariantCulture,
        $"The database has lost commits: commit connection {made.Lane} of node {made.Node} made {made.Commits}, but "
            + $"the database has {stored}. A lagging standby was promoted, or a backup was restored. "
            + $"{StoreHistory.Remedy}");
}
