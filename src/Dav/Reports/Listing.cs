using MailCluster.Actors.Collections;
using MailCluster.Calendars;
using MailCluster.Dav.Http;
using MailCluster.Dav.Properties;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Reports;

/// <summary>A multistatus response with the requested properties of many resources.</summary>
internal sealed class Listing(PropertyRequest properties) : IDisposable
{
    private readonly DavRequest _request = properties.Request;
    private readonly XmlResponse _output = XmlResponse.MultiStatus(properties.Request.Response);
    private readonly WorkClock _clock = new(properties.Request);
    private int _items;

    /// <summary>The number of items after which the listing is truncated.</summary>
    public int Limit { get; init; } = int.MaxValue;

    public bool IsTruncated { get; set; }

    public ValueTask AddAsync(Element element) => _output.AddAsync(element);

    public async ValueTask AddAsync(Resource resource) =>
        await _output.AddAsync(await properties.ResponseAsync(resource));

    /// <param name="parent">The items' collection, or one of its items.</param>
    /// <param name="items">Items without data. It is read in parts, and only if it is needed.</param>
    /// <param name="matches">Tests an item with its data.</param>
    /// <param name="hrefOf">Returns the href by which the client has named an item.</param>
    public async ValueTask AddItemsAsync(
        Resource parent, IEnumerable<CollectionItem> items, Predicate<CollectionItem>? matches = null,
        Func<CollectionItem, string>? hrefOf = null)
    {
        var source = _request.ItemsOf(parent);
        await foreach (var item in matches is null && !properties.NeedsData(source) ? items.ToAsyncEnumerable()
            : source.ReadAsync(items))
        {
            var start = _clock.Start();
            if (matches is not null && !MayMatch(item, matches))
            {
                await _clock.StopAsync(start);
            }
            else if (_items++ < Limit)
            {
                var resource = parent.With(item);
                var response = await ResponseAsync(resource, hrefOf?.Invoke(item) ?? resource.Path.Href);
                await _clock.StopAsync(start);
                await _output.AddAsync(response);
            }

            if (_items > Limit || _clock.IsUsedUp)
            {
                IsTruncated = true;
                return;
            }
        }
    }

    /// <param name="last">An element that follows all responses, such as the sync token.</param>
    public async ValueTask<DavError?> CompleteAsync(Element? last = null)
    {
        if (_clock.IsUsedUp)
        {
            // Few clients would notice a truncation that they did not ask for.
            return WorkClock.TooMuch;
        }

        if (IsTruncated)
        {
            // RFC 6352 §8.6.2, RFC 6578 §3.6.
            await _output.AddAsync(XmlResponse.Response(
                _request.Path.Href, StatusCodes.Status507InsufficientStorage, WorkClock.TooMuch.Condition));
        }

        if (last is not null)
        {
            await _output.AddAsync(last);
        }

        await _output.CompleteAsync();
        return null;
    }

    public void Dispose() => _output.Dispose();

    private static bool MayMatch(CollectionItem item, Predicate<CollectionItem> matches)
    {
        try
        {
            return matches(item);
        }
        catch (CalendarLimitException)
        {
            // One such item must not hide the whole collection. The client can evaluate it itself.
            return true;
        }
    }

    private async ValueTask<Element> ResponseAsync(Resource item, string href)
    {
        try
        {
            return await properties.ResponseAsync(item, href);
        }
        catch (CalendarLimitException) when (_request.Response.HasStarted)
        {
            // It is too late to refuse the whole request.
            return XmlResponse.Response(href, StatusCodes.Status403Forbidden, new(Name.CalDav("max-instances")));
        }
    }
}
