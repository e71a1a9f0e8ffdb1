using System.Collections.Immutable;
using System.Text;
using MailCluster.Shared.Mime;

namespace MailCluster.Remote.SenderChecks;

/// <param name="Name">The field name in lower case, without white space before the colon.</param>
/// <param name="Octets">The raw field, including its final CRLF. Each bare LF has been converted to CRLF.</param>
/// <param name="ValueAt">The offset after the colon.</param>
internal sealed record HeaderField(string Name, ReadOnlyMemory<byte> Octets, int ValueAt)
{
    /// <summary>The value with one character per byte, not unfolded.</summary>
    public string Value => Encoding.Latin1.GetString(Octets.Span[ValueAt..]);

    /// <summary>The value as UTF-8: the tags of a signature can contain U-labels (RFC 8617 §4.1.4).</summary>
    public string Text => Encoding.UTF8.GetString(Octets.Span[ValueAt..]);

    public bool IsBlank => Octets.Span[ValueAt..].Trim(" \t\r\n"u8).IsEmpty;
}

/// <summary>
/// A message header with the raw bytes of each field, as signature verification needs them. The body is not kept in
/// memory; it is streamed when it is hashed.
/// </summary>
/// <param name="BodyAt">Offset of the body in the message.</param>
internal sealed record MessageHead(ImmutableArray<HeaderField> Fields, long BodyAt)
{
    private const int PieceOctets = 16 * 1024;

    /// <returns>Null if the header exceeds the limit.</returns>
    public static async ValueTask<MessageHead?> ReadAsync(
        IOctets message, int octetsMax, CancellationToken cancellationToken)
    {
        // Use the same scanner as on receipt, so that both agree on where the header ends.
        var scanner = new HeaderScanner([]);
        var header = new byte[Math.Min(message.Length, PieceOctets)];
        var length = 0;
        while (!scanner.IsComplete && length < message.Length)
        {
            if (length > octetsMax)
            {
                return null;
            }

            if (length == header.Length)
            {
                Array.Resize(ref header, header.Length * 2);
            }

            var read = await message.ReadAsync(length, header.AsMemory(length), cancellationToken)
                .ConfigureAwait(false);
            if (read == 0)
            {
                break;
            }

            scanner.Add(header.AsSpan(length, read));
            length += read;
        }

        var end = scanner.HeaderOctets;
        return end > octetsMax ? null : new(Split(header.AsSpan((int)scanner.LeadOctets..(int)end)), end);
    }

    public IEnumerable<HeaderField> Named(string name) => Fields.Where(x => x.Name == name);

    private static ImmutableArray<HeaderField> Split(ReadOnlySpan<byte> header)
    {
        var fields = ImmutableArray.CreateBuilder<HeaderField>();
        ReadOnlyMemory<byte> rest = WithCrLf(header);
        while (!rest.IsEmpty)
        {
            var length = FoldedField.Length(rest.Span);
            var field = rest[..length];
            rest = rest[length..];
            var colon = field.Span.IndexOf((byte)':');
            if (colon > 0)
            {
                var name = Encoding.Latin1.GetString(field.Span[..colon].TrimEnd(" \t"u8)).ToLowerInvariant();
                fields.Add(new(name, field, colon + 1));
            }
        }

        return fields.ToImmutable();
    }

    /// <summary>Ends every line in CRLF, including the last, as a signer does (RFC 6376 §5.3).</summary>
    private static byte[] WithCrLf(ReadOnlySpan<byte> header)
    {
        var octets = new List<byte>(header.Length + 2);
        var last = (byte)0;
        foreach (var octet in header)
        {
            if (octet == (byte)'\n' && last != (byte)'\r')
            {
                octets.Add((byte)'\r');
            }

            octets.Add(octet);
            last = octet;
        }

        if (octets.Count > 0 && last != (byte)'\n')
        {
            octets.AddRange("\r\n"u8);
        }

        return [.. octets];
    }
}
