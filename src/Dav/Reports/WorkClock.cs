using MailCluster.Actors.Fairness;
using MailCluster.Dav.Http;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Reports;

/// <summary>
/// Adds up the time that one request spends on evaluating items, without the time for the store and the client. A long
/// request takes turns with other users between its items.
/// </summary>
internal sealed class WorkClock(DavRequest request)
{
    public static readonly DavError TooMuch = new(
        StatusCodes.Status507InsufficientStorage, "The request takes too long. Ask for a shorter time range.",
        new Element(Name.Dav("number-of-matches-within-limits")));

    /// <summary>A search through 100,000 ordinary events takes a few seconds.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(20);

    private TimeSpan _spent;

    public bool IsUsedUp => _spent > Longest;

    public long Start() => request.Services.Time.GetTimestamp();

    public ValueTask StopAsync(long start)
    {
        _spent += request.Services.Time.GetElapsedTime(start);
        request.Aborted.ThrowIfCancellationRequested();
        return WorkTurn.TakeAsync();
    }
}
