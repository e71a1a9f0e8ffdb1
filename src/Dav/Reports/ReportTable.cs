using MailCluster.Dav.Http;
using MailCluster.Dav.Xml;
using static MailCluster.Dav.ResourceKinds;

namespace MailCluster.Dav.Reports;

/// <summary>REPORT (RFC 3253 §3.6): the reports, and the resources that support each.</summary>
internal static class ReportTable
{
    private const ResourceKinds Events = CalendarHome | Calendar | Inbox | CalendarItem;
    private const ResourceKinds Cards = BookHome | Book | Card;

    private static readonly Report[] Reports =
    [
        new(Name.Dav("sync-collection"), WithItems, SyncReport.RunAsync),
        new(Name.CalDav("calendar-multiget"), Events, MultigetReport.RunAsync),
        new(Name.CalDav("calendar-query"), Events, QueryReports.FindEventsAsync),
        new(Name.CalDav("free-busy-query"), CalendarHome | Calendar, QueryReports.FindBusyTimesAsync),
        new(Name.CardDav("addressbook-multiget"), Cards, MultigetReport.RunAsync),
        new(Name.CardDav("addressbook-query"), Cards, QueryReports.FindCardsAsync),
        new(Name.Dav("expand-property"), All, ExpandReport.RunAsync),
        new(Name.Dav("acl-principal-prop-set"), All, PrincipalReports.ListOwnerAsync),
        new(Name.Dav("principal-match"), All & ~Items, PrincipalReports.MatchAsync),
        new(Name.Dav("principal-property-search"), All, PrincipalReports.SearchAsync),
        new(Name.Dav("principal-search-property-set"), Plain, PrincipalReports.ListSearchableAsync),
    ];

    public static IEnumerable<Name> NamesFor(Resource resource) =>
        Reports.Where(report => resource.Is(report.Kinds)).Select(static report => report.Name);

    public static async ValueTask<DavError?> RunAsync(DavRequest request, Resource target)
    {
        var (body, error) = await RequestBody.ReadXmlAsync(request.Http);
        return body is null ? error ?? DavError.BadRequest("The request needs a body that names the report.")
            : Array.Find(Reports, report => report.Name == body.Name && target.Is(report.Kinds)) is { } found
                ? await found.RunAsync(request, target, body)
            : DavError.Forbidden(Name.Dav("supported-report"), "This resource does not support the report.");
    }

    /// <summary>Reads limit and its nresults. Returns null if it is not a number.</summary>
    public static int? LimitOf(Element body, string space, int max) =>
        body.Child(new(space, "limit")) is not { } limit ? max
        : ulong.TryParse(limit.Child(new(space, "nresults"))?.Text, null, out var wanted)
            ? (int)Math.Min(wanted, (ulong)max)
        : null;

    private sealed record Report(
        Name Name, ResourceKinds Kinds, Func<DavRequest, Resource, Element, ValueTask<DavError?>> RunAsync);
}
