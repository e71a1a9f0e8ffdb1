using System.Collections.Concurrent;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.JunkControl;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Filters.Learning;

namespace MailCluster.Intake.JunkControl;

/// <summary>Records the messages that users send. They are stored in the background, so no submission waits.</summary>
internal sealed class SentMessages(JunkOptions options, SentMessageStore store)
{
    /// <summary>Further messages are not recorded until these are stored. A crash loses them.</summary>
    private const int UnsavedMax = 50_000;

    private const int BatchEntries = 500;

    private readonly ConcurrentQueue<SentMessage> _unsaved = [];

    private Job? _job;

    public static long HashOfId(string messageId) => CorrespondentStore.HashOf(messageId);

    /// <summary>The space keeps these hashes apart from those of Message-IDs, which have none.</summary>
    public static long HashOfRecipient(string address) => CorrespondentStore.HashOf($"to {address}");

    public static long HashOfDomain(string domain) => CorrespondentStore.HashOf(DomainName.ToAscii(domain));

    public static long HashOfPath(SmtpPath path) => CorrespondentStore.HashOf(TraceHeaders.AddressOf(path));

    public Job[] CreateJobs() => !options.Classifies ? [] :
    [
        _job = new("sent-messages", JobScope.Node, Job.IdleInterval, (_, stop) => SaveAsync(stop))
        {
            // A bounce can reach another node within a second.
            WakeDelay = TimeSpan.FromMilliseconds(50),
        },
    ];

    public void Note(AcceptedMessage sent)
    {
        if (sent is not { Envelope.User: { } user, IsCalendarOnly: false } || _unsaved.Count >= UnsavedMax
            || MessageIdText.FromMessage(sent.Head.Span) is not { Length: > 0 } id)
        {
            return;
        }

        var message = new SentMessage(
            user.Account.Mailbox, HashOfId(id), SentMessage.NoDomain, HashOfPath(sent.Envelope.From));
        var named = sent.Envelope.Recipients.Select(static to => to.Path.Domain).OfType<string>();
        var remote = sent.Envelope.Recipients.SelectMany(static to => to.Elsewhere)
            .Select(static far => far.Address).ToHashSet();
        var reached = remote.Select(static address => address[(address.LastIndexOf('@') + 1)..]);
        foreach (var domain in named.Union(reached))
        {
            _unsaved.Enqueue(message with { Domain = HashOfDomain(domain) });
        }

        // Mail with the null sender, such as a read receipt, is never returned.
        if (!sent.Envelope.From.IsNull)
        {
            foreach (var address in remote)
            {
                _unsaved.Enqueue(message with { Message = HashOfRecipient(address) });
            }
        }

        _job?.Wake();
    }

    /// <inheritdoc cref="SentMessageStore.ListAsync"/>
    public async ValueTask<List<SentMessage>> ListAsync(
        long[] mailboxes, long[] senders, long[] messages, CancellationToken cancellationToken)
    {
        // The queue is read first, because an entry leaves it only after it is stored.
        var found = _unsaved.Where(one => messages.Contains(one.Message))
            .Where(one => mailboxes.Contains(one.User.Value) || senders.Contains(one.Sender)).ToList();
        found.AddRange(await store.ListAsync(mailboxes, senders, messages, cancellationToken));
        return found;
    }

    private async Task<JobStep> SaveAsync(CancellationToken cancellationToken)
    {
        var batch = _unsaved.Take(BatchEntries).ToList();
        if (batch.Count > 0)
        {
            await store.AddAsync(batch, cancellationToken);
        }

        for (var saved = 0; saved < batch.Count; saved++)
        {
            _unsaved.TryDequeue(out _);
        }

        return JobStep.MoreIf(batch.Count == BatchEntries);
    }
}
