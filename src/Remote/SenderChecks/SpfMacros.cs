using System.Buffers;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace MailCluster.Remote.SenderChecks;

/// <param name="Sender">The sender's full address.</param>
/// <param name="Domain">The domain whose record is being evaluated.</param>
/// <param name="ValidatedName">The value of %{p}, which is "unknown" if there is no validated name.</param>
/// <param name="Receiver">This server's name. Only explanation texts can use it.</param>
internal sealed record SpfMacroValues(
    string Sender, string Domain, IPAddress Client, string HeloName, string ValidatedName, string Receiver,
    DateTimeOffset Now);

/// <summary>
/// RFC 7208 §7: macro-expand = ( "%{" macro-letter transformers *delimiter "}" ) / "%%" / "%_" / "%-".
/// </summary>
internal static class SpfMacros
{
    /// <summary>
    /// The maximum length of an expansion. A name has 253 characters and a reply line 512, but a 64 KiB record full of
    /// macros could expand to megabytes.
    /// </summary>
    private const int ExpansionMax = 4096;

    /// <summary>The expansion of "%-".</summary>
    private const string EscapedSpace = "%20";

    private const string Letters = "slodiphv";

    /// <summary>The macro letters that are allowed only in an explanation text (§7.2).</summary>
    private const string ExplanationLetters = "crt";

    private static readonly SearchValues<char> Delimiters = SearchValues.Create(".-+,/_=");

    /// <summary>The unreserved characters of RFC 3986 §2.3. An uppercase macro URL-escapes all others.</summary>
    private static readonly SearchValues<char> Unreserved = SearchValues.Create(
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~");

    /// <param name="allowsAnyLetter">True for text that is never expanded, such as an unknown modifier (§6).</param>
    public static bool IsMacroString(ReadOnlySpan<char> text, bool allowsAnyLetter = false)
    {
        while (!text.IsEmpty)
        {
            if (text[0] is <= ' ' or > '~' || (text[0] == '%' && !Read(text, allowsAnyLetter, out _, out _)))
            {
                return false;
            }

            text = text[LengthOf(text)..];
        }

        return true;
    }

    /// <summary>domain-spec = macro-string domain-end: it ends in a macro, or in a dot and a top label.</summary>
    public static bool IsDomainSpec(string text)
    {
        if (!IsMacroString(text))
        {
            return false;
        }

        var end = 0;
        var isMacro = false;
        while (end < text.Length)
        {
            isMacro = text[end] == '%';
            end += LengthOf(text.AsSpan(end));
        }

        var name = text.EndsWith('.') ? text[..^1] : text;
        return isMacro || IsTopLabel(name, name.LastIndexOf('.'));
    }

    /// <summary>Whether the text contains %{p}, which needs DNS lookups.</summary>
    public static bool NeedsValidatedName(string text) => text.Contains("%{p", StringComparison.OrdinalIgnoreCase);

    /// <returns>Null if the text is malformed, the result is too long, or a domain name would not be ASCII.</returns>
    public static string? Expand(string text, SpfMacroValues values, bool isExplanation)
    {
        var expansion = new StringBuilder();
        var rest = text.AsSpan();
        while (!rest.IsEmpty)
        {
            if (rest[0] != '%')
            {
                expansion.Append(rest[0]);
            }
            else if (!Read(rest, isExplanation, out var macro, out var literal))
            {
                return null;
            }
            else if (literal is { } character)
            {
                expansion.Append(character);
            }
            else
            {
                var value = ValueOf(macro.Letter, values);
                if (!isExplanation && !Ascii.IsValid(value))
                {
                    // Only a local-part or a HELO name can be non-ASCII, and neither is converted to A-labels.
                    return null;
                }

                expansion.Append(macro.Apply(value));
            }

            if (expansion.Length > ExpansionMax)
            {
                return null;
            }

            rest = rest[LengthOf(rest)..];
        }

        return expansion.ToString();
    }

    /// <summary>Removes labels from the left until the name is short enough (§7.3).</summary>
    public static string Shorten(string name)
    {
        name = name.EndsWith('.') ? name[..^1] : name;
        while (name.Length > QueryName.CharactersMax && name.IndexOf('.') is >= 0 and var dot)
        {
            name = name[(dot + 1)..];
        }

        return name;
    }

    private static bool IsTopLabel(string name, int dot)
    {
        var label = name.AsSpan(dot + 1);
        if (dot < 0 || label.IsEmpty || !char.IsAsciiLetterOrDigit(label[0]) || !char.IsAsciiLetterOrDigit(label[^1]))
        {
            return false;
        }

        var isNumber = true;
        foreach (var character in label)
        {
            if (!char.IsAsciiLetterOrDigit(character) && character != '-')
            {
                return false;
            }

            isNumber &= char.IsAsciiDigit(character);
        }

        return !isNumber;
    }

    /// <summary>Returns the length of the first macro or character. The text must be well-formed.</summary>
    private static int LengthOf(ReadOnlySpan<char> text) =>
        text[0] != '%' ? 1 : text[1] != '{' ? 2 : text.IndexOf('}') + 1;

    private static bool Read(ReadOnlySpan<char> text, bool isExplanation, out Macro macro, out char? literal)
    {
        macro = default;
        literal = text.StartsWith("%%") ? '%' : text.StartsWith("%_") ? ' ' : null;
        if (literal is not null)
        {
            return true;
        }

        if (text.StartsWith("%-"))
        {
            macro = new('-', int.MaxValue, false, "");
            return true;
        }

        var end = text.IndexOf('}');
        return text.StartsWith("%{") && end > 2 && Macro.Read(text[2..end], isExplanation, out macro);
    }

    private static string ValueOf(char letter, SpfMacroValues values)
    {
        var at = values.Sender.LastIndexOf('@');
        return char.ToLowerInvariant(letter) switch
        {
            's' => values.Sender,
            'l' => values.Sender[..at],
            'o' => values.Sender[(at + 1)..],
            'd' => values.Domain,
            'i' => Dotted(values.Client),
            'p' => values.ValidatedName,
            'h' => values.HeloName,
            'v' => values.Client.AddressFamily == AddressFamily.InterNetwork ? "in-addr" : "ip6",
            'c' => values.Client.ToString(),
            'r' => values.Receiver,
            't' => values.Now.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture),
            _ => EscapedSpace,
        };
    }

