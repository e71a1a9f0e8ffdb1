using System.Buffers;
using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;

namespace MailCluster.Admin.Migration.ImportPasses;

/// <summary>
/// A digest of a whole message that is the same in a Maildir, in an mbox and over IMAP. It ignores CR, a missing last
/// line end and the status fields of mbox. NUL counts as 0x80, which Dovecot sends in its place.
/// </summary>
internal sealed class ContentDigest : IDisposable
{
    /// <summary>A longer line ends the header, which bounds the memory.</summary>
    private const int LineOctetsMax = 64 * 1024;

    private static readonly string[] Ignored =
    [
        "From ", "Status:", "X-Status:", "X-Keywords:", "X-UID:", "X-UIDL:", "X-IMAP:", "X-IMAPbase:",
        "Content-Length:", "X-Mozilla-Status:", "X-Mozilla-Status2:", "X-Mozilla-Keys:",
    ];

    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly ArrayBufferWriter<byte> _pending = new();
    private bool _isInBody;
    private bool _isIgnored;
    private byte _last;

    public void Add(ReadOnlySpan<byte> piece)
    {
        foreach (var octet in piece)
        {
            if (octet == '\r')
            {
                continue;
            }

            _pending.GetSpan(1)[0] = _last = octet == 0 ? (byte)0x80 : octet;
            _pending.Advance(1);
            if ((octet == '\n' && !_isInBody) || _pending.WrittenCount == LineOctetsMax)
            {
                Flush();
            }
        }
    }

    public string Finish()
    {
        Add(_last == '\n' ? [] : "\n"u8);
        _hash.AppendData(_isInBody ? _pending.WrittenSpan : "\n"u8);
        return Base64Url.EncodeToString(_hash.GetHashAndReset().AsSpan(0, 16));
    }

    public void Dispose() => _hash.Dispose();

    private static bool IsIgnored(ReadOnlySpan<byte> line)
    {
        foreach (var start in Ignored)
        {
            if (line.Length >= start.Length && Ascii.EqualsIgnoreCase(line[..start.Length], start))
            {
                return true;
            }
        }

        return false;
    }

    private void Flush()
    {
        var line = _pending.WrittenSpan;
        _isInBody |= line.Length is 1 or LineOctetsMax;
        _isIgnored = !_isInBody && (line[0] is (byte)' ' or (byte)'\t' ? _isIgnored : IsIgnored(line));
        _hash.AppendData(_isIgnored ? [] : line);
        _pending.ResetWrittenCount();
    }
}
