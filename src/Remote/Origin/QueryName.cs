using System.Buffers;
using MailCluster.Remote.Dns;
using MailCluster.Shared.Text;

namespace MailCluster.Remote.Origin;

/// <summary>Names from messages and records, as DNS can be asked for them.</summary>
internal static class QueryName
{
    /// <summary>RFC 1035 §2.3.4, without the octets of the root.</summary>
    public const int CharactersMax = 253;

    /// <summary>Characters that are accepted in the domains and selectors of messages.</summary>
    private static readonly SearchValues<char> Allowed = SearchValues.Create(
        "!#$%&'*+-./0123456789:=?^_`abcdefghijklmnopqrstuvwxyz{|}~");

    /// <summary>With A-labels, in lower case, without the dot of the root; null: there can be no such name.</summary>
    public static string? From(string name) =>
        FromSpfTerm(name) is { } ascii && !ascii.AsSpan().ContainsAnyExcept(Allowed) ? ascii : null;

    /// <summary>
    /// As <see cref="From"/>, for the target of an SPF term, which may hold any printable character (RFC 7208 §7.1).
    /// </summary>
    public static string? FromSpfTerm(string name) =>
        DomainName.ToAscii(name) is var ascii && HostName.CanBeQueried(ascii) ? ascii : null;

    /// <summary>The same name, or one below it. Both as <see cref="From"/> gives them.</summary>
    public static bool IsAtOrBelow(string name, string domain) =>
        name.EndsWith(domain, StringComparison.Ordinal)
        && (name.Length == domain.Length || name[name.Length - domain.Length - 1] == '.');
}
