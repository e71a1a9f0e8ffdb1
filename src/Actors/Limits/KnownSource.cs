using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Limits;

/// <summary>
/// The connection permits that other nodes hold for one client address or user, as known to the shard's owner.
/// </summary>
internal sealed class KnownSource
{
    private readonly Dictionary<Permit, KnownPermit> _permits = [];
    private BindingTally _tally;

    public int Count => _permits.Count;

    public int Of(string binding) => _tally.Of(binding);

    public KnownPermit? Find(Permit permit) => _permits.TryGetValue(permit, out var known) ? known : null;

    /// <summary>Adds or replaces a connection permit. Returns the change of the count: 1 or 0.</summary>
    public int Put(Permit permit, KnownPermit known)
    {
        var change = 1 - Remove(permit);
        _permits[permit] = known;
        _tally.Add(known.Binding, 1);
        return change;
    }

    /// <summary>Removes a connection permit. Returns the number removed: 0 or 1.</summary>
    public int Remove(Permit permit)
    {
        if (!_permits.Remove(permit, out var known))
        {
            return 0;
        }

        _tally.Add(known.Binding, -1);
        return 1;
    }

    /// <summary>
    /// Removes a node's connection permits that were last reported before the given round. Returns their number.
    /// </summary>
    public int RemoveBefore(NodePeer holder, long round)
    {
        List<Permit>? gone = null;
        foreach (var (permit, known) in _permits)
        {
            if (permit.Holder == holder && known.Round < round)
            {
                (gone ??= []).Add(permit);
            }
        }

        gone?.ForEach(permit => Remove(permit));
        return gone?.Count ?? 0;
    }

    public int CountOf(NodePeer holder) => _permits.Keys.Count(permit => permit.Holder == holder);

    public IEnumerable<(Permit Permit, KnownPermit Known)> All => _permits.Select(one => (one.Key, one.Value));
}

/// <param name="Binding">The listener that the connection permit counts against.</param>
/// <param name="Round">The shard's report round in which the connection permit was last confirmed.</param>
/// <param name="IsGranted">
/// False if the holder was still waiting for another node's reply. The connection permit counts, but was not granted
/// here.
/// </param>
internal readonly record struct KnownPermit(string Binding, long Round, bool IsGranted);
