using System.Text;

namespace MailCluster.Shared.Mime;

/// <summary>
/// A streaming filter that removes Authentication-Results fields that falsely claim to come from this server
/// (RFC 8601 §5). All other fields pass unchanged. The input may be split at any byte.
/// </summary>
/// <remarks>
/// Pass input to <see cref="Add"/>, then call <see cref="Read"/> until it returns 0. At the end of the message,
/// <see cref="End"/> releases any buffered bytes. Once <see cref="IsOver"/> is true, the rest can bypass the filter.
/// Only an empty line ends the header, because other parsers may read past a line that is not a field.
/// </remarks>
public sealed class ForgedResults : IHeaderFilter
{
    /// <summary>
    /// The maximum number of bytes of a field that are buffered before the filter decides. A field whose authserv-id
    /// has not appeared by then is assumed to be hiding it, and is removed too.
    /// </summary>
    private const int HeldMax = 1024;

    private readonly byte[] _authservId;
    private readonly byte[] _held = new byte[HeldMax];
    private int _heldLength;

    /// <summary>The offset of the field's value in the buffer; 0 while the field name is still being read.</summary>
    private int _valueAt;

    private byte[] _ready = [];
    private int _readyFrom;
    private int _readyLength;
    private long _position;
    private ScanState _state;

    /// <param name="authservId">
    /// The authserv-id that this server writes in its own Authentication-Results fields.
    /// </param>
    public ForgedResults(string authservId)
    {
        _authservId = Encoding.UTF8.GetBytes(authservId);
    }

    private enum ScanState : byte
    {
        LineStart,

        /// <summary>The line began with a CR. If an LF follows, the header ends.</summary>
        LineStartCr,

        /// <summary>Inside a field that is being buffered.</summary>
        Held,

        /// <summary>After a line of the buffered field. A space or tab continues the field (RFC 5322 §2.2.3).</summary>
        HeldLineStart,
        Kept,
        Forged,
        ForgedLineStart,
        Over,
    }

    /// <summary>Whether the header has ended and all output has been read.</summary>
    public bool IsOver => _state == ScanState.Over && _readyLength == 0;

    /// <summary>The number of fields that were removed.</summary>
    public int Fields { get; private set; }

    private static ReadOnlySpan<byte> NameEnds => " \t\r\n;"u8;

    private static ReadOnlySpan<byte> FieldName => "authentication-results"u8;

    /// <summary>
    /// Some editors put a byte order mark before a text. The first header field then begins after it.
    /// </summary>
    private static ReadOnlySpan<byte> ByteOrderMark => [0xEF, 0xBB, 0xBF];

    public void Add(ReadOnlySpan<byte> octets)
    {
        Reserve(octets.Length + _heldLength);
        while (!octets.IsEmpty)
        {
            var length = 1;
            if (_state is ScanState.Kept or ScanState.Forged or ScanState.Over)
            {
                // In these states, only the end of the line matters.
                var lineFeed = _state == ScanState.Over ? -1 : octets.IndexOf((byte)'\n');
                length = lineFeed < 0 ? octets.Length : lineFeed + 1;
                Keep(_state == ScanState.Forged ? [] : octets[..length]);
                _state = lineFeed < 0 ? _state : _state == ScanState.Kept
                    ? ScanState.LineStart : ScanState.ForgedLineStart;
            }
            else
            {
                Step(octets[0]);
            }

            _position += length;
            octets = octets[length..];
        }
    }

    /// <returns>The number of bytes written; 0 when the filter needs more input.</returns>
    public int Read(Span<byte> destination)
    {
        var length = Math.Min(destination.Length, _readyLength);
        _ready.AsSpan(_readyFrom, length).CopyTo(destination);
        _readyLength -= length;
        _readyFrom = _readyLength == 0 ? 0 : _readyFrom + length;
        return length;
    }

    /// <summary>Marks the end of the message, even if its header is incomplete.</summary>
    public void End()
    {
        Reserve(_heldLength);
        Judge(isWhole: true);
        _state = ScanState.Over;
    }

    private void Step(byte octet)
    {
        switch (_state)
        {
            case ScanState.Held:
                Hold(octet);
                break;
            case ScanState.HeldLineStart when octet is (byte)' ' or (byte)'\t':
                _state = ScanState.Held;
                Hold(octet);
                break;
            case ScanState.HeldLineStart:
                Judge(isWhole: true);
                StartLine(octet);
                break;
            case ScanState.ForgedLineStart when octet is (byte)' ' or (byte)'\t':
                _state = ScanState.Forged;
                break;
            case ScanState.LineStartCr:
                Keep([octet]);
                _state = octet == (byte)'\n' ? ScanState.Over : ScanState.Kept;
                break;
            default:
                StartLine(octet);
                break;
        }
    }

