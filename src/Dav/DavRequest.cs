using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;
using MailCluster.Dav.Http;
using MailCluster.Dav.Sources;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;

namespace MailCluster.Dav;

/// <summary>One authenticated request. It finds collections and items only in the user's own homes.</summary>
internal sealed class DavRequest(HttpContext http, DavPath path, SaslIdentity user, DavServices services)
{
    public const int Infinity = int.MaxValue;

    public HttpContext Http => http;

    public HttpResponse Response => http.Response;

    public CancellationToken Aborted => http.RequestAborted;

    public DavPath Path => path;

    public SaslIdentity User => user;

    public MailboxId Mailbox => user.Account.Mailbox;

    public DavServices Services => services;

    public ICollectionStore Store => services.Store;

    public OtherCollections Others => field ??= new(this);

    public string PrincipalHref => field ??= DavPath.PrincipalOf(user.Address).Href;

    /// <summary>Null without a Depth header, and -1 if it is malformed.</summary>
    public int? Depth => Header("Depth")?.ToUpperInvariant() switch
    {
        null => null,
        "0" => 0,
        "1" => 1,
        "INFINITY" => Infinity,
        _ => -1,
    };

    public string? Header(string name) => http.Request.Headers[name] is { Count: > 0 } value ? value.ToString() : null;

    /// <summary>True if the path lies in another user's home, whether or not that user exists.</summary>
    public async ValueTask<bool> IsForeignAsync(DavPath target) =>
        target.Place is PathKind.Home or PathKind.Collection or PathKind.Item && target.Owner != user.Address
        && (await services.Directory.FindLoginAsync(target.Owner, Aborted))?.Id != user.Account;

    /// <summary>Returns null if nothing is there, or if the user may not see it.</summary>
    /// <param name="withData">Whether an item is read with its data.</param>
    public async ValueTask<Resource?> FindAsync(DavPath target, bool withData = false)
    {
        if (target.Place == PathKind.Nowhere || await IsForeignAsync(target))
        {
            return null;
        }

        switch (target.Place)
        {
            case PathKind.Principal:
                return await services.Directory.FindLoginAsync(target.Owner, Aborted) is { Suspended: false } account
                    && await services.Access.CanFindAsync(user, account)
                    ? new(target, ResourceKinds.Principal) { Address = account.Address, FullName = account.DisplayName }
                    : null;
            case PathKind.Collection when target is { IsContacts: false, Collection: Collection.OutboxName }:
                return new(target, ResourceKinds.Outbox);
            case PathKind.Collection when ReservedNames.Contains(target.Collection):
                return await Others.FindAsync(target);
            case PathKind.Home:
                return await Store.FindAsync(Mailbox, CollectionKind.Home, "", Aborted) is { } home
                    ? Resource.Of(target, home) with { TagSuffix = await Others.TagSuffixAsync(target) } : null;
            case PathKind.Collection:
                var kind = target.IsContacts ? CollectionKind.AddressBook
                    : target.Collection == Collection.InboxName ? CollectionKind.Inbox : CollectionKind.Calendar;
                return await Store.FindAsync(Mailbox, kind, target.Collection, Aborted) is { } collection
                    ? Resource.Of(target, collection) : null;
            case PathKind.Item:
                return await FindAsync(target.Parent) is { } parent
                    ? await FindInAsync(parent, target.Item, withData) : null;
            default:
                return new(target, ResourceKinds.Plain);
        }
    }

    public async ValueTask<Resource?> FindInAsync(Resource parent, string name, bool withData) =>
        parent.Collection is not null && await ItemsOf(parent).FindAsync(name, withData) is { } item
            ? parent.With(item) : null;

    /// <param name="parent">A collection, or one of its items.</param>
    public IItemSource ItemsOf(Resource parent) => parent.Source ?? new StoredItems(Store, parent.Collection!, Aborted);

    /// <summary>Lists the members without their data. Of all users, only the caller is listed.</summary>
    public async ValueTask<IEnumerable<Resource>> ListAsync(Resource parent)
    {
        switch (parent.Path.Place)
        {
            case PathKind.Root:
                DavPath[] groups = [DavPath.Principals, new(PathKind.Homes), new(PathKind.Homes, IsContacts: true)];
                return groups.Select(static group => new Resource(group, ResourceKinds.Plain));
            case PathKind.Principals or PathKind.Homes:
                var own = parent.Path.Place == PathKind.Principals ? DavPath.PrincipalOf(user.Address)
                    : DavPath.HomeOf(user.Address, parent.Path.IsContacts);
                return await FindAsync(own) is { } found ? [found] : [];
            case PathKind.Home:
                // Clients offer the first calendar as the default, so the user's own come first.
                var collections = (await Store.ListAsync(Mailbox, Aborted))
                    .Where(each => each.Kind != CollectionKind.Home && !ReservedNames.Contains(each.Name)
                        && (each.Kind == CollectionKind.AddressBook) == parent.Path.IsContacts)
                    .OrderBy(static each => each.Kind)
                    .Select(each => Resource.Of(parent.Path.ToCollection(each.Name), each))
                    .Concat(await Others.ListAsync(parent.Path));
                return parent.Path.IsContacts ? collections
                    : collections.Append(new(parent.Path.ToCollection(Collection.OutboxName), ResourceKinds.Outbox));
            case PathKind.Collection when parent.Collection is not null:
                var source = ItemsOf(parent);
                var items = await source.ListAsync();
                return !source.EditsItems ? items.Select(parent.With) : await source.ReadAsync(items)
                    .Select(item => parent.With(item with { Data = null })).ToListAsync(Aborted);
            default:
                return [];
        }
    }

    /// <summary>Commits writes to the user's own mailbox, and returns the answer if they are refused.</summary>
    public async ValueTask<DavError?> WriteAsync(DavPath target, params CollectionWrite[] writes) =>
        WriteErrors.Of(await services.Changes.ApplyAsync(Mailbox, writes), target);

    /// <summary>Ends a request that succeeded without a body.</summary>
    public DavError? Done(int status)
    {
        Response.StatusCode = status;
        return null;
    }
}
