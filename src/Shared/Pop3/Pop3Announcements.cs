using System.Globalization;
using MailCluster.Shared.Doors;
using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Pop3;

/// <summary>Builds and caches a listener's greeting and CAPA responses.</summary>
internal sealed class Pop3Announcements(Pop3SessionOptions options)
{
    /// <summary>The responses without a retention period: two for each of the three kinds of channel.</summary>
    private readonly Pop3Effect.Reply?[] _capabilities = new Pop3Effect.Reply?[6];

    private readonly Pop3Effect.Reply _greeting = GreetingOf(options.Banner);

    /// <param name="offersXclient">Dovecot's proxy looks for the offer right after "+OK".</param>
    public Pop3Effect.Reply Greet(DoorOffer? doors, bool offersXclient)
    {
        if (doors is null && !offersXclient)
        {
            return _greeting;
        }

        var banner = doors?.Sign(options.Banner) ?? options.Banner;
        return GreetingOf(offersXclient ? $"[XCLIENT] {banner}" : banner);
    }

    /// <param name="channel">The connection's TLS state.</param>
    /// <param name="isAuthenticated">Whether the session is in the TRANSACTION state.</param>
    /// <param name="shortestRetention">The shortest retention period in days; null if messages never expire.</param>
    /// <param name="doors">Null unless the login may still be passed on to another server.</param>
    public Pop3Effect.Reply Capabilities(
        SaslChannel channel, bool isAuthenticated, int? shortestRetention, DoorOffer? doors = null)
    {
        if (shortestRetention is not null || doors is not null)
        {
            return new(Render(channel, isAuthenticated, shortestRetention, doors));
        }

        var index = (2 * (int)channel) + (isAuthenticated ? 1 : 0);
        return _capabilities[index] ??= new(Render(channel, isAuthenticated, shortestRetention: null, doors));
    }

    /// <summary>
    /// Builds the capability list (RFC 2449 §6) from the command table and some fixed entries. EXPIRE is NEVER if only
    /// marked messages are removed (invariant I5). Otherwise it is the shortest retention of any mailbox, with USER
    /// before login because some users may have a longer one (§6.7). LOGIN-DELAY 0 lets clients poll as often as they
    /// like. IMPLEMENTATION is listed only after login, which §6.9 allows.
    /// </summary>
    private Pop3Reply Render(SaslChannel channel, bool isAuthenticated, int? shortestRetention, DoorOffer? doors)
    {
        var expire = "EXPIRE NEVER";
        if (shortestRetention is { } days)
        {
            var suffix = isAuthenticated ? "" : " USER";
            expire = string.Create(CultureInfo.InvariantCulture, $"EXPIRE {days}{suffix}");
        }

        var lines = new List<string>();
        foreach (var row in Pop3CommandTable.Rows)
        {
            if (row.Capability?.Invoke(options, channel) is { } line)
            {
                lines.Add(line);
            }
        }

        lines.AddRange(["RESP-CODES", "AUTH-RESP-CODE", "PIPELINING", expire, "LOGIN-DELAY 0"]);
        if (isAuthenticated && options.Implementation is { } implementation)
        {
            lines.Add("IMPLEMENTATION " + OneLine(implementation));
        }

        lines.RemoveAll(line => doors?.AllowsPop3(line) == false);
        return Pop3Reply.MultiLine("Capability list follows", [.. lines]);
    }

    /// <summary>The greeting has no timestamp, because APOP is not supported (STANXPOP3-V0012).</summary>
    private static Pop3Effect.Reply GreetingOf(string banner) =>
        new(new Pop3Reply(true, OneLine(banner.Replace('<', '(').Replace('>', ')'))));

    private static string OneLine(string text) => text.ReplaceLineEndings(" ");
}
