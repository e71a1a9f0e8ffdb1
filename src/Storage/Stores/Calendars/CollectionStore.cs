using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Calendars;

internal sealed class CollectionStore(ISqlReader engine) : ICollectionStore
{
    private const int BatchItemsMax = 500;
    private const int BatchOctetsMax = 4 * 1024 * 1024;

    private const string InCollection = "FROM collection_item WHERE mailbox = $1 AND collection = $2";

    private static readonly SqlQuery<Collection> Collections =
        SqlQuery.Select("FROM collection c WHERE mailbox = $1", DeclareCollection);

    private static readonly SqlQuery<CollectionItem> Items = SqlQuery.Select(InCollection, DeclareItem);

    private static readonly SqlQuery<CollectionItem> ItemsWithData = SqlQuery.Select<CollectionItem>(
        InCollection,
        static fields =>
        {
            var item = DeclareItem(fields);
            var data = fields.Octets("data");
            return row => item(row) with { Data = data(row) };
        });

    private static readonly SqlQuery<CollectionItem> InRange = Items.Append($"""
        AND is_long = 0 AND starts BETWEEN $5 AND $4 AND ends >= $3
        UNION ALL {Items.Sql} AND is_long = 1 AND starts <= $4 AND ends >= $3
        """);

    // One statement, so that both tables are read at the same moment. A size of -1 marks a removal.
    private static readonly SqlQuery<CollectionItem> Changes = SqlQuery.Of(
        static list => $"""
            SELECT {list} {InCollection} AND version > 0 AND version > $3
            UNION ALL SELECT {list} FROM (
                SELECT collection, name, version, '' AS uid, '' AS component, 0 AS starts, 0 AS ends, -1 AS octets,
                    0 AS modified, 0 AS schedule_tag, '' AS properties
                FROM collection_tombstone WHERE mailbox = $1 AND collection = $2 AND version > 0 AND version > $4) t
            ORDER BY version LIMIT $5
            """,
        DeclareItem);

    private static readonly KeyQuery s_byName = new(Items.Append("AND name"), "$3");
    private static readonly KeyQuery s_byNameWithData = new(ItemsWithData.Append("AND name"), "$3");

    private static readonly KeyQuery s_byUid =
        new(SqlQuery.Select("FROM collection_item WHERE mailbox = $1 AND uid <> '' AND uid", DeclareItem), "$2");

