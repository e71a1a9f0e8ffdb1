using System.Globalization;
using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;
using MailCluster.Calendars.Content;
using MailCluster.Calendars.Files;
using MailCluster.Intake.Http;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Calendars;
using Microsoft.Net.Http.Headers;

namespace MailCluster.Admin.Calendars.Collections;

/// <summary>Serves published calendars at /calendars/SECRET.ics, without a login.</summary>
internal sealed class CalendarFeeds(PublicationStore publications, ICollectionStore store)
{
    public const string Root = "/calendars";

    /// <summary>Bounds the memory of slow downloads. One user's subscribers cannot take all slots.</summary>
    private const int DownloadsMax = 32;
    private const int DownloadsPerUserMax = 4;

    private readonly List<MailboxId> _downloads = [];

    public static WebArea Area => WebArea.At(
        "calendars", Root, static node => ActivatorUtilities.CreateInstance<CalendarFeeds>(node).InvokeAsync);

    private static IResult Text(int status, string text) => Results.Text(text + "\n", "text/plain", null, status);

    private static CollectionFile FileOf(PublishedCalendar published, Collection calendar, string secret)
    {
        var view = new PublishedView(published.Owner, Encoding.ASCII.GetBytes(secret));
        return new CollectionFile(calendar)
        {
            Filter = published.IsBusyOnly ? view.ShowBusyTimes : view.ShowDetails,
            Properties =
            [
                .. published.IsBusyOnly
                    ? [ContentLine.CreateText("X-WR-CALNAME", published.Owner)]
                    : CollectionFile.Describe(calendar),

                // RFC 7986 §5.7, and the property that Outlook reads instead.
                ContentLine.Create("REFRESH-INTERVAL", "PT1H", new ContentParameter("VALUE", "DURATION")),
                ContentLine.Create("X-PUBLISHED-TTL", "PT1H"),
            ],
        };
    }

    private static IResult Unavailable(HttpResponse response)
    {
        response.Headers.RetryAfter = "30";
        response.Headers.Remove(HeaderNames.ETag);
        return Text(StatusCodes.Status503ServiceUnavailable, "The calendar is unavailable. Try again later.");
    }

    private async Task InvokeAsync(HttpContext context)
    {
        context.Response.Headers.CacheControl = "private, no-cache";
        context.Response.Headers["X-Robots-Tag"] = "noindex";
        try
        {
            await (await AnswerAsync(context)).ExecuteAsync(context);
        }
        catch (StoreUnavailableException)
        {
            await Unavailable(context.Response).ExecuteAsync(context);
        }
    }

    private async Task<IResult> AnswerAsync(HttpContext context)
    {
        var (request, response) = (context.Request, context.Response);
        if (!HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method))
        {
            response.Headers.Allow = "GET, HEAD";
            return Text(StatusCodes.Status405MethodNotAllowed, "A published calendar can only be read.");
        }

        if (request.Path.Value![Root.Length..]
                is not ['/', .. { Length: PublicationStore.SecretLength } secret, '.', 'i', 'c', 's']
            || await publications.FindAsync(secret, context.RequestAborted) is not { } published
            || (await store.ListAsync(published.Mailbox, context.RequestAborted))
                .FirstOrDefault(each => each.Id == published.Collection) is not { } calendar)
        {
            return Text(StatusCodes.Status404NotFound, "No calendar is published at this address.");
        }

        var tag = new EntityTagHeaderValue(
            string.Create(CultureInfo.InvariantCulture, $"\"{calendar.Version}\""), isWeak: true);
        response.Headers.ETag = tag.ToString();
        if (request.GetTypedHeaders().IfNoneMatch.Any(
            given => given.Compare(tag, useStrongComparison: false) || given.Equals(EntityTagHeaderValue.Any)))
        {
            return Results.StatusCode(StatusCodes.Status304NotModified);
        }

        var file = FileOf(published, calendar, secret);
        if (HttpMethods.IsHead(request.Method))
        {
            response.ContentType = file.MediaType;
            return Results.Empty;
        }

        return TryBegin(published.Mailbox)
            ? new CollectionDownload(store, calendar, file) { Ended = () => End(published.Mailbox) }
            : Unavailable(response);
    }

    private bool TryBegin(MailboxId mailbox)
    {
        lock (_downloads)
        {
            var isFree =
                _downloads.Count < DownloadsMax && _downloads.Count(other => other == mailbox) < DownloadsPerUserMax;
            if (isFree)
            {
                _downloads.Add(mailbox);
            }

            return isFree;
        }
    }

    private void End(MailboxId mailbox)
    {
        lock (_downloads)
        {
            _downloads.Remove(mailbox);
        }
    }
}
