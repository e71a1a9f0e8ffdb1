using System.Diagnostics.Metrics;
using MailCluster.Actors;
using MailCluster.Shared.Doors;

namespace MailCluster.Frontend.Edge.Doors;

/// <summary>The metrics of logins and sessions that are passed on. All tag values come from fixed sets.</summary>
internal sealed class DoorMetrics
{
    public const string Busy = "busy";
    public const string Held = "held";

    private static readonly string[] Protocols = [DoorServer.Imap, DoorServer.Pop3, DoorServer.Sieve];

    private readonly Counter<long> _logins;
    private readonly UpDownCounter<long> _sessions;
    private readonly Counter<long> _octets;

    public DoorMetrics(IMeterFactory meters)
    {
        var meter = meters.Create("MailCluster");
        _logins = meter.CreateCounter<long>(
            "mailcluster.door.logins", "{login}",
            "Logins for an old server, by protocol and result (accepted, refused or deferred by that server; failed: "
            + "no usable answer; loop; busy: over the door's limits; held: the user's last pass took too long).")
            .WithSeries(
                ("protocol", [.. Protocols, "smtp"]),
                ("result", [.. Enum.GetValues<DoorVerdict>().Select(NameOf), Busy, Held]));
        _sessions = meter.CreateUpDownCounter<long>(
            "mailcluster.door.sessions", "{session}", "Sessions that are passed on to an old server now, by protocol.")
            .WithSeries(("protocol", Protocols));
        _octets = meter.CreateCounter<long>(
            "mailcluster.door.octets", "By", "Bytes of passed sessions, by their origin (client, server).")
            .WithSeries(("from", ["client", "server"]));
    }

    public static string NameOf(DoorVerdict verdict) => verdict.ToString().ToLowerInvariant();

    public void LoggedIn(string protocol, string result) => _logins.Add(
        1, new KeyValuePair<string, object?>("protocol", protocol),
        new KeyValuePair<string, object?>("result", result));

    public void Sessions(string protocol, int change) =>
        _sessions.Add(change, new KeyValuePair<string, object?>("protocol", protocol));

    public void Copied(bool isFromClient, long octets) =>
        _octets.Add(octets, new KeyValuePair<string, object?>("from", isFromClient ? "client" : "server"));
}