    public ValueTask<ImmutableArray<Collection>> ListAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => ListAsync(session, mailbox), cancellationToken);

    public async ValueTask<Collection?> FindAsync(
        MailboxId mailbox, CollectionKind kind, string name, CancellationToken cancellationToken) =>
        name.Length > 0 && !CollectionPlan.IsValidName(name)
            ? null
            : await engine.ReadAsync(
                session => session.FindAsync(
                    Collections.Append("AND kind = $2 AND name = $3"), mailbox.Value, (long)kind, name),
                cancellationToken).ConfigureAwait(false)
            ?? Collection.Defaults(mailbox).FirstOrDefault(each => each.Kind == kind && each.Name == name);

    public ValueTask<CollectionItem?> FindItemAsync(
        Collection collection, string name, CancellationToken cancellationToken) =>
        !CollectionPlan.IsValidName(name) ? default : engine.ReadAsync(
            session => session.FindAsync(
                ItemsWithData.Append("AND name = $3"), collection.Mailbox.Value, collection.Id, name),
            cancellationToken);

    public ValueTask<ImmutableArray<CollectionItem>> FindByUidAsync(
        MailboxId mailbox, IReadOnlyCollection<string> uids, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(s_byUid.For(session), mailbox.Value, Keys(uids)), cancellationToken);

    public ValueTask<ImmutableArray<CollectionItem>> FindItemsAsync(
        Collection collection, IReadOnlyCollection<string> names, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                s_byName.For(session), collection.Mailbox.Value, collection.Id, Keys(names)),
            cancellationToken);

    public async ValueTask<ImmutableArray<CollectionItem>> ListItemsAsync(
        Collection collection, ItemFilter filter, CancellationToken cancellationToken)
    {
        var from = (filter.From ?? DateTimeOffset.MinValue).ToUnixTimeMilliseconds();
        var until = (filter.Until ?? DateTimeOffset.MaxValue).ToUnixTimeMilliseconds();
        var items = await engine.ReadAsync(
            session => filter is { From: null, Until: null }
                ? session.ListAsync(Items, collection.Mailbox.Value, collection.Id)
                : session.ListAsync(
                    InRange, collection.Mailbox.Value, collection.Id, from, until,
                    from - CollectionSql.ShortMilliseconds),
            cancellationToken).ConfigureAwait(false);
        return filter.Component is { } component
            ? items.RemoveAll(item => !item.Index.Component.Equals(component, StringComparison.OrdinalIgnoreCase))
            : items;
    }

    public async IAsyncEnumerable<CollectionItem> ReadAsync(
        Collection collection, IEnumerable<CollectionItem> items,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (var names in Batches(items))
        {
            var found = (await engine.ReadAsync(
                session => session.ListAsync(
                    s_byNameWithData.For(session), collection.Mailbox.Value, collection.Id, names),
                cancellationToken).ConfigureAwait(false)).ToDictionary(static item => item.Name);
            foreach (var name in names)
            {
                if (found.TryGetValue(name, out var item))
                {
                    yield return item;
                }
            }
        }
    }

    public async ValueTask<ItemChanges?> ListChangesAsync(
        Collection collection, string? syncToken, int limit, CancellationToken cancellationToken)
    {
        var (id, version) = (collection.Id, collection.Version);
        if ((string.IsNullOrEmpty(syncToken) ? new(id, 0, 0) : SyncPosition.Parse(syncToken)) is not { } since
            || since.Collection != id || since.Removals > version)
        {
            return null;
        }

        if (since.Items == version)
        {
            return new([], [], collection.SyncToken, IsTruncated: false);
        }

        // A client that has no items needs no earlier removals.
        var removals = since.Removals == 0 ? version : since.Removals;
        var (rows, floor) = await engine.ReadAsync(
            async session => (
                await session.ListAsync(
                    Changes, collection.Mailbox.Value, id, since.Items, removals, limit + 1L)
                    .ConfigureAwait(false),
                await session.NumberAsync(
                    "SELECT floor FROM collection WHERE mailbox = $1 AND id = $2", collection.Mailbox.Value, id)
                    .ConfigureAwait(false)),
            cancellationToken).ConfigureAwait(false);
        if (floor is null || (removals < floor && since.Removals != 0))
        {
            return null;
        }

        var isTruncated = rows.Length > limit;
        rows = isTruncated ? rows[..limit] : rows;
        var last = rows.IsEmpty ? version : isTruncated ? rows[^1].Version : Math.Max(version, rows[^1].Version);
        return new(
            rows.RemoveAll(static row => row.Octets < 0),
            [.. rows.Where(static row => row.Octets < 0).Select(static row => row.Name)],
            new SyncPosition(id, last, Math.Max(last, removals)).ToString(), isTruncated);
    }

    // The counter is read first. If it is still the same at the commit, the items were read at that state too.
    public ValueTask<CollectionSnapshot> ReadForAsync(
        MailboxId mailbox, ImmutableArray<CollectionWrite> writes, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
            {
                var collections = await ListAsync(session, mailbox).ConfigureAwait(false);
                var puts = writes.OfType<CollectionWrite.Put>().ToArray();
                var names = puts.Select(static put => (put.Collection, put.Name))
                    .Concat(writes.OfType<CollectionWrite.Delete>().Select(static each => (each.Collection, each.Name)))
                    .ToLookup(static each => each.Collection, static each => each.Name);
                var items = puts.Length == 0 ? [] : await session.ListAsync(
                    s_byUid.For(session), mailbox.Value, Keys(puts.Select(static put => put.Index.Uid)))
                    .ConfigureAwait(false);
                foreach (var named in names)
                {
                    items = items.AddRange(await session.ListAsync(
                        s_byName.For(session), mailbox.Value, named.Key, Keys(named)).ConfigureAwait(false));
                }

                var arriving = puts.Count(static put => put.Collection == Collection.InboxId);
                if (arriving + collections[(int)Collection.InboxId].Items > CollectionLimits.InboxItemsMax)
                {
                    items = items.AddRange(await session.ListAsync(
                        Items.Append("AND version > 0 ORDER BY version LIMIT $3"), mailbox.Value,
                        Collection.InboxId, (long)writes.Length).ConfigureAwait(false));
                }

                return new CollectionSnapshot(collections, items);
            },
            cancellationToken);

    /// <summary>Declares a row of the table collection, which must have the alias "c".</summary>
    public static Func<ISqlRow, Collection> DeclareCollection(SqlFields fields)
    {
        var mailbox = fields.Number("c.mailbox");
        var id = fields.Number("c.id");
        var kind = fields.Number("c.kind");
        var name = fields.Text("c.name");
        var version = fields.Number("c.version");
        var floor = fields.Number("c.floor");
        var items = fields.Number("c.items");
        var octets = fields.Number("c.octets");
        var tombstones = fields.Number("c.tombstones");
        var properties = fields.Text("c.properties");
        return row => new(new(mailbox(row)), id(row), (CollectionKind)kind(row), name(row))
        {
            Version = version(row),
            Floor = floor(row),
            Items = (int)items(row),
            Octets = octets(row),
            Tombstones = (int)tombstones(row),
            Properties = CollectionSql.Properties(properties(row)),
        };
    }

    private static async ValueTask<ImmutableArray<Collection>> ListAsync(ISqlSession session, MailboxId mailbox) =>
        await session.ListAsync(Collections.Append("ORDER BY id"), mailbox.Value)
            .ConfigureAwait(false) is { Length: > (int)Collection.InboxId } stored
            ? stored
            : Collection.Defaults(mailbox);

    /// <summary>Leaves out what cannot be stored, because PostgreSQL rejects a parameter with a NUL.</summary>
    private static string[] Keys(IEnumerable<string> keys) => [.. keys.Where(CollectionPlan.IsValidUid).Distinct()];

    private static IEnumerable<string[]> Batches(IEnumerable<CollectionItem> items)
    {
        var names = new List<string>();
        var octets = 0L;
        foreach (var item in items)
        {
            names.Add(item.Name);
            octets += item.Octets;
            if (names.Count == BatchItemsMax || octets >= BatchOctetsMax)
            {
                yield return [.. names];
                names.Clear();
                octets = 0;
            }
        }

        if (names.Count > 0)
        {
            yield return [.. names];
        }
    }

    private static Func<ISqlRow, CollectionItem> DeclareItem(SqlFields fields)
    {
        var collection = fields.Number("collection");
        var name = fields.Text("name");
        var version = fields.Number("version");
        var uid = fields.Text("uid");
        var component = fields.Text("component");
        var starts = fields.Number("starts");
        var ends = fields.Number("ends");
        var octets = fields.Number("octets");
        var modified = fields.Time("modified");
        var scheduleTag = fields.Number("schedule_tag");
        var properties = fields.Text("properties");
        return row => new(
            collection(row), name(row), version(row),
            new ItemIndex(uid(row), component(row), Bound(starts(row)), Bound(ends(row))), (int)octets(row),
            modified(row))
        {
            ScheduleTag = scheduleTag(row) is not 0 and var tag ? tag : null,
            Properties = CollectionSql.Properties(properties(row)),
        };
    }

    private static DateTimeOffset? Bound(long milliseconds) =>
        milliseconds is long.MinValue or long.MaxValue ? null : DateTimeOffset.FromUnixTimeMilliseconds(milliseconds);

    /// <summary>
    /// A query for the rows whose last column has one of many values. PostgreSQL is made to look up each value, because
    /// for "= ANY" it may read the whole collection, whose size it does not know.
    /// </summary>
    /// <param name="start">The query up to the name of that column.</param>
    private sealed class KeyQuery(SqlQuery<CollectionItem> start, string parameter)
    {
        private readonly SqlQuery<CollectionItem> _sqlite = start.Append($"= ANY ({parameter})");

        private readonly SqlQuery<CollectionItem> _postgres =
            start with { Sql = $"SELECT i.* FROM unnest({parameter}) k, LATERAL ({start.Sql} = k OFFSET 0) i" };

        public SqlQuery<CollectionItem> For(ISqlSession session) =>
            session is Sqlite.SqliteQueries ? _sqlite : _postgres;
    }
}
