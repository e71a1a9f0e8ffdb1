using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.Delivery;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using MailCluster.Testing;
using MailCluster.Testing.Cluster;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Actors.Tests.Mailboxes;

/// <summary>Runs mailbox actors on a simulated store, in virtual time with one seed.</summary>
internal sealed class MailboxRun : IDisposable
{
    public static readonly MailboxId Alice = new(1);
    public static readonly MailboxId Bob = new(2);
    public static readonly MailboxId Carol = new(3);

    public static readonly MailboxId[] All = [Alice, Bob, Carol];

    private readonly QuietMeters _meters = new();
    private Akka.Actor.ActorSystem? _system;
    private readonly MailboxOptions _options;
    private readonly SpoolOptions _spoolOptions;

    public MailboxRun(ulong seed = 1, MailboxOptions? options = null, SpoolOptions? spoolOptions = null,
        ITraceStore? trace = null)
    {
        _options = options ?? new MailboxOptions();
        _spoolOptions = spoolOptions ?? new SpoolOptions();
        Scheduler = new SeededScheduler(seed);
        Store = new SimulatedMailDatabase(Scheduler);
        Store.Add(Alice);
        Store.Add(Bob);
        Store.Add(Carol);
        Quotas = new SimulatedQuotas(Store);
        Trace = trace is null ? null : new MailTrace(
            trace, new MailTraceOptions(), Scheduler.Time, new TraceMetrics(_meters), NullLoggerFactory.Instance);
        Start();
    }

    public SeededScheduler Scheduler { get; }

    public SimulatedMailDatabase Store { get; }

    public SimulatedQuotas Quotas { get; }

    /// <summary>Null if tracing is off.</summary>
    public MailTrace? Trace { get; }

    public uint MessageOctets { get; set; } = 100;

    public MailboxRegion Region { get; private set; }

    public Maildrops Maildrops { get; private set; }

    public MessageAcceptor Acceptor { get; private set; }

    public Spool Spool { get; private set; }

    public MessageImporter Importer { get; private set; }

    public BodyId LastBody { get; private set; }

    /// <summary>Starts a new process on the same store. The previous process writes nothing more.</summary>
    [MemberNotNull(nameof(Region), nameof(Maildrops), nameof(Spool), nameof(Acceptor), nameof(Importer))]
    public void Start()
    {
        SimulatedActors.Kill(_system);
        var system = SimulatedActors.Start(Scheduler.Post, Scheduler.Time, NullLoggerFactory.Instance, _meters);
        _system = system;
        Region = new MailboxRegion(
            new ShardActors(system),
            Store,
            Store.NewCommitter(),
            _options,
            new MailboxMetrics(_meters),
            NullLoggerFactory.Instance,
            new QuotaNotices(
                new MailboxQuotas(Quotas, new QuotaPolicy(), Scheduler.Time, new QuotaMetrics(_meters)),
                Store,
                new QuotaMetrics(_meters)));
        Maildrops = new Maildrops(Region);
        var delivery = SimulatedDelivery.Start(
            Region, Store, Store.Spool, _meters, NullLoggerFactory.Instance, _spoolOptions, Trace);
        Spool = delivery.GetRequiredService<Spool>();
        Acceptor = delivery.GetRequiredService<MessageAcceptor>();
        Importer = new MessageImporter(
            Region, Store, new DeliveryOptions(), Scheduler.Time, new DeliveryMetrics(_meters));
    }

    public Task<AcceptVerdict> DeliverAsync(params ReadOnlySpan<MailboxId> mailboxes) =>
        AcceptAsync(TimeSpan.FromSeconds(30), CancellationToken.None, mailboxes);

    public Task<AcceptVerdict> AcceptAsync(
        TimeSpan acknowledgementDelay, CancellationToken stopWaiting, params ReadOnlySpan<MailboxId> mailboxes)
    {
        LastBody = Store.NextId();
        var message = new AcceptedMessage(
            LastBody, new byte[100], MessageOctets, 0, MessageOctets + 3, Envelopes.To(mailboxes));
        return Acceptor.AcceptAsync(message, acknowledgementDelay, stopWaiting).AsTask();
    }

    public Task<ImportVerdict> ImportAsync(string key, string? uniqueId = null) =>
        Importer.ImportAsync(new ImportedMessage(
            Alice, key, new MessageOrigin(DateTimeOffset.UnixEpoch, MessageAttributes.Seen, uniqueId), Store.NextId(),
            new byte[100], 100, 0, 103), home: null);

    public Task<MaildropSnapshot?> OpenAsync(MailboxId mailbox) =>
        Maildrops.OpenAsync(mailbox, CancellationToken.None).AsTask();

    public Task<bool> DeleteAsync(MailboxId mailbox, params ReadOnlySpan<MessageNumber> numbers) =>
        Maildrops.DeleteAsync(mailbox, [.. numbers], CancellationToken.None).AsTask();

    /// <summary>Removes the first message. Returns false if that failed for any reason.</summary>
    public async Task<bool> DeleteOrFailAsync(MailboxId mailbox)
    {
        try
        {
            return await DeleteAsync(mailbox, new MessageNumber(Store.Rows(mailbox)[0].Number));
        }
        catch (AskFailedException)
        {
            return false;
        }
    }

    public Task<int> SweepAsync(int presetDays) => new RetentionSweep(
        Quotas, Store.NewCommitter(), Maildrops,
        new RetentionOptions { PresetDays = presetDays, PageMailboxes = 2, BatchMessages = 3 },
        Scheduler.Time, new QuotaMetrics(_meters), NullLoggerFactory.Instance)
        .SweepAsync(CancellationToken.None);

    public Task WaitAsync(TimeSpan time) => Task.Delay(time, Scheduler.Time);

    public void Dispose() => _meters.Dispose();

    public static ImmutableArray<long> Numbers(MaildropSnapshot? snapshot) =>
        [.. snapshot!.Messages.Select(message => message.Number.Value)];
}
