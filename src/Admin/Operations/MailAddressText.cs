using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;

namespace MailCluster.Admin.Operations;

/// <summary>
/// Validates the domains and addresses that an administrator enters. The rules are stricter than SMTP's: a local part
/// must be a dot-atom (RFC 5321 §4.1.2, RFC 6531 §3.3), not a quoted string.
/// </summary>
internal static class MailAddressText
{
    private const int DomainOctetsMax = 255;
    private const int LabelOctetsMax = 63;
    private const int LocalPartOctetsMax = 64;

    /// <summary>Says what is wrong with a domain name. Returns null if it is valid.</summary>
    public static string? DomainFault(string name)
    {
        // The length limits apply to the A-label form.
        var labels = DomainName.ToAscii(name).Split('.');
        if (name.Length == 0 || labels.Sum(static label => label.Length + 1) - 1 > DomainOctetsMax)
        {
            return $"a domain has 1 to {DomainOctetsMax} bytes (RFC 5321 §4.5.3.1.2)";
        }

        if (name.EndsWith('.') || labels.Any(static label => label.Length is 0 or > LabelOctetsMax
            || !Ascii.IsValid(label) || label.StartsWith('-') || label.EndsWith('-')))
        {
            return $"each label of a domain has 1 to {LabelOctetsMax} bytes and no hyphen at its ends (RFC 1035 §2.3.1)";
        }

        foreach (var character in name)
        {
            if (char.IsAscii(character) ? !char.IsAsciiLetterOrDigit(character) && character is not ('-' or '.')
                : !IsVisible(character))
            {
                return "a domain has letters, digits, hyphens and dots only (RFC 5321 §4.1.2)";
            }
        }

        return null;
    }

    public static string? LocalPartFault(string localPart)
    {
        if (localPart.Length == 0 || Encoding.UTF8.GetByteCount(localPart) > LocalPartOctetsMax)
        {
            return $"the part before the @ has 1 to {LocalPartOctetsMax} bytes (RFC 5321 §4.5.3.1.1)";
        }

        if (localPart[0] == '.' || localPart[^1] == '.' || localPart.Contains("..", StringComparison.Ordinal))
        {
            return "the part before the @ cannot start or end with a dot, or have two in a row (RFC 5321 §4.1.2)";
        }

        foreach (var character in localPart)
        {
            if (!(char.IsAscii(character) ? IsAtomText(character) : IsVisible(character)))
            {
                return $"'{(char.IsControl(character) ? '?' : character)}' is not allowed before the @ (RFC 5321 §4.1.2)";
            }
        }

        return null;
    }

    /// <summary>
    /// Refuses an asterisk in a new name, because it looks like a wildcard but would match only itself.
    /// </summary>
    /// <param name="mayBeCatchAll">Allows "*" alone, as in a catch-all alias or its target.</param>
    public static string? PatternFault(string localPart, bool mayBeCatchAll) =>
        !localPart.Contains('*') || (mayBeCatchAll && localPart == AliasRecord.CatchAll) ? null
        : "* is not allowed in a name, except in the catch-all alias *@domain";

    /// <summary>Splits and validates an address. On failure, the fault says what is wrong.</summary>
    public static bool TrySplit(string address, out string localPart, out string domain, out string fault)
    {
        var at = address.LastIndexOf('@');
        localPart = at < 0 ? address : address[..at];
        domain = at < 0 ? "" : address[(at + 1)..];
        fault = at < 0
            ? "an address is name@domain"
            : LocalPartFault(localPart) ?? DomainFault(domain) ?? "";
        return fault.Length == 0;
    }

    /// <summary>Like <see cref="TrySplit"/>, but also refuses wildcards. Used for new addresses.</summary>
    public static bool TrySplitNew(
        string address, bool mayBeCatchAll, out string localPart, out string domain, out string fault)
    {
        if (TrySplit(address, out localPart, out domain, out fault))
        {
            fault = PatternFault(localPart, mayBeCatchAll) ?? "";
        }

        return fault.Length == 0;
    }

    /// <summary>True for "atext" (RFC 5322 §3.2.3) and for the dot.</summary>
    private static bool IsAtomText(char character) =>
        char.IsAsciiLetterOrDigit(character) || "!#$%&'*+-/=?^_`{|}~.".Contains(character);

    private static bool IsVisible(char character) => !char.IsControl(character) && !char.IsWhiteSpace(character);
}
