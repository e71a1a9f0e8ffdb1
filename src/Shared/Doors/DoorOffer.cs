using System.Collections.Immutable;

namespace MailCluster.Shared.Doors;

/// <summary>What the servers of one door announce before a login. Null means that there is no such server.</summary>
/// <param name="Imap">One capability in each element.</param>
/// <param name="Pop3">The lines of CAPA.</param>
/// <param name="Sieve">The lines of the capability response.</param>
internal sealed record DoorCapabilities(
    ImmutableArray<string>? Imap, ImmutableArray<string>? Pop3, ImmutableArray<string>? Sieve);

/// <summary>
/// Restricts what the listeners announce before a login, while the host has doors. A client may rely on that list after
/// its login has been passed on, so it has only what every old server has too. Whatever concerns only the login stays.
/// </summary>
/// <param name="mark">The text by which a door recognizes a greeting of its own cluster.</param>
internal sealed class DoorOffer(string mark, ImmutableArray<DoorCapabilities> doors)
{
    private static readonly StringComparer Names = StringComparer.OrdinalIgnoreCase;

    private static readonly string[] ImapOfLogin = ["IMAP4rev1", "SASL-IR"];
    private static readonly string[] Pop3OfLogin = ["USER", "SASL", "STLS", "RESP-CODES", "AUTH-RESP-CODE", "XCLIENT"];

    private readonly HashSet<string>? _imap = Intersect(doors.Select(static door => door.Imap?.AsEnumerable()));

    private readonly HashSet<string>? _pop3 =
        Intersect(doors.Select(static door => door.Pop3?.Select(Pop3NameOf)));

    private readonly HashSet<string>? _sieve =
        Intersect(doors.Select(static door => door.Sieve?.SelectMany(SieveNamesOf)));

    public bool HasDoors => !doors.IsEmpty;

    /// <summary>Returns the text of a greeting, with the mark.</summary>
    public string Sign(string banner) => $"{banner} {mark}";

    /// <param name="capabilities">Separated by spaces.</param>
    public string RestrictImap(string capabilities) => string.Join(
        ' ', capabilities.Split(' ').Where(name => _imap?.Contains(name) != false || ImapOfLogin.Contains(name)));

    public bool AllowsPop3(string line) =>
        _pop3?.Contains(Pop3NameOf(line)) != false || Pop3OfLogin.Contains(line.Split(' ')[0]);

    /// <param name="name">A capability of ManageSieve, or an extension of Sieve.</param>
    public bool AllowsSieve(string name) => _sieve?.Contains(name) != false;

    /// <summary>Returns null if no door has a server for the protocol.</summary>
    private static HashSet<string>? Intersect(IEnumerable<IEnumerable<string>?> lists)
    {
        HashSet<string>? common = null;
        foreach (var list in lists.OfType<IEnumerable<string>>())
        {
            common ??= new(list, Names);
            common.IntersectWith(list);
        }

        return common;
    }

    /// <summary>The argument of UTF8 concerns the login. Those of EXPIRE and LOGIN-DELAY must be equal.</summary>
    private static string Pop3NameOf(string line) =>
        line.StartsWith("UTF8", StringComparison.OrdinalIgnoreCase) ? "UTF8" : line.Trim();

    private static IEnumerable<string> SieveNamesOf(string line)
    {
        var words = line.Split(['"', ' '], StringSplitOptions.RemoveEmptyEntries);
        return words is [var name, ..] && Names.Equals(name, "SIEVE") ? words.Skip(1) : words.Take(1);
    }
}
