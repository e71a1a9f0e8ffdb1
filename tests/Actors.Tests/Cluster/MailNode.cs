using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Tests.Delivery;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using MailCluster.Testing;
using MailCluster.Testing.Cluster;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Actors.Tests.Cluster;

/// <summary>One incarnation of a node: its actors on the shared database, and its view of shard ownership.</summary>
internal sealed class MailNode
{
    private readonly SimulatedMailDatabase _database;
    private readonly TaskCompletionSource _died = new();

    public MailNode(MailClusterRun run, NodePeer self, MaildropLinkOptions? options)
    {
        _database = run.Database;
        Self = self;
        Homes = new ScriptedHomes(self);
        Lane = run.Database.NewLane(self);
        var meters = new QuietMeters();
        var log = NullLoggerFactory.Instance;
        var system = SimulatedActors.Start(run.Scheduler.Post, run.Scheduler.Time, log, meters);
        var transport = new SimulatedTransport(run.Network, self, Homes, system, meters, log)
        {
            Alter = message => LosesMessages ? null : message,
        };
        Links = transport.Links;
        Region = new MailboxRegion(
            transport.Entities, run.Database, Lane, new MailboxOptions(), new MailboxMetrics(meters), log,
            homes: Homes);
        Maildrops = new Maildrops(
            Region, options ?? new MaildropLinkOptions(), new MaildropMetrics(meters));
        var delivery =
            SimulatedDelivery.Start(Region, run.Database, run.Database.Spool, meters, log, run.DeliveryOptions);
        var spool = delivery.GetRequiredService<Spool>();
        Acceptor = delivery.GetRequiredService<MessageAcceptor>();
        Importer = new MessageImporter(
            Region, run.Database, new DeliveryOptions(), run.Scheduler.Time, new DeliveryMetrics(meters));
        Residents = new ShardResidents(new MailResidents(Region, spool));
    }

    public NodePeer Self { get; }

    /// <summary>While it is set, all that the node sends is lost, although its links stay up.</summary>
    public bool LosesMessages { get; set; }

    public Task Died => _died.Task;

    public ScriptedHomes Homes { get; }

    public SimulatedLinks Links { get; }

    public SimulatedLane Lane { get; }

    public MailboxRegion Region { get; }

    public Maildrops Maildrops { get; }

    public MessageAcceptor Acceptor { get; }

    public MessageImporter Importer { get; }

    public IShardResidents Residents { get; }

    public void Die() => _died.SetResult();

    public Task<MaildropSnapshot?> OpenAsync(MailboxId mailbox) =>
        Maildrops.OpenAsync(mailbox, CancellationToken.None).AsTask();

    public Task<bool> DeleteAsync(MailboxId mailbox, params ImmutableArray<MessageNumber> numbers) =>
        Maildrops.DeleteAsync(mailbox, numbers, CancellationToken.None).AsTask();

    public Task<AcceptVerdict> DeliverAsync(params ReadOnlySpan<MailboxId> mailboxes) =>
        DeliverAsync(_database.NextId(), mailboxes);

    public Task<AcceptVerdict> DeliverAsync(BodyId body, params ReadOnlySpan<MailboxId> mailboxes)
    {
        var message = new AcceptedMessage(body, new byte[100], 100, 0, 103, Envelopes.To(mailboxes));
        return Acceptor.AcceptAsync(message, TimeSpan.FromSeconds(30), CancellationToken.None).AsTask();
    }
}
