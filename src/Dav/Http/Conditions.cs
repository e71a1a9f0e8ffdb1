using MailCluster.Actors.Collections;

namespace MailCluster.Dav.Http;

/// <summary>Evaluates conditional headers (RFC 9110 §13.2.2, RFC 4918 §10.4, RFC 6638 §8.3).</summary>
internal static class Conditions
{
    private const string ScheduleTagMatch = "If-Schedule-Tag-Match";

    private static readonly DavError NotModified = new(StatusCodes.Status304NotModified, "");

    /// <param name="target">Null if nothing exists at the request's URL.</param>
    public static async ValueTask<DavError?> CheckAsync(DavRequest request, Resource? target)
    {
        var http = request.Http.Request;
        var isRead = HttpMethods.IsGet(http.Method) || HttpMethods.IsHead(http.Method);
        var modified = target?.Item?.Modified.ToUnixTimeSeconds();
        var isStale = request.Header("If-Match") is { } match ? !Matches(match, target, isWeak: false)
            : modified > http.GetTypedHeaders().IfUnmodifiedSince?.ToUnixTimeSeconds();
        if (isStale || (request.Header(ScheduleTagMatch) is { } tag
            && (target?.Item?.ScheduleTag is not { } current || tag.Trim() != Resource.Tag(current))))
        {
            return DavError.Changed;
        }

        if (request.Header("If-None-Match") is { } noneMatch ? Matches(noneMatch, target, isWeak: true)
            : isRead && modified <= http.GetTypedHeaders().IfModifiedSince?.ToUnixTimeSeconds())
        {
            return isRead ? NotModified : DavError.Changed;
        }

        return request.Header("If") is { } header ? await CheckIfAsync(request, header, target) : null;
    }

    /// <summary>
    /// Returns what must still be true at the commit, after <see cref="CheckAsync"/> has accepted the item.
    /// </summary>
    public static ItemCondition For(DavRequest request, CollectionItem? item)
    {
        var isConditional = (request.Header("If-Match") ?? request.Header("If-None-Match")
            ?? request.Header("If-Unmodified-Since") ?? request.Header("If")) is not null;
        return (isConditional ? ItemCondition.Unchanged(item) : default) with
        {
            ScheduleTag = request.Header(ScheduleTagMatch) is null ? null : item?.ScheduleTag,
        };
    }

    private static bool Matches(string header, Resource? target, bool isWeak) => target is not null
        && header.Split(',', StringSplitOptions.TrimEntries)
            .Any(tag => tag == "*" || tag == target.ETag || (isWeak && tag == $"W/{target.ETag}"));

    private static async ValueTask<DavError?> CheckIfAsync(DavRequest request, string header, Resource? target)
    {
        if (IfHeader.Parse(header) is not { } lists)
        {
            return DavError.BadRequest("The If header is malformed.");
        }

        foreach (var list in lists)
        {
            var subject = list.Resource is { } href ? await request.FindAsync(request.Path.Resolve(href)) : target;
            if (list.Holds(subject?.ETag, subject?.SyncToken))
            {
                return null;
            }
        }

        return DavError.Changed;
    }
}
