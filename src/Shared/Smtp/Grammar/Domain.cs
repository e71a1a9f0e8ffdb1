using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Smtp.Grammar;

/// <summary>
/// RFC 5321 §4.1.2. Domain = sub-domain *("." sub-domain); sub-domain = Let-dig [Ldh-str], or a U-label
/// (RFC 6531 §3.3). Underscores are also accepted, because they occur in real host names.
/// </summary>
public static class Domain
{
    /// <summary>RFC 5321 §4.5.3.1.2.</summary>
    public const int OctetsMax = 255;

    /// <summary>RFC 1035 §2.3.4.</summary>
    public const int LabelOctetsMax = 63;

    public static bool IsValid(ReadOnlySpan<byte> text)
    {
        if (text.Length is 0 or > OctetsMax)
        {
            return false;
        }

        foreach (var label in text.Split((byte)'.'))
        {
            if (!IsLabel(text[label]))
            {
                return false;
            }
        }

        return true;
    }

    private static bool IsLabel(ReadOnlySpan<byte> label)
    {
        // The DNS length limit applies to the A-label (RFC 5890 §4.2), which may be much shorter than the U-label.
        if (label.Length == 0 || (label.Length > LabelOctetsMax && System.Text.Ascii.IsValid(label))
            || label[0] == (byte)'-' || label[^1] == (byte)'-')
        {
            return false;
        }

        foreach (var octet in label)
        {
            if (octet < 0x80 && !AsciiSets.HostName.Contains(octet))
            {
                return false;
            }
        }

        return Utf8Text.IsValid(label);
    }
}
