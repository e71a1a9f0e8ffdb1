using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Stores.Outbound.Webhooks;

/// <summary>Converts the column "events". A webhook for all events also gets those that later versions add.</summary>
internal static class StoredEvents
{
    /// <summary>The condition that the webhook "w" is for all events.</summary>
    public const string IsAll = "w.events = 127";

    /// <summary>Version 0.7 stored this for all its events.</summary>
    private const long All = 127;

    /// <summary>Tells a selection of just those events from <see cref="All"/>.</summary>
    private const long Selection = 1 << 30;

    private static readonly EventKinds s_known = Enum.GetValues<EventKinds>().Aggregate(static (a, b) => a | b);

    public static long Write(EventKinds events) =>
        events == s_known ? All : (long)events == All ? All | Selection : (long)events;

    public static EventKinds Read(long stored) => stored == All ? s_known : (EventKinds)stored & s_known;
}
