using System.Buffers;
using System.Collections.Immutable;
using MailCluster.Shared.Sasl;

namespace MailCluster.Shared.Imap;

/// <summary>
/// One IMAP server session (RFC 9051, RFC 3501): lines and answers in, effects out, in the order in which they are to
/// happen. Deterministic; the caller carries out and clears the effects between two inputs.
/// </summary>
public sealed class ImapSession(ImapSessionOptions options, bool isTlsActive, ChannelBinding? binding = null)
{
    /// <summary>Octets of a SASL response with its CRLF, as for POP3.</summary>
    private const int SaslLineOctetsMax = 65_536 + 2;

    private readonly ImapCommandInput _input = new(options);
    private ArrayBufferWriter<byte>? _output;
    private List<ImapEffect> _effects = [];
    private Action<object>? _then;
    private Action? _otherwise;
    private ImapCommandSpec? _row;
    private int _errorsInARow;

    /// <summary>The selected folder has been read since the current command began.</summary>
    private bool _hasReadFolder;

    public ImapExpects Expects => State == ImapStates.Closed
        ? ImapExpects.Nothing
        : _then is null ? ImapExpects.Line : ImapExpects.Answer;

    /// <summary>Limit of the next line with its CRLF.</summary>
    public int LineOctetsMax => State == ImapStates.Sasl ? SaslLineOctetsMax
        : IsAuthenticated ? options.MaxCommandSize
        : Math.Min(options.MaxCommandSize, ImapSessionOptions.CommandSizeBeforeLogin);

    /// <summary>Exactly one state.</summary>
    public ImapStates State { get; private set; } = ImapStates.NotAuthenticated;

    public bool IsTlsActive { get; private set; } = isTlsActive;

    /// <summary>The longer inactivity timer holds.</summary>
    public bool IsAuthenticated => Identity is not null;

    /// <summary>Null: nobody has logged in.</summary>
    public SaslIdentity? Identity { get; private set; }

    /// <summary>The last line's verb of the command table, or "unknown". A closed set, for metrics.</summary>
    public string CommandName { get; private set; } = ImapCommandTable.UnknownName;

    /// <summary>Commands that were answered BAD so far.</summary>
    public int ProtocolErrors { get; private set; }

    /// <summary>Failed logins so far.</summary>
    public int LogonFailures => Login.Failures;

    /// <summary>Tagged replies since the caller last cleared this, for metrics.</summary>
    public ImapVerdicts Verdicts { get; set; }

    /// <summary>For OLDER, YOUNGER and messages without a date; to be said before a line.</summary>
    public DateTimeOffset Now { get; set; }

    /// <summary>The selected folder may have changed since it was last looked at; to be said before a line.</summary>
    public bool HasNews { get; set; }

    /// <summary>Some of a command is here, and its end is not.</summary>
    public bool IsInCommand => _input.IsBegun;

    internal ImapSessionOptions Options => options;

    /// <summary>For the -PLUS mechanisms; null: they are not offered.</summary>
    internal ChannelBinding? Binding { get; private set; } = binding;

    internal SaslChannel Channel =>
        !IsTlsActive ? SaslChannel.Clear : Binding is null ? SaslChannel.Tls : SaslChannel.BoundTls;

    internal bool IsDraining { get; private set; }

    /// <summary>The client said UTF8=ACCEPT (RFC 6855 §3).</summary>
    internal bool IsUtf8 { get; set; }

    /// <summary>ENABLE IMAP4rev2 (RFC 9051 §6.3.1): no RECENT, ESEARCH always.</summary>
    internal bool IsRevision2 { get; set; }

    /// <summary>Removals are told by UID (RFC 7162 §3.2.3).</summary>
    internal bool IsQresync { get; set; }

    /// <summary>The client has shown that it knows MODSEQs (RFC 7162 §3.1).</summary>
    internal bool IsCondStore { get; set; }

    /// <summary>By COMPRESS; what TLS does is not known here.</summary>
    internal bool IsCompressed { get; set; }

    internal ImapLogin Login { get; } = new();

    /// <summary>The tag of the command that runs.</summary>
    internal string Tag { get; set; } = "";

    /// <summary>Null: no folder is selected.</summary>
    internal ImapSelection? Selection { get; private set; }

    /// <summary>The messages of an APPEND, in their order.</summary>
    internal ImmutableArray<ArrivedMessage> Arrived => _input.Arrived;

    /// <summary>What is written here goes to the client before the next effect.</summary>
    internal IBufferWriter<byte> Output => _output ??= new(256);

    /// <summary>The greeting (RFC 9051 §7.1.1).</summary>
    public void Start(List<ImapEffect> effects)
    {
        Begin(effects);
        Output.Say($"* OK [CAPABILITY {ImapCapabilities.Of(this)}] {options.Banner}\r\n");
        Flush();
    }

