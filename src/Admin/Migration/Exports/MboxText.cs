using System.Buffers;
using System.Text;

namespace MailCluster.Admin.Migration.Exports;

/// <summary>
/// Converts one message to its form in an mboxrd file (RFC 4155), in pieces of any size. Lines end in LF, and a line
/// that starts with any number of "&gt;" and then "From " gets another "&gt;". Header fields in which mbox readers keep
/// their own state are left out, because a sender could use them to set flags or to hide the message.
/// </summary>
internal sealed class MboxText(IBufferWriter<byte> output)
{
    private static readonly HashSet<string> StateFields = new(StringComparer.OrdinalIgnoreCase)
    {
        "Status", "X-Status", "X-Keywords", "X-UID", "X-UIDL", "X-IMAP", "X-IMAPbase", "Content-Length",
        "X-Mozilla-Status", "X-Mozilla-Status2", "X-Mozilla-Keys",
    };

    /// <summary>The start of the current line. It is held until it is long enough to decide about the line.</summary>
    private readonly byte[] _start = new byte[32];
    private int _held;
    private bool _isAtStart = true;
    private bool _isQuoted;
    private bool _isInHeader = true;
    private bool _isLeftOut;
    private bool _holdsCr;

    public void Add(ReadOnlySpan<byte> input)
    {
        while (!input.IsEmpty)
        {
            var lineFeed = input.IndexOf((byte)'\n');
            var text = lineFeed < 0 ? input : input[..lineFeed];
            Write(_isAtStart ? TakeStart(text) : text);
            if (lineFeed < 0)
            {
                return;
            }

            EndLine();
            input = input[(lineFeed + 1)..];
        }
    }

    /// <summary>Ends the last line, if the message has not, and adds the empty line that follows a message.</summary>
    public void End()
    {
        if (!_isAtStart || _held > 0 || _isQuoted)
        {
            EndLine();
        }

        output.Write("\n"u8);
    }

    /// <returns>The text that follows the start of the line.</returns>
    private ReadOnlySpan<byte> TakeStart(ReadOnlySpan<byte> text)
    {
        if (_held == 0 && text.Length - text.TrimStart((byte)'>').Length is > 0 and var quotes)
        {
            (_isQuoted, _isLeftOut) = (true, false);
            Write(text[..quotes]);
            text = text[quotes..];
        }

        var count = Math.Min(text.Length, _start.Length - _held);
        text[..count].CopyTo(_start.AsSpan(_held));
        _held += count;
        if (_held == _start.Length)
        {
            WriteStart();
        }

        return text[count..];
    }

    private void WriteStart()
    {
        var start = _start.AsSpan(0, _held);

        // A line that starts with white space continues the previous field (RFC 5322 §2.2.3).
        if (_isInHeader && !_isQuoted && start is not [(byte)' ' or (byte)'\t', ..])
        {
            _isInHeader = start is not ([] or [(byte)'\r']);
            _isLeftOut = start.IndexOf((byte)':') is > 0 and var colon
                && StateFields.Contains(Encoding.ASCII.GetString(start[..colon]).TrimEnd());
        }

        Write(start.StartsWith("From "u8) ? ">"u8 : []);
        Write(start);
        (_held, _isAtStart) = (0, false);
    }

    private void EndLine()
    {
        if (_isAtStart)
        {
            WriteStart();
        }

        output.Write(_isLeftOut ? [] : "\n"u8);
        (_isAtStart, _isQuoted, _holdsCr) = (true, false, false);
    }

    /// <summary>Holds back a final CR, which is dropped if LF follows.</summary>
    private void Write(ReadOnlySpan<byte> text)
    {
        if (_isLeftOut || text.IsEmpty)
        {
            return;
        }

        output.Write(_holdsCr ? "\r"u8 : []);
        _holdsCr = text[^1] == (byte)'\r';
        output.Write(_holdsCr ? text[..^1] : text);
    }
}
