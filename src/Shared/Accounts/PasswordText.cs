using System.Globalization;
using System.Text;
using MailCluster.Shared.Text;

namespace MailCluster.Shared.Accounts;

/// <summary>
/// Prepares a password for hashing with SASLprep (RFC 4013 §2). Non-ASCII spaces become U+0020, soft hyphens and
/// similar characters are removed, the rest is normalized, and control characters are rejected. The other characters
/// that SASLprep forbids are accepted, because conforming clients never send them.
/// </summary>
public static class PasswordText
{
    /// <summary>
    /// The maximum length in UTF-16 code units. It is ample for real passwords and still cheap to hash.
    /// </summary>
    public const int LengthMax = 1024;

    /// <summary>
    /// Returns false if the password is empty, too long, not well-formed UTF-16, or contains a control character
    /// (RFC 4013 §2.3).
    /// </summary>
    /// <param name="prepared">The normalized password. For example, "m²" becomes "m2".</param>
    public static bool TryPrepare(string password, out string prepared) =>
        TryPrepareBoth(password, out prepared, out _);

    /// <param name="typed">
    /// The password without normalization, so "m²" stays "m²". This form is needed for clients that do not normalize
    /// and for credentials stored by earlier versions.
    /// </param>
    public static bool TryPrepareBoth(string password, out string prepared, out string typed)
    {
        prepared = typed = password;
        if (password.Length is 0 or > LengthMax || HasControl(password))
        {
            return false;
        }

        if (Ascii.IsValid(password))
        {
            return true;
        }

        // RFC 3454 lists the zero width space both as a space (C.1.2) and as removed (B.1). The former wins.
        if (!TryMap(password, out typed) || !TryMap(password.Replace('\u200B', ' '), out prepared))
        {
            return false;
        }

        prepared = CompatibilityComposition.Normalize(prepared);
        return typed.Length > 0;
    }

    /// <summary>
    /// Whether the text contains a C0, DEL or C1 control character (RFC 3454 tables C.2.1 and C.2.2).
    /// </summary>
    public static bool HasControl(ReadOnlySpan<char> text)
    {
        foreach (var character in text)
        {
            if (char.IsControl(character))
            {
                return true;
            }
        }

        return false;
    }

    private static bool TryMap(string password, out string mapped)
    {
        mapped = string.Empty;
        var text = new StringBuilder(password.Length);
        var rest = password.AsSpan();
        while (!rest.IsEmpty)
        {
            if (Rune.DecodeFromUtf16(rest, out var rune, out var taken) != System.Buffers.OperationStatus.Done)
            {
                return false;
            }

            rest = rest[taken..];
            if (Rune.GetUnicodeCategory(rune) == UnicodeCategory.SpaceSeparator)
            {
                text.Append(' ');
            }
            else if (!IsMappedToNothing(rune.Value))
            {
                text.Append(rune);
            }
        }

        mapped = text.ToString();
        return true;
    }

    /// <summary>RFC 3454 table B.1.</summary>
    private static bool IsMappedToNothing(int value) => value
        is 0x00AD or 0x034F or 0x1806 or (>= 0x180B and <= 0x180D) or (>= 0x200B and <= 0x200D) or 0x2060
        or (>= 0xFE00 and <= 0xFE0F) or 0xFEFF;
}
