using System.Globalization;

namespace MailCluster.LoadTest.Scenarios;

/// <summary>When a run starts: at a given time, or at the next multiple of an interval on the clock.</summary>
internal sealed record StartTime(DateTimeOffset? At, TimeSpan Interval)
{
    public static readonly StartTime NextMinute = new(null, TimeSpan.FromMinutes(1));

    /// <summary>A longer wait is most likely a mistake in the date or the unit.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromHours(24);

    /// <summary>A time needs its zone, because the generators' machines may be in different ones.</summary>
    private static readonly string[] Formats =
    [
        "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFF'Z'", "yyyy-MM-dd'T'HH:mmzzz",
        "yyyy-MM-dd'T'HH:mm'Z'",
    ];

    /// <summary>Returns null for "now".</summary>
    public static StartTime? Parse(string text, DateTimeOffset now)
    {
        if (text == "now")
        {
            return null;
        }

        if (TimeOf(text) is { } time)
        {
            return (time - now).Duration() <= WaitMax
                ? new StartTime(time, default)
                : throw new LoadFaultException($"--start-at: {time:u} is more than 24 hours from now.");
        }

        return DurationText.TryParse(text, out var interval)
            ? new StartTime(null, interval)
            : throw new LoadFaultException(
                $"--start-at: \"{text}\" is not a time such as 2030-01-31T14:00:00Z, seconds since 1970, an interval "
                + "such as 5m, or \"now\".");
    }

    /// <param name="ready">The time at which this generator could start.</param>
    public DateTimeOffset After(DateTimeOffset ready)
    {
        if (At is { } time)
        {
            return time;
        }

        var intoInterval = (ready - DateTimeOffset.UnixEpoch).Ticks % Interval.Ticks;
        return ready.AddTicks(Interval.Ticks - intoInterval);
    }

    private static DateTimeOffset? TimeOf(string text)
    {
        if (uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds))
        {
            return DateTimeOffset.FromUnixTimeSeconds(seconds);
        }

        var iso = text.Replace(' ', 'T');
        var isTime = DateTimeOffset.TryParseExact(
            iso, Formats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time);
        return isTime ? time : null;
    }
}
