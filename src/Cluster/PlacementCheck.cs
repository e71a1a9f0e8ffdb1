using System.Collections.Immutable;
using Akka.Actor;

namespace MailCluster.Cluster;

/// <summary>The node that owns a shard group according to the table of shards.</summary>
internal sealed record GroupOwner(Address Node, long Epoch);

/// <summary>
/// Compares Akka's placement with the table of shards. Akka's coordinator writes its state to a majority of the nodes,
/// so its successor can miss the last moves if a majority leaves at once. It would place those groups again, on nodes
/// that wait forever for the owners to release them.
/// </summary>
/// <param name="patience">How long a difference may last before it counts. Every move causes a short one.</param>
/// <param name="found">Called with each misplaced group and its owner.</param>
internal sealed class PlacementCheck(TimeSpan patience, TimeProvider time, Action<string, Address> found)
{
    private volatile Read _latest = new(ImmutableDictionary<string, GroupOwner>.Empty, 0);
    private Read? _compared;
    private Dictionary<(string Shard, GroupOwner Owner), long> _misplacedSince = [];

    /// <summary>Call it after each read of the table.</summary>
    /// <param name="owners">The groups that have an owner, by Akka's shard id.</param>
    public void WasRead(IReadOnlyDictionary<string, GroupOwner> owners) => _latest = new(owners, time.GetTimestamp());

    public Address? OwnerOf(string shard) => _latest.Owners.GetValueOrDefault(shard)?.Node;

    /// <summary>Returns the groups that Akka has placed nowhere, although their owner has a region.</summary>
    /// <param name="placed">The groups that Akka has placed on each node.</param>
    public IEnumerable<string> FindForgotten(IReadOnlyList<(Address Node, IImmutableList<string> Shards)> placed) =>
        _latest.Owners.ExceptBy(placed.SelectMany(static region => region.Shards), static group => group.Key)
            .Where(group => placed.Any(region => region.Node == group.Value.Node)).Select(static group => group.Key);

    /// <summary>
    /// Returns the groups that Akka has placed on one node while another has kept them. Only a new read of the table
    /// counts, so nothing is returned while the database is unavailable. Call it from one thread at a time.
    /// </summary>
    /// <param name="placed">The groups that Akka has placed on each node.</param>
    public IImmutableSet<string> FindMisplaced(IEnumerable<(Address Node, IImmutableList<string> Shards)> placed)
    {
        var read = _latest;
        if (ReferenceEquals(read, _compared))
        {
            return ImmutableHashSet<string>.Empty;
        }

        var regions = placed.ToList();
        var misplaced = ImmutableHashSet<string>.Empty;
        Dictionary<(string, GroupOwner), long> suspects = [];
        foreach (var (node, shards) in regions)
        {
            foreach (var shard in shards)
            {
                // An owner without a region has left or is dead, and loses the group with its lease.
                if (!read.Owners.TryGetValue(shard, out var owner) || owner.Node == node
                    || !regions.Exists(region => region.Node == owner.Node))
                {
                    continue;
                }

                var since = _misplacedSince.GetValueOrDefault((shard, owner), read.Timestamp);
                if (time.GetElapsedTime(since, read.Timestamp) < patience)
                {
                    suspects[(shard, owner)] = since;
                }
                else
                {
                    misplaced = misplaced.Add(shard);
                    found(shard, owner.Node);
                }
            }
        }

        (_compared, _misplacedSince) = (read, suspects);
        return misplaced;
    }

    private sealed record Read(IReadOnlyDictionary<string, GroupOwner> Owners, long Timestamp);
}
