using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using MailCluster.Remote.Origin;

namespace MailCluster.Remote.SenderChecks;

internal enum SpfMechanism
{
    All,
    Include,
    A,
    Mx,
    Ptr,
    Ip4,
    Ip6,
    Exists,
}

/// <param name="DomainSpec">The target domain. If empty, the record's own domain is used.</param>
/// <param name="Network">The address of an ip4 or ip6 mechanism.</param>
/// <param name="Prefix4">The IPv4 prefix length, 0–32.</param>
/// <param name="Prefix6">The IPv6 prefix length, 0–128.</param>
/// <param name="Text">The term as it appears in the record.</param>
internal sealed record SpfDirective(
    OriginResult Qualifier, SpfMechanism Mechanism, string DomainSpec, IPAddress? Network, int Prefix4, int Prefix6,
    string Text);

/// <summary>
/// A parsed SPF record: terms = *( 1*SP ( directive / modifier ) ) (RFC 7208 §4.6.1). A syntax error anywhere
/// invalidates the record, so all of it is parsed before any term is evaluated.
/// </summary>
/// <param name="Redirect">Domain-spec of redirect= (§6.1).</param>
/// <param name="Explanation">Domain-spec of exp= (§6.2).</param>
internal sealed record SpfRecord(ImmutableArray<SpfDirective> Directives, string? Redirect, string? Explanation)
{
    /// <param name="terms">The text after the version.</param>
    /// <param name="error">The invalid term, if parsing fails.</param>
    public static SpfRecord? Parse(string terms, out string error)
    {
        var directives = ImmutableArray.CreateBuilder<SpfDirective>();
        string? redirect = null;
        string? explanation = null;
        foreach (var term in terms.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            error = term;
            var equals = term.IndexOf('=');
            if (equals > 0 && IsModifierName(term.AsSpan(0, equals)))
            {
                var value = term[(equals + 1)..];
                var isKnown = IsName(term.AsSpan(0, equals), "redirect") ? Once(ref redirect, value)
                    : IsName(term.AsSpan(0, equals), "exp") ? Once(ref explanation, value)
                    : SpfMacros.IsMacroString(value, allowsAnyLetter: true);
                if (!isKnown)
                {
                    return null;
                }
            }
            else if (ParseDirective(term) is { } directive)
            {
                directives.Add(directive);
            }
            else
            {
                return null;
            }
        }

        error = "";
        return new(directives.ToImmutable(), redirect, explanation);

        // redirect= and exp= may each appear only once (§6).
        static bool Once(ref string? modifier, string value)
        {
            var isFirst = modifier is null;
            modifier = value;
            return isFirst && SpfMacros.IsDomainSpec(value);
        }
    }

    private static bool IsName(ReadOnlySpan<char> name, string expected) =>
        name.Equals(expected, StringComparison.OrdinalIgnoreCase);

    /// <summary>name = ALPHA *( ALPHA / DIGIT / "-" / "_" / "." )</summary>
    private static bool IsModifierName(ReadOnlySpan<char> name)
    {
        foreach (var character in name)
        {
            if (!char.IsAsciiLetterOrDigit(character) && character is not ('-' or '_' or '.'))
            {
                return false;
            }
        }

        return char.IsAsciiLetter(name[0]);
    }

