using MailCluster.Actors.Cluster;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Testing;
using MailCluster.Testing.Cluster;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Actors.Tests.Cluster;

/// <summary>A node that replies, after a delay, with the number of requests it has handled.</summary>
internal sealed class AskingNode
{
    public AskingNode(SimulatedNetwork network, SeededScheduler scheduler, NodePeer self, RelayOptions? options = null)
    {
        Homes = new ScriptedHomes(self);
        var meters = new QuietMeters();
        var system = SimulatedActors.Start(scheduler.Post, scheduler.Time, NullLoggerFactory.Instance, meters);
        Transport = new SimulatedTransport(network, self, Homes, system, meters, NullLoggerFactory.Instance, options);
        Relay.Handle<MailboxProtocol.Show>((envelope, _) =>
        {
            if (Homes.Find(envelope.To.Shard).Kind != HomeKind.Here)
            {
                envelope.ReplyTo.Refuse(AskFailure.NotHere);
            }
            else
            {
                var totals = new MailboxProtocol.Totals(new(++Handled, 0));
                scheduler.PostAfter(AnswerTime, () => envelope.ReplyTo.Answer(totals));
            }
        });
    }

    public ScriptedHomes Homes { get; }

    public SimulatedTransport Transport { get; }

    public SimulatedLinks Links => Transport.Links;

    public EntityRelay Relay => Transport.Relay;

    public TimeSpan AnswerTime { get; set; }

    /// <summary>The number of requests that this node handled as the owner, including its own.</summary>
    public int Handled { get; private set; }

    public async Task<long> AskAsync(MailboxId mailbox, TimeSpan deadline, bool isRepeatable = true) =>
        (await Relay.AskAsync<MailboxProtocol.Totals>(
            EntityAddress.Of(ShardId.Of(mailbox)), new MailboxProtocol.Show(), deadline, isRepeatable))
        .Maildrop!.Messages;
}
