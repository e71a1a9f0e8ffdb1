using System.Net;
using MailCluster.Shared.Doors;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Pop3.Commands;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Pop3;

/// <summary>The kind of input that the session accepts next.</summary>
public enum Pop3Expects
{
    /// <summary>The caller may call Line, LineFault, TimedOut or Drain.</summary>
    Line,

    /// <summary>The session waits for the answer to its last effect. TimedOut and Drain are also allowed.</summary>
    Answer,

    /// <summary>The session has ended.</summary>
    Nothing,
}

/// <summary>
/// The state machine of a POP3 server session (RFC 1939 §3). It is deterministic and does no I/O. Each input, a line or
/// an answer, appends effects to a list, which the caller executes in order and clears before the next input.
/// </summary>
public sealed class Pop3Session(Pop3SessionOptions options, bool isTlsActive, ChannelBinding? binding = null)
{
    /// <summary>The maximum length of a SASL response line, including CRLF (STANXPOP3-E0006).</summary>
    public const int SaslLineOctetsMax = 65_536 + 2;

    private Pop3Maildrop? _maildrop;

    /// <summary>The effect whose answer the session waits for, if any.</summary>
    private Pop3Effect? _question;
    private int _errorsInARow;

    public Pop3Expects Expects => State switch
    {
        Pop3States.Closed => Pop3Expects.Nothing,
        _ when _question is not null => Pop3Expects.Answer,
        _ => Pop3Expects.Line,
    };

    /// <summary>The maximum length of the next line, including CRLF.</summary>
    public int LineOctetsMax => State switch
    {
        Pop3States.Sasl => SaslLineOctetsMax,
        Pop3States.Authorization when TokenExchange.IsAmong(options.Mechanisms) => TokenExchange.LineBytesMax,
        _ => options.MaxCommandSize,
    };

    /// <summary>The current state. Exactly one flag is set.</summary>
    public Pop3States State { get; private set; } = Pop3States.Authorization;

    public bool IsTlsActive { get; private set; } = isTlsActive;

    /// <summary>The TLS channel binding. If it is null, the -PLUS mechanisms are not offered.</summary>
    internal ChannelBinding? Binding { get; private set; } = binding;

    internal SaslChannel Channel => IsTlsActive switch
    {
        false => SaslChannel.Clear,
        true when Binding is null => SaslChannel.Tls,
        true => SaslChannel.BoundTls,
    };

    /// <summary>
    /// Whether the maildrop is open. If so, the longer inactivity timeout applies (STANXPOP3-V0002), and a drain waits
    /// for the session (invariant I7).
    /// </summary>
    public bool IsAuthenticated => _maildrop is not null;

    /// <summary>The logged-in user; null before login.</summary>
    public SaslIdentity? Identity { get; private set; }

    /// <summary>The result of the last successful authentication. It is set before the mailbox is opened.</summary>
    internal SaslIdentity? ProvenIdentity { get; set; }

    /// <summary>The mailbox that the session has open.</summary>
    public MailboxId Mailbox => Maildrop.Snapshot.Mailbox;

    /// <summary>
    /// The last line's command, as a metric label: a verb from the command table, "SASL" for a SASL response, or
    /// "unknown".
    /// </summary>
    public string CommandName { get; private set; } = Pop3CommandTable.UnknownName;

    /// <summary>The number of unknown or misplaced commands, bad arguments and malformed lines so far.</summary>
    public int ProtocolErrors { get; private set; }

    /// <summary>The number of failed logins so far.</summary>
    public int LogonFailures { get; private set; }

    internal Pop3SessionOptions Options => options;

    /// <summary>Null unless the host passes some logins on to other servers.</summary>
    internal DoorOffer? Doors { get; init; }

    /// <summary>True while a trusted client may use XCLIENT, which it can do once.</summary>
    internal bool MayForward { get; set; }

    /// <summary>The address from XCLIENT, or null.</summary>
    internal IPAddress? ForwardedAddress { get; set; }

