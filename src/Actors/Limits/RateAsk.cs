using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Shards;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Limits;

/// <summary>A request to count one message against a rate limit. It is not retried, as it would count twice.</summary>
internal readonly struct RateAsk(
    ShardActors shards, HomeKey home, string binding, int perMinute) : IShardAsk<RateVerdict>
{
    public HomeKey Home => home;

    public ShardId Shard => home.Shard;

    public bool IsRepeatable => false;

    public ValueTask<RateVerdict> AskHere(TimeSpan patience) =>
        shards.AskAsync<RateVerdict>(Shard, new SourceProtocol.Take(home, binding, perMinute), patience);

    public async ValueTask<RateVerdict> AskThere(ShardAsks asks, NodePeer at, TimeSpan patience)
    {
        var question = new Envelope
        {
            Shard = ShardAsks.NumberOf(Shard),
            TakeMessage = new TakeMessage { Subject = home.ToWire(), Binding = binding, PerMinute = perMinute },
        };
        return LimitsWire.RateOf(await asks.AskAsync(at, question, patience));
    }
}
