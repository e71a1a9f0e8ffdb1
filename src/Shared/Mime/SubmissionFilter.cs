using System.Buffers;
using System.Text;
using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Mime;

/// <summary>The fields of a resent message (RFC 5322 §3.6.6) that were found in a header.</summary>
[Flags]
internal enum ResentFields
{
    None = 0,
    Date = 1,
    From = 2,
    MessageId = 4,

    /// <summary>Resent-To, Resent-Cc, Resent-Bcc or Resent-Sender.</summary>
    Other = 8,
}

/// <summary>
/// Removes the fields that must not be sent on with a submitted message: Bcc and Resent-Bcc (RFC 5322 §3.6.3),
/// Return-Path and Content-Length (the default of Postfix's message_drop_headers), and a Date or Message-ID that is
/// invalid or repeated (RFC 6409 §8.2, §8.3). <see cref="Smtp.SubmissionFields"/> then adds missing fields.
/// </summary>
/// <remarks>
/// Like <see cref="HeaderScanner"/>, the filter ends the header at an empty line, at a first line that is not a field,
/// or at the second such line. The lines after the first such line may be body text, so only Bcc is removed there.
/// </remarks>
internal sealed class SubmissionFilter : IHeaderFilter
{
    /// <summary>A line without a field name in this many bytes is not a field.</summary>
    private const int LineStartMax = 256;

    /// <summary>A longer date or message id is invalid. A line has at most 998 characters (RFC 5322 §2.1.1).</summary>
    private const int CheckedFieldMax = 2048;

    private readonly ArrayBufferWriter<byte> _held = new(128);
    private readonly ArrayBufferWriter<byte> _output = new(1024);
    private int _outputRead;
    private State _state;
    private Field _field;
    private bool _isAtLineStart = true;
    private bool _isFirstLine = true;
    private bool _hasStrayLine;
    private bool _hasDate;
    private bool _hasMessageId;
    private bool _endsInComma;

    private enum State : byte
    {
        /// <summary>The start of a line is held until its field name is known.</summary>
        Naming,
        Keeping,
        Dropping,

        /// <summary>The whole field is held until its syntax can be checked.</summary>
        Checking,
        Body,
    }

    private enum Field : byte
    {
        Other,
        Blind,
        Transport,
        Date,
        MessageId,
        ResentDate,
        ResentMessageId,
    }

    /// <summary>Also removes <see cref="Mailboxes.DeliveryFields"/>, from a message that is sent again.</summary>
    public bool DropsDeliveryFields { get; init; }

    public bool IsOver => _state == State.Body && _output.WrittenCount == 0;

    /// <summary>The Resent- fields of the message. An invalid one that was removed counts as Other.</summary>
    public ResentFields Resent { get; private set; }

    private static ReadOnlySpan<byte> ByteOrderMark => [0xEF, 0xBB, 0xBF];

    public void Add(ReadOnlySpan<byte> octets)
    {
        while (!octets.IsEmpty)
        {
            if (_isAtLineStart && _state is not (State.Naming or State.Body)
                && octets[0] is not ((byte)' ' or (byte)'\t'))
            {
                EndField();
            }

            var end = _state switch
            {
                State.Body => -1,
                State.Naming => octets.IndexOfAny((byte)':', (byte)'\n'),
                _ => octets.IndexOf((byte)'\n'),
            };
            var length = end < 0 ? octets.Length : end + 1;
            length = _state == State.Naming ? Math.Min(length, LineStartMax - _held.WrittenCount) : length;
            _isAtLineStart = octets[length - 1] == (byte)'\n';
            Take(octets[..length]);
            octets = octets[length..];
        }
    }

    public int Read(Span<byte> destination)
    {
        var length = Math.Min(destination.Length, _output.WrittenCount - _outputRead);
        _output.WrittenSpan.Slice(_outputRead, length).CopyTo(destination);
        _outputRead += length;
        if (_outputRead == _output.WrittenCount)
        {
            _output.ResetWrittenCount();
            _outputRead = 0;
        }

        return length;
    }

    public void End()
    {
        EndField();
        Continue(State.Body);
    }

    private static bool IsFieldName(ReadOnlySpan<byte> name)
    {
        foreach (var octet in name)
        {
            if (octet < 0x80 && !AsciiSets.FieldName.Contains(octet))
            {
                return false;
            }
        }

        return !name.IsEmpty;
    }