    /// <param name="line">Without CRLF, at most <see cref="LineOctetsMax"/> with it.</param>
    public void Line(ReadOnlySpan<byte> line, List<ImapEffect> effects)
    {
        Demand(ImapExpects.Line);
        Begin(effects);
        if (State == ImapStates.Sasl)
        {
            CommandName = ImapCommandTable.SaslName;
            Login.Respond(this, line);
        }
        else if (State == ImapStates.Idle)
        {
            Commands.Idle.End(this, line);
        }
        else
        {
            _input.Take(this, line);
        }

        Flush();
    }

    /// <summary>Takes the line with those behind it, if they are a <see cref="FetchRun"/>.</summary>
    /// <returns>Commands taken, and octets of what follows. 0: <see cref="Line"/> has to get the line.</returns>
    public (int Commands, int Octets) TakeRun(
        ReadOnlySpan<byte> line, ReadOnlySpan<byte> following, List<ImapEffect> effects)
    {
        Demand(ImapExpects.Line);
        if (State != ImapStates.Selected || IsInCommand
            || FetchRun.Read(line, following, Selection!.View, LineOctetsMax) is not { } run)
        {
            return (0, 0);
        }

        Begin(effects);
        _row = Commands.Fetch.Spec with { News = ImapNews.All };
        (CommandName, _errorsInARow) = (_row.Verb, 0);
        this.RunAfterNews(run);
        return (run.Tags.Length, run.FollowingOctets);
    }

    /// <summary>Octets of a line that will end in <see cref="LineFault"/>, in their order.</summary>
    public void Skipped(in ReadOnlySequence<byte> octets) => _input.Skip(octets);

    /// <summary>The line was skipped to its end, so the session is in sync.</summary>
    public void LineFault(Wire.LineFault fault, List<ImapEffect> effects)
    {
        Demand(ImapExpects.Line);
        Begin(effects);
        CommandName = ImapCommandTable.UnknownName;
        _input.TakeFault(this, fault == Wire.LineFault.TooLong ? "Line too long" : "Lines must end in CRLF");
        Flush();
    }

    public void Answer<TAnswer>(TAnswer answer, List<ImapEffect> effects)
        where TAnswer : class
    {
        Demand(ImapExpects.Answer);
        Begin(effects);
        var then = answer is OutOfTime ? _ => No("LIMIT", "The search timed out") : _then!;
        _then = null;
        if (answer is OpenedFolder opened)
        {
            _hasReadFolder = true;
            Selection?.TakeRecent(opened);
        }

        then(answer);
        Flush();
    }

    /// <summary>Whoever was asked cannot answer now: the command fails and the session goes on.</summary>
    public void Unavailable(List<ImapEffect> effects)
    {
        Demand(ImapExpects.Answer);
        Begin(effects);
        _then = null;
        if (_otherwise is { } otherwise)
        {
            otherwise();
        }
        else
        {
            TryLater();
        }

        Flush();
    }

    /// <summary>The selected folder may have changed while the client waits for that (RFC 2177 §3).</summary>
    /// <param name="isKeepAlive">It has waited for a while, and hears from us even without news.</param>
    public void Changed(List<ImapEffect> effects, bool isKeepAlive = false)
    {
        Begin(effects);
        Commands.Idle.Wake(this, isKeepAlive);
        Flush();
    }

    /// <summary>Ends the session from outside, with a line that says why (RFC 9051 §7.1.5).</summary>
    public void TimedOut(ConnectionEndReason why, List<ImapEffect> effects)
    {
        if (State != ImapStates.Closed)
        {
            Begin(effects);
            End(why, ImapResponses.Bye(why));
            Flush();
        }
    }

    /// <summary>The node drains: who has logged in may finish, nobody else logs in here.</summary>
    public void Drain() => IsDraining = true;

    /// <summary>The last effect of this step; <paramref name="then"/> goes on with the answer.</summary>
    /// <param name="otherwise">When there is none; null: the command ends in NO.</param>
    internal void Ask<TAnswer>(
        ImapEffect.Question<TAnswer> question, Action<TAnswer> then, Action? otherwise = null)
        where TAnswer : class
    {
        Emit(question);
        (_then, _otherwise) = (answer => then((TAnswer)answer), otherwise);
    }

    /// <summary>After what was written so far.</summary>
    internal void Emit(ImapEffect effect)
    {
        Flush();
        _effects.Add(effect);
    }

    /// <summary>OK, after the changes of the selected folder that may be told.</summary>
    /// <param name="code">In brackets before the text; null: none.</param>
    /// <param name="withModSeq">The code is the HIGHESTMODSEQ after those changes.</param>
    internal void Ok(string text, string? code = null, bool withModSeq = false)
    {
        if (State != ImapStates.Selected || _row is not { News: not ImapNews.None and var news })
        {
            Tell("OK", code, text);
            return;
        }

        Ask(
            new ImapEffect.Refresh(default),
            opened =>
            {
                if (this.TakeNews(opened, news))
                {
                    Tell("OK", withModSeq ? $"HIGHESTMODSEQ {Selection!.View.HighestModSeq.Value}" : code, text);
                }
            },
            _row.Polls && !_hasReadFolder ? TryLater : () => Tell("OK", code, text));
    }

