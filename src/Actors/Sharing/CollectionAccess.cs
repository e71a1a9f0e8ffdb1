using System.Collections.Immutable;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sharing;

namespace MailCluster.Actors.Sharing;

/// <summary>A reader's level of access to another user's calendar or address book.</summary>
internal enum CollectionLevel
{
    /// <summary>The reader sees only when the calendar's events take place.</summary>
    Busy,
    Read,
    Write,

    /// <summary>
    /// A member who may write also sees and changes the team's private events, because no owner could.
    /// </summary>
    Manage,
}

/// <summary>A calendar or address book of somebody else, as one reader sees it.</summary>
/// <param name="Collection">The owner's collection, with the properties that the reader sees.</param>
/// <param name="IsAvailable">False while the owner is suspended, contained or being moved, or has DAV off.</param>
internal sealed record SharedCollection(
    Collection Collection, string OwnerAddress, bool IsAvailable, CollectionLevel Level)
{
    /// <summary>The last segment of its URL in the reader's home.</summary>
    public string Name => ReservedNames.OfShared(Collection.Mailbox, Collection.Id);

    public bool ShowsDetails => Level != CollectionLevel.Busy;

    public bool ShowsPrivate => Level == CollectionLevel.Manage;

    /// <summary>The mailbox was a person's, whose private events stay hidden at every level.</summary>
    public bool WasPersonal { get; init; }

    /// <param name="item">The item that is replaced or deleted, or null for a new one.</param>
    public bool MayWrite(CollectionItem? item = null) => Level >= CollectionLevel.Write && item?.IsPrivate != true;
}

/// <summary>
/// Decides what a user may do in the calendars and address books of others. Each call reads the grants from the store,
/// so a right that is taken away is gone at the next request on every node (invariant I11).
/// </summary>
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class CollectionAccess(ICollectionShareStore store, IShareStore grants)
{
    /// <summary>The owner's properties that a reader sees at every level, until the reader sets others.</summary>
    private static readonly string[] s_inherited =
        [CollectionProperty.Color, CollectionProperty.TimeZone, CollectionProperty.Components];

    private static readonly string[] s_descriptions =
        [CollectionProperty.CalendarDescription, "{urn:ietf:params:xml:ns:carddav}addressbook-description"];

    /// <summary>Lists the shared collections of one kind that the reader can use now.</summary>
    public async ValueTask<ImmutableArray<SharedCollection>> ListAsync(AccountId reader, CollectionKind kind) =>
    [
        .. (await store.ListAsync(reader, kind, null))
            .GroupBy(static grant => (Owner: grant.Collection.Mailbox.Value, grant.Collection.Id))
            .OrderBy(static same => same.Key).Select(same => Decide([.. same]))
            .OfType<SharedCollection>().Where(static shared => shared.IsAvailable),
    ];

    /// <summary>Returns null if the collection does not exist, and also if the reader may not see it.</summary>
    /// <param name="name">The name in the reader's home.</param>
    public async ValueTask<SharedCollection?> FindAsync(AccountId reader, CollectionKind kind, string name) =>
        ReservedNames.ParseShared(name) is { } only ? Decide(await store.ListAsync(reader, kind, only)) : null;

    /// <summary>
    /// Returns whether the reader may see a user's principal and busy times. A hidden user shows them only to those who
    /// have one of that user's calendars.
    /// </summary>
    public async ValueTask<bool> CanFindAsync(SaslIdentity reader, AccountRecord user) => user.Tenant == reader.Tenant
        && (user.Id == reader.Account || !user.IsHidden
            || (await grants.ListReceivedAsync(reader.Account, user.Id.Mailbox, ShareKind.Mailbox, ShareKind.Calendar))
                .Any(static share => share.Allows(UserSwitches.Dav) && share.Rights.Has(AccessRights.Lookup)));

    /// <summary>Changes the reader's own properties, at any level. Returns false if they would be too large.</summary>
    public ValueTask<bool> SetPropertiesAsync(
        AccountId reader, SharedCollection shared, ImmutableDictionary<string, string?> changes) =>
        store.SetPropertiesAsync(reader, shared.Collection, changes);

    /// <summary>
    /// Takes a collection out of the reader's home. The reader's own grant ends. A grant that also serves others, or
    /// other collections, stays and is hidden from this reader.
    /// </summary>
    public async ValueTask LeaveAsync(SaslIdentity reader, SharedCollection shared)
    {
        var (collection, owner) = (shared.Collection, shared.Collection.Mailbox);
        var all = await store.ListAsync(reader.Account, collection.Kind, (owner, collection.Id));
        if (all.Any(static grant => !grant.IsDirect))
        {
            await store.HideAsync(reader.Account, collection);
        }

        if (all.FirstOrDefault(static grant => grant.IsDirect) is { } own)
        {
            _ = await grants.ChangeAsync(owner, own.Share.Part, reader.Address, RightsChange.To(AccessRights.None));
        }
    }

    /// <summary>Unites the grants on one collection. A new grant to the reader shows a hidden one again.</summary>
    private static SharedCollection? Decide(ImmutableArray<CollectionGrant> all)
    {
        var rights = all.Aggregate(AccessRights.None, static (sum, grant) => sum | grant.Share.Rights);
        if (all is not [var first, ..] || (first.IsHidden && !all.Any(static grant => grant.IsDirect))
            || !rights.Has(AccessRights.Lookup)
            || (first.Collection.Kind == CollectionKind.AddressBook && !rights.Has(AccessRights.Read)))
        {
            return null;
        }

        var manages = first.Collection.Kind == CollectionKind.Calendar && all.Any(
            static grant => grant.Share.Part == SharedPart.Mailbox && grant.Share.Rights.Has(AccessRights.Member));
        var level = manages ? CollectionLevel.Manage
            : rights.Has(AccessRights.Writer) ? CollectionLevel.Write
            : rights.Has(AccessRights.Reader) ? CollectionLevel.Read
            : CollectionLevel.Busy;
        var (collection, address) = (first.Collection, first.Share.OwnerAddress);
        var properties = Collection.Named($"{collection.DisplayName} ({first.OwnerName ?? address})")
            .AddRange(collection.Properties.Where(property => s_inherited.Contains(property.Key)
                || (level != CollectionLevel.Busy && s_descriptions.Contains(property.Key))))
            .SetItems(first.OwnProperties);
        return new(collection with { Properties = properties }, address, first.Share.Allows(UserSwitches.Dav), level)
        {
            WasPersonal = first.WasPersonal,
        };
    }
}
