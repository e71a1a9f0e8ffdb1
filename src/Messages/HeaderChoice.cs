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
        header = HeaderSection.WithoutByteOrderMark(header);
        for (; HeaderSection.FieldLength(header) is > 0 and var length; header = header[length..])
        {
            var field = header[..length];
            if (field[0] is not ((byte)' ' or (byte)'\t')
                && Contains(names, HeaderSection.RawNameOf(field)) == isWanted)
            {
                output.Write(field);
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