    /// <summary>The UID command that runs names sequence numbers: it tells no removals (RFC 7162 §3.2.10).</summary>
    internal void KeepNumbers() => _row = _row! with { News = ImapNews.WithoutRemovals };

    /// <summary>OK without looking at the folder again.</summary>
    internal void OkAtOnce(string text, string? code = null) => Tell("OK", code, text);

    /// <summary>The next NO or BAD is for this command, which has not come to its end.</summary>
    internal void UseTagOf(ReadOnlySpan<byte> command) =>
        Tag = ImapCommandText.TryReadTag(command, out var tag, out _) ? tag : "*";

    internal void No(string? code, string text) => Tell("NO", code, text);

    internal void TryLater() => No("UNAVAILABLE", "Try again later");

    /// <summary>A protocol error: counted, and the last one when there were too many in a row.</summary>
    internal void Bad(string text)
    {
        ProtocolErrors++;
        _errorsInARow++;
        if (_errorsInARow > options.MaxProtocolErrors)
        {
            End(ConnectionEndReason.ProtocolErrors, "Too many errors");
            return;
        }

        Tell("BAD", null, text);
    }

    internal void LoggedIn(SaslIdentity identity) => (Identity, State) = (identity, ImapStates.Authenticated);

    internal void SecureBy(ChannelBinding? channel) => (IsTlsActive, Binding) = (true, channel);

    internal void Enter(ImapStates state) => State = state;

    internal void Open(ImapSelection selection) => (Selection, State) = (selection, ImapStates.Selected);

    /// <summary>Back to the authenticated state.</summary>
    internal void Leave()
    {
        if (Selection is not null)
        {
            Selection = null;
            State = ImapStates.Authenticated;
            Emit(ImapEffect.LeaveFolder.Instance);
        }
    }

    internal void End(ConnectionEndReason why, string text)
    {
        Output.Say($"* BYE {text}\r\n");
        Close(why);
    }

    internal void Close(ConnectionEndReason why)
    {
        Emit(new ImapEffect.End(why));
        (State, _then) = (ImapStates.Closed, null);
    }

    /// <param name="command">With its literals, as <see cref="ImapArguments"/> reads them.</param>
    internal void Run(ReadOnlySpan<byte> command)
    {
        var errors = ProtocolErrors;
        var isTagged = ImapCommandText.TryReadTag(command, out var tag, out var rest);
        (Tag, _hasReadFolder) = (tag, false);
        if (!isTagged)
        {
            Bad("Missing or invalid command tag");
            return;
        }

        var arguments = new ImapArguments(rest);
        var isUid = arguments.TryTakeWord("UID"u8);
        _ = isUid && arguments.TryTakeSpace();
        _ = arguments.TryTakeAtom(out var verb);
        _row = ImapCommandTable.Find(verb);
        CommandName = _row?.Verb ?? ImapCommandTable.UnknownName;
        var execute = isUid ? _row?.UidExecute : _row?.Execute;
        if (_row is null || execute is null)
        {
            Bad("Unknown command");
        }
        else if ((_row.States & State) == 0)
        {
            Bad(State == ImapStates.NotAuthenticated ? "Log in first" : "Command not allowed in this state");
        }
        else if (HasNews && (isUid || _row.ReadsView))
        {
            this.RunAfterNews(command.ToArray(), _row, isUid, arguments);
            return;
        }
        else
        {
            _ = arguments.TryTakeSpace();
            _row = isUid ? _row with { News = ImapNews.All } : _row;
            execute(this, ref arguments);
        }

        _errorsInARow = errors == ProtocolErrors ? 0 : _errorsInARow;
    }

    private void Tell(string status, string? code, string text)
    {
        Selection?.TellFlags(this);
        if (IsQresync && Selection is { HasUntoldRemovals: true } selection)
        {
            // A client that kept the MODSEQ of a FETCH would miss those removals when it resynchronizes (RFC 7162 §6).
            ImapResponses.HighestModSeq(Output, selection.View);
        }

        Verdicts = Verdicts.Add(status);
        ImapResponses.Tagged(Output, Tag, status, code, text);
    }

    private void Begin(List<ImapEffect> effects) => _effects = effects;

    private void Flush()
    {
        if (_output is { WrittenCount: > 0 } output)
        {
            _output = null;
            _effects.Add(new ImapEffect.Respond(output.WrittenMemory));
        }
    }

    private void Demand(ImapExpects input)
    {
        if (Expects != input)
        {
            throw new InvalidOperationException($"The session expects {Expects}, not {input}.");
        }
    }
}
