using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// A request or notification from another node, with the means to reply. Its handler runs on the link's thread and must
/// return quickly, but may reply later.
/// </summary>
[Obsolete(Superseded.ByClusterSharding)]
public readonly struct RemoteAsk
{
    private readonly ShardAsks _asks;

    internal RemoteAsk(ShardAsks asks, NodePeer from, Envelope envelope)
    {
        _asks = asks;
        From = from;
        Envelope = envelope;
    }

    public NodePeer From { get; }

    public Envelope Envelope { get; }

    /// <summary>How long the asking node waits for the answer.</summary>
    public TimeSpan Patience => TimeSpan.FromMilliseconds(Envelope.PatienceMilliseconds);

    /// <summary>
    /// Sends the reply. Returns false if the message was a notification, which expects none, or if the reply cannot be
    /// sent now; the requester then waits until its timeout.
    /// </summary>
    public bool Answer(Envelope answer)
    {
        if (Envelope.Ask == 0)
        {
            return false;
        }

        answer.Ask = Envelope.Ask;
        answer.IsAnswer = true;
        return _asks.Tell(From, answer);
    }

    public void Fail(AskFailure why) => Answer(why == AskFailure.NotHere
        ? new Envelope { NotHere = new NotHere() }
        : new Envelope { Failure = EntityWire.FailureOf(why) });
}