    private void StartLine(byte octet)
    {
        if (_position < ByteOrderMark.Length && octet == ByteOrderMark[(int)_position])
        {
            Keep([octet]);
        }
        else if (octet is (byte)'a' or (byte)'A')
        {
            _state = ScanState.Held;
            Hold(octet);
        }
        else
        {
            Keep([octet]);
            _state = octet switch
            {
                (byte)'\n' => ScanState.Over,
                (byte)'\r' => ScanState.LineStartCr,
                _ => ScanState.Kept,
            };
        }
    }

    private void Hold(byte octet)
    {
        _held[_heldLength++] = octet;
        if (_valueAt == 0 && !IsName(octet))
        {
            Release();
            _state = octet == (byte)'\n' ? ScanState.LineStart : ScanState.Kept;
        }
        else if (octet == (byte)'\n')
        {
            _state = ScanState.HeldLineStart;
        }

        if (_heldLength == HeldMax)
        {
            var isLineEnd = _state == ScanState.HeldLineStart;
            var isForged = Judge(isWhole: false);
            _state = isForged ? (isLineEnd ? ScanState.ForgedLineStart : ScanState.Forged)
                : isLineEnd ? ScanState.LineStart : ScanState.Kept;
        }
    }

    /// <summary>
    /// Whether the buffered bytes still match the field name. The obsolete white space before the colon is accepted
    /// (RFC 5322 §4.5.8).
    /// </summary>
    private bool IsName(byte octet)
    {
        if (_heldLength <= FieldName.Length)
        {
            return Ascii.EqualsIgnoreCase([octet], FieldName.Slice(_heldLength - 1, 1));
        }

        _valueAt = octet == (byte)':' ? _heldLength : 0;
        return octet is (byte)':' or (byte)' ' or (byte)'\t';
    }

    /// <returns>True if the buffered field was removed.</returns>
    private bool Judge(bool isWhole)
    {
        var author = _valueAt == 0 ? default : AuthorOf(_held.AsSpan(_valueAt, _heldLength - _valueAt));
        var isForged = _valueAt > 0
            && ((!author.IsRead && !isWhole) || Ascii.EqualsIgnoreCase(author.Name, _authservId));
        if (isForged)
        {
            Fields++;
            _heldLength = 0;
        }

        Release();
        return isForged;
    }

    /// <summary>Reads the authserv-id, a token or quoted string after optional CFWS (RFC 8601 §2.2).</summary>
    /// <returns>The authserv-id. IsRead is false if the text ended before the id did.</returns>
    private static (byte[]? Name, bool IsRead) AuthorOf(ReadOnlySpan<byte> value)
    {
        var name = new List<byte>();
        var commentDepth = 0;
        var isQuoted = false;
        for (var i = 0; i < value.Length; i++)
        {
            var octet = value[i];
            if (octet == (byte)'\\' && (commentDepth > 0 || isQuoted) && i + 1 < value.Length)
            {
                octet = value[++i];
            }
            else if (octet == (byte)'"' && commentDepth == 0)
            {
                isQuoted = !isQuoted;
                continue;
            }
            else if (!isQuoted && octet is (byte)'(' or (byte)')' && (octet == (byte)'(' || commentDepth > 0))
            {
                commentDepth += octet == (byte)'(' ? 1 : -1;
                octet = (byte)' ';
            }

            if (commentDepth > 0 || (!isQuoted && NameEnds.Contains(octet)))
            {
                if (name.Count > 0 || (commentDepth == 0 && octet == (byte)';'))
                {
                    return ([.. name], true);
                }
            }
            else
            {
                name.Add(octet);
            }
        }

        return ([.. name], false);
    }

    private void Release()
    {
        Keep(_held.AsSpan(0, _heldLength));
        (_heldLength, _valueAt) = (0, 0);
    }

    private void Keep(ReadOnlySpan<byte> octets)
    {
        octets.CopyTo(_ready.AsSpan(_readyFrom + _readyLength));
        _readyLength += octets.Length;
    }

    private void Reserve(int octets)
    {
        if (_ready.Length - _readyFrom - _readyLength < octets)
        {
            var longer = new byte[_readyLength + octets];
            _ready.AsSpan(_readyFrom, _readyLength).CopyTo(longer);
            (_ready, _readyFrom) = (longer, 0);
        }
    }
}
