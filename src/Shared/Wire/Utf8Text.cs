using System.Text;
using System.Text.Unicode;

namespace MailCluster.Shared.Wire;

/// <summary>Validates UTF-8 as defined in RFC 3629, which forbids overlong forms and surrogates.</summary>
public static class Utf8Text
{
    /// <summary>
    /// Whether the text is well-formed and has no C1 control characters, which ASCII checks would miss.
    /// </summary>
    public static bool IsValid(ReadOnlySpan<byte> text)
    {
        if (Ascii.IsValid(text))
        {
            return true;
        }

        return Utf8.IsValid(text) && !HasC1Control(text);
    }

    /// <summary>Looks for U+0080 to U+009F, which are encoded as C2 80 to C2 9F.</summary>
    private static bool HasC1Control(ReadOnlySpan<byte> text)
    {
        for (var i = 0; i + 1 < text.Length; i++)
        {
            if (text[i] == 0xC2 && text[i + 1] is >= 0x80 and <= 0x9F)
            {
                return true;
            }
        }

        return false;
    }
}
