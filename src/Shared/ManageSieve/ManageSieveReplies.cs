using System.Text;
using MailCluster.Shared.Doors;
using MailCluster.Shared.Sieve;
using static System.FormattableString;
using Reply = MailCluster.Shared.ManageSieve.ManageSieveEffect.Reply;

namespace MailCluster.Shared.ManageSieve;

/// <summary>Formats the server's responses (RFC 5804 §4).</summary>
internal static class ManageSieveReplies
{
    public const string TryLater = "TRYLATER";
    public const string MaxSize = "QUOTA/MAXSIZE";

    /// <summary>The most bytes between the quotes of a quoted string.</summary>
    private const int QuotedMax = 1024;

    public static readonly Reply TooManyConnections = Bye("Too many connections", TryLater);

    public static Reply Ok(string text, string? code = null) => Response("ok", code, text);

    public static Reply No(string text, string? code = null) => Response("no", code, text);

    public static Reply Bye(string text, string? code = null) => Response("bye", code, text);

    public static Reply Line(string line) => new(Encoding.UTF8.GetBytes(line + "\r\n"));

    /// <summary>A script is always sent as a literal, which is the only form that all clients can read.</summary>
    public static Reply Literal(ReadOnlySpan<byte> content) =>
        new((byte[])[.. Encoding.ASCII.GetBytes(Invariant($"{{{content.Length}}}\r\n")), .. content, .. "\r\n"u8]);

    /// <summary>Returns the text as a quoted string, or as a literal if it cannot be quoted.</summary>
    public static string Quote(string text)
    {
        var escaped = text.Replace(@"\", @"\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal);
        return text.AsSpan().ContainsAny('\0', '\r', '\n') || Encoding.UTF8.GetByteCount(escaped) > QuotedMax
            ? Invariant($"{{{Encoding.UTF8.GetByteCount(text)}}}\r\n{text}")
            : $"\"{escaped}\"";
    }

    /// <summary>Returns the capability lines of RFC 5804 §1.7, without the final OK.</summary>
    /// <param name="owner">The logged-in user, or null.</param>
    /// <param name="doors">Null unless the login may still be passed on to another server.</param>
    public static Reply Capabilities(
        IEnumerable<string> mechanisms, bool offersStartTls, string? owner, DoorOffer? doors = null)
    {
        var extensions = SieveScript.Capabilities.Where(name => doors?.AllowsSieve(name) != false);
        return Line(string.Join("\r\n", (string[])
        [
            "\"IMPLEMENTATION\" \"MailCluster\"",
            $"\"SASL\" {Quote(string.Join(' ', mechanisms))}",
            $"\"SIEVE\" {Quote(string.Join(' ', extensions))}",
            .. IfAllowed("NOTIFY", " \"mailto\""),
            .. IfAllowed("MAXREDIRECTS", Invariant($" \"{SieveLimits.Redirects}\"")),
            .. offersStartTls ? ["\"STARTTLS\""] : (string[])[],
            .. owner is null ? [] : (string[])[$"\"OWNER\" {Quote(owner)}"],
            .. IfAllowed("UNAUTHENTICATE", ""),
            .. IfAllowed("VERSION", " \"1.0\""),
        ]));

        string[] IfAllowed(string name, string value) => doors?.AllowsSieve(name) == false ? [] : [Quote(name) + value];
    }

    /// <summary>Returns the last response of a session that the server ends; null if none can be sent.</summary>
    public static Reply? ForEnd(ConnectionEndReason why) => why switch
    {
        ConnectionEndReason.Inactivity or ConnectionEndReason.ConnectionTimeout => Bye("The connection timed out"),
        ConnectionEndReason.Draining => Bye("The server is shutting down; connect again", TryLater),
        ConnectionEndReason.ServerFault => Bye("An internal error occurred", TryLater),
        ConnectionEndReason.AccountDisabled => Bye("The account is suspended or has been removed"),
        ConnectionEndReason.LoginRevoked => Bye("The login is no longer valid"),
        ConnectionEndReason.AccessWithdrawn => Bye("Access to the mailbox was withdrawn"),
        ConnectionEndReason.AccessUnchecked => Bye("Access to the mailbox cannot be checked now", TryLater),
        ConnectionEndReason.EndedByAdministrator => Bye("The session was ended by an administrator"),
        ConnectionEndReason.LimitExceeded or ConnectionEndReason.NotAllowed => TooManyConnections,
        ConnectionEndReason.ProtocolErrors => Bye("Too many invalid commands"),
        ConnectionEndReason.LogonFailures => Bye("Too many failed logins"),
        _ => null,
    };

    private static Reply Response(string kind, string? code, string text) =>
        Line($"{kind.ToUpperInvariant()} {(code is null ? "" : $"({code}) ")}{Quote(text)}") with { Class = kind };
}
