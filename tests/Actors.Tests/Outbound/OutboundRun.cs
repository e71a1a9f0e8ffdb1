using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp;
using MailCluster.Testing;
using MailCluster.Testing.Cluster;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Actors.Tests.Outbound;

/// <summary>
/// One node that delivers to remote servers, on a simulated store in virtual time with one seed. Alice has a local
/// mailbox.
/// </summary>
internal sealed class OutboundRun : IDisposable
{
    public const string Alice = "alice@example.test";

    private static readonly byte[] ShortText = Encoding.ASCII.GetBytes(
        $"Return-Path: <{Alice}>\r\nSubject: hello\r\nMessage-ID: <1@example.test>\r\n\r\nhello\r\n");

    /// <summary>Long intervals, because a run covers days of virtual time.</summary>
    private static readonly SpoolOptions QuietSpool = new()
    {
        MinBackoff = TimeSpan.FromMinutes(1), SweepInterval = TimeSpan.FromMinutes(10),
    };

    private readonly QuietMeters _meters = new();
    private readonly OutboundOptions _options;
    private readonly ListedDirectory _directory = new();
    private Akka.Actor.ActorSystem? _system;

    public OutboundRun(
        ulong seed = 1, OutboundOptions? options = null, ITraceStore? trace = null, IShardHomes? owners = null)
    {
        Owners = owners ?? LoneHomes.Instance;
        _options = options ?? new OutboundOptions { IsOn = true };
        Scheduler = new SeededScheduler(seed);
        Trace = trace is null ? null : new MailTrace(
            trace, new MailTraceOptions(), Scheduler.Time, new TraceMetrics(_meters), NullLoggerFactory.Instance);
        Store = new SimulatedMailDatabase(Scheduler);
        Hosts = new RemoteHosts(Scheduler);
        _directory.AddDomain("example.test");
        var alice = _directory.Put("alice", "example.test");
        Store.Add(alice.Id.Mailbox);
        User = new SaslIdentity(alice.Id, alice.Tenant, Alice);
        Start();
    }

    public SeededScheduler Scheduler { get; }

    public SimulatedMailDatabase Store { get; }

    public RemoteHosts Hosts { get; }

    public MailTrace? Trace { get; }

    public SaslIdentity User { get; }

    public ListedDirectory Directory => _directory;

    public RecipientRoutes Routes { get; private set; }

    public MessageAcceptor Acceptor { get; private set; }

    public OutboundMail Queue { get; private set; }

    public OutboundTells Tells { get; private set; }

    public QuietMeters Meters => _meters;

    public bool IsTrial { get; set; }

    /// <summary>The shard ownership that the next process sees.</summary>
    public IShardHomes Owners { get; set; }

    /// <summary>The NOTIFY= parameter for the recipients of later messages.</summary>
    public NotifyOn Notify { get; set; }

    /// <summary>The traits of later messages.</summary>
    public MessageTraits Traits { get; set; }

    /// <summary>The number of upcoming body reads for a bounce that fail.</summary>
    public int BodyReadsToFail { get; set; }

    /// <summary>Whether those reads fail because the body does not exist.</summary>
    public bool AreBodiesLost { get; set; }

    /// <summary>The text of all messages.</summary>
    public byte[] Text { get; set; } = ShortText;

    /// <summary>If set, bodies are sealed, and a read beyond this many bytes fails in this way.</summary>
    public (int Readable, ObjectFault Fault)? SealedFailure { get; set; }

    /// <summary>Starts a new process on the same store. The previous process writes nothing more.</summary>
    [MemberNotNull(nameof(Acceptor), nameof(Queue), nameof(Routes), nameof(Tells))]
    public void Start()
    {
        SimulatedActors.Kill(_system);
        Hosts.ProcessDied();
        StartAnother();
    }

