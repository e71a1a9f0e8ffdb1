using System.Text;
using MailCluster.Shared.Mime;
using MimeKit;

namespace MailCluster.Import;

/// <summary>Classifies a line that may be the start of a message.</summary>
internal static class HeaderLine
{
    private static readonly HashSet<string> NamesOfMail = new(
        Enum.GetValues<HeaderId>().Where(id => id != HeaderId.Unknown).Select(id => id.ToHeaderName()),
        StringComparer.OrdinalIgnoreCase);

    /// <summary>True for a known mail header field or an X- field, and false for other text with a colon.</summary>
    public static bool IsOfMail(ReadOnlySpan<byte> line)
    {
        var name = HeaderSection.NameOf(line);
        return name.StartsWith("X-"u8) || NamesOfMail.Contains(Encoding.ASCII.GetString(name));
    }

    /// <summary>True if the line starts like an mbox separator. Some programs write only the word "From".</summary>
    public static bool IsFrom(ReadOnlySpan<byte> line) => line.StartsWith("From "u8) || line.SequenceEqual("From"u8);

    /// <summary>True for an mbox separator that may also be quoted with "&gt;" by an earlier conversion.</summary>
    public static bool IsOldFrom(ReadOnlySpan<byte> line) => IsFrom(line.TrimStart((byte)'>'));
}
