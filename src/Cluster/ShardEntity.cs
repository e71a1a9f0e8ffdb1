using Akka.Actor;
using MailCluster.Actors.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// The home of eight shards: what lives in them begins when it starts and has finished, and its last commit is in,
/// before it stops.
/// </summary>
internal sealed class ShardEntity : ReceiveActor
{
    private readonly ShardClaims _claims;
    private readonly ShardHomes _homes;
    private readonly ShardTenure? _tenure;

    public ShardEntity(ShardClaims claims, ShardHomes homes, ShardTenure? tenure)
    {
        (_claims, _homes, _tenure) = (claims, homes, tenure);
        Receive<GiveUp>(_ => EndAsync().PipeTo(Self, success: static () => Ended.Instance));
        Receive<Ended>(_ => Context.Stop(Self));
    }

    public static Props Props(ShardClaims claims, ShardHomes homes, string entity) =>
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

    /// <summary>Also when it is stopped without having been asked: with its shard or the whole system.</summary>
    protected override void PostStop() => _ = EndAsync();

    private Task EndAsync() => _tenure is null ? Task.CompletedTask : _claims.EndAsync(_tenure);

    /// <summary>What Akka tells an entity whose shard goes to another node.</summary>
    public sealed class GiveUp
    {
        public static readonly GiveUp Instance = new();
    }

    private sealed class Ended
    {
        public static readonly Ended Instance = new();
    }
}
