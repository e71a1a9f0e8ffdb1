using System.Collections.Immutable;
using MailCluster.Actors.Shards;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Limits;

/// <summary>What one source entity holds: the permits of all nodes, and a rate window per listener.</summary>
/// <param name="reports">Null on a single node.</param>
internal sealed class SourceState(PermitReports? reports)
{
    private Dictionary<Permit, PermitState>? _permits;
    private BindingTally _tally;
    private BindingCounts[] _windows = [];

    public int PermitCount => _permits?.Count ?? 0;

    public bool HasWindows => _windows.Length > 0;

    /// <summary>True while the source counts against <see cref="SourceLimitOptions.HomesMax"/>.</summary>
    public bool IsCounted { get; set; }

    /// <summary>True once the entity has asked its shard to stop it.</summary>
    public bool IsPassivating { get; set; }

    /// <summary>The reports under whose epoch the permits were counted.</summary>
    public ShardReports? Shard { get; set; }

    /// <summary>The <see cref="ShardReports.Generation"/> that the permits include.</summary>
    public int Generation { get; set; }

    /// <summary>Requests and releases that wait, in order, until the shard has all nodes' reports.</summary>
    public List<EntityEnvelope>? Waiting { get; set; }

    /// <summary>The nodes that have cached a refusal and must be told when a permit is free.</summary>
    public ImmutableArray<NodePeer> Refused { get; set; } = [];

    public int CountOf(string binding) => _tally.Of(binding);

    public PermitState? Find(Permit permit) =>
        _permits is not null && _permits.TryGetValue(permit, out var state) ? state : null;

    public void Put(Permit permit, PermitState state)
    {
        Remove(permit);
        (_permits ??= []).Add(permit, state);
        _tally.Add(state.Binding, 1);
        reports?.Count(permit.Holder, 1);
    }

    public bool Remove(Permit permit)
    {
        if (_permits is null || !_permits.Remove(permit, out var state))
        {
            return false;
        }

        _tally.Add(state.Binding, -1);
        reports?.Count(permit.Holder, -1);
        return true;
    }

    /// <summary>Returns true if any permit was removed.</summary>
    public bool RemoveAll(Func<Permit, PermitState, bool> isGone)
    {
        if (_permits is not { Count: > 0 and var before })
        {
            return false;
        }

        // Removing entries is allowed while a dictionary is enumerated.
        foreach (var (permit, state) in _permits)
        {
            _ = isGone(permit, state) && Remove(permit);
        }

        return _permits.Count < before;
    }

    public BindingCounts WindowOf(string binding)
    {
        foreach (var window in _windows)
        {
            if (window.Binding == binding)
            {
                return window;
            }
        }

        _windows = [.. _windows, new BindingCounts(binding)];
        return _windows[^1];
    }

    public void DropExpiredWindows(uint second) =>
        _windows = Array.FindAll(_windows, window => window.HasMessagesAt(second));

    public void DropWindows() => _windows = [];
}