    internal Pop3Maildrop Maildrop => _maildrop ?? throw new InvalidOperationException("No maildrop is open.");

    /// <summary>Whether closing the connection would break off a command or undo a DELE.</summary>
    internal bool HasUnfinishedWork => _maildrop is { } open && (open.MarkedCount > 0 || Expects == Pop3Expects.Answer);

    internal bool IsDraining { get; private set; }

    /// <summary>
    /// The shortest retention period of any mailbox, in days; null if messages never expire. Set it before calling
    /// Line.
    /// </summary>
    public int? ShortestRetention { internal get; set; }

    /// <summary>Whether the client has sent UTF8 (RFC 6856 §2.1). Starting TLS resets it.</summary>
    internal bool IsUtf8 { get; set; }

    /// <summary>Whether UTF-8 headers must be downgraded to ASCII for this client (RFC 6858).</summary>
    public bool WantsSurrogates => !IsUtf8 && options.Utf8Messages == Pop3Utf8Messages.Surrogate;

    internal Pop3Login Login { get; } = new();

    /// <summary>A reusable reply buffer for this session, so that polling allocates no memory.</summary>
    private Pop3Effect.Reply Numbers => field ??= new(Pop3Reply.ForNumbers());

    /// <summary>Sends the greeting (RFC 1939 §4).</summary>
    public void Start(List<Pop3Effect> effects) => effects.Add(options.Announcements.Greet(Doors, MayForward));

    /// <param name="line">The line without its CRLF. With it, the line must fit in <see cref="LineOctetsMax"/>.</param>
    public void Line(ReadOnlySpan<byte> line, List<Pop3Effect> effects)
    {
        Demand(Pop3Expects.Line);
        var errorsBefore = ProtocolErrors;
        if (State == Pop3States.Sasl)
        {
            CommandName = Pop3CommandTable.SaslName;
            Login.Respond(this, line, effects);
        }
        else if (IsTooLong(line))
        {
            LineFault(Wire.LineFault.TooLong, effects);
        }
        else
        {
            Run(line, effects);
        }

        if (ProtocolErrors == errorsBefore)
        {
            _errorsInARow = 0;
        }
    }

    /// <summary>
    /// Rejects a line that is too long or ends in a bare LF, and aborts any SASL exchange. The caller has skipped the
    /// whole line, so the session stays in sync.
    /// </summary>
    public void LineFault(LineFault fault, List<Pop3Effect> effects)
    {
        Demand(Pop3Expects.Line);
        CommandName = State == Pop3States.Sasl ? Pop3CommandTable.SaslName : Pop3CommandTable.UnknownName;
        Login.Cancel(this);
        Refuse(fault == Wire.LineFault.TooLong ? Pop3Replies.LineTooLong : Pop3Replies.BareLineFeed, effects);
    }

    /// <summary>Continues the command that waits for the result of its last effect.</summary>
    public void Answer(Pop3Answer answer, List<Pop3Effect> effects)
    {
        Demand(Pop3Expects.Answer);
        var question = _question;
        _question = null;
        switch (question, answer)
        {
            case (Pop3Effect.Authenticate asked, Pop3Answer.Sasl sasl):
                Login.Answer(this, asked.Question, sasl.Value, effects);
                break;
            case (Pop3Effect.Authenticate asked, Pop3Answer.Unavailable):
                Login.Answer(this, asked.Question, new SaslAnswer.Unavailable(), effects);
                break;
            case (Pop3Effect.OpenMaildrop, _):
                Pop3Login.Opened(this, answer, effects);
                break;
            case (Pop3Effect.SendMessage, Pop3Answer.MessageSent sent):
                Retr.Sent(sent.Verdict, effects);
                break;
            case (Pop3Effect.SendMessage, Pop3Answer.Unavailable):
                Retr.Sent(SendVerdict.Unavailable, effects);
                break;
            case (Pop3Effect.Update, Pop3Answer.Updated or Pop3Answer.Unavailable):
                Quit.Updated(this, answer is Pop3Answer.Updated { Removed: true }, effects);
                break;
            case (Pop3Effect.StartTls, Pop3Answer.TlsStarted started):
                IsTlsActive = true;
                IsUtf8 = false;
                Binding = started.Binding;
                Login.Forget();
                break;
            default:
                throw new InvalidOperationException($"{answer} is not a valid answer to {question}.");
        }
    }