    /// <summary>Formats an address for %{i}. IPv6 is written as 32 dot-separated hex digits (§7.3).</summary>
    private static string Dotted(IPAddress address) => address.AddressFamily == AddressFamily.InterNetwork
        ? address.ToString() : string.Join('.', Convert.ToHexStringLower(address.GetAddressBytes()).AsEnumerable());

    /// <param name="Parts">The number of rightmost parts to keep.</param>
    /// <param name="SplitAt">The delimiters. If empty, the value is split at dots.</param>
    private readonly record struct Macro(char Letter, int Parts, bool IsReversed, string SplitAt)
    {
        /// <summary>Parses macro-letter *DIGIT [ "r" ] *delimiter. The number must not be 0 (§7.3).</summary>
        public static bool Read(ReadOnlySpan<char> text, bool isExplanation, out Macro macro)
        {
            macro = default;
            var letter = char.ToLowerInvariant(text[0]);
            if (!Letters.Contains(letter) && !(isExplanation && ExplanationLetters.Contains(letter)))
            {
                return false;
            }

            var digits = 1;
            while (digits < text.Length && char.IsAsciiDigit(text[digits]))
            {
                digits++;
            }

            var parts = int.MaxValue;
            if (digits > 1 && text[1..digits].Trim('0').IsEmpty)
            {
                return false;
            }

            if (digits > 1 && !int.TryParse(text[1..digits], CultureInfo.InvariantCulture, out parts))
            {
                parts = int.MaxValue;
            }

            var isReversed = digits < text.Length && text[digits] is 'r' or 'R';
            var delimiters = text[(isReversed ? digits + 1 : digits)..];
            macro = new(text[0], parts, isReversed, delimiters.ToString());
            return !delimiters.ContainsAnyExcept(Delimiters);
        }

        public string Apply(string value)
        {
            if (Parts != int.MaxValue || IsReversed || SplitAt.Length > 0)
            {
                var parts = value.Split(SplitAt.Length == 0 ? ['.'] : SplitAt.ToCharArray());
                if (IsReversed)
                {
                    Array.Reverse(parts);
                }

                value = string.Join('.', parts.Skip(Math.Max(0, parts.Length - Parts)));
            }

            return char.IsAsciiLetterUpper(Letter) && value.AsSpan().ContainsAnyExcept(Unreserved)
                ? Uri.EscapeDataString(value) : value;
        }
    }
}
