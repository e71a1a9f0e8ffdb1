using MailCluster.Dav.Http;
using MailCluster.Dav.Properties;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Reports;

/// <summary>calendar-multiget and addressbook-multiget (RFC 4791 §7.9, RFC 6352 §8.7).</summary>
internal static class MultigetReport
{
    private const int NamesPerRead = 1000;

    public static async ValueTask<DavError?> RunAsync(DavRequest request, Resource target, Element body)
    {
        var properties = new PropertyRequest(request, body);
        var wanted = body.All(Name.Dav("href")).Select(static href => href.Text.Trim()).Distinct()
            .Select(href => (Href: href, Path: target.Path.Resolve(href))).ToList();
        if (properties.Error is not null || wanted.Count == 0)
        {
            return properties.Error ?? DavError.BadRequest("The report needs at least one href.");
        }

        var parents = (target.Is(ResourceKinds.Homes) ? await request.ListAsync(target) : [target])
            .Where(static parent => parent.Collection is not null)
            .ToDictionary(static parent => parent.Path.Collection);
        bool IsInside(DavPath path) => path.Place == PathKind.Item && path.IsContacts == target.Path.IsContacts
            && (target.Item is null || path.Item == target.Item.Name)
            && (path.Owner.Equals(target.Path.Owner, StringComparison.OrdinalIgnoreCase)
                || path.Owner.Equals(request.User.Address, StringComparison.OrdinalIgnoreCase));

        using var listing = new Listing(properties);
        foreach (var group in wanted.GroupBy(one => IsInside(one.Path) ? one.Path.Collection : ""))
        {
            foreach (var part in group.Chunk(NamesPerRead))
            {
                // The hrefs that remain in this table after the listing were not found.
                var hrefs = part.GroupBy(one => group.Key.Length > 0 ? one.Path.Item : one.Href)
                    .ToDictionary(static same => same.Key, static same => same.First().Href);
                if (parents.TryGetValue(group.Key, out var parent))
                {
                    await listing.AddItemsAsync(
                        parent, await request.ItemsOf(parent).FindAsync(hrefs.Keys),
                        hrefOf: item => hrefs.Remove(item.Name, out var href) ? href : item.Name);
                }

                if (listing.IsTruncated)
                {
                    return await listing.CompleteAsync();
                }

                foreach (var href in hrefs.Values)
                {
                    await listing.AddAsync(XmlResponse.Response(href, StatusCodes.Status404NotFound));
                }
            }
        }

        return await listing.CompleteAsync();
    }
}