    /// <summary>
    /// Ends the session on the server's initiative, with an error reply if the client can still read it
    /// (STANXPOP3-V0003). Marked messages are not removed, and a pending answer is no longer awaited.
    /// </summary>
    public void TimedOut(ConnectionEndReason why, List<Pop3Effect> effects)
    {
        if (State != Pop3States.Closed)
        {
            End(why, Pop3Replies.ForEnd(why), effects);
        }
    }

    /// <summary>
    /// Tells the session that the node is draining (invariant I7). A logged-in session continues until QUIT, which
    /// still removes the marked messages, but new logins are rejected. The driver ends idle sessions by calling
    /// <see cref="TimedOut"/> with <see cref="ConnectionEndReason.Draining"/>.
    /// </summary>
    public void Drain(List<Pop3Effect> effects)
    {
        ArgumentNullException.ThrowIfNull(effects);
        IsDraining = true;
    }

    /// <summary>Creates the writer for a <see cref="Pop3Effect.SendListing"/> effect.</summary>
    public Pop3Listing NewListing(Pop3ListingKind kind) => new(Maildrop, kind);

    /// <summary>
    /// Returns the status line for <see cref="Pop3Effect.SendMessage"/>. For RETR it is "+OK n octets", with the size
    /// that LIST reports. For TOP it has no size, because only part of the message is sent.
    /// </summary>
    public Pop3Reply MessageFollows(MessageEntry entry)
    {
        if (_question is not Pop3Effect.SendMessage { BodyLines: null })
        {
            return Pop3Replies.MessageFollows;
        }

        var reply = Numbers.Value;
        reply.RenderOctets(entry.WireOctets);
        return reply;
    }

    /// <summary>Replies to a protocol error and counts it. Too many consecutive errors end the session.</summary>
    internal void Refuse(Pop3Effect.Reply reply, List<Pop3Effect> effects)
    {
        ProtocolErrors++;
        _errorsInARow++;
        if (_errorsInARow > options.MaxProtocolErrors)
        {
            End(ConnectionEndReason.ProtocolErrors, Pop3Replies.TooManyErrors, effects);
            return;
        }

        effects.Add(reply);
    }

    /// <summary>Replies to a failed login (RFC 3206 §4) and counts it. Too many failures end the session.</summary>
    internal void RefuseLogin(List<Pop3Effect> effects)
    {
        LogonFailures++;
        if (options.MaxLogonFailures > 0 && LogonFailures > options.MaxLogonFailures)
        {
            End(ConnectionEndReason.LogonFailures, Pop3Replies.LoginFailed, effects);
            return;
        }

        effects.Add(Pop3Replies.LoginFailed);
    }

    /// <summary>Adds an effect that needs an answer. No other effect may follow it until the answer arrives.</summary>
    internal void Ask(Pop3Effect question, List<Pop3Effect> effects)
    {
        _question = question;
        effects.Add(question);
    }

    internal void Enter(Pop3States state) => State = state;

    internal void Open(MaildropSnapshot snapshot, SaslIdentity identity)
    {
        _maildrop = new Pop3Maildrop(snapshot);
        Identity = identity;
        State = Pop3States.Transaction;
    }

    internal void End(ConnectionEndReason why, Pop3Effect.Reply? reply, List<Pop3Effect> effects)
    {
        State = Pop3States.Closed;
        _question = null;
        if (reply is not null)
        {
            effects.Add(reply);
        }

        effects.Add(new Pop3Effect.End(why));
    }

