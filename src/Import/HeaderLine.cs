using System.Text;
using MimeKit;

namespace MailCluster.Frontend.Import;

/// <summary>What a line says that may be the first of a message.</summary>
internal static class HeaderLine
{
    private static readonly HashSet<string> NamesOfMail = new(
        Enum.GetValues<HeaderId>().Where(id => id != HeaderId.Unknown).Select(id => id.ToHeaderName()),
        StringComparer.OrdinalIgnoreCase);

    /// <summary>RFC 5322 §2.2: printable characters up to a colon. Empty: it is no field.</summary>
    public static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> line)
    {
        var colon = line.IndexOf((byte)':');
        if (colon <= 0)
        {
            return [];
        }

        // Before the colon there may be blanks (§4.5.8).
        var name = line[..colon].TrimEnd(" \t"u8);
        return name.ContainsAnyExceptInRange((byte)'!', (byte)'~') ? [] : name;
    }

    /// <summary>A field that mail has, not just some words with a colon behind them.</summary>
    public static bool IsOfMail(ReadOnlySpan<byte> line)
    {
        var name = NameOf(line);
        return name.StartsWith("X-"u8) || NamesOfMail.Contains(Encoding.ASCII.GetString(name));
    }

    /// <summary>What an mbox has before a message begins so; some programs write nothing else.</summary>
    public static bool IsFrom(ReadOnlySpan<byte> line) => line.StartsWith("From "u8) || line.SequenceEqual("From"u8);

    /// <summary>The same, or quoted because the message had one already.</summary>
    public static bool IsOldFrom(ReadOnlySpan<byte> line) => IsFrom(line.TrimStart((byte)'>'));
}
