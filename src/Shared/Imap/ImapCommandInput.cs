using System.Buffers;
using System.Collections.Immutable;

namespace MailCluster.Shared.Imap;

/// <summary>
/// One command until its end has come: lines, and the literals that they announce (RFC 9051 §4.3, RFC 7888). The
/// message of an APPEND goes to the disk, not in here.
/// </summary>
internal sealed class ImapCommandInput(ImapSessionOptions options)
{
    /// <summary>Messages of one APPEND (RFC 3502 §3).</summary>
    private const int MessagesMost = 1000;

    /// <summary>Octets of all messages of one APPEND together, in messages of the greatest size.</summary>
    private const int GreatestMessages = 10;

    /// <summary>From the first message to the beginning of the last: staged texts are swept after an hour.</summary>
    private static readonly TimeSpan LongestAppend = TimeSpan.FromMinutes(30);

    private ImapCommandText? _text;
    private FaultyLine? _faultyLine;
    private bool _isRefused;
    private DateTimeOffset _firstMessage;

    /// <summary>The messages of an APPEND, in their order.</summary>
    public ImmutableArray<ArrivedMessage> Arrived { get; private set; } = [];

    /// <summary>Some of a command is here, and its end is not.</summary>
    public bool IsBegun => _text is not null;

    private void Forget() => (_text, Arrived, _isRefused) = (null, [], false);

    public void Take(ImapSession session, ReadOnlySpan<byte> line)
    {
        if (_text is null && line.IsEmpty)
        {
            // Some clients end a literal with one line end more than there should be.
            return;
        }

        _text ??= new();
        _text.Add(line);
        if (!ImapCommandText.TryFindLiteral(line, out var octets, out var isWaiting))
        {
            if (!_isRefused)
            {
                session.Run(_text.Octets);
            }

            Forget();
        }
        else if (octets < 0)
        {
            session.End(ConnectionEndReason.ProtocolErrors, "Invalid literal size");
        }
        else if (_isRefused)
        {
            PassOver(session, octets, isWaiting);
        }
        else if (!Arrived.IsEmpty || (Commands.Append.IsMessageNext(_text.Octets, session.IsUtf8)
            && (session.State & ImapStates.LoggedIn) != 0))
        {
            TakeMessage(session, octets, isWaiting);
        }
        else if (octets > options.MaxLiteralSize || _text.Length + octets > CommandOctetsMax(session))
        {
            Refuse(session, octets, isWaiting, "The command is too large");
        }
        else
        {
            Continue(session, isWaiting);
            session.Ask(new ImapEffect.ReceiveLiteral((int)octets), literal =>
            {
                _text.Add("\r\n"u8);
                _text.Add(literal);
            });
        }
    }

    /// <inheritdoc cref="ImapSession.Skipped"/>
    public void Skip(in ReadOnlySequence<byte> octets)
    {
        foreach (var segment in octets)
        {
            (_faultyLine ??= new()).Add(segment.Span);
        }
    }

    /// <summary>A faulty line ends the command that it belongs to, which may be AUTHENTICATE or IDLE.</summary>
    public void TakeFault(ImapSession session, string text)
    {
        if (session.State == ImapStates.Sasl)
        {
            session.Login.Cancel(session);
            session.Bad(text);
        }
        else if (session.State == ImapStates.Idle)
        {
            Commands.Idle.End(session, []);
        }
        else
        {
            Refuse(session, _faultyLine ?? new(), text);
        }

        _faultyLine = null;
    }

    /// <summary>The command ends in BAD; a literal that is under way is not taken for commands (RFC 7888 §3).</summary>
    private void Refuse(ImapSession session, FaultyLine line, string text)
    {
        if (!_isRefused)
        {
            session.UseTagOf(_text is null ? line.Start : _text.Octets);
            session.Bad(text);
        }

        Forget();
        if (session.State != ImapStates.Closed
            && ImapCommandText.TryFindLiteral(line.End, out var octets, out var isWaiting))
        {
            _isRefused = true;
            PassOver(session, octets < 0 ? long.MaxValue : octets, isWaiting);
        }
    }

    private void TakeMessage(ImapSession session, long octets, bool isWaiting)
    {
        var isBinary = _text!.Octets[.._text.Octets.LastIndexOf((byte)'{')].EndsWith("~"u8);
        if (octets > options.MaxMessageSize)
        {
            Refuse(session, octets, isWaiting, "[TOOBIG] The message is too large");
            return;
        }

        if (octets == 0)
        {
            // RFC 3502 §3: so the client cancels what it has begun.
            Refuse(session, octets, isWaiting, "An empty message cannot be appended");
            return;
        }

        _firstMessage = Arrived.IsEmpty ? session.Now : _firstMessage;
        if (Arrived.Length == MessagesMost || _text.Length > CommandOctetsMax(session)
            || Arrived.Sum(static message => message.Octets) + octets > GreatestMessages * options.MaxMessageSize
            || session.Now - _firstMessage > LongestAppend)
        {
            Refuse(session, octets, isWaiting, "[LIMIT] Too many messages for one command");
            return;
        }

        Continue(session, isWaiting);
        session.Ask(new ImapEffect.ReceiveMessage(octets, isBinary), arrived =>
        {
            Arrived = Arrived.Add(arrived);
            // An empty literal marks its place.
            _text!.Add("\r\n"u8);
        });
    }

    private static void Continue(ImapSession session, bool isWaiting)
    {
        if (isWaiting)
        {
            session.Output.Say("+ Ready for the literal\r\n");
        }
    }

    /// <summary>
    /// A literal that is waited for does not come after NO; one that is under way is passed over, up to a bound, beyond
    /// which the connection ends (RFC 7888 §4).
    /// </summary>
    private void Refuse(ImapSession session, long octets, bool isWaiting, string text)
    {
        if (isWaiting)
        {
            session.UseTagOf(_text!.Octets);
            session.No(null, text);
            Forget();
        }
        else if (IsBeyondSkipping(octets))
        {
            session.End(ConnectionEndReason.ProtocolErrors, text);
        }
        else
        {
            session.Ask(new ImapEffect.SkipLiteral(octets), _ =>
            {
                session.UseTagOf(_text!.Octets);
                session.No(null, text);
                Forget();
                // What follows the literal on its last line is no command.
                (_text, _isRefused) = (new(), true);
            });
        }
    }

    /// <summary>A further literal of a command that has had its NO.</summary>
    private void PassOver(ImapSession session, long octets, bool isWaiting)
    {
        if (isWaiting)
        {
            Forget();
        }
        else if (IsBeyondSkipping(octets))
        {
            session.End(ConnectionEndReason.ProtocolErrors, "The command is too large");
        }
        else
        {
            session.Ask(new ImapEffect.SkipLiteral(octets), _ => _text = new());
        }
    }

    private int CommandOctetsMax(ImapSession session) =>
        options.MaxLiteralSize + (session.IsAuthenticated ? options.MaxCommandSize : 0);

    private bool IsBeyondSkipping(long octets) => octets > options.MaxMessageSize * 2;
}
