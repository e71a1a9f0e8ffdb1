using System.Collections.Immutable;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.JunkControl;

/// <summary>
/// The entries of a sender list: "ann@example.test", "example.test", or "*.example.test" for its subdomains. They are
/// in lower case and have A-labels.
/// </summary>
internal static class SenderPattern
{
    private const int DomainLengthMax = 253;
    private const int LabelLengthMax = 63;
    private const int LocalPartLengthMax = 256;

    /// <summary>
    /// Also reads "@domain", "*@domain", ".domain", "*@*.domain" and "Name &lt;address&gt;".
    /// </summary>
    /// <returns>Null if the text is not a pattern.</returns>
    public static string? Normalize(string text)
    {
        text = text.Trim();
        if (text.EndsWith('>') && text.IndexOf('<', StringComparison.Ordinal) is >= 0 and var open)
        {
            text = text[(open + 1)..^1].Trim();
        }

        var at = text.LastIndexOf('@');
        var (local, domain) = (at < 0 ? "" : text[..at].ToLowerInvariant(), text[(at + 1)..]);
        if (local is not ("" or "*"))
        {
            domain = DomainName.ToAscii(domain);
            return local.Length <= LocalPartLengthMax && local.All(IsLocalPartText) && IsDomain(domain)
                ? $"{local}@{domain}" : null;
        }

        var prefix = domain.StartsWith("*.", StringComparison.Ordinal) ? 2 : domain.StartsWith('.') ? 1 : 0;
        domain = DomainName.ToAscii(domain[prefix..]);
        return !IsDomain(domain) ? null
            : prefix > 0 ? "*." + domain
            : domain.Contains('.', StringComparison.Ordinal) ? domain : null;
    }

    /// <summary>Returns the patterns that match an address, the most specific first.</summary>
    public static ImmutableArray<string> Matching(string address)
    {
        var at = address.LastIndexOf('@');
        var domain = at < 0 ? "" : DomainName.ToAscii(address[(at + 1)..]);
        if (domain.Length is 0 or > DomainLengthMax || domain.Any(char.IsControl))
        {
            return [];
        }

        var patterns = ImmutableArray.CreateBuilder<string>();
        var local = address[..at].Trim('"').ToLowerInvariant();
        if (local.All(IsLocalPartText))
        {
            patterns.Add($"{local}@{domain}");
            if (local.IndexOf('+', StringComparison.Ordinal) is > 0 and var plus)
            {
                patterns.Add($"{local[..plus]}@{domain}");
            }
        }

        // A sender may call its domain "*.example.test", which must not look like an exact match of that entry.
        if (!domain.StartsWith('*'))
        {
            patterns.Add(domain);
        }

        for (var dot = domain.IndexOf('.', StringComparison.Ordinal); dot >= 0; dot = domain.IndexOf('.', dot + 1))
        {
            patterns.Add("*" + domain[dot..]);
        }

        return patterns.DrainToImmutable();
    }

    /// <summary>Whether the text is a name with A-labels. The last label is not a number (RFC 1123 §2.1).</summary>
    public static bool IsDomain(string name) =>
        name.Length <= DomainLengthMax && name.Split('.') is var labels && !labels[^1].All(char.IsAsciiDigit)
        && labels.All(static label => label.Length is > 0 and <= LabelLengthMax
            && label.All(static character => char.IsAsciiLetterOrDigit(character) || character is '-' or '_'));

    private static bool IsLocalPartText(char character) =>
        !char.IsControl(character) && !char.IsWhiteSpace(character)
        && !"*@<>,;:\"\\\uFFFD\uFEFF".Contains(character, StringComparison.Ordinal);
}
