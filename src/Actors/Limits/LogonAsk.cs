using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Shards;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Limits;

/// <summary>A request to check a login attempt against earlier failures.</summary>
/// <param name="from">The client address if the key is a login name; null if the key is the address itself.</param>
internal readonly struct LogonAsk(ShardActors shards, HomeKey home, SourceKey? from)
    : IShardAsk<LogonVerdict>
{
    public ShardId Shard => home.Shard;

    public bool IsRepeatable => true;

    public ValueTask<LogonVerdict> AskHere(TimeSpan patience) =>
        shards.AskAsync<LogonVerdict>(Shard, new SourceProtocol.JudgeLogon(home, from), patience);

    public async ValueTask<LogonVerdict> AskThere(ShardAsks asks, NodePeer at, TimeSpan patience)
    {
        var question = new Envelope
        {
            Shard = ShardAsks.NumberOf(Shard),
            JudgeLogon = new JudgeLogon
            {
                Subject = home.ToWire(),
                Source = from is { } source ? HomeKey.Of(source).ToWire() : null,
            },
        };
        return LimitsWire.LogonOf(await asks.AskAsync(at, question, patience));
    }
}
