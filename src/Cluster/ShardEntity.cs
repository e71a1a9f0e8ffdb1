using Akka.Actor;
using MailCluster.Actors.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// The Akka entity for a group of eight shards. The node starts serving them when it starts. In a handover it stops
/// only after their work has finished and their last commit is done.
/// </summary>
internal sealed class ShardEntity : ReceiveActor
{
    private readonly ShardClaims _claims;
    private readonly ShardOwners _homes;
    private readonly ShardTenure? _tenure;

    public ShardEntity(ShardClaims claims, ShardOwners homes, ShardTenure? tenure)
    {
        (_claims, _homes, _tenure) = (claims, homes, tenure);
        Receive<GiveUp>(_ => EndAsync().PipeTo(Self, success: static () => Ended.Instance));
        Receive<Ended>(_ => Context.Stop(Self));
    }

    public static Props Props(ShardClaims claims, ShardOwners homes, string entity) =>
        Akka.Actor.Props.Create(() => new ShardEntity(claims, homes, claims.Find(ShardRegions.GroupOf(entity))));

    protected override void PreStart()
    {
        if (_tenure is null)
        {
            Context.Stop(Self);
            return;
        }

        _homes.Open(_tenure);
    }

    /// <summary>Releases the shards even without a GiveUp, as when the Akka shard or the actor system stops.</summary>
    protected override void PostStop() => _ = EndAsync();

    private Task EndAsync() => _tenure is null ? Task.CompletedTask : _claims.EndAsync(_tenure);

    /// <summary>The handoff message that Akka sends when the shard group moves to another node.</summary>
    public sealed class GiveUp
    {
        public static readonly GiveUp Instance = new();
    }

    private sealed class Ended
    {
        public static readonly Ended Instance = new();
    }
}
