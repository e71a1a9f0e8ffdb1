using System.Security.Cryptography;
using System.Text;

namespace MailCluster.Remote.SenderChecks;

/// <summary>Computes the header data that a signature covers (RFC 6376 §3.4, §3.7).</summary>
internal static class SignedHeader
{
    /// <summary>
    /// Hashes the fields in h=, taking repeated ones from the bottom up, and then the signature with an empty b=.
    /// </summary>
    public static byte[] Hash(MessageHead head, HeaderField signature, SignatureTags tags)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

        // A name in h= never refers to the signature that is being verified (§3.5).
        var left = head.Fields.Where(x => !ReferenceEquals(x, signature))
            .GroupBy(x => x.Name).ToDictionary(x => x.Key, x => new Stack<HeaderField>(x));
        foreach (var name in tags.SignedFields)
        {
            if (left.TryGetValue(name, out var fields) && fields.TryPop(out var field))
            {
                hash.AppendData(tags.IsHeaderRelaxed ? Relaxed(field.Octets.Span) : field.Octets.Span);
            }
        }

        var unsigned = WithoutSignature(signature);
        hash.AppendData((tags.IsHeaderRelaxed ? Relaxed(unsigned) : unsigned).AsSpan()[..^2]);
        return hash.GetHashAndReset();
    }

    /// <summary>Returns the field with the value of b= and its surrounding white space removed.</summary>
    public static byte[] WithoutSignature(HeaderField field)
    {
        var octets = field.Octets.Span;
        var at = field.ValueAt;
        while (at < octets.Length)
        {
            var length = octets[at..].IndexOf((byte)';');
            length = length < 0 ? octets.Length - at : length;
            var tag = octets.Slice(at, length);
            var equals = tag.IndexOf((byte)'=');
            if (equals > 0 && tag[..equals].Trim(" \t\r\n"u8).SequenceEqual("b"u8))
            {
                var rest = octets[(at + length)..];
                return [.. octets[..(at + equals + 1)], .. rest.IsEmpty ? "\r\n"u8 : rest];
            }

            at += length + 1;
        }

        return octets.ToArray();
    }

    /// <summary>
    /// Applies relaxed canonicalization (§3.4.2): lowercases the name, collapses white space, and removes it around the
    /// colon and at the end.
    /// </summary>
    public static byte[] Relaxed(ReadOnlySpan<byte> field)
    {
        var octets = new byte[field.Length + 2];
        var colon = field.IndexOf((byte)':');
        var length = field[..colon].TrimEnd(" \t"u8).Length;
        Ascii.ToLower(field[..length], octets, out _);
        octets[length++] = (byte)':';
        var value = field[(colon + 1)..];
        var start = length;
        var isBlank = false;
        for (var i = 0; i < value.Length; i++)
        {
            if (value[i..].StartsWith("\r\n"u8))
            {
                i++;
            }
            else if (value[i] is (byte)' ' or (byte)'\t')
            {
                isBlank = true;
            }
            else
            {
                if (isBlank && length > start)
                {
                    octets[length++] = (byte)' ';
                }

                isBlank = false;
                octets[length++] = value[i];
            }
        }

        octets[length++] = (byte)'\r';
        octets[length++] = (byte)'\n';
        return octets[..length];
    }
}