    private static SpfDirective? ParseDirective(string term)
    {
        var (qualifier, from) = term[0] switch
        {
            '+' => (OriginResult.Pass, 1),
            '-' => (OriginResult.Fail, 1),
            '~' => (OriginResult.SoftFail, 1),
            '?' => (OriginResult.Neutral, 1),
            _ => (OriginResult.Pass, 0),
        };
        var end = term.AsSpan(from).IndexOfAny(':', '/');
        end = end < 0 ? term.Length : from + end;
        var rest = term[end..];
        SpfMechanism? mechanism = term[from..end].ToLowerInvariant() switch
        {
            "all" => SpfMechanism.All,
            "include" => SpfMechanism.Include,
            "a" => SpfMechanism.A,
            "mx" => SpfMechanism.Mx,
            "ptr" => SpfMechanism.Ptr,
            "ip4" => SpfMechanism.Ip4,
            "ip6" => SpfMechanism.Ip6,
            "exists" => SpfMechanism.Exists,
            _ => null,
        };
        if (mechanism is not { } kind)
        {
            return null;
        }

        var directive = new SpfDirective(qualifier, kind, "", null, 32, 128, term);
        return kind switch
        {
            SpfMechanism.All => rest.Length == 0 ? directive : null,
            SpfMechanism.Ip4 => WithNetwork(directive, rest, AddressFamily.InterNetwork),
            SpfMechanism.Ip6 => WithNetwork(directive, rest, AddressFamily.InterNetworkV6),
            SpfMechanism.A or SpfMechanism.Mx => WithPrefixes(directive, rest),
            _ => WithDomain(directive, rest),
        };
    }

    /// <summary>[ ":" domain-spec ]; include and exists need it (§5.2, §5.7).</summary>
    private static SpfDirective? WithDomain(SpfDirective directive, string rest) =>
        rest.Length == 0
            ? directive.Mechanism is SpfMechanism.Include or SpfMechanism.Exists ? null : directive
            : rest[0] == ':' && SpfMacros.IsDomainSpec(rest[1..]) ? directive with { DomainSpec = rest[1..] } : null;

    /// <summary>[ ":" domain-spec ] [ dual-cidr-length ]: "/24", "//64" or "/24//64" (§5.3).</summary>
    private static SpfDirective? WithPrefixes(SpfDirective directive, string rest)
    {
        var (prefix4, prefix6) = (32, 128);
        if (CutPrefix(ref rest, "//") is { } six)
        {
            prefix6 = six;
        }

        if (CutPrefix(ref rest, "/") is { } four)
        {
            prefix4 = four;
        }

        return prefix4 is < 0 or > 32 || prefix6 is < 0 or > 128 ? null
            : WithDomain(directive with { Prefix4 = prefix4, Prefix6 = prefix6 }, rest);
    }

    /// <summary>
    /// Removes a trailing mark and prefix length. Returns the length, null if absent, or -1 if invalid.
    /// </summary>
    private static int? CutPrefix(ref string text, string mark)
    {
        var digits = text.Length;
        while (digits > 0 && char.IsAsciiDigit(text[digits - 1]))
        {
            digits--;
        }

        if (digits == text.Length || !text.AsSpan(0, digits).EndsWith(mark, StringComparison.Ordinal))
        {
            return null;
        }

        var prefix = ParsePrefix(text.AsSpan(digits));
        text = text[..(digits - mark.Length)];
        return prefix;
    }

    /// <summary>Parses a prefix length without leading zeros. Returns -1 if it is invalid.</summary>
    private static int ParsePrefix(ReadOnlySpan<char> digits) =>
        digits.Length is > 0 and <= 3 && (digits.Length == 1 || digits[0] != '0')
        && int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var prefix) ? prefix : -1;

    private static SpfDirective? WithNetwork(SpfDirective directive, string rest, AddressFamily family)
    {
        if (rest.Length < 2 || rest[0] != ':')
        {
            return null;
        }

        var slash = rest.IndexOf('/');
        var address = slash < 0 ? rest[1..] : rest[1..slash];
        var bits = family == AddressFamily.InterNetwork ? 32 : 128;
        var prefix = slash < 0 ? bits : ParsePrefix(rest.AsSpan(slash + 1));

        // IPAddress.TryParse also accepts "10.1" and "[::1]", which SPF does not allow.
        var isWritten = family == AddressFamily.InterNetworkV6
            ? !address.AsSpan().ContainsAny('[', ']', '%') : address.AsSpan().Count('.') == 3;
        if (prefix < 0 || prefix > bits || !isWritten || !IPAddress.TryParse(address, out var network)
            || network.AddressFamily != family || (bits == 32 && network.ToString() != address))
        {
            return null;
        }

        return directive with { Network = network, Prefix4 = prefix, Prefix6 = prefix };
    }
}
