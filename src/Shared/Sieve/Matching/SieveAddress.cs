using System.Text.RegularExpressions;

namespace MailCluster.Shared.Sieve.Matching;

/// <summary>Addresses in scripts, and the parts of addresses that tests compare.</summary>
internal static partial class SieveAddress
{
    private const int LengthMax = 1000;
    private const string Atom = @"[A-Za-z0-9!#$%&'*+/=?^_`{|}~\x80-\xFF-]+";
    private const string Quoted = @"""(?:[ !#-\[\]-~\x80-\xFF]|\\[ -~])*""";
    private const string Label = @"[A-Za-z0-9_\x80-\xFF-]+";
    private const string Specification = $@"(?<address>(?:{Atom}(?:\.{Atom})*|{Quoted})@{Label}(?:\.{Label})*)";

    /// <summary>Reads one address, with or without a display name (RFC 5228 §2.4.2.3).</summary>
    /// <returns>The address alone, as ordinary text, or null if it is not valid.</returns>
    public static string? Parse(string raw) =>
        raw.Length <= LengthMax && Mailbox().Match(raw) is { Success: true } match
            ? RawText.ToText(match.Groups["address"].Value) : null;

    /// <summary>Returns the part that a tag selects (RFC 5228 §2.7.4, RFC 5233 §4), or null if there is none.</summary>
    /// <param name="domain">Empty if the address is not valid. Only ":all" can match it then.</param>
    public static string? Part(string? tag, string local, string domain, string separators)
    {
        var separator = local.AsSpan().IndexOfAny(separators);
        return tag switch
        {
            null or "all" => domain.Length == 0 ? local : $"{local}@{domain}",
            _ when domain.Length == 0 => null,
            "domain" => domain,
            "user" when separator >= 0 => local[..separator],
            "detail" => separator < 0 ? null : local[(separator + 1)..],
            _ => local,
        };
    }

    [GeneratedRegex($@"\A[ \t]*(?:{Specification}|(?:{Quoted}|[^<>"",@\x00-\x1F\x7F])*<{Specification}>)[ \t]*\z")]
    private static partial Regex Mailbox();
}
