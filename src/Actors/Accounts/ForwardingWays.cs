using MailCluster.Shared;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Accounts;

/// <summary>Records for each target of a message the held forwarder for which its copy must wait.</summary>
internal static class ForwardingWays
{
    public static void Add(Dictionary<CopyTarget, MailboxId> ways, CopyTarget target, MailboxId heldForwarder)
    {
        if (!ways.TryAdd(target, heldForwarder))
        {
            ways[target] = Merge(ways, ways[target], heldForwarder);
        }
    }

    /// <summary>
    /// Returns the forwarder for which a target with two ways waits. A way with no hold wins. Otherwise it is the last
    /// forwarder on both ways, or else that of the first way. So no copies wait for each other.
    /// </summary>
    public static MailboxId Merge(Dictionary<CopyTarget, MailboxId> ways, MailboxId first, MailboxId second)
    {
        if (first == default || second == default)
        {
            return default;
        }

        return WayBack(ways, first).Intersect(WayBack(ways, second)).FirstOrDefault(first);
    }

    /// <summary>Lists a forwarder, the one for which it waits, and so on.</summary>
    private static IEnumerable<MailboxId> WayBack(Dictionary<CopyTarget, MailboxId> ways, MailboxId last)
    {
        for (var forwarder = last; forwarder != default; forwarder = ways.GetValueOrDefault(new(forwarder)))
        {
            yield return forwarder;
        }
    }
}
