using System.Buffers;
using System.Collections.Immutable;
using MailCluster.Shared.Doors;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap;

/// <summary>
/// The deterministic state machine of one IMAP session (RFC 9051, RFC 3501). It turns lines and answers into an ordered
/// list of effects, which the caller performs and clears before the next input.
/// </summary>
/// <remarks>
/// <see cref="Line"/> collects a command, and <see cref="Run"/> executes its row of <see cref="ImapCommandTable"/>. A
/// command that needs data calls <see cref="Ask"/> with a continuation, which runs when the caller passes the result to
/// <see cref="Answer"/>.
/// </remarks>
public sealed class ImapSession(ImapSessionOptions options, bool isTlsActive, ChannelBinding? binding = null)
{
    /// <summary>The maximum length of a SASL response including CRLF, the same as for POP3.</summary>
    private const int SaslLineOctetsMax = 65_536 + 2;

    private readonly ImapCommandInput _input = new(options);
    private ArrayBufferWriter<byte>? _output;
    private List<ImapEffect> _effects = [];

    /// <summary>Continues the command with the answer. Null unless the session waits for one.</summary>
    private Action<object>? _then;

    /// <summary>Continues the command if the answer is unavailable or denied.</summary>
    private Action? _otherwise;

    /// <summary>The current command's row of the command table.</summary>
    private ImapCommandSpec? _row;
    private int _errorsInARow;

    /// <summary>The selected folder has been read since the current command began.</summary>
    private bool _hasReadFolder;

    public ImapExpects Expects => State switch
    {
        ImapStates.Closed => ImapExpects.Nothing,
        _ when _then is not null => ImapExpects.Answer,
        _ => ImapExpects.Line,
    };

    /// <summary>The maximum length of the next line, including CRLF.</summary>
    public int LineOctetsMax => State switch
    {
        ImapStates.Sasl => SaslLineOctetsMax,
        _ when IsAuthenticated => options.MaxCommandSize,
        _ when TokenExchange.IsAmong(options.Mechanisms) => TokenExchange.LineBytesMax,
        _ => Math.Min(options.MaxCommandSize, ImapSessionOptions.CommandSizeBeforeLogin),
    };

    /// <summary>The current state. Exactly one flag is set.</summary>
    public ImapStates State { get; private set; } = ImapStates.NotAuthenticated;

    public bool IsTlsActive { get; private set; } = isTlsActive;

    /// <summary>Whether a user has logged in, in which case the longer inactivity timeout applies.</summary>
    public bool IsAuthenticated => Identity is not null;

    /// <summary>The authenticated user, or null before login.</summary>
    public SaslIdentity? Identity { get; private set; }

    /// <summary>The result of the last successful authentication. It is set before the mailbox is opened.</summary>
    internal SaslIdentity? ProvenIdentity { get; set; }

    /// <summary>The name of the last command, or "unknown". It is safe as a metric label.</summary>
    public string CommandName { get; private set; } = ImapCommandTable.UnknownName;

    /// <summary>The number of commands that were answered with BAD.</summary>
    public int ProtocolErrors { get; private set; }

    public int LogonFailures => Login.Failures;

    /// <summary>Counts the tagged replies since the caller last reset it, for metrics.</summary>
    public ImapVerdicts Verdicts { get; set; }

    /// <summary>The current time, for OLDER, YOUNGER and APPEND. The caller sets it before each line.</summary>
    public DateTimeOffset Now { get; set; }

    /// <summary>The selected folder may have changed since its last read. Set this before each line.</summary>
    public bool HasNews { get; set; }

    /// <summary>An incomplete command has been received.</summary>
    public bool IsInCommand => _input.IsBegun;

    internal ImapSessionOptions Options => options;

    /// <summary>Null unless the host passes some logins on to other servers.</summary>
    internal DoorOffer? Doors { get; init; }

    /// <summary>The address that the client named with ID. The driver decides whether to believe it.</summary>
    internal System.Net.IPAddress? ForwardedAddress { get; set; }

    /// <summary>The channel binding for the -PLUS mechanisms, or null if they are not offered.</summary>
    internal ChannelBinding? Binding { get; private set; } = binding;

    internal SaslChannel Channel => IsTlsActive switch
    {
        false => SaslChannel.Clear,
        true when Binding is null => SaslChannel.Tls,
        true => SaslChannel.BoundTls,
    };

    internal bool IsDraining { get; private set; }

    /// <summary>The client has enabled UTF8=ACCEPT (RFC 6855 §3) or IMAP4rev2.</summary>
    internal bool IsUtf8 { get; set; }

    /// <summary>The client has enabled IMAP4rev2 (RFC 9051 §6.3.1), which drops RECENT and uses ESEARCH.</summary>
    internal bool IsRevision2 { get; set; }

