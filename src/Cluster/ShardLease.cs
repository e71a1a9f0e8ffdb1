using System.Globalization;
using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Coordination;
using MailCluster.Actors.Cluster;
using MailCluster.Shared.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// What akka.cluster.sharding.use-lease asks for each Akka shard: taken before its entity starts, given back when the
/// shard has stopped. One object per shard and system, for all its starts there.
/// </summary>
/// <remarks>Made by Akka by its type name with exactly these two.</remarks>
public sealed class ShardLease(LeaseSettings settings, ActorSystem system) : Lease(settings)
{
    private readonly ShardClaims _claims = ClusterSetup.Of(system).Claims;

    // "mailcluster-shard-mail-17"
    private readonly ShardGroup _group = new(int.Parse(
        settings.LeaseName.AsSpan(settings.LeaseName.LastIndexOf('-') + 1), CultureInfo.InvariantCulture));
    private volatile Wish _wish = new();

    public override Task<bool> Acquire() => Acquire(static _ => { });

    public override async Task<bool> Acquire(Action<Exception>? leaseLostCallback)
    {
        var wish = _wish = new();
        if (!await _claims.TakeAsync(_group, leaseLostCallback, () => !wish.IsOver).ConfigureAwait(false))
        {
            return false;
        }

        // Its entity is wanted at once, and nobody else would ask for it.
        ClusterSharding.Get(system).ShardRegion(ShardRegions.Name).Tell(ShardRegions.Start(_group));
        return true;
    }

    /// <remarks>The shard blocks a thread until this has ended: so it is said to be done at once.</remarks>
    public override Task<bool> Release()
    {
        _wish.IsOver = true;
        End();
        return Task.FromResult(true);
    }

    public override bool CheckLease() => _claims.Find(_group) is not null;

    /// <summary>The request for the lease by one start of the shard.</summary>
    private sealed class Wish
    {
        private volatile bool _isOver;

        public bool IsOver
        {
            get => _isOver;
            set => _isOver = value;
        }
    }

    private void End()
    {
        if (_claims.Find(_group) is { } tenure)
        {
            _ = _claims.EndAsync(tenure);
        }
    }
}
