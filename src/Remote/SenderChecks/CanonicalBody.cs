using System.Buffers;
using System.Security.Cryptography;

namespace MailCluster.Remote.SenderChecks;

/// <summary>
/// Canonicalizes and hashes a body. "simple" removes trailing empty lines (RFC 6376 §3.4.3). "relaxed" also collapses
/// white space and removes it at line ends (§3.4.4). A bare LF counts as a line end, as it does for signers (§5.3).
/// </summary>
internal sealed class CanonicalBody(bool isRelaxed, IEnumerable<BodyScope> scopes) : IDisposable
{
    private static readonly SearchValues<byte> LineEnds = SearchValues.Create("\r\n"u8);
    private static readonly SearchValues<byte> LineEndsAndBlanks = SearchValues.Create("\r\n \t"u8);

    /// <summary>
    /// Buffers the output, because hashing a few large chunks is faster than hashing many small ones.
    /// </summary>
    private readonly byte[] _pending = new byte[8 * 1024];

    private readonly (BodyScope Scope, IncrementalHash Hash)[] _hashes =
        [.. scopes.Select(x => (x, IncrementalHash.CreateHash(HashAlgorithmName.SHA256)))];

    private int _pendingLength;
    private long _octets;
    private long _emptyLines;
    private bool _isAfterCr;
    private bool _isAfterSpace;
    private bool _hasText;

    public void Add(ReadOnlySpan<byte> octets)
    {
        while (!octets.IsEmpty)
        {
            var octet = octets[0];
            if (_isAfterCr)
            {
                _isAfterCr = false;
                if (octet != (byte)'\n')
                {
                    PutText("\r"u8);
                }
            }

            var length = 1;
            switch (octet)
            {
                case (byte)'\r':
                    _isAfterCr = true;
                    break;
                case (byte)'\n':
                    EndLine();
                    break;
                case (byte)' ' or (byte)'\t' when isRelaxed:
                    _isAfterSpace = true;
                    break;
                default:
                    length = octets.IndexOfAny(isRelaxed ? LineEndsAndBlanks : LineEnds);
                    length = length < 0 ? octets.Length : length;
                    PutText(octets[..length]);
                    break;
            }

            octets = octets[length..];
        }
    }

    /// <summary>
    /// Returns the hashes. An unterminated last line gets a CRLF. An empty body is hashed as CRLF in simple mode, and
    /// as nothing in relaxed mode.
    /// </summary>
    public IEnumerable<(BodyScope Scope, BodyHash Hash)> End()
    {
        if (_isAfterCr)
        {
            PutText("\r"u8);
        }

        if (_hasText || (!isRelaxed && _octets == 0))
        {
            Put("\r\n"u8);
        }

        var octets = _octets;
        Flush();
        return _hashes.Select(x => (x.Scope, new BodyHash(x.Hash.GetHashAndReset(), octets)));
    }

    public void Dispose()
    {
        foreach (var (_, hash) in _hashes)
        {
            hash.Dispose();
        }
    }

    private void PutText(ReadOnlySpan<byte> text)
    {
        for (; _emptyLines > 0; _emptyLines--)
        {
            Put("\r\n"u8);
        }

        if (_isAfterSpace)
        {
            Put(" "u8);
            _isAfterSpace = false;
        }

        Put(text);
        _hasText = true;
    }

    private void EndLine()
    {
        _isAfterSpace = false;
        if (_hasText)
        {
            Put("\r\n"u8);
            _hasText = false;
        }
        else
        {
            _emptyLines++;
        }
    }

    private void Put(ReadOnlySpan<byte> octets)
    {
        _octets += octets.Length;
        while (octets.Length > _pending.Length - _pendingLength)
        {
            var room = _pending.Length - _pendingLength;
            octets[..room].CopyTo(_pending.AsSpan(_pendingLength));
            octets = octets[room..];
            _pendingLength += room;
            Hash(_octets - octets.Length);
        }

        octets.CopyTo(_pending.AsSpan(_pendingLength));
        _pendingLength += octets.Length;
    }

    private void Flush() => Hash(_octets);

    /// <param name="end">The offset in the canonical body at which the buffered bytes end.</param>
    private void Hash(long end)
    {
        foreach (var (scope, hash) in _hashes)
        {
            var left = (scope.OctetsMax ?? long.MaxValue) - (end - _pendingLength);
            hash.AppendData(_pending, 0, (int)Math.Clamp(left, 0, _pendingLength));
        }

        _pendingLength = 0;
    }
}
