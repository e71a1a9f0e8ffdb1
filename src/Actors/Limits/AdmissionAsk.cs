using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Shards;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Limits;

/// <summary>A request for a connection permit. It is safe to retry: the permit is granted only once.</summary>
internal readonly struct AdmissionAsk(
    ShardActors shards, HeldPermits held, LimitPeers? peers, HomeKey home, string binding,
    Permit permit, int limit) : IShardAsk<Admission>
{
    public HomeKey Home => home;

    public string Binding => binding;

    public Permit Permit => permit;

    public int Limit => limit;

    public ShardId Shard => home.Shard;

    public bool IsRepeatable => true;

    public ValueTask<Admission> AskHere(TimeSpan patience) => shards.AskAsync<Admission>(
        Shard, new SourceProtocol.Admit(home, binding, permit, limit), patience);

    /// <summary>
    /// Requests the connection permit from another node. While the request is pending, the permit appears in this
    /// node's reports, so that a new shard owner counts it: the old owner may have granted it.
    /// </summary>
    public async ValueTask<Admission> AskThere(ShardAsks asks, NodePeer at, TimeSpan patience)
    {
        var question = new Envelope
        {
            Shard = ShardAsks.NumberOf(Shard),
            AdmitConnection = new AdmitConnection
            {
                Subject = home.ToWire(),
                Binding = binding,
                Connection = permit.Connection,
                Limit = limit,
            },
        };
        held.Ask(home, binding, permit.Connection, at);
        Admission verdict;
        try
        {
            verdict = LimitsWire.AdmissionOf(await asks.AskAsync(at, question, patience));
        }
        catch (AskFailedException failure) when (failure.Why == AskFailure.NotHere)
        {
            held.Remove(home, permit.Connection);
            throw;
        }

        if (verdict is Admission.Admitted or Admission.AdmittedOwing)
        {
            if (held.TryConfirm(home, binding, permit.Connection, limit))
            {
                return verdict;
            }

            peers!.GiveBack(home, permit.Connection);
            return Admission.TooMany;
        }

        var now = asks.Homes.Find(Shard);
        if (now.Kind == HomeKind.There && now.Peer == at)
        {
            held.Remove(home, permit.Connection);
        }
        else
        {
            // The shard has moved, and its new owner may know of this pending connection permit from a report.
            peers!.GiveBack(home, permit.Connection);
        }

        return verdict;
    }
}