    private (Field Field, ResentFields Resent) Classify(ReadOnlySpan<byte> name)
    {
        Span<byte> lower = stackalloc byte["resent-message-id".Length];
        if (Ascii.ToLower(name, lower, out var length) != OperationStatus.Done)
        {
            return default;
        }

        ReadOnlySpan<byte> whole = lower[..length];
        var isResent = whole.StartsWith("resent-"u8);
        var rest = isResent ? whole["resent-".Length..] : whole;
        var other = isResent ? ResentFields.Other : ResentFields.None;
        return rest switch
        {
            _ when rest.SequenceEqual("bcc"u8) => (Field.Blind, other),
            _ when rest.SequenceEqual("date"u8) => (isResent ? Field.ResentDate : Field.Date, other),
            _ when rest.SequenceEqual("message-id"u8) => (isResent ? Field.ResentMessageId : Field.MessageId, other),
            _ when whole.SequenceEqual("resent-from"u8) => (Field.Other, ResentFields.From),
            _ when whole.SequenceEqual("return-path"u8) || whole.SequenceEqual("content-length"u8) =>
                (Field.Transport, ResentFields.None),
            _ when DropsDeliveryFields
                && (whole.SequenceEqual("delivered-to"u8) || whole.SequenceEqual("x-original-to"u8)) =>
                (Field.Transport, ResentFields.None),
            _ when rest.SequenceEqual("to"u8) || rest.SequenceEqual("cc"u8) || rest.SequenceEqual("sender"u8) =>
                (Field.Other, other),
            _ => default,
        };
    }

    /// <param name="piece">At most the rest of one line, or any part of the body.</param>
    private void Take(ReadOnlySpan<byte> piece)
    {
        switch (_state)
        {
            case State.Naming:
                _held.Write(piece);
                if (piece[^1] == (byte)':' && TryBeginField())
                {
                    break;
                }

                if (_isAtLineStart || _held.WrittenCount == LineStartMax)
                {
                    BeginOtherLine();
                }

                break;
            case State.Checking when _held.WrittenCount + piece.Length > CheckedFieldMax:
                Continue(State.Dropping);
                break;
            case State.Checking:
                _held.Write(piece);
                break;
            case State.Dropping:
                NoteLastCharacter(piece);
                break;
            default:
                _output.Write(piece);
                break;
        }
    }

    private bool TryBeginField()
    {
        var hasMark = _isFirstLine && _held.WrittenSpan.StartsWith(ByteOrderMark);

        // White space before the colon is obsolete syntax (RFC 5322 §4.5).
        var name = _held.WrittenSpan[(hasMark ? ByteOrderMark.Length : 0)..^1].TrimEnd(" \t"u8);
        if (!IsFieldName(name))
        {
            return false;
        }

        (_field, var resent) = Classify(name);
        Resent |= _hasStrayLine ? ResentFields.None : resent;
        (_isFirstLine, _endsInComma) = (false, false);
        Continue(_field switch
        {
            Field.Blind => State.Dropping,
            _ when _hasStrayLine => State.Keeping,
            Field.Other => State.Keeping,
            Field.Transport => State.Dropping,
            _ => State.Checking,
        });
        return true;
    }

    /// <summary>Handles a line that is not a field: the empty line, an mbox postmark, a broken fold, or text.</summary>
    private void BeginOtherLine()
    {
        var line = _held.WrittenSpan;
        if (line is [(byte)'\n'] or [(byte)'\r', (byte)'\n'])
        {
            Continue(State.Body);
        }
        else if (_isFirstLine)
        {
            line = line.StartsWith(ByteOrderMark) ? line[ByteOrderMark.Length..] : line;
            var isPostmark = _isAtLineStart && line.IndexOf((byte)' ') is > 0 and var space
                && Postmark.IsBegin(line[..space]) && Postmark.HasDate(line[space..^1]);
            Continue(isPostmark ? State.Naming : State.Body);
        }
        else if (_endsInComma)
        {
            // The list of blind recipients continues on a line that lacks its leading space.
            NoteLastCharacter(line);
            Continue(State.Dropping);
        }
        else
        {
            Continue(_hasStrayLine ? State.Body : State.Keeping);
            _hasStrayLine = true;
        }
    }

    private void NoteLastCharacter(ReadOnlySpan<byte> dropped)
    {
        if (_field == Field.Blind && dropped.TrimEnd(" \t\r\n"u8) is [.., var last])
        {
            _endsInComma = last == (byte)',';
        }
    }

    private void EndField()
    {
        if (_state == State.Checking && !Accept(_held.WrittenSpan[(_held.WrittenSpan.IndexOf((byte)':') + 1)..]))
        {
            _held.ResetWrittenCount();
        }

        Continue(State.Naming);
    }

    private bool Accept(ReadOnlySpan<byte> value)
    {
        switch (_field)
        {
            case Field.Date when !_hasDate && FieldSyntax.IsDate(value):
                _hasDate = true;
                return true;
            case Field.MessageId when !_hasMessageId && FieldSyntax.IsMessageId(value):
                _hasMessageId = true;
                return true;
            case Field.ResentDate when FieldSyntax.IsDate(value):
                Resent |= ResentFields.Date;
                return true;
            case Field.ResentMessageId when FieldSyntax.IsMessageId(value):
                Resent |= ResentFields.MessageId;
                return true;
            default:
                return false;
        }
    }

    /// <summary>Enters a state, and releases, drops or keeps holding the held bytes accordingly.</summary>
    private void Continue(State next)
    {
        _state = next;
        if (next != State.Checking)
        {
            _output.Write(next == State.Dropping ? [] : _held.WrittenSpan);
            _held.ResetWrittenCount();
        }
    }
}