    /// <summary>Replies "+OK" followed by the two numbers.</summary>
    internal void ReplyNumbers(long first, long second, List<Pop3Effect> effects)
    {
        Numbers.Value.Render(first, second);
        effects.Add(Numbers);
    }

    /// <summary>
    /// Reads a message number (RFC 1939 §5). Replies with an error and returns false if the number is malformed or out
    /// of range, or if the message is marked as deleted.
    /// </summary>
    internal bool TryFind(ref Pop3Arguments arguments, List<Pop3Effect> effects, out int index)
    {
        index = 0;
        if (!arguments.TryTakeNumber(out var number))
        {
            Refuse(Pop3Replies.Syntax, effects);
            return false;
        }

        index = number - 1;
        if (number == 0 || number > Maildrop.Count)
        {
            effects.Add(Pop3Replies.NoSuchMessage);
            return false;
        }

        if (Maildrop.IsMarked(index))
        {
            effects.Add(Pop3Replies.MessageIsMarked);
            return false;
        }

        return true;
    }

    /// <summary>Like <see cref="TryFind"/>, but rejects any further argument.</summary>
    internal bool TryFindOnly(Pop3Arguments arguments, List<Pop3Effect> effects, out int index)
    {
        var rest = arguments;
        if (rest.TryTakeWord(out _) && !rest.IsEmpty)
        {
            index = 0;
            Refuse(Pop3Replies.Syntax, effects);
            return false;
        }

        return TryFind(ref arguments, effects, out index);
    }

    /// <summary>
    /// Sends a message for RETR, or for TOP if <paramref name="bodyLines"/> is set. Depending on the options, a message
    /// with a UTF-8 header is refused if the client has not sent UTF8 (RFC 6856 §2.1, §5).
    /// </summary>
    internal void SendMessage(int index, int? bodyLines, List<Pop3Effect> effects)
    {
        var entry = Maildrop.Snapshot.Messages[index];
        if (entry.HasUtf8Header && !IsUtf8 && options.Utf8Messages == Pop3Utf8Messages.Refused)
        {
            effects.Add(Pop3Replies.NeedsUtf8);
            return;
        }

        Ask(new Pop3Effect.SendMessage(entry, bodyLines), effects);
    }

    /// <summary>Only AUTH may exceed the limit for commands, because it can carry a token.</summary>
    private bool IsTooLong(ReadOnlySpan<byte> line) =>
        line.Length + "\r\n".Length > options.MaxCommandSize && !TokenExchange.IsAuthCommand(line);

    /// <summary>Finds the command's row in the table, checks what the row requires, and executes it.</summary>
    private void Run(ReadOnlySpan<byte> line, List<Pop3Effect> effects)
    {
        var end = line.IndexOfAny((byte)' ', (byte)'\t');
        var keyword = end < 0 ? line : line[..end];
        var arguments = new Pop3Arguments(line[keyword.Length..]);
        var row = Pop3CommandTable.Find(keyword);
        CommandName = row?.Verb ?? Pop3CommandTable.UnknownName;
        if (row is null)
        {
            Refuse(Pop3Replies.UnknownCommand, effects);
        }
        else if ((row.States & State) == 0)
        {
            Refuse(Pop3Replies.WrongState, effects);
        }
        else if ((row.Traits & Pop3CommandTraits.NoArguments) != 0 && !arguments.IsEmpty)
        {
            Refuse(Pop3Replies.NoArgumentsWanted, effects);
        }
        else if ((row.Traits & Pop3CommandTraits.SendsPassword) != 0 && !options.AllowsPassword(IsTlsActive))
        {
            effects.Add(Pop3Replies.PlainTextRefused);
        }
        else
        {
            row.Execute(this, arguments, effects);
        }
    }

    private void Demand(Pop3Expects input)
    {
        if (Expects != input)
        {
            throw new InvalidOperationException($"The session expects {Expects}, not {input}.");
        }
    }
}
