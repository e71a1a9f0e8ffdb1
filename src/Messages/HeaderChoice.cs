using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using MailCluster.Shared.Mime;

namespace MailCluster.Messages;

/// <summary>
/// Selects the fields for HEADER.FIELDS and HEADER.FIELDS.NOT (RFC 9051 §6.4.5.1). The result consists of whole fields
/// followed by an empty line.
/// </summary>
internal static class HeaderChoice
{
    public static byte[] Of(ReadOnlySpan<byte> header, ImmutableArray<string> names, bool isWanted)
    {
        var output = new ArrayBufferWriter<byte>(256);
        var isChosen = false;
        header = HeaderSection.WithoutByteOrderMark(header);
        while (!header.IsEmpty)
        {
            var end = header.IndexOf((byte)'\n');
            var line = end < 0 ? header : header[..(end + 1)];
            header = header[line.Length..];
            if (line.StartsWith("\r\n"u8))
            {
                break;
            }

            if (line[0] is not ((byte)' ' or (byte)'\t'))
            {
                var colon = line.IndexOf((byte)':');
                isChosen = Contains(names, colon < 0 ? default : line[..colon].TrimEnd(" \t"u8)) == isWanted;
            }

            if (isChosen)
            {
                output.Write(line);
            }
        }

        output.Write("\r\n"u8);
        return output.WrittenSpan.ToArray();
    }

    private static bool Contains(ImmutableArray<string> names, ReadOnlySpan<byte> field)
    {
        foreach (var name in names)
        {
            if (name.Length == field.Length && Ascii.EqualsIgnoreCase(field, name))
            {
                return true;
            }
        }

        return false;
    }
}
