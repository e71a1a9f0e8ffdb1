using System.Text;

namespace MailCluster.Frontend.Import;

/// <summary>
/// The header of a message in an mbox, without what servers and programs write into it while the message lies there,
/// and as it may have been before the message was read.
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
    /// Before it was read UW-IMAP and Dovecot had another Status there, or Dovecot had none; both fill a field with
    /// blanks so that the header stays as long as it was.
    /// </summary>
    public static IEnumerable<byte[]> WhenUnread(byte[] header)
    {
        yield return Rewrite(header, static (name, line) => Flags.Contains(name) ? Unread(line) : line, isPadded: true);
        yield return Rewrite(header, static (name, line) => Flags.Contains(name) ? [] : line, isPadded: true);
    }

    private static byte[] Unread(byte[] line)
    {
        var colon = Array.IndexOf(line, (byte)':');
        return [.. line[..colon], .. line[colon..].Where(octet => octet is not ((byte)'R' or (byte)'A' or (byte)'F'))];
    }

    /// <param name="change">Is given a field's name and its lines, and gives what takes their place.</param>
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

            // A line that begins with a blank goes on with the field before it (RFC 5322 §2.2.3).
            name = line[0] is (byte)' ' or (byte)'\t' ? name : Encoding.ASCII.GetString(HeaderLine.NameOf(line));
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
