using System.Buffers;
using MailCluster.Actors;
using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Diagnosis;
using MailCluster.Intake;
using MailCluster.Messages;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Wire;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Runs the effects of an IMAP session. There is one instance per connection. <see cref="Line"/> passes a command to
/// the session, <see cref="CarryOut()"/> starts the next effect, and <see cref="Answer"/> passes its result back.
/// FETCH is streamed by <see cref="FetchOut"/>, and other questions about mail go to <see cref="ImapQuestions"/>.
/// </summary>
internal sealed class ImapDriver(ISessionTurns turns, ImapSession session, ImapBinding binding, EdgeServices services)
    : IProtocolDriver
{
    private const string Protocol = "imap";

    private readonly EffectQueue<ImapEffect> _effects = new();
    private readonly SessionLogin _login = new(turns, Protocol, services);
    private MailboxAccess? _access;
    private ImapQuestions? _questions;
    private FetchOut? _fetch;

    /// <summary>True if a session in IDLE was woken, and has not looked at its folder yet.</summary>
    private bool _hasUpdates;
    private bool _isKeepAliveDue;
    private bool _isEndingIdle;

    public int LineOctetsMax => session.LineOctetsMax;

    /// <summary>Disconnecting between commands is safe, because clients reconnect and no state is lost.</summary>
    public bool IsBusy => session.Expects == ImapExpects.Answer || session.IsInCommand;

    public bool IsInCommand => session.IsInCommand || session.State == ImapStates.Sasl;

    /// <summary>The start and the end of IDLE are two commands, and the time between them belongs to neither.</summary>
    public string CommandName => session.CommandName switch
    {
        ImapCommandTable.SaslName => "AUTHENTICATE",
        _ when _isEndingIdle => "DONE",
        var name => name,
    };

    public long Commands { get; private set; }

    public long Messages { get; private set; }

    public long ProtocolErrors => session.ProtocolErrors;

    public Task WritingOutput => _fetch?.Reading ?? Task.CompletedTask;

    public void Start(ConnectionSlot slot, DateTimeOffset now)
    {
        if (slot.Refusal is { } why)
        {
            var isDraining = why == ConnectionRefusal.Draining;
            var reason = isDraining ? ConnectionEndReason.Draining : ConnectionEndReason.LimitExceeded;
            session.TimedOut(reason, _effects.List);
        }
        else
        {
            session.Start(_effects.List);
        }
    }

    public void Line(ReadOnlySpan<byte> line, DateTimeOffset now)
    {
        Commands++;
        session.Now = now;
        BeginCommand();
        session.Line(line, _effects.List);
        EndStep();
    }

    /// <summary>Handles pipelined FETCH commands at once. See <see cref="ImapSession.TakeRun"/>.</summary>
    public int TakeRun(ReadOnlySpan<byte> line, ReadOnlySpan<byte> following)
    {
        BeginCommand();
        var (commands, octets) = session.TakeRun(line, following, _effects.List);
        Commands += commands;
        if (commands > 0)
        {
            turns.Timer.TakeBatch(commands);
        }

        return octets;
    }

    public void Skipped(in ReadOnlySequence<byte> octets) => session.Skipped(octets);

    public void Fault(LineFault fault, DateTimeOffset now)
    {
        Commands++;
        _isEndingIdle = session.State == ImapStates.Idle;
        session.LineFault(fault, _effects.List);
        EndStep();
    }

    public void TimedOut(ConnectionEndReason why)
    {
        _effects.Clear();
        session.TimedOut(why, _effects.List);
    }

    public void Drain() => session.Drain();

    public void Woken() => _hasUpdates = true;

    public void KeepAlive()
    {
        _isKeepAliveDue = true;
        _access?.BeginCommand();
        turns.Wake();
    }

    public bool WriteReplies()
    {
        while (_effects.TryPeek(out var effect))
        {
            if (effect is not ImapEffect.Respond { Octets: { Length: <= (int)IOutgoing.UnflushedMax } octets })
            {
                return false;
            }

            _effects.Dequeue();
            turns.Connection.Output.Write(octets.Span);
            turns.Transcript?.Server(octets.Span);
        }

        return !_hasUpdates;
    }

    public bool CarryOut()
    {
        // An idling session looks at its folder only after all earlier effects.
        var isDone = WriteReplies();
        if (!isDone && !_effects.TryPeek(out _) && _hasUpdates)
        {
            session.Changed(_effects.List, _isKeepAliveDue);
            _hasUpdates = false;
            _isKeepAliveDue = false;
        }

        if (WriteReplies() || !_effects.TryPeek(out var effect))
        {
            return false;
        }

        _effects.Dequeue();
        CarryOut(effect);
        return true;
    }

    public void ReleaseIdleBuffers()
    {
    }

    public void Abandon()
    {
        // Do not return the FETCH buffers to the pool: a read into them may still be running.
        _login.Abandon();
        LeaveFolder();
        _access?.Staged.Drop();
    }

    private void BeginCommand()
    {
        _isEndingIdle = session.State == ImapStates.Idle;
        if (session is { Selection: null, State: ImapStates.Authenticated })
        {
            // A SELECT that has failed may have left its folder open.
            LeaveFolder();
        }

        _access?.BeginCommand();
        session.HasNews = _access is { HasNews: true };
    }

    private void CarryOut(ImapEffect effect)
    {
        switch (effect)
        {
            case ImapEffect.Respond respond:
                turns.Transcript?.Server(respond.Octets.Span);
                turns.Send(new OctetsOut(respond.Octets), static () => { });
                break;
            case ImapEffect.ReceiveLiteral literal:
                Receive(literal.Octets, isKept: true);
                break;
            case ImapEffect.SkipLiteral literal:
                Receive(literal.Octets, isKept: false);
                break;
            case ImapEffect.ReceiveMessage message:
                Receive(message);
                break;
            case ImapEffect.Authenticate ask:
                Authenticate(ask);
                break;
            case ImapEffect.OpenMailbox:
                Open(session.ProvenIdentity!);
                break;
            case ImapEffect.StartTls:
                turns.StartTls(OnTlsStarted);
                break;
            case ImapEffect.Compress:
                turns.Compress(() => Answer(new CompressionStarted()));
                break;
            case ImapEffect.Watch watch:
                Watch(watch.IsOn);
                break;
            case ImapEffect.LeaveFolder:
                LeaveFolder();
                break;
            case ImapEffect.End end:
                turns.End(end.Reason);
                break;
            default:
                Ask(effect);
                break;
        }
    }

    private void Authenticate(ImapEffect.Authenticate ask)
    {
        // A proxy may have named the client's real address in the ID command.
        turns.Connection.Forward(session.ForwardedAddress);

        // The metrics count logins by SASL mechanism. LOGIN has none, so it is counted under its own name.
        var command = session.CommandName == "LOGIN" ? "LOGIN" : null;
        _login.Ask(ask.Value, Answer, command);
    }

    private void OnTlsStarted()
    {
        var channelBinding = turns.Connection.BindingFor(binding.Session.Mechanisms);
        Answer(new TlsStarted(channelBinding));
    }

    /// <summary>
    /// Runs an effect that needs an answer from the store or the mailbox. If a check of the right to read the selected
    /// folder is due, that comes first.
    /// </summary>
    private void Ask(ImapEffect question)
    {
        if (_access!.IsConfirmationDue)
        {
            turns.Ask(OrNullAsync(ConfirmAsync()), mayRead => OnRightChecked(question, (bool?)mayRead));
        }
        else if (question is ImapEffect.Fetch fetch)
        {
            Send(fetch);
        }
        else
        {
            turns.Ask(OrNullAsync(_questions!.AnswerAsync(question)), AnswerOrFail);
        }
    }

    private async ValueTask<object?> ConfirmAsync() => await _access!.ConfirmAsync().ConfigureAwait(false);

    /// <param name="mayRead">Null if the right could not be checked.</param>
    private void OnRightChecked(ImapEffect question, bool? mayRead)
    {
        if (mayRead is null)
        {
            Fail();
        }
        else if (mayRead.Value)
        {
            Ask(question);
        }
        else
        {
            // TimedOut ends the session with BYE, whatever the reason is.
            TimedOut(ConnectionEndReason.AccessWithdrawn);
        }
    }

    private void AnswerOrFail(object? answer)
    {
        if (answer is null)
        {
            Fail();
        }
        else
        {
            Answer(answer);
        }
    }

    /// <summary>Tells the session that its question cannot be answered now.</summary>
    private void Fail()
    {
        session.Unavailable(_effects.List);
        EndStep();
    }

    /// <summary>Returns the answer, or null if the store or the mailbox's owner is unavailable.</summary>
    private async ValueTask<object?> OrNullAsync(ValueTask<object?> answer)
    {
        try
        {
            return await answer.ConfigureAwait(false);
        }
        catch (Exception e) when (e is StoreUnavailableException or AskFailedException)
        {
            // Idling sessions retry every few seconds, which would flood the log during an outage.
            if (session.State != ImapStates.Idle)
            {
                MessagesLog.StoreUnavailable(services.Log, e.Message);
            }

            return null;
        }
    }

    private void Answer(object answer)
    {
        session.Answer(answer, _effects.List);
        EndStep();
    }

    /// <summary>Updates the metrics, the login's state and the timeout after each input of the session.</summary>
    private void EndStep()
    {
        if (ResultOfStep() is { } result)
        {
            turns.Timer.Replied(result);
        }

        var (ok, no, bad) = session.Verdicts;
        session.Verdicts = default;
        CountReplies("ok", ok);
        CountReplies("no", no);
        CountReplies("bad", bad);
        var isWaiting = session.Expects == ImapExpects.Answer;
        _login.EndStep(session.LogonFailures, isWaiting || session.State == ImapStates.Sasl);
        if (!isWaiting && !session.IsInCommand)
        {
            // The command has ended, so the messages that an APPEND has staged are no longer needed.
            _access?.Staged.Drop();
        }

        turns.Connection.InactivityTimeout =
            session.IsAuthenticated ? binding.AuthenticatedTimeout : binding.PreAuthenticatedTimeout;
    }

    /// <summary>Returns null if the step has not answered a command.</summary>
    private CommandResult? ResultOfStep() => session switch
    {
        { Verdicts.IsUnavailable: true } => CommandResult.Failed,
        { Verdicts: { No: > 0 } or { Bad: > 0 } } => CommandResult.Refused,
        { Verdicts.Ok: > 0 } or { State: ImapStates.Idle } => CommandResult.Ok,
        _ => null,
    };

    private void CountReplies(string verdict, int count)
    {
        for (; count > 0; count--)
        {
            services.Metrics.Replied(Protocol, verdict);
        }
    }

    /// <summary>Counts the connection against the user's limit, and then gives the session access to mail.</summary>
    private void Open(SaslIdentity user) => _login.Admit(
        user, binding.Edge.Scope, binding.MaxConnectionsPerUser, admission => OnAdmission(user, admission));

    private void OnAdmission(SaslIdentity user, LoginAdmission admission)
    {
        if (admission == LoginAdmission.Unavailable)
        {
            Fail();
            return;
        }

        if (_login.Passed is { } passed)
        {
            Answer(new MailboxOpening(IsInUse: false) { Passed = passed });
            _ = WriteReplies();
            _login.Pass();
            return;
        }

        if (admission == LoginAdmission.Admitted)
        {
            _access = new MailboxAccess(services.Imap.Access, user)
            {
                OnUnknownOutcome = failure => MessagesLog.StoreUnavailable(services.Log, failure.Message),
            };
            _questions = new ImapQuestions(_access, user, turns.Connection, services);
        }

        Answer(new MailboxOpening(IsInUse: admission == LoginAdmission.TooMany));
    }

    private void Receive(long octets, bool isKept)
    {
        var literal = new LiteralIn(octets, isKept);
        turns.Receive(literal, () => Answer(literal.Octets));
    }

    /// <summary>Stages an APPEND message in the store as it arrives, as SMTP does.</summary>
    private void Receive(ImapEffect.ReceiveMessage arriving)
    {
        var message = NewMessage(arriving);
        _access!.Staged.Add(message);
        message.ExpectChunk(arriving.Octets, isLast: true);
        turns.Receive(message, () => OnReceived(message));
    }

    private BodySpool NewMessage(ImapEffect.ReceiveMessage message)
    {
        var staging = services.NewStaging();

        // Only the first message of an APPEND is held in memory: there may be a thousand.
        var octetsInMemory = _access!.Staged.Count == 0 ? BodyLayout.HeadOctetsMax : 0;
        return BodySpool.ForAppend(staging, message.Octets, message.IsBinary, octetsInMemory);
    }

    private void OnReceived(BodySpool message)
    {
        var arrived = new ArrivedMessage(
            message.Body, (uint)message.StoredOctets, message.WireOctets, message.Traits,
            IsRefused: message.Summary.Fault is BodyFault.OutOfResources or BodyFault.Unavailable);
        Answer(arrived);
    }

    private void Send(ImapEffect.Fetch fetch)
    {
        var owner = _access!.SelectedOwner;
        var responses = new FetchOut(fetch, services.Bodies, services.Imap.Messages, services.Log) { Owner = owner };
        _fetch = responses;
        services.Imap.Uses.Note(owner, fetch);
        turns.Send(responses, () =>
        {
            services.Imap.Uses.Note(owner, fetch);
            OnFetchSent(responses);
        });
    }

    private void OnFetchSent(FetchOut responses)
    {
        var sent = responses.Sent;
        Messages += sent.Messages;
        if (sent.Messages > 0)
        {
            services.Metrics.MessagesFetched(sent.Messages, sent.Octets);
        }

        responses.Release();
        _fetch = null;
        if (responses.IsAnyUnavailable)
        {
            Fail();
        }
        else
        {
            Answer(new Fetched(responses.Gone, responses.IsAnyUnknown, responses.Downgraded));
        }
    }

    /// <summary>Starts or stops the notifications and keep-alives of IDLE.</summary>
    private void Watch(bool isOn)
    {
        _access?.Watch(isOn ? turns.Wake : null);
        _hasUpdates &= isOn;
        turns.Connection.KeepAlive(isOn);
    }

    private void LeaveFolder()
    {
        if (_access is { HasSelection: true })
        {
            Watch(isOn: false);
            _access.Close();
            turns.Connection.Login?.StillHasAccess = null;
        }
    }
}
