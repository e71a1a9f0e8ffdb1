using MailCluster.Actors.Collections;
using MailCluster.Dav.Http;
using MailCluster.Dav.Properties;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Reports;

/// <summary>DAV:sync-collection (RFC 6578). The Depth header is ignored, because Thunderbird sends 1.</summary>
internal static class SyncReport
{
    private static readonly Name Token = Name.Dav("sync-token");

    private static readonly DavError InvalidToken = DavError.Forbidden(
        Name.Dav("valid-sync-token"), "The sync token is unknown or too old. Sync again without a token.");

    public static async ValueTask<DavError?> RunAsync(DavRequest request, Resource target, Element body)
    {
        // Without a limit, all changes fit into one response.
        if (ReportTable.LimitOf(body, Name.DavSpace, 2 * CollectionLimits.ItemsMax) is not { } limit
            || body.Child(Name.Dav("sync-level"))?.Text.Trim() is not (null or "1" or "infinite" or "infinity"))
        {
            return DavError.BadRequest("The sync-level must be 1 or infinite, and nresults must be a number.");
        }

        var properties = new PropertyRequest(request, body);
        if (properties.Error is not null || limit == 0)
        {
            return properties.Error ?? WorkClock.TooMuch with { Text = "The limit must be at least 1." };
        }

        var token = body.Child(Token)?.Text.Trim() ?? "";
        var isOurs = token.Length > Resource.TokenPrefix.Length
            && token.StartsWith(Resource.TokenPrefix, StringComparison.Ordinal);
        var source = request.ItemsOf(target);
        if ((token.Length > 0 && !isOurs)
            || await source.ListChangesAsync(isOurs ? token[Resource.TokenPrefix.Length..] : null, limit)
                is not { } changes)
        {
            return InvalidToken;
        }

        using var listing = new Listing(properties) { IsTruncated = changes.IsTruncated };

        // A changed item that is not listed has become invisible, so the client must remove it.
        HashSet<string> unlisted =
            source.HidesItems && isOurs ? [.. changes.Changed.Select(static one => one.Name)] : [];
        await listing.AddItemsAsync(target, changes.Changed, hrefOf: item =>
        {
            unlisted.Remove(item.Name);
            return target.Path.ToItem(item.Name).Href;
        });
        foreach (var name in changes.Removed.Concat(unlisted))
        {
            await listing.AddAsync(XmlResponse.Response(target.Path.ToItem(name).Href, StatusCodes.Status404NotFound));
        }

        return await listing.CompleteAsync(new Element(Token, Resource.TokenPrefix + changes.SyncToken));
    }
}
