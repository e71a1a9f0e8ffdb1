using System.Collections.Immutable;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Sharing;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Calendars;

namespace MailCluster.Storage.Stores.Sharing;

/// <summary>Reads grants with their collections. Triggers make the grants follow a collection's name.</summary>
internal sealed class CollectionShareStore(ISqlEngine engine) : ICollectionShareStore
{
    /// <summary>Bounds what the other users of a tenant can put into one home. Grants to the user come first.</summary>
    private const long GrantsMax = 2000;

    /// <summary>A reader's properties count toward no quota.</summary>
    private const int PropertiesLengthMax = 16 * 1024;

    // $2 is the kind of collection, $3 the kind of grant, and $4 the id of the default collection. That collection has
    // no row until its owner's first write.
    public static readonly SqlQuery<CollectionGrant> Grants = SqlQuery.Select(
        $"""
        FROM {ShareSql.GrantsThenOwners}
        LEFT JOIN collection c ON c.mailbox = s.mailbox AND c.kind = $2
            AND (s.kind = {ShareSql.Membership} OR c.name = s.name)
        LEFT JOIN collection_view w ON w.account = $1 AND w.mailbox = s.mailbox AND w.collection = coalesce(c.id, $4)
        WHERE {ShareSql.CountsForReader} AND s.kind IN ({ShareSql.Membership}, $3)
        AND (c.id IS NOT NULL OR s.kind = {ShareSql.Membership} OR s.name = 'default')
        """,
        Declare);

    private static readonly SqlQuery<CollectionGrant> GrantsOfOne =
        Grants.Append("AND s.mailbox = $5 AND coalesce(c.id, $4) = $6");

    private static readonly SqlQuery<CollectionGrant> FirstGrants =
        Grants.Append("ORDER BY s.grantee DESC, s.mailbox, coalesce(c.id, $4) LIMIT $5");

    private const string OfView = "account = $1 AND mailbox = $2 AND collection = $3";

    private const string AddView =
        "INSERT INTO collection_view (account, mailbox, collection, is_hidden, properties) VALUES ($1, $2, $3, $4, $5) "
        + "ON CONFLICT (account, mailbox, collection) DO ";

    public ValueTask<ImmutableArray<CollectionGrant>> ListAsync(
        AccountId reader, CollectionKind kind, (MailboxId Owner, long Collection)? only)
    {
        object[] values = kind == CollectionKind.Calendar
            ? [reader.Value, (long)kind, (long)ShareKind.Calendar, Collection.DefaultCalendarId]
            : [reader.Value, (long)kind, (long)ShareKind.AddressBook, Collection.DefaultAddressBookId];
        return engine.ReadAsync(
            session => only is var (owner, id)
                ? session.ListAsync(GrantsOfOne, [.. values, owner.Value, id])
                : session.ListAsync(FirstGrants, [.. values, GrantsMax]),
            CancellationToken.None);
    }

    public async ValueTask<bool> SetPropertiesAsync(
        AccountId reader, Collection collection, ImmutableDictionary<string, string?> changes) =>
        await engine.WriteAsync(
            async session =>
            {
                object[] key = [reader.Value, collection.Mailbox.Value, collection.Id];
                _ = await session.RunAsync(AddView + "NOTHING", [.. key, 0L, ""]).ConfigureAwait(false);
                var stored = await session.FindAsync(
                    $"SELECT properties FROM collection_view WHERE {OfView} FOR UPDATE", static row => row.Text(0), key)
                    .ConfigureAwait(false);
                var properties = CollectionSql.Properties(stored ?? "").RemoveRange(changes.Keys)
                    .AddRange(changes.Where(static change => change.Value is not null)!);
                if (properties.Sum(static each => each.Key.Length + each.Value.Length) > PropertiesLengthMax)
                {
                    return false;
                }

                _ = await session.RunAsync(
                    $"UPDATE collection_view SET properties = $4 WHERE {OfView}",
                    [.. key, CollectionSql.Text(properties)]).ConfigureAwait(false);
                return true;
            },
            CancellationToken.None).ConfigureAwait(false);

    public async ValueTask HideAsync(AccountId reader, Collection collection) => await engine.WriteAsync(
        session => session.RunAsync(
            AddView + "UPDATE SET is_hidden = 1", reader.Value, collection.Mailbox.Value, collection.Id, 1L, ""),
        CancellationToken.None).ConfigureAwait(false);

    public async ValueTask<bool> WasPersonalAsync(MailboxId mailbox) => await engine.ReadAsync(
        session => session.NumberAsync(
            "SELECT was_personal FROM account WHERE id = $1 AND is_shared <> 0", mailbox.Value),
        CancellationToken.None).ConfigureAwait(false) == 1;

    /// <summary>Shows all hidden collections again, and returns their number.</summary>
    public Task<int> UnhideAsync(AccountId reader, CancellationToken cancellationToken) => engine.WriteAsync(
        session => session.RunAsync(
            "UPDATE collection_view SET is_hidden = 0 WHERE account = $1 AND is_hidden <> 0", reader.Value),
        cancellationToken);

    private static Func<ISqlRow, CollectionGrant> Declare(SqlFields fields)
    {
        var id = fields.Number("coalesce(c.id, $4)");
        var isStored = fields.Flag("c.mailbox");
        var stored = CollectionStore.DeclareCollection(fields);
        var received = ShareStore.DeclareReceived(fields);
        var grantee = fields.Number("s.grantee");
        var ownerName = fields.TextOrNull("o.display_name");
        var isHidden = fields.Flag("w.is_hidden");
        var properties = fields.Text("coalesce(w.properties, '')");
        var wasPersonal = fields.Flag("o.was_personal");
        return row =>
        {
            var share = received(row);
            return new(
                share, ownerName(row) is { } name ? PersonName.Clean(name) : null,
                share.Part.Kind != ShareKind.Mailbox && new Grantee(grantee(row)).IsUser,
                isStored(row) ? stored(row) : Collection.Defaults(share.Owner)[(int)id(row)],
                isHidden(row), CollectionSql.Properties(properties(row)), wasPersonal(row));
        };
    }
}
