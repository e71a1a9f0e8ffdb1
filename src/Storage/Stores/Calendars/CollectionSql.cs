using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Stores.Calendars;

/// <summary>The statements that write collections, for both engines (<see cref="ISqlSession"/>).</summary>
internal static class CollectionSql
{
    /// <summary>The first statement of a write. Unless it changes one row, the write batch must be refused.</summary>
    public const string Begin =
        "UPDATE mailbox SET collection_octets = $3 WHERE id = $1 "
        + "AND coalesce((SELECT version FROM collection WHERE mailbox = $1 AND id = 0), 0) = $2";

    public const string Conflict = "the mailbox does not exist, or its collections have changed";

    /// <summary>Makes all sync tokens invalid, and continues every change counter after $1.</summary>
    public const string Invalidate = "UPDATE collection SET version = $1, floor = $1 WHERE version < $1";

    /// <summary>
    /// An item that spans at most this time is found by its start alone. Longer ones, such as most series, have their
    /// own part of the index.
    /// </summary>
    public const long ShortMilliseconds = 8 * 24 * 3600 * 1000L;

    private const string WriteCollection =
        "INSERT INTO collection (mailbox, id, kind, name, version, floor, items, octets, tombstones, properties) "
        + "VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10) ON CONFLICT (mailbox, id) DO UPDATE SET "
        + "name = excluded.name, version = excluded.version, items = excluded.items, octets = excluded.octets, "
        + "tombstones = excluded.tombstones, properties = excluded.properties";

    private const string WriteItem =
        "INSERT INTO collection_item (mailbox, collection, name, version, uid, component, is_long, starts, ends, "
        + "schedule_tag, modified, octets, properties, data) "
        + "VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14) "
        + "ON CONFLICT (mailbox, collection, name) DO UPDATE SET version = excluded.version, uid = excluded.uid, "
        + "component = excluded.component, is_long = excluded.is_long, starts = excluded.starts, "
        + "ends = excluded.ends, schedule_tag = excluded.schedule_tag, modified = excluded.modified, "
        + "octets = excluded.octets, properties = excluded.properties, data = excluded.data";

    private const string InCollection = " WHERE mailbox = $1 AND collection = $2";
    private const string DeleteItem = $"DELETE FROM collection_item{InCollection} AND name = $3";
    private const string DeleteTombstone = $"DELETE FROM collection_tombstone{InCollection} AND name = $3";

    private const string WriteTombstone =
        "INSERT INTO collection_tombstone (mailbox, collection, name, version) VALUES ($1, $2, $3, $4) "
        + "ON CONFLICT (mailbox, collection, name) DO UPDATE SET version = excluded.version";

    private const string RaiseFloor =
        $"UPDATE collection SET floor = coalesce((SELECT version FROM collection_tombstone{InCollection} "
        + "AND version > collection.floor ORDER BY version DESC LIMIT 1 OFFSET $3), floor) "
        + "WHERE mailbox = $1 AND id = $2";

    private const string TrimTombstones =
        $"DELETE FROM collection_tombstone{InCollection} "
        + "AND version <= (SELECT floor FROM collection WHERE mailbox = $1 AND id = $2)";

    private static readonly string[] s_drop =
    [
        $"DELETE FROM collection_item{InCollection}",
        $"DELETE FROM collection_tombstone{InCollection}",
        $"DELETE FROM published_calendar{InCollection}",
        "DELETE FROM collection WHERE mailbox = $1 AND id = $2",
    ];

    public static object[] BeginValues(StoreOperation.WriteCollections write) =>
        [write.Mailbox.Value, write.Counter, write.Octets];

    /// <summary>Returns the statements that follow <see cref="Begin"/>.</summary>
    public static IEnumerable<(string Sql, object[] Values)> Of(StoreOperation.WriteCollections write)
    {
        var (mailbox, rows) = (write.Mailbox.Value, write.Rows);
        foreach (var (id, sql) in rows.Dropped.SelectMany(static _ => s_drop, static (id, sql) => (id, sql)))
        {
            yield return (sql, [mailbox, id]);
        }

        foreach (var each in rows.Changed)
        {
            yield return (WriteCollection,
            [
                mailbox, each.Id, (long)each.Kind, each.Name, each.Version, each.Floor, (long)each.Items, each.Octets,
                (long)each.Tombstones, Text(each.Properties),
            ]);
        }

        foreach (var gone in rows.Deleted)
        {
            yield return (DeleteItem, [mailbox, gone.Collection, gone.Name]);
            yield return (WriteTombstone, [mailbox, gone.Collection, gone.Name, gone.Version]);
        }

        foreach (var item in rows.Put)
        {
            var starts = item.Index.First?.ToUnixTimeMilliseconds() ?? long.MinValue;
            var ends = item.Index.Last?.ToUnixTimeMilliseconds() ?? long.MaxValue;
            yield return (DeleteTombstone, [mailbox, item.Collection, item.Name]);
            yield return (WriteItem,
            [
                mailbox, item.Collection, item.Name, item.Version, item.Index.Uid, item.Index.Component,
                (Int128)ends - starts > ShortMilliseconds ? 1L : 0L, starts, ends, item.ScheduleTag ?? 0,
                item.Modified.ToUnixTimeMilliseconds(), (long)item.Octets, Text(item.Properties), item.Data!,
            ]);
        }

        foreach (var id in rows.Trimmed)
        {
            yield return (RaiseFloor, [mailbox, id, (long)CollectionLimits.TombstonesKept]);
            yield return (TrimTombstones, [mailbox, id]);
        }
    }

    public static ImmutableDictionary<string, string> Properties(string text) => text.Length == 0
        ? ImmutableDictionary<string, string>.Empty
        : JsonSerializer.Deserialize(text, PropertiesJson.Default.ImmutableDictionaryStringString)!;

    public static string Text(ImmutableDictionary<string, string> properties) => properties.IsEmpty
        ? ""
        : JsonSerializer.Serialize(properties, PropertiesJson.Default.ImmutableDictionaryStringString);
}

[JsonSerializable(typeof(ImmutableDictionary<string, string>))]
internal sealed partial class PropertiesJson : JsonSerializerContext;
