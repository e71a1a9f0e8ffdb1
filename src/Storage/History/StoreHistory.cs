using System.Collections.Immutable;
using System.Globalization;

namespace MailCluster.Storage.History;

/// <summary>The store's restore history and the commit position of one node, used to detect a rollback.</summary>
/// <param name="Place">The location of the store, for messages.</param>
/// <param name="Identities">The history ids, oldest first. The last one is current. Never empty.</param>
/// <param name="NodeId">Null if the store has no node of this name.</param>
/// <param name="Position">The commit position of that node, or 0 if it has none.</param>
internal sealed record StoreHistory(string Place, ImmutableArray<string> Identities, int? NodeId, long Position)
{
    public const string Remedy =
        "If this is intended, stop every node and run \"mailcluster store accept-restore\" with this node's "
        + "configuration. It gives every folder a new UIDVALIDITY and ensures that no POP3 unique-id is reused. "
        + "Otherwise, put the correct database back.";

    public const string CurrentQuery = "SELECT id FROM history ORDER BY number DESC LIMIT 1";

    public string Current => Identities[^1];

    /// <summary>
    /// Returns an error message if the store lacks commits that the node has recorded, otherwise null. A position that
    /// was recorded before an accepted restore is ignored.
    /// </summary>
    public string? RefusalOf(StorePosition? remembered, string node, string directory)
    {
        if (remembered is null)
        {
            return null;
        }

        if (!Identities.Contains(remembered.History))
        {
            return $"The store {Place} is not the one that the data directory {directory} was last used with. Either "
                + "it is a different database, or it was restored from a backup older than the last accepted "
                + $"restore. {Remedy}";
        }

        var isOfNow = remembered.History == Current && remembered.Node == node;
        return !isOfNow || (NodeId == remembered.NodeId && Position >= remembered.Position)
            ? null
            : string.Create(
                CultureInfo.InvariantCulture,
                $"The store {Place} has lost commits: the data directory {directory} recorded commit "
                    + $"{remembered.Position} at {remembered.At:yyyy-MM-dd HH:mm:ss}Z, but the store is at commit "
                    + $"{Position}. It was restored from an older backup, or a lagging standby was promoted. {Remedy}");
    }
}
