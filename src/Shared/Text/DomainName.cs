using System.Buffers;
using System.Globalization;
using System.Text;

namespace MailCluster.Shared.Text;

/// <summary>
/// Normalizes domain names for comparison. An internationalized name has two equivalent forms (RFC 5890 §2.3.2.4):
/// U-labels (bücher.example), which people write, and A-labels (xn--bcher-kva.example), which DNS, certificates and
/// most mail use.
/// </summary>
/// <remarks>
/// Labels are mapped as in non-transitional UTS 46, which browsers and registries use. Upper case becomes lower case,
/// and full-width letters and dots become ordinary ones. The characters ß, ς and the joiners are kept (IDNA 2008), so
/// straße.example differs from strasse.example. With invariant globalization, .NET's IdnMapping does none of this, so
/// it is used only for Punycode (RFC 3492). Symbols and unassigned characters are accepted, although a registry would
/// reject them.
/// </remarks>
public static class DomainName
{
    private const string Prefix = "xn--";

    private static readonly IdnMapping Punycode = new() { AllowUnassigned = true };

    /// <summary>Ideographic, full-width and half-width full stops (RFC 3490 §3.1).</summary>
    private static readonly SearchValues<char> OtherDots = SearchValues.Create("\u3002\uFF0E\uFF61");

    /// <summary>
    /// Normalizes a name to lower case without a trailing dot, but does not convert between A-labels and U-labels. An
    /// invalid name does not cause an error.
    /// </summary>
    public static string Fold(string domain)
    {
        if (domain.EndsWith('.') && domain.Length > 1)
        {
            domain = domain[..^1];
        }

        if (Ascii.IsValid(domain))
        {
            return domain.AsSpan().IndexOfAnyInRange('A', 'Z') < 0 ? domain : domain.ToLowerInvariant();
        }

        // NFKC converts full-width letters to ordinary ones, and composes letters with their combining accents.
        return CompatibilityComposition.Normalize(WithOrdinaryDots(domain)).ToLowerInvariant();
    }

    /// <summary>Returns the name in lower-case A-labels.</summary>
    public static string ToAscii(string domain)
    {
        domain = Fold(domain);
        return Ascii.IsValid(domain) ? domain : Each(domain, ToALabel);
    }

    /// <summary>Returns the name in lower-case U-labels.</summary>
    public static string ToUnicode(string domain)
    {
        domain = Fold(domain);
        return domain.Contains(Prefix, StringComparison.Ordinal) ? Each(domain, ToULabel) : domain;
    }

    /// <summary>Converts A-labels to U-labels or the reverse. Returns null if the name has only one form.</summary>
    /// <param name="folded">A name returned by <see cref="Fold"/>.</param>
    public static string? OtherForm(string folded)
    {
        var other = Ascii.IsValid(folded) ? ToUnicode(folded) : ToAscii(folded);
        return other == folded ? null : other;
    }

    /// <summary>
    /// Normalizes an address for comparison. The local part is converted to lower case, and the domain with
    /// <see cref="ToAscii"/>.
    /// </summary>
    public static string FoldAddress(string address)
    {
        var at = address.LastIndexOf('@') + 1;
        return address[..at].ToLowerInvariant() + ToAscii(address[at..]);
    }

    private static string WithOrdinaryDots(string domain)
    {
        if (domain.AsSpan().IndexOfAny(OtherDots) < 0)
        {
            return domain;
        }

        return domain.Replace('\u3002', '.').Replace('\uFF0E', '.').Replace('\uFF61', '.');
    }

    private static string Each(string domain, Func<string, string> map) =>
        string.Join('.', domain.Split('.').Select(map));

    private static string ToALabel(string label)
    {
        if (Ascii.IsValid(label))
        {
            return label;
        }

        try
        {
            return Punycode.GetAscii(label);
        }
        catch (ArgumentException)
        {
            // The label is longer than 63 bytes (RFC 1035 §2.3.4) or contains invalid characters.
            return label;
        }
    }

    /// <summary>Decodes an A-label, but only if encoding the result gives the same A-label again.</summary>
    private static string ToULabel(string label)
    {
        if (!label.StartsWith(Prefix, StringComparison.Ordinal))
        {
            return label;
        }

        try
        {
            var unicode = Punycode.GetUnicode(label);
            return !unicode.Any(char.IsControl) && Fold(unicode) == unicode && ToALabel(unicode) == label
                ? unicode : label;
        }
        catch (ArgumentException)
        {
            return label;
        }
    }
}
