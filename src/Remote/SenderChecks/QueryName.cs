using System.Buffers;
using MailCluster.Remote.Dns;
using MailCluster.Shared.Text;

namespace MailCluster.Remote.SenderChecks;

/// <summary>Converts names from messages and DNS records to the form that is used for lookups.</summary>
internal static class QueryName
{
    /// <summary>The limit of RFC 1035 §2.3.4 for a name in text form, without the trailing dot.</summary>
    public const int CharactersMax = 253;

    /// <summary>Characters that are accepted in the domains and selectors of messages.</summary>
    private static readonly SearchValues<char> Allowed = SearchValues.Create(
        "!#$%&'*+-./0123456789:=?^_`abcdefghijklmnopqrstuvwxyz{|}~");

    /// <summary>
    /// Returns the name in lower case, with A-labels and without a trailing dot. Null if it is invalid.
    /// </summary>
    public static string? From(string name) =>
        FromSpfTerm(name) is { } ascii && !ascii.AsSpan().ContainsAnyExcept(Allowed) ? ascii : null;

    /// <summary>
    /// As <see cref="From"/>, for the target of an SPF term, which may hold any printable character (RFC 7208 §7.1).
    /// </summary>
    public static string? FromSpfTerm(string name) =>
        DomainName.ToAscii(name) is var ascii && HostName.CanBeQueried(ascii) ? ascii : null;

    /// <summary>
    /// Whether the name is the domain or a subdomain. Both must have been normalized by <see cref="From"/>.
    /// </summary>
    public static bool IsAtOrBelow(string name, string domain) =>
        name.EndsWith(domain, StringComparison.Ordinal)
        && (name.Length == domain.Length || name[name.Length - domain.Length - 1] == '.');
}
