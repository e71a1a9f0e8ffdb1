using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Storage.Postgres;

/// <summary>Loads a mailbox for its actor with one statement, and so from one snapshot.</summary>
/// <param name="inboxMax">Null for a full load.</param>
internal sealed class MailboxLoad(MailboxId mailbox, int? inboxMax)
{
    private const string Counters =
        "SELECT tenant, last_number, modseq, is_warned::int, next_folder, next_uidvalidity, collection_octets, "
        + $"({MailboxSql.CountInbox}) FROM mailbox WHERE id = $1";

    private static readonly string s_unusedKeywords =
        "SELECT (SELECT ~coalesce(bit_or(keywords), 0) FROM message WHERE mailbox = $1) "
        + $"FROM {KeywordSql.All} WHERE id + 1 = {FolderBook.KeywordsCheckedFrom}";

    private readonly List<(FolderImage Image, long LastNumber)> _folders = [];
    private readonly List<string> _keywords = [];
    private readonly List<MessageNumber> _taken = [];
    private readonly UnfinishedCopySql.Reader _copy = new();
    private readonly ImmutableArray<MessageEntry>.Builder _inbox = ImmutableArray.CreateBuilder<MessageEntry>(0);
    private readonly List<(MessageNumber Number, string Id)> _foreignIds = [];
    private KeywordSet _unused = inboxMax is null ? KeywordSql.AllMore : default;
    private MailboxImage? _counters;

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

        return image with
        {
            LastNumber = new(_folders.Select(static one => one.LastNumber).Append(image.LastNumber.Value).Max()),
            ModSeq = new(_folders.Select(static one => one.Image.HighestModSeq.Value).Append(image.ModSeq.Value).Max()),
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

    private IEnumerable<SqlLookup> Queries()
    {
        yield return Query(Counters, "nnnnnnnn", ReadCounters);
        yield return Query(
            MailboxSql.ListFolders, MailboxSql.FolderTypes,
            row => _folders.Add((MailboxSql.ReadFolder(row), row.Number(5))));
        yield return Query(KeywordSql.ListNames, "t", row => _keywords.Add(row.Text(0)));
        yield return Query(
            inboxMax is null ? MailboxSql.ListTakenNumbers : MailboxSql.ListTakenNumbersAhead, "n",
            row => _taken.Add(new(row.Number(0))));
        yield return Query(UnfinishedCopySql.Find, "nnnn", _copy.Add);
        yield return Query(MailboxSql.ListInboxUnordered, "nnnnnt", ReadMessage, inboxMax ?? int.MaxValue);
        if (inboxMax is null)
        {
            yield return Query(s_unusedKeywords, "n", row => _unused = _unused with { First = row.Number(0) });
            yield return Query(KeywordSql.ListMoreInUse, "t", row => _unused = _unused.Except(new(0, row.Text(0))));
        }
    }

    private SqlLookup<bool> Query(string sql, string columns, Action<ISqlRow> take, params object[] more)
    {
        return new(sql, Take, [mailbox.Value, .. more]) { Columns = columns };

        bool Take(ISqlRow row)
        {
            take(row);
            return true;
        }
    }

    private void ReadCounters(ISqlRow row)
    {
        var messages = (int)(row.NumberOrNull(7) ?? 0);
        _counters = new(
            mailbox, new(row.Number(0)), new(row.Number(1)), new(row.Number(2)), [], [], null, [], row.Number(3) != 0)
        {
            NextFolder = new((int)row.Number(4)), NextUidValidity = new((uint)row.Number(5)),
            CollectionOctets = row.Number(6), IsBrief = inboxMax is not null,
            IsInboxListed = messages <= (inboxMax ?? int.MaxValue),
        };

        // The list is allocated once, at its final size.
        _inbox.Capacity = Math.Max(_inbox.Count, _counters.IsInboxListed ? messages : 0);
    }

    private void ReadMessage(ISqlRow row)
    {
        _inbox.Add(new(
            new MessageNumber(row.Number(0)), new BodyId(row.Number(1)), (uint)row.Number(2), (uint)row.Number(3),
            (MessageTraits)row.Number(4)));
        if (row.TextOrNull(5) is { } id)
        {
            _foreignIds.Add((_inbox[^1].Number, id));
        }
    }
}