    /// <summary>The client has enabled QRESYNC, so expunges are reported by UID (RFC 7162 §3.2.3).</summary>
    internal bool IsQresync { get; set; }

    /// <summary>The client has used a command that enables CONDSTORE (RFC 7162 §3.1).</summary>
    internal bool IsCondStore { get; set; }

    /// <summary>COMPRESS is active. Compression by TLS is not tracked.</summary>
    internal bool IsCompressed { get; set; }

    internal ImapLogin Login { get; } = new();

    /// <summary>The tag of the current command.</summary>
    internal string Tag { get; set; } = "";

    /// <summary>The namespace of other users in the last listing, or null.</summary>
    internal SharedNamespace? Namespace { get; private set; }

    /// <summary>The selected folder, or null if there is none.</summary>
    internal ImapSelection? Selection { get; private set; }

    /// <summary>The messages of the current APPEND, in order.</summary>
    internal ImmutableArray<ArrivedMessage> Arrived => _input.Arrived;

    /// <summary>The response buffer. It is sent to the client before the next effect.</summary>
    internal IBufferWriter<byte> Output => _output ??= new(256);

    /// <summary>Sends the greeting (RFC 9051 §7.1.1).</summary>
    public void Start(List<ImapEffect> effects)
    {
        Begin(effects);
        var banner = Doors?.Sign(options.Banner) ?? options.Banner;
        Output.Say($"* OK [CAPABILITY {ImapCapabilities.Of(this)}] {banner}\r\n");
        Flush();
    }

    /// <param name="line">The line without its CRLF. With it, it must fit in <see cref="LineOctetsMax"/>.</param>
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
            if (!IsInCommand)
            {
                // A command with a literal may be refused or cut off before it runs and gets its name.
                var hasLiteral = line.EndsWith("}"u8);
                CommandName = hasLiteral ? ImapCommandTable.NameOf(line, out _) : ImapCommandTable.UnknownName;
            }

