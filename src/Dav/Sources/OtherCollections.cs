using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Sharing;
using MailCluster.Dav.Http;

namespace MailCluster.Dav.Sources;

/// <summary>
/// Finds the members of a home that are not the user's own: shared collections and the tenant's address book. An
/// instance serves one request, and repeats no query within it.
/// </summary>
internal sealed class OtherCollections(DavRequest request)
{
    private readonly Dictionary<DavPath, Resource?> _found = [];
    private readonly Dictionary<DavPath, List<Resource>> _listed = [];

    /// <summary>Returns the text that makes a home's ETag change with its other members.</summary>
    public async ValueTask<string> TagSuffixAsync(DavPath home) => await ListAsync(home) is [_, ..] others
        ? "-" + Convert.ToHexStringLower(
            SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', others.Select(static other =>
                $"{other.Path.Collection} {other.SyncToken} "
                + string.Join(' ', other.Collection!.Properties.OrderBy(each => each.Key, StringComparer.Ordinal)))))),
            0, 8)
        : "";

    public async ValueTask<List<Resource>> ListAsync(DavPath home)
    {
        if (!_listed.TryGetValue(home, out var others))
        {
            var shares = await request.Services.Access.ListAsync(request.User.Account, KindIn(home));
            _listed[home] = others = [.. shares.Select(shared => ResourceOf(home.ToCollection(shared.Name), shared))];
            if (await FindTenantBookAsync(home.ToCollection(ReservedNames.TenantBook)) is { } book)
            {
                others.Add(book);
            }
        }

        return others;
    }

    /// <param name="path">A collection with a reserved name in the user's home.</param>
    public async ValueTask<Resource?> FindAsync(DavPath path) =>
        await LookUpAsync(path) is { Share: null or { IsAvailable: true } } found ? found : null;

    /// <summary>Refuses a path in a share of the user whose owner is suspended. Other paths need no query.</summary>
    public async ValueTask<DavError?> CheckOwnerAsync(DavPath path) => ReservedNames.Contains(path.Collection)
        && await LookUpAsync(path.ToCollection(path.Collection)) is { Share: { IsAvailable: false } shared }
            ? DavError.Forbidden(
                $"The owner {shared.OwnerAddress} is suspended, locked or being moved, or has DAV turned off. "
                + "The share works again afterwards.")
            : null;

    private static CollectionKind KindIn(DavPath path) =>
        path.IsContacts ? CollectionKind.AddressBook : CollectionKind.Calendar;

    private async ValueTask<Resource?> LookUpAsync(DavPath path)
    {
        if (!_found.TryGetValue(path, out var found))
        {
            _found[path] = found = path.Collection == ReservedNames.TenantBook ? await FindTenantBookAsync(path)
                : await request.Services.Access.FindAsync(request.User.Account, KindIn(path), path.Collection)
                    is { } shared ? ResourceOf(path, shared)
                : null;
        }

        return found;
    }

    private Resource ResourceOf(DavPath path, SharedCollection shared) => Resource.Of(path, shared.Collection) with
    {
        Share = shared,
        Source = new SharedItems(shared, new(request.Store, shared.Collection, request.Aborted)),
    };

    private async ValueTask<Resource?> FindTenantBookAsync(DavPath path)
    {
        var (store, tenant) = (request.Services.TenantBooks, request.User.Tenant);
        return path.IsContacts && await store.FindLastAsync(tenant, request.Aborted) is { } last
            ? Resource.Of(path, TenantCards.Book) with
            {
                Source = new TenantCards(store, tenant, last, request.Services.Time.GetUtcNow(), request.Aborted),
            }
            : null;
    }
}