    /// <summary>Starts a new process on the same store, while the previous one finishes its work in progress.</summary>
    [MemberNotNull(nameof(Acceptor), nameof(Queue), nameof(Routes), nameof(Tells))]
    public void StartAnother()
    {
        var system = SimulatedActors.Start(Scheduler.Post, Scheduler.Time, NullLoggerFactory.Instance, _meters);
        _system = system;
        var committer = Store.NewCommitter();
        var shards = new ShardActors(system);
        var limits = new SourceLimits(
            shards, new SourceLimitOptions(), new LimitsMetrics(_meters), NullLoggerFactory.Instance);
        var region = new MailboxRegion(
            shards, Store, committer, new MailboxOptions(), new MailboxMetrics(_meters),
            NullLoggerFactory.Instance);
        var delivery = SimulatedDelivery.Start(
            region, new Bodies(Store, this), Store.Spool, _meters, NullLoggerFactory.Instance, QuietSpool, _options,
            Trace, new SimulatedSettings(Scheduler.Time) { Directory = _directory });
        Routes = delivery.GetRequiredService<RecipientRoutes>();
        Tells = delivery.GetRequiredService<OutboundTells>();
        Acceptor = delivery.GetRequiredService<MessageAcceptor>();
        Queue = new OutboundMail(
            system, () => Hosts, Store.Spool, committer, delivery.GetRequiredService<SenderReports>(),
            delivery.GetRequiredService<ForwardedSenders>(), delivery.GetRequiredService<Spool>(), Owners,
            Tells, _options, delivery.GetRequiredService<OutboundMetrics>(), NullLoggerFactory.Instance, Trace, limits,
            standings: null, trial: new(false, () => IsTrial));
    }

    /// <summary>Submits a message from Alice, as a mail client would.</summary>
    public Task<AcceptVerdict> SendAsync(params string[] addresses) =>
        SendAsync(new SmtpPath("alice", "example.test"), User, addresses);

    /// <param name="user">The authenticated user, or null for an unauthenticated client at the gateway.</param>
    public async Task<AcceptVerdict> SendAsync(SmtpPath from, SaslIdentity? user, params string[] addresses)
    {
        var recipients = new List<SmtpRecipient>();
        foreach (var address in addresses)
        {
            var path = new SmtpPath(address[..address.IndexOf('@')], address[(address.IndexOf('@') + 1)..]);
            var verdict = await Routes.ResolveAsync(path, from, new SendingParty(user, false), CancellationToken.None);
            var local = (RecipientVerdict.Local)verdict;
            recipients.Add(new SmtpRecipient(path, local.Mailboxes) { Elsewhere = local.Elsewhere, Notify = Notify });
        }

        var transaction = new SmtpTransaction(
            "client.example.test", "ESMTPSA", from, SmtpBodyKind.SevenBit, SmtpUtf8: false, user, [.. recipients],
            1_000_000);
        return await Acceptor.AcceptAsync(
            new AcceptedMessage(Store.NextId(), Text, Text.Length, 0, (uint)Text.Length, transaction, Traits),
            TimeSpan.Zero, CancellationToken.None);
    }

    /// <summary>Returns the text of each DSN in the store.</summary>
    public ImmutableArray<string> Reports() =>
    [
        .. Store.Ended.SelectMany(unit => unit.Operations).OfType<StoreOperation.InsertBody>()
            .Select(body => Encoding.UTF8.GetString(body.Head.Span))
            .Where(text => text.Contains("Content-Type: multipart/report", StringComparison.Ordinal)),
    ];

    public void Dispose() => _meters.Dispose();

    /// <summary>Supplies message bodies, because the simulated store does not keep their bytes.</summary>
    private sealed class Bodies(IBodyStore store, OutboundRun run) : IBodyStore, ISealedBodies
    {
        public bool IsInUse => run.SealedFailure is not null;

        public ILocalStaging? Staging => null;

        public BodyId NextId() => store.NextId();

        public ValueTask<int> ReadAsync(
            BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken)
        {
            if (run.BodyReadsToFail > 0)
            {
                run.BodyReadsToFail--;
                throw new StoreUnavailableException("The body cannot be read.");
            }

            if (run.SealedFailure is var (readable, fault) && offset + destination.Length > readable)
            {
                var state = fault == ObjectFault.Unavailable ? default : FaultState.Lost;
                var failure = new ObjectStoreException(fault, "") { State = state };
                throw new StoreUnavailableException("The body cannot be read.", failure);
            }

            var part = run.Text.AsMemory((int)offset, Math.Min(destination.Length, run.Text.Length - (int)offset));
            part.CopyTo(destination);
            return ValueTask.FromResult(part.Length);
        }

        public ValueTask ReadStagedAsync(
            BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public ValueTask<bool> ExistsAsync(BodyId body, CancellationToken cancellationToken) =>
            new(!run.AreBodiesLost);

        public ValueTask<int> ReadMessageAsync(
            MailboxId mailbox, MessageNumber number, BodyId body, Memory<byte> destination,
            CancellationToken cancellationToken) => throw new NotSupportedException();
    }
}
