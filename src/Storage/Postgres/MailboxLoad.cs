using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Mailboxes;

namespace MailCluster.Storage.Postgres;

/// <summary>Loads a mailbox for its actor with one statement, and so from one snapshot.</summary>
/// <param name="inboxMax">Null for a full load.</param>
internal sealed class MailboxLoad(MailboxId mailbox, int? inboxMax)
{
    private static readonly SqlQuery<CountersRow> Counters = SqlQuery.Select<CountersRow>(
        "FROM mailbox WHERE id = $1",
        static fields =>
        {
            var counters = MailboxSql.DeclareCounters(fields);
            var inInbox = fields.NumberOrNull($"({MailboxSql.CountInbox})");
            return row => new(counters(row), (int)(inInbox(row) ?? 0));
        });

    /// <summary>Selects the bits that no message uses. It has no row while the mailbox has few keywords.</summary>
    private static readonly SqlQuery<long> UnusedKeywords = SqlQuery.Numbers($"""
        SELECT (SELECT ~coalesce(bit_or(keywords), 0) FROM message WHERE mailbox = $1)
        FROM {KeywordSql.All} WHERE id + 1 = {FolderBook.KeywordsCheckedFrom}
        """);

    private readonly List<(FolderImage Image, long LastNumber)> _folders = [];
    private readonly List<string> _keywords = [];
    private readonly List<MessageNumber> _taken = [];
    private readonly UnfinishedCopySql.Reader _copy = new();
    private readonly ImmutableArray<MessageEntry>.Builder _inbox = ImmutableArray.CreateBuilder<MessageEntry>(0);
    private readonly List<(MessageNumber Number, string Id)> _foreignIds = [];
    private KeywordSet _unused = inboxMax is null ? KeywordSql.AllMore : default;
    private MailboxImage? _counters;

    /// <summary>Returns null if the mailbox does not exist. Call it once.</summary>
    public async ValueTask<MailboxImage?> RunAsync(PostgresQueries session)
    {
        await session.LookUpAsync(new CombinedLookup([.. Queries()])).ConfigureAwait(false);
        if (_counters is not { } image)
        {
            return null;
        }

        // A sort in the server would keep it silent until it has read all rows.
        _inbox.Sort(static (left, right) => left.Number.Value.CompareTo(right.Number.Value));
        var foreignIds = new ForeignUniqueIds.Builder();
        foreach (var (number, id) in _foreignIds.OrderBy(static one => one.Number.Value))
        {
            foreignIds.Add(number, id);
        }

        // A delivery advances only its folder's counters, so the mailbox's own may be behind.
        var lastNumber = image.LastNumber.Value;
        var modSeq = image.ModSeq.Value;
        foreach (var folder in _folders)
        {
            lastNumber = Math.Max(lastNumber, folder.LastNumber);
            modSeq = Math.Max(modSeq, folder.Image.HighestModSeq.Value);
        }

        return image with
        {
            LastNumber = new(lastNumber),
            ModSeq = new(modSeq),
            Folders = [.. _folders.Select(static one => one.Image)],
            Inbox = _inbox.Count == 0 ? [] : _inbox.DrainToImmutable(),
            ForeignUniqueIds = foreignIds.Build(),
            TakenNumbers = _taken.Count == 0 ? [] : [.. _taken],
            Keywords = [.. _keywords],
            UnusedKeywords = _unused.First,
            UnusedMoreKeywords = _unused with { First = 0 },
            UnfinishedCopy = _copy.Build(),
        };
    }

    /// <summary>Returns the parts of the statement, each with the action that takes its rows.</summary>
    private IEnumerable<SqlLookup> Queries()
    {
        var taken = inboxMax is null ? MailboxSql.ListTakenNumbers : MailboxSql.ListTakenNumbersAhead;
        yield return Query(Counters, TakeCounters);
        yield return Query(MailboxSql.ListFolders, _folders.Add);
        yield return Query(SqlQuery.Texts(KeywordSql.ListNames), _keywords.Add);
        yield return Query(SqlQuery.Numbers(taken), number => _taken.Add(new(number)));
        yield return Query(UnfinishedCopySql.Find, _copy.Add);
        yield return Query(MailboxSql.ListInboxUnordered, TakeMessage, inboxMax ?? int.MaxValue);
        if (inboxMax is null)
        {
            yield return Query(UnusedKeywords, bits => _unused = _unused with { First = bits });
            yield return Query(
                SqlQuery.Texts(KeywordSql.ListMoreInUse), used => _unused = _unused.Except(new(0, used)));
        }
    }

    private SqlLookup<bool> Query<T>(SqlQuery<T> query, Action<T> take, params object[] more)
    {
        return new(query.Sql, Take, [mailbox.Value, .. more]) { Types = query.Types };

        bool Take(ISqlRow row)
        {
            take(query.Read(row));
            return true;
        }
    }

    private void TakeCounters(CountersRow found)
    {
        _counters = found.Image with
        {
            IsBrief = inboxMax is not null,
            IsInboxListed = found.InInbox <= (inboxMax ?? int.MaxValue),
        };

        // The list is allocated once, at its final size.
        _inbox.Capacity = Math.Max(_inbox.Count, _counters.IsInboxListed ? found.InInbox : 0);
    }

    private void TakeMessage((MessageEntry Entry, string? ImportedId) message)
    {
        _inbox.Add(message.Entry);
        if (message.ImportedId is { } id)
        {
            _foreignIds.Add((message.Entry.Number, id));
        }
    }

    /// <param name="InInbox">The number of messages in INBOX.</param>
    private readonly record struct CountersRow(MailboxImage Image, int InInbox);
}
