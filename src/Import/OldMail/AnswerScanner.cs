namespace MailCluster.Import.OldMail;

/// <summary>
/// Checks a server's answers before MailKit parses them. MailKit keeps whole answers in memory, allocates whatever
/// size a literal announces, and reads nested lists by recursion, which could overflow the stack.
/// </summary>
/// <param name="textMax">The bytes that one request may receive outside the literals of FETCH.</param>
internal sealed class AnswerScanner(long textMax)
{
    /// <summary>The importer asks for at most 6 MiB at once, but some servers only estimate sizes.</summary>
    private const long LiteralsMax = 16 * 1024 * 1024;

    /// <summary>The importer asks for nothing nested, so only names and labels have more than a few.</summary>
    private const int ParenthesesMax = 100;

    private const long NoNumber = -1;

    private readonly byte[] _start = new byte[24];
    private int _startLength;
    private int _parentheses;
    private long _text;
    private long _literals;

    /// <summary>The number after a "{" while only digits have followed.</summary>
    private long _number = NoNumber;

    /// <summary>The size of the literal that begins after this line.</summary>
    private long _announced = NoNumber;

    private bool _isQuoted;
    private bool _isEscaped;
    private long _literalRest;
    private bool _isInFetch;

    public void BeginRequest()
    {
        _text = 0;
        _literals = 0;
    }

    /// <summary>Returns false if the answer is beyond a limit.</summary>
    public bool Accepts(ReadOnlySpan<byte> received)
    {
        while (!received.IsEmpty)
        {
            if (_literalRest > 0 && _isInFetch)
            {
                var length = (int)Math.Min(_literalRest, received.Length);
                _literalRest -= length;
                received = received[length..];
            }
            else if (Accepts(received[0]))
            {
                received = received[1..];
            }
            else
            {
                return false;
            }
        }

        return true;
    }

    private bool Accepts(byte next)
    {
        _text++;
        _parentheses += next == '(' ? 1 : 0;
        if (_text > textMax || _parentheses > ParenthesesMax)
        {
            return false;
        }

        if (_literalRest > 0)
        {
            // MailKit may take this for ordinary text, so it must not hide the start of another response.
            _literalRest--;
            return next != '\n';
        }

        if (next == '\n')
        {
            // MailKit lets a quoted string go on, so the next line would not begin a response.
            return !_isQuoted && AcceptsLineEnd();
        }

        if (_startLength < _start.Length)
        {
            _start[_startLength++] = next;
        }

        ReadToken(next);
        return true;
    }

    private void ReadToken(byte next)
    {
        if (_announced != NoNumber)
        {
            // MailKit ignores the rest of the line too.
            return;
        }

        if (_isQuoted)
        {
            _isQuoted = _isEscaped || next != '"';
            _isEscaped = !_isEscaped && next == '\\';
        }
        else if (_number != NoNumber && char.IsAsciiDigit((char)next))
        {
            _number = Math.Min((_number * 10) + next - '0', int.MaxValue);
        }
        else if (_number > 0 || (_number == 0 && next == '}'))
        {
            _announced = _number;
        }
        else
        {
            _isQuoted = next == '"';
            _number = next == '{' ? 0 : NoNumber;
        }
    }

    private bool AcceptsLineEnd()
    {
        var announced = _announced == NoNumber ? _number : _announced;
        _announced = NoNumber;
        _number = NoNumber;
        if (announced == NoNumber)
        {
            _startLength = 0;
            _parentheses = 0;
            return true;
        }

        _isInFetch = IsFetch(_start.AsSpan(0, _startLength));
        _literalRest = announced;
        _literals += announced;
        return _literals <= (_isInFetch ? LiteralsMax : textMax);
    }

    private static bool IsFetch(ReadOnlySpan<byte> start) =>
        start.StartsWith("* "u8) && start[2..].TrimStart("0123456789"u8).StartsWith(" FETCH ("u8);
}