            _input.Take(this, line);
        }

        Flush();
    }

    /// <summary>Handles the line together with the following ones, if they form a <see cref="FetchRun"/>.</summary>
    /// <returns>The commands handled and the following bytes consumed. If 0, call <see cref="Line"/> instead.</returns>
    public (int Commands, int Octets) TakeRun(
        ReadOnlySpan<byte> line, ReadOnlySpan<byte> following, List<ImapEffect> effects)
    {
        Demand(ImapExpects.Line);
        if (State != ImapStates.Selected || IsInCommand)
        {
            return (0, 0);
        }

        if (FetchRun.Read(line, following, Selection!.View, LineOctetsMax) is not { } run)
        {
            return (0, 0);
        }

        Begin(effects);
        _row = Commands.Fetch.Spec with { Updates = ImapUpdates.All };
        CommandName = _row.Verb;
        _errorsInARow = 0;
        RunAfterUpdates(run);
        return (run.Tags.Length, run.FollowingOctets);
    }

    /// <summary>Receives, in order, the bytes of a line that will be reported by <see cref="LineFault"/>.</summary>
    public void Skipped(in ReadOnlySequence<byte> octets) => _input.Skip(octets);

    /// <summary>Handles a malformed line. It has been skipped to its end, so the session is still in sync.</summary>
    public void LineFault(Wire.LineFault fault, List<ImapEffect> effects)
    {
        Demand(ImapExpects.Line);
        Begin(effects);
        CommandName = ImapCommandTable.UnknownName;
        _input.TakeFault(this, fault == Wire.LineFault.TooLong ? "Line too long" : "Lines must end in CRLF");
        Flush();
    }

    /// <summary>Continues the command that waits for the result of its last effect.</summary>
    public void Answer<TAnswer>(TAnswer answer, List<ImapEffect> effects)
        where TAnswer : class
    {
        Demand(ImapExpects.Answer);
        Begin(effects);
        var then = _then!;
        _then = null;
        if (answer is MailboxFolders { Namespace: { } listed })
        {
            Namespace = listed;
        }

        if (answer is OpenedFolder opened)
        {
            _hasReadFolder = true;
            Selection?.TakeRecent(opened);
            Selection?.TakeRights(this, opened);
        }

        switch (answer)
        {
            case OutOfTime:
                No("LIMIT", "The search timed out");
                break;
            case AccessDenial denial:
                Deny(denial);
                break;
            default:
                then(answer);
                break;
        }

        Flush();
    }

    /// <summary>Reports that the pending question cannot be answered. The command fails; the session goes on.</summary>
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

    /// <summary>Notifies an idling session that its selected folder may have changed (RFC 2177 §3).</summary>
    /// <param name="isKeepAlive">Sends a keep-alive response even if nothing has changed.</param>
    public void Changed(List<ImapEffect> effects, bool isKeepAlive = false)
    {
        Begin(effects);
        Commands.Idle.Wake(this, isKeepAlive);
        Flush();
    }

    /// <summary>Ends the session with a BYE that gives the reason (RFC 9051 §7.1.5).</summary>
    public void TimedOut(ConnectionEndReason why, List<ImapEffect> effects)
    {
        if (State != ImapStates.Closed)
        {
            Begin(effects);
            End(why, ImapResponses.Bye(why));
            Flush();
        }
    }

    /// <summary>Marks the node as draining. A logged-in user may continue, but new logins are refused.</summary>
    public void Drain() => IsDraining = true;

    /// <summary>Emits a question as the step's last effect. <paramref name="then"/> receives the answer.</summary>
    /// <param name="otherwise">Runs if the answer is unavailable or denied. If null, the command gets NO.</param>
    internal void Ask<TAnswer>(
        ImapEffect.Question<TAnswer> question, Action<TAnswer> then, Action? otherwise = null)
        where TAnswer : class
    {
        Emit(question);
        _then = answer => then((TAnswer)answer);
        _otherwise = otherwise;
    }

    /// <summary>Emits an effect after the output that has been written so far.</summary>
    internal void Emit(ImapEffect effect)
    {
        Flush();
        _effects.Add(effect);
    }

    /// <summary>Reports the selected folder's changes as far as the command allows, and then replies OK.</summary>
    /// <param name="code">The response code, or null for none.</param>
    /// <param name="withModSeq">Uses the resulting HIGHESTMODSEQ as the response code.</param>
    internal void Ok(string text, string? code = null, bool withModSeq = false)
    {
        if (State != ImapStates.Selected || _row is null || _row.Updates == ImapUpdates.None)
        {
            Tell("OK", code, text);
            return;
        }

        var updates = _row.Updates;

        // A command such as NOOP has no result but the changes, so it fails if they cannot be read.
        var needsRead = _row.Polls && !_hasReadFolder;
        var refresh = new ImapEffect.Refresh(AtLeast: default);
        Ask(refresh, ReportAndReply, otherwise: needsRead ? TryLater : ReplyWithoutReport);

        void ReportAndReply(OpenedFolder opened)
        {
            if (ReportUpdates(opened, updates))
            {
                var finalCode = withModSeq ? $"HIGHESTMODSEQ {Selection!.View.HighestModSeq.Value}" : code;
                Tell("OK", finalCode, text);
            }
        }

        void ReplyWithoutReport() => Tell("OK", code, text);
    }

    /// <summary>Holds back expunges for a UID command that uses sequence numbers (RFC 7162 §3.2.10).</summary>
    internal void KeepNumbers() => _row = _row! with { Updates = ImapUpdates.WithoutRemovals };

    /// <summary>Replies OK without refreshing the selected folder.</summary>
    internal void OkAtOnce(string text, string? code = null) => Tell("OK", code, text);

    /// <summary>Uses the tag of an incomplete command for the next NO or BAD.</summary>
    internal void UseTagOf(ReadOnlySpan<byte> command) =>
        Tag = ImapCommandText.TryReadTag(command, out var tag, out _) ? tag : "*";

    internal void No(string? code, string text) => Tell("NO", code, text);

    internal void No(AccessDenial denial) => No(denial.Code, denial.Text);

    internal void TryLater() => No("UNAVAILABLE", "Try again later");

    /// <summary>Replies BAD and counts the error. Too many errors in a row end the session.</summary>
    internal void Bad(string text)
    {
        ProtocolErrors++;
        _errorsInARow++;
        if (_errorsInARow > options.MaxProtocolErrors)
        {
            End(ConnectionEndReason.ProtocolErrors, "Too many errors");
            return;
        }

        Tell("BAD", code: null, text);
    }

    internal void LoggedIn(SaslIdentity identity)
    {
        Identity = identity;
        State = ImapStates.Authenticated;
    }

    /// <summary>Records that the TLS handshake has ended.</summary>
    internal void SecureBy(ChannelBinding? channel)
    {
        IsTlsActive = true;
        Binding = channel;
    }

    internal void Enter(ImapStates state) => State = state;

    internal void Open(ImapSelection selection)
    {
        Selection = selection;
        State = ImapStates.Selected;
    }

    /// <summary>Deselects the folder and returns to the authenticated state.</summary>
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
        State = ImapStates.Closed;
        _then = null;
    }

    /// <summary>Finds a complete command's row in the table, checks the session's state, and executes it.</summary>
    /// <param name="command">The command with its literals inline, as <see cref="ImapArguments"/> expects.</param>
    internal void Run(ReadOnlySpan<byte> command)
    {
        var errorsBefore = ProtocolErrors;
        var isTagged = ImapCommandText.TryReadTag(command, out var tag, out var rest);
        Tag = tag;
        _hasReadFolder = false;
        if (!isTagged)
        {
            Bad("Missing or invalid command tag");
            return;
        }

        var arguments = new ImapArguments(rest);
        var isUid = arguments.TryTakeWord("UID"u8);
        if (isUid)
        {
            _ = arguments.TryTakeSpace();
        }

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
            // This refreshes the view, clears HasNews, and calls Run again with the same command.
            RunAfterUpdates(command.ToArray(), _row, isUid, arguments);
            return;
        }
        else
        {
            _ = arguments.TryTakeSpace();
            if (isUid)
            {
                // Expunges may be reported during a UID command, which does not depend on sequence numbers.
                _row = _row with { Updates = ImapUpdates.All };
            }

            execute(this, ref arguments);
        }

        if (ProtocolErrors == errorsBefore)
        {
            _errorsInARow = 0;
        }
    }

    /// <summary>
    /// Reports the changes. If the folder was deleted, ends the session and returns false (RFC 2180 §3.3).
    /// </summary>
    internal bool ReportUpdates(OpenedFolder opened, ImapUpdates updates)
    {
        var isThere = TryAdvance(opened, updates);
        if (isThere)
        {
            Selection!.SendFlags(this);
        }

        return isThere;
    }

    /// <summary>
    /// Like <see cref="ReportUpdates"/>, but flag changes are reported later (<see cref="ImapSelection.Advance"/>).
    /// </summary>
    internal bool TryAdvance(OpenedFolder opened, ImapUpdates updates, Func<FolderMessage, bool>? isKnown = null)
    {
        if (opened.View is not { } view || view.UidValidity != Selection!.View.UidValidity)
        {
            End(ConnectionEndReason.NotAllowed, "The selected mailbox has been deleted");
            return false;
        }

        Selection.Advance(this, view, updates, isKnown);
        return true;
    }

    /// <summary>
    /// Updates the view and then runs the command, or answers NO (invariant I11). A client may know a UID from another
    /// connection before this one has announced the message.
    /// </summary>
    internal void RunAfterUpdates(byte[] command, ImapCommandSpec row, bool isUid, ImapArguments arguments)
    {
        var isSaving = row.Verb is "SEARCH" or "SORT" && Commands.Search.SavesResult(arguments);
        HasNews = false;
        Ask(new ImapEffect.Refresh(AtLeast: default), UpdateAndRun, otherwise: Fail);

        void UpdateAndRun(OpenedFolder opened)
        {
            var updates = isUid ? row.UpdatesBeforeUid : ImapUpdates.WithoutRemovals;
            if (!TryAdvance(opened, updates))
            {
                return;
            }

            if (!row.SendsFetch)
            {
                Selection!.SendFlags(this);
            }

            Run(command);
        }

        void Fail()
        {
            if (isSaving)
            {
                // A pipelined command must not apply "$" to the result of an earlier search (RFC 5182 §2.1).
                Selection!.SavedUids = new([]);
            }

            TryLater();
        }
    }

    /// <summary>
    /// Updates the view and then runs a batch of pipelined FETCH commands. They have all been received already, so one
    /// refresh satisfies invariant I11 for each of them.
    /// </summary>
    internal void RunAfterUpdates(FetchRun run)
    {
        if (!HasNews)
        {
            Commands.Fetch.Execute(this, run);
            return;
        }

        HasNews = false;
        Ask(new ImapEffect.Refresh(AtLeast: default), UpdateAndRun, otherwise: () => TryLater(run));

        void UpdateAndRun(OpenedFolder opened)
        {
            if (TryAdvance(opened, ImapUpdates.All))
            {
                Commands.Fetch.Execute(this, run);
            }
        }
    }

    /// <summary>Fails each command of the run under its own tag.</summary>
    internal void TryLater(FetchRun run)
    {
        foreach (var tag in run.Tags)
        {
            Tag = tag;
            TryLater();
        }
    }

    private void Deny(AccessDenial denial)
    {
        if (_otherwise is { } otherwise)
        {
            otherwise();
        }
        else
        {
            No(denial);
        }
    }

    /// <summary>Writes the tagged reply, after any untagged responses that were held back.</summary>
    private void Tell(string status, string? code, string text)
    {
        Selection?.SendFlags(this);
        if (IsQresync && Selection is { HasUntoldRemovals: true } selection)
        {
            // A client that kept the MODSEQ of a FETCH would miss those removals when it resynchronizes (RFC 7162 §6).
            ImapResponses.HighestModSeq(Output, selection.View);
        }

        Verdicts = Verdicts.Add(status, code);
        ImapResponses.Tagged(Output, Tag, status, code, text);
    }

    /// <summary>Sets the list that receives the effects of the current input.</summary>
    private void Begin(List<ImapEffect> effects) => _effects = effects;

    /// <summary>Turns the output that has been written so far into an effect.</summary>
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
