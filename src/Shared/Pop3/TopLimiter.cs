namespace MailCluster.Shared.Pop3;

/// <summary>
/// Limits a message to the part that TOP sends (RFC 1939 §7): the header, the empty line and the requested number of
/// body lines (STANXPOP3-V0007). Both CRLF and a bare LF end a line, because both are sent as CRLF.
/// </summary>
/// <param name="bodyLines">The number of body lines, at least 0; null for the whole message (RETR).</param>
public struct TopLimiter(int? bodyLines)
{
    private readonly bool _isLimited = bodyLines is not null;
    private int _linesLeft = bodyLines ?? 0;
    private bool _inBody;
    private LineState _state;

    private enum LineState : byte
    {
        Start,
        StartCr,
        Inside,
    }

    /// <summary>Whether the limit has been reached, so that no more input is needed.</summary>
    public readonly bool IsDone => _isLimited && _inBody && _linesLeft == 0;

    /// <summary>Takes the next piece of the message and returns how many of its bytes belong in the response.</summary>
    public int Take(ReadOnlySpan<byte> input)
    {
        if (!_isLimited)
        {
            return input.Length;
        }

        var taken = 0;
        while (taken < input.Length && !IsDone)
        {
            var rest = input[taken..];
            var lineFeed = rest.IndexOf((byte)'\n');
            var line = lineFeed < 0 ? rest : rest[..lineFeed];
            if (!line.IsEmpty)
            {
                _state = _state == LineState.Start && line.SequenceEqual("\r"u8) ? LineState.StartCr : LineState.Inside;
            }

            taken += line.Length;
            if (lineFeed >= 0)
            {
                taken++;
                EndLine();
            }
        }

        return taken;
    }

    private void EndLine()
    {
        if (_inBody)
        {
            _linesLeft--;
        }
        else
        {
            _inBody = _state != LineState.Inside;
        }

        _state = LineState.Start;
    }
}
