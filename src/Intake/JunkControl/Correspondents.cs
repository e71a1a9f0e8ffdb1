using System.Collections.Concurrent;
using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.JunkControl;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;
using MailCluster.Storage.Stores.Filters.Learning;

namespace MailCluster.Intake.JunkControl;

/// <summary>Knows whom each user has written to, and who is in the user's address books.</summary>
internal sealed partial class Correspondents(JunkOptions options, CorrespondentStore store, TimeProvider time)
{
    /// <summary>Further addresses are not recorded until these are stored. A crash loses them.</summary>
    private const int UnsavedMax = 50_000;

    private const int BatchEntries = 500;

    /// <summary>One message reads the uncached address books of at most this many recipients.</summary>
    private const int BooksPerMessageMax = 20;

    private readonly ConcurrentDictionary<(MailboxId User, long Hash), bool> _unsaved = [];

    private readonly BoundedCache<(long Mailbox, long Version), long[]> _books =
        new(2000, TimeSpan.FromHours(1), time);

    private Job? _job;

    public bool IsOn => options.TrustsCorrespondents;

    [GeneratedRegex(@"(?im)^(?:[\w-]+\.)?EMAIL(?:;[^:\r\n]*)?:(?:mailto:)?(\S+)", RegexOptions.CultureInvariant)]
    private static partial Regex CardAddress { get; }

    [GeneratedRegex(@"\r?\n[ \t]")]
    private static partial Regex Fold { get; }

    public Job[] CreateJobs() => !IsOn ? [] :
    [
        _job = new("correspondents", JobScope.Node, Job.IdleInterval, (_, stop) => SaveAsync(stop))
        {
            WakeDelay = TimeSpan.FromSeconds(5),
        },
    ];

    /// <summary>Records the recipients of a message that a user has sent. Receipts have no sender.</summary>
    public void Note(SmtpTransaction sent)
    {
        if (IsOn && sent is { User: { } user, From.IsNull: false } && _unsaved.Count < UnsavedMax)
        {
            foreach (var to in sent.Recipients)
            {
                _unsaved[(user.Account.Mailbox, CorrespondentStore.HashOf(TraceHeaders.AddressOf(to.Path)))] = true;
            }

            _job?.Wake();
        }
    }

    /// <summary>Returns those of the users who know the address.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<HashSet<MailboxId>> FilterAsync(
        IEnumerable<MailboxId> users, string address, CancellationToken cancellationToken)
    {
        var hash = CorrespondentStore.HashOf(address);
        long[] ids = [.. users.Select(static user => user.Value).Distinct()];
        var known = ids.Where(id => _unsaved.ContainsKey((new(id), hash))).ToHashSet();
        known.UnionWith(await store.FilterAsync(ids, hash, cancellationToken));
        var reads = 0;
        foreach (var book in await store.ListBooksAsync([.. ids.Except(known)], cancellationToken))
        {
            if (!_books.TryGet(book, out var contacts) && ++reads <= BooksPerMessageMax)
            {
                var cards = await store.ReadCardsAsync(book.Mailbox, HashesOf, cancellationToken);
                contacts = [.. cards.SelectMany(static card => card).Take(CorrespondentStore.CardsMax)];
                _books.Set(book, contacts);
            }

            if (contacts?.Contains(hash) == true)
            {
                known.Add(book.Mailbox);
            }
        }

        return [.. known.Select(static id => new MailboxId(id))];
    }

    private static long[] HashesOf(byte[] card) =>
    [
        .. CardAddress.Matches(Fold.Replace(Encoding.UTF8.GetString(card), ""))
            .Select(static line => CorrespondentStore.HashOf(line.Groups[1].Value)),
    ];

    private async Task<JobStep> SaveAsync(CancellationToken cancellationToken)
    {
        var batch = _unsaved.Take(BatchEntries).Select(static entry => entry.Key).ToList();
        if (batch.Count > 0)
        {
            await store.AddAsync(batch, time.GetUtcNow(), cancellationToken);
            foreach (var entry in batch)
            {
                _unsaved.TryRemove(entry, out _);
            }
        }

        return JobStep.MoreIf(batch.Count == BatchEntries);
    }
}
