using System.Text;
using MailCluster.Shared.Mime;

namespace MailCluster.Import;

/// <summary>
/// Rewrites the header of an mbox message so that the message can be recognized later. It removes the status fields
/// that mail software changes in place, or restores them to their unread state.
/// </summary>
internal static class MboxFields
{
    private static readonly HashSet<string> Changing = new(StringComparer.OrdinalIgnoreCase)
    {
        "Status", "X-Status", "X-Keywords", "X-UID", "X-UIDL", "X-IMAP", "X-IMAPbase", "Content-Length", "Lines",
        "X-Mozilla-Status", "X-Mozilla-Status2", "X-Mozilla-Keys", "X-Gmail-Labels", "X-Evolution", "X-Label",
    };

    private static readonly HashSet<string> Flags = new(StringComparer.OrdinalIgnoreCase)
    {
        "Status", "X-Status", "X-Keywords",
    };

    public static byte[] WithoutChanging(byte[] header) =>
        Rewrite(header, static (name, line) => Changing.Contains(name) ? [] : line, isPadded: false);

    /// <summary>
    /// Returns the forms that the header may have had before the message was read: with other status flags (UW-IMAP and
    /// Dovecot) or without them (Dovecot). Both servers pad a field with spaces to keep the header's length constant.
    /// </summary>
    public static IEnumerable<byte[]> WhenUnread(byte[] header)
    {
        yield return Rewrite(header, static (name, line) => Flags.Contains(name) ? Unread(line) : line, isPadded: true);
        yield return Rewrite(header, static (name, line) => Flags.Contains(name) ? [] : line, isPadded: true);
    }

    private static byte[] Unread(byte[] line)
    {
        // A line that continues a folded field has no name.
        var colon = Math.Max(Array.IndexOf(line, (byte)':'), 0);
        return [.. line[..colon], .. line[colon..].Where(octet => octet is not ((byte)'R' or (byte)'A' or (byte)'F'))];
    }

    /// <param name="change">Receives a field's name and one of its lines, and returns the line's replacement.</param>
    private static byte[] Rewrite(byte[] header, Func<string, byte[], byte[]> change, bool isPadded)
    {
        using var output = new MemoryStream(header.Length);
        var name = "";
        var padding = -1L;
        for (var at = 0; at < header.Length;)
        {
            var lineFeed = Array.IndexOf(header, (byte)'\n', at);
            var line = header[at..(lineFeed < 0 ? header.Length : lineFeed + 1)];
            at += line.Length;

            // A line that starts with white space continues the previous field (RFC 5322 §2.2.3).
            name = line[0] is (byte)' ' or (byte)'\t' ? name : Encoding.ASCII.GetString(HeaderSection.NameOf(line));
            output.Write(change(name, line));
            var textLength = line.AsSpan().TrimEnd("\r\n"u8).Length;
            if (Changing.Contains(name) && line[textLength - 1] == ' ')
            {
                padding = output.Length - (line.Length - textLength);
            }
        }

        var text = output.ToArray();
        var missing = header.Length - text.Length;
        return isPadded && padding >= 0 && missing > 0
            ? [.. text[..(int)padding], .. Enumerable.Repeat((byte)' ', missing), .. text[(int)padding..]]
            : text;
    }
}
