using System.Buffers;
using MailCluster.Actors;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Insight;
using MailCluster.Intake;
using MailCluster.Messages;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Wire;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>Runs the effects of an IMAP session. There is one instance per connection.</summary>
internal sealed class ImapDriver(ISessionTurns turns, ImapSession session, ImapBinding binding, EdgeServices services)
    : IProtocolDriver
{
    private const string Protocol = "imap";

    private readonly EffectQueue<ImapEffect> _effects = new();
    private readonly SessionLogin _login = new(turns, Protocol, services);
    private MailboxAccess? _access;
    private ImapQuestions? _questions;
    private FetchOut? _fetch;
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
            session.TimedOut(
                why == ConnectionRefusal.Draining ? ConnectionEndReason.Draining : ConnectionEndReason.LimitExceeded,
                _effects.List);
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
        if (!WriteReplies() && !_effects.TryPeek(out _) && _hasUpdates)
        {
            session.Changed(_effects.List, _isKeepAliveDue);
            (_hasUpdates, _isKeepAliveDue) = (false, false);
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
                turns.Connection.Forward(session.ForwardedAddress);
                _login.Ask(ask.Value, Answer, session.CommandName == "LOGIN" ? "LOGIN" : null);
                break;
            case ImapEffect.OpenMailbox:
                Open(session.ProvenIdentity!);
                break;
            case ImapEffect.StartTls:
                turns.StartTls(() => Answer(new TlsStarted(turns.Connection.BindingFor(binding.Session.Mechanisms))));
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

    /// <summary>Runs an effect that needs an answer from the store or the mailbox.</summary>
    private void Ask(ImapEffect question)
    {
        if (_access!.IsConfirmationDue)
        {
            turns.Ask(OrNullAsync(ConfirmAsync()), mayRead => Confirmed(question, (bool?)mayRead));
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

    private void Confirmed(ImapEffect question, bool? mayRead)
    {
        if (mayRead is null)
        {
            AnswerOrFail(null);
        }
        else if (mayRead.Value)
        {
            Ask(question);
        }
        else
        {
            TimedOut(ConnectionEndReason.AccessWithdrawn);
        }
    }

    private void AnswerOrFail(object? answer)
    {
        if (answer is null)
        {
            session.Unavailable(_effects.List);
            EndStep();
            return;
        }

        Answer(answer);
    }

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

    private void Open(SaslIdentity user) =>
        _login.Admit(user, binding.Edge.Scope, binding.MaxConnectionsPerUser, admission =>
        {
            if (admission == LoginAdmission.Admitted)
            {
                _access = new(services.Imap.Access, user)
                {
                    OnUnknownOutcome = failure => MessagesLog.StoreUnavailable(services.Log, failure.Message),
                };
                _questions = new(_access, user, turns.Connection, services);
            }

            AnswerOrFail(admission == LoginAdmission.Unavailable
                ? null : new MailboxOpening(IsInUse: admission == LoginAdmission.TooMany));
        });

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
        turns.Receive(message, () => Answer(new ArrivedMessage(
            message.Body, (uint)message.StoredOctets, message.WireOctets, message.Traits,
            IsRefused: message.Summary.Fault is BodyFault.OutOfResources or BodyFault.Unavailable)));
    }

    private BodySpool NewMessage(ImapEffect.ReceiveMessage message) => BodySpool.ForAppend(
        services.NewStaging(), message.Octets, message.IsBinary,
        // Only the first message is held in memory: there may be a thousand.
        _access!.Staged.Count == 0 ? BodyLayout.HeadOctetsMax : 0);

    private void Send(ImapEffect.Fetch fetch)
    {
        var responses = _fetch = new FetchOut(fetch, services.Bodies, services.Imap.Messages, services.Log);
        turns.Send(responses, () =>
        {
            Messages += responses.Sent.Messages;
            if (responses.Sent.Messages > 0)
            {
                services.Metrics.MessagesFetched(responses.Sent.Messages, responses.Sent.Octets);
            }

            responses.Release();
            _fetch = null;
            AnswerOrFail(responses.IsAnyUnavailable
                ? null : new Fetched(responses.Gone, responses.IsAnyUnknown, responses.Downgraded));
        });
    }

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
