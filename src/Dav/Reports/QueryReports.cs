using MailCluster.Actors.Collections;
using MailCluster.Calendars;
using MailCluster.Calendars.Cards;
using MailCluster.Calendars.Dates;
using MailCluster.Dav.Http;
using MailCluster.Dav.Properties;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Reports;

/// <summary>The reports that search items. A time range first goes to the store's index.</summary>
internal static class QueryReports
{
    /// <summary>RFC 4791 §7.8.</summary>
    public static async ValueTask<DavError?> FindEventsAsync(DavRequest request, Resource target, Element body)
    {
        var filter = new CalendarFilter(body.Child(Name.CalDav("filter")));
        var zoneText = body.Child(Name.CalDav("timezone"))?.Text;
        var properties = new PropertyRequest(request, body)
        {
            Zone = zoneText is null ? null : CalendarZone.FromCalendar(zoneText),
        };
        if (zoneText is not null && properties.Zone is null)
        {
            return DavError.Forbidden(
                Name.CalDav("valid-calendar-data"), "The time zone must be a VCALENDAR with one VTIMEZONE.");
        }

        bool Matches(Collection collection, CollectionItem item)
        {
            var calendar = CalendarObject.Load(item.Data);
            calendar.FloatingZone = properties.ZoneOf(collection);
            return filter.Matches(calendar);
        }

        return properties.Error ?? filter.Error
            ?? await ListAsync(properties, target, WindowOf(filter.Window), int.MaxValue, Matches);
    }

    /// <summary>RFC 6352 §8.6.</summary>
    public static async ValueTask<DavError?> FindCardsAsync(DavRequest request, Resource target, Element body)
    {
        var filter = new CardFilter(body.Child(Name.CardDav("filter")));
        var properties = new PropertyRequest(request, body);
        return ReportTable.LimitOf(body, Name.CardDavSpace, int.MaxValue) is not { } limit
            ? DavError.BadRequest("nresults must be a number.")
            : properties.Error ?? filter.Error ?? await ListAsync(
                properties, target, default, limit, (_, item) => filter.Matches(AddressCard.Load(item.Data)),
                filter.Words);
    }

    /// <summary>RFC 4791 §7.10. In a home, it covers the calendars that are not transparent.</summary>
    public static async ValueTask<DavError?> FindBusyTimesAsync(DavRequest request, Resource target, Element body)
    {
        if (body.All(Name.CalDav("time-range")).ToList() is not [var element]
            || !TimeRange.TryParse(element.Attribute("start"), element.Attribute("end"), out var range))
        {
            return DavError.BadRequest("The report needs one time-range in UTC, with the start before the end.");
        }

        var (busy, clock, zones) = (new FreeBusy(range), new WorkClock(request), new PropertyRequest(request, null));
        foreach (var parent in target.Kind == ResourceKinds.Calendar ? [target] : (await request.ListAsync(target))
            .Where(static one => one.Kind == ResourceKinds.Calendar && !LiveProperties.IsTransparent(one)))
        {
            // Every level of a share includes the busy times, so the stored items are read.
            var items = await request.Store.ListItemsAsync(parent.Collection!, WindowOf(range), request.Aborted);
            await foreach (var item in request.Store.ReadAsync(parent.Collection!, items, request.Aborted))
            {
                var start = clock.Start();
                var calendar = CalendarObject.Load(item.Data);
                calendar.FloatingZone = zones.ZoneOf(parent.Collection!);
                var isAdded = TryAdd(busy, calendar);
                await clock.StopAsync(start);
                if (!isAdded || clock.IsUsedUp)
                {
                    return WorkClock.TooMuch;
                }
            }
        }

        await Results.Text(busy.ToCalendar(request.Services.Time.GetUtcNow()).ToBytes(), "text/calendar; charset=utf-8")
            .ExecuteAsync(request.Http);
        return null;
    }

    private static bool TryAdd(FreeBusy busy, CalendarObject calendar)
    {
        try
        {
            busy.Add(calendar);
            return true;
        }
        catch (CalendarLimitException)
        {
            return false;
        }
    }

    private static ItemFilter WindowOf(TimeRange? range) => range is { } window
        ? new(null, new(window.Start.Ticks, TimeSpan.Zero), new(window.End.Ticks, TimeSpan.Zero)) : default;

    /// <summary>A missing Depth header counts as infinity, because 0 finds nothing in a collection.</summary>
    private static async ValueTask<DavError?> ListAsync(
        PropertyRequest properties, Resource target, ItemFilter window, int limit,
        Func<Collection, CollectionItem, bool> matches, IReadOnlyList<string>? words = null)
    {
        var request = properties.Request;
        var parents = target.Item is not null ? [target]
            : target.Is(ResourceKinds.WithItems) ? request.Depth == 0 ? [] : [target]
            : request.Depth is 0 or 1 ? []
            : (await request.ListAsync(target))
                .Where(static one => one.Is(ResourceKinds.Calendar | ResourceKinds.Book));
        using var listing = new Listing(properties) { Limit = limit };
        foreach (var parent in parents.TakeWhile(_ => !listing.IsTruncated))
        {
            await listing.AddItemsAsync(
                parent,
                parent.Item is { } only ? [only] : await request.ItemsOf(parent).ListAsync(window, words),
                item => matches(parent.Collection!, item));
        }

        return await listing.CompleteAsync();
    }
}
