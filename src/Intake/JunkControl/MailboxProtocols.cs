using System.Collections.Concurrent;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Filters.Learning;

namespace MailCluster.Intake.JunkControl;

/// <summary>Records whether mailboxes are read with IMAP or POP3, once a day and while the classifier is on.</summary>
internal sealed class MailboxProtocols(JunkOptions options, MailboxProtocolStore store, TimeProvider time)
{
    public const string Imap = "imap";
    public const string Pop3 = "pop3";

    /// <summary>Further logins are not recorded until these are stored.</summary>
    private const int UnsavedMax = 50_000;

    private const int BatchEntries = 500;

    private readonly ConcurrentDictionary<(MailboxId Mailbox, string Protocol), ProtocolUse> _unsaved = [];
    private readonly BoundedCache<(MailboxId, string), bool> _recorded = new(200_000, TimeSpan.FromDays(1), time);

    private Job? _job;

    public Job[] CreateJobs() => !options.Classifies ? [] :
    [
        _job = new("mailbox-protocols", JobScope.Node, Job.IdleInterval, (_, stop) => SaveAsync(stop))
        {
            WakeDelay = options.PollInterval,
        },
    ];

    public void Note(MailboxId mailbox, string protocol)
    {
        if (options.Classifies && protocol is Imap or Pop3 && !_recorded.TryGet((mailbox, protocol), out _)
            && _unsaved.Count < UnsavedMax)
        {
            _recorded.Set((mailbox, protocol), true);
            _unsaved[(mailbox, protocol)] = new(mailbox, protocol, time.GetUtcNow());
            _job?.Wake();
        }
    }

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<ILookup<MailboxId, ProtocolUse>> ListAsync(
        IReadOnlyCollection<MailboxId> mailboxes, CancellationToken cancellationToken)
    {
        var uses = mailboxes.SelectMany(static mailbox => new[] { (mailbox, Imap), (mailbox, Pop3) })
            .Select(key => _unsaved.GetValueOrDefault(key)).Where(static use => use != default).ToList();
        uses.AddRange(await store.ListAsync([.. mailboxes.Select(static one => one.Value)], cancellationToken));
        return uses.ToLookup(static use => use.Mailbox);
    }

    private async Task<JobStep> SaveAsync(CancellationToken cancellationToken)
    {
        var batch = _unsaved.Take(BatchEntries).ToList();
        if (batch.Count > 0)
        {
            await store.AddAsync(batch.Select(static entry => entry.Value), cancellationToken);
            batch.ForEach(entry => _unsaved.TryRemove(entry));
        }

        return JobStep.MoreIf(batch.Count == BatchEntries);
    }
}
