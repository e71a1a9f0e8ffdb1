using System.Buffers;
using System.Collections.Immutable;
using MailCluster.Actors;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Diagnosis;
using MailCluster.Messages;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Pop3;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Tracing;
using MailCluster.Shared.Wire;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Runs the effects of a POP3 session. There is one instance per connection. <see cref="Line"/> passes a command to the
/// session, <see cref="CarryOut"/> starts the next effect, and <see cref="Answer"/> passes its result back.
/// </summary>
internal sealed class Pop3Driver(ISessionTurns turns, Pop3Session session, Pop3Binding binding, EdgeServices services)
    : IProtocolDriver
{
    private const string Protocol = "pop3";

    private readonly EffectQueue<Pop3Effect> _effects = new();
    private readonly SessionLogin _login = new(turns, Protocol, services);

    /// <summary>The source of message bytes. <see cref="OpenAsync"/> replaces it if headers are downgraded.</summary>
    private IBodyStore _bodies = services.Bodies;
    private ReadAhead _ahead = NewReadAhead(services, services.Bodies);
    private MaildropSnapshot? _snapshot;

    /// <summary>The client's IP address as text, for the message trace.</summary>
    private string? _source;

    // The message that RETR or TOP is sending.
    private MessageOut? _message;
    private MessageEntry _entry;
    private bool _isRetr;

    public int LineOctetsMax => session.LineOctetsMax;

    /// <summary>
    /// In a cluster, a drain lets a logged-in session run until its QUIT (invariant I7). A single node waits only for
    /// unfinished work, because no other node accepts mail while it drains.
    /// </summary>
    public bool IsBusy => services.IsSingleNode ? session.HasUnfinishedWork : session.IsAuthenticated || IsPassed;

    public bool IsInCommand => session.State == Pop3States.Sasl;

    public string CommandName => session.CommandName == Pop3CommandTable.SaslName ? "AUTH" : session.CommandName;

    public long Commands { get; private set; }

    public long Messages { get; private set; }

    public long ProtocolErrors => session.ProtocolErrors;

    private bool IsPassed => turns.Connection.Login is { IsPassed: true };

    public void Start(ConnectionSlot slot, DateTimeOffset now)
    {
        if (slot.Refusal is { } why)
        {
            _effects.List.Add(new Pop3Effect.Reply(ConnectionRefusals.ForPop3(why)));
            _effects.List.Add(new Pop3Effect.End(ConnectionEndReason.LimitExceeded));
        }
        else
        {
            session.Start(_effects.List);
        }
    }

    public void Line(ReadOnlySpan<byte> line, DateTimeOffset now)
    {
        Commands++;
        session.ShortestRetention = services.Pop3.Retention.Days;
        session.Line(line, _effects.List);
        EndLoginStep();
    }

    public void Fault(LineFault fault, DateTimeOffset now)
    {
        Commands++;
        session.LineFault(fault, _effects.List);
        EndLoginStep();
    }

    public void TimedOut(ConnectionEndReason why)
    {
        _effects.Clear();
        session.TimedOut(why, _effects.List);
    }

    public void Drain() => session.Drain(_effects.List);

    public bool WriteReplies()
    {
        while (_effects.TryTake(out Pop3Effect.Reply? reply))
        {
            Write(reply.Value);
        }

        return _effects.IsEmpty;
    }

    public bool CarryOut()
    {
        if (WriteReplies() || !_effects.TryTake(out Pop3Effect? effect))
        {
            return false;
        }

        switch (effect)
        {
            case Pop3Effect.SendMessage send:
                Send(send);
                break;
            case Pop3Effect.SendListing listing:
                turns.Timer.Replied(CommandResult.Ok);
                turns.Send(new ListingOut(session.NewListing(listing.Kind)), static () => { });
                break;
            case Pop3Effect.OpenMaildrop:
                Open(session.ProvenIdentity!);
                break;
            case Pop3Effect.Update update:
                RemoveMarked(update);
                break;
            case Pop3Effect.Authenticate ask:
                Authenticate(ask);
                break;
            case Pop3Effect.StartTls:
                turns.StartTls(OnTlsStarted);
                break;
            case Pop3Effect.End end:
                turns.End(end.Reason);
                break;
            default:
                throw new System.Diagnostics.UnreachableException();
        }

        return true;
    }

    public void ReleaseIdleBuffers() => _ahead.Release();

    public void Abandon()
    {
        _login.Abandon();
        _message?.Release();
        _ahead.Release();
    }

    private static ReadAhead NewReadAhead(EdgeServices services, IBodyStore bodies)
    {
        var removalCheck = services.IsSingleNode ? null : new RemovalCheck(services.Pop3.Maildrops, services.Time);
        return new ReadAhead(bodies, removalCheck);
    }

    /// <summary>Returns null for a SASL challenge.</summary>
    private static CommandResult? ResultOf(Pop3Reply reply) => reply.Wire.Span switch
    {
        [(byte)'+', (byte)' ', ..] => null,
        _ when reply.IsOk => CommandResult.Ok,
        var line when line.StartsWith("-ERR [SYS/TEMP]"u8) => CommandResult.Failed,
        _ => CommandResult.Refused,
    };

    private void Answer(Pop3Answer answer)
    {
        session.Answer(answer, _effects.List);
        EndLoginStep();
        turns.Connection.InactivityTimeout =
            session.IsAuthenticated ? binding.AuthenticatedTimeout : binding.PreAuthenticatedTimeout;
    }

    /// <summary>Passes the login's progress to <see cref="SessionLogin"/> after each input of the session.</summary>
    private void EndLoginStep()
    {
        var isInExchange = session.Expects == Pop3Expects.Answer || session.State == Pop3States.Sasl;
        _login.EndStep(session.LogonFailures, isInExchange);
    }

    private void Write(Pop3Reply reply)
    {
        turns.Connection.Output.Write(reply.Wire.Span);
        turns.Transcript?.Server(reply.Wire.Span);
        if (ResultOf(reply) is { } result)
        {
            turns.Timer.Replied(result);
        }

        services.Metrics.Replied(Protocol, reply.IsOk ? "ok" : "err");
    }

    private void Authenticate(Pop3Effect.Authenticate ask)
    {
        // The metrics count logins by SASL mechanism. PASS has none, so it is counted under its own name.
        var command = session.CommandName == "PASS" ? "PASS" : null;
        _login.IsUtf8 = session.IsUtf8;
        turns.Connection.Forward(session.ForwardedAddress);
        _login.Ask(ask.Question, answer => Answer(new Pop3Answer.Sasl(answer)), command);
    }

    private void OnTlsStarted()
    {
        var channelBinding = turns.Connection.BindingFor(binding.Session.Mechanisms);
        Answer(new Pop3Answer.TlsStarted(channelBinding));
    }

    /// <summary>Counts the connection against the user's limit, and then opens the maildrop.</summary>
    private void Open(SaslIdentity user) => _login.Admit(
        user, binding.Edge.Scope, binding.MaxConnectionsPerUser, admission => OnAdmission(user, admission));

    private void OnAdmission(SaslIdentity user, LoginAdmission admission)
    {
        switch (admission)
        {
            case LoginAdmission.Admitted when _login.Passed is not null:
                Write(Pop3Replies.LoggedIn.Value);
                turns.Connection.InactivityTimeout = binding.AuthenticatedTimeout;
                _login.Pass();
                break;
            case LoginAdmission.Admitted:
                turns.Ask(OpenAsync(user.Mailbox), OnMaildropOpened);
                break;
            case LoginAdmission.TooMany:
                Answer(Pop3Answer.InUse.Instance);
                break;
            default:
                Answer(Pop3Answer.Unavailable.Instance);
                break;
        }
    }

    /// <summary>Returns null if the mailbox does not exist or cannot be read.</summary>
    private async ValueTask<MaildropSnapshot?> OpenAsync(MailboxId mailbox)
    {
        try
        {
            var snapshot = await services.Pop3.Maildrops.OpenAsync(mailbox, default).ConfigureAwait(false);
            if (snapshot is not null && session.WantsSurrogates)
            {
                // Downgraded headers change the sizes and the bytes, so the snapshot and the store are both replaced.
                (snapshot, _bodies) = await services.Pop3.Surrogates.ShowAsync(snapshot, CancellationToken.None)
                    .ConfigureAwait(false);
                _ahead = NewReadAhead(services, _bodies);
            }

            return snapshot;
        }
        catch (Exception e) when (e is StoreUnavailableException or AskFailedException)
        {
            MessagesLog.StoreUnavailable(services.Log, e.Message);
            return null;
        }
    }

    private void OnMaildropOpened(MaildropSnapshot? snapshot)
    {
        _snapshot = snapshot;
        if (snapshot is null)
        {
            _login.LogOut();
            Answer(Pop3Answer.Unavailable.Instance);
        }
        else
        {
            Answer(new Pop3Answer.MaildropOpened(snapshot));
        }
    }

    private void RemoveMarked(Pop3Effect.Update update) =>
        turns.Ask(UpdateAsync(update), isRemoved => OnUpdated(update, isRemoved));

    private void OnUpdated(Pop3Effect.Update update, bool isRemoved)
    {
        if (isRemoved)
        {
            TraceRemovals(update.Numbers);
        }

        Answer(new Pop3Answer.Updated(isRemoved));
    }

    private async ValueTask<bool> UpdateAsync(Pop3Effect.Update update)
    {
        try
        {
            return await services.Pop3.Maildrops.DeleteAsync(update.Mailbox, update.Numbers, CancellationToken.None)
                .ConfigureAwait(false);
        }
        catch (Exception e) when (e is StoreUnavailableException or AskFailedException)
        {
            MessagesLog.StoreUnavailable(services.Log, e.Message);
            return false;
        }
    }

    /// <summary>Starts RETR or TOP. The first read comes before the reply, because the message may be gone.</summary>
    private void Send(Pop3Effect.SendMessage send)
    {
        _isRetr = send.BodyLines is null;
        _entry = send.Entry;
        var message = new MessageOut(send.Entry, send.BodyLines, _bodies, services.Buffers, services.Log);
        _message = message;
        turns.Ask(message.OpenAsync(_ahead, _snapshot!), verdict => OnMessageOpened(message, verdict));
    }

    private void OnMessageOpened(MessageOut message, SendVerdict verdict)
    {
        // While the read-ahead buffer is held, the connection calls ReleaseIdleBuffers if the client goes idle.
        turns.Connection.SetHoldsSpareBuffers(_ahead.IsHolding);
        if (verdict != MessageOut.ReadyToSend)
        {
            EndMessage();
            Answer(new Pop3Answer.MessageSent(verdict));
            return;
        }

        Write(session.MessageFollows(_entry));

        // The command counts as aborted until the whole message is sent.
        turns.Timer.Replied(CommandResult.Aborted);
        turns.Send(message, OnMessageSent);
    }

    private void OnMessageSent()
    {
        turns.Timer.Replied(CommandResult.Ok);
        Messages++;
        services.Metrics.MessageSent(_message!.Octets);
        if (_isRetr)
        {
            Trace(TraceKind.Fetched, _entry);
        }

        EndMessage();
        Answer(Pop3Answer.MessageSent.Sent);
    }

    /// <param name="numbers">The removed messages, in ascending order like the snapshot.</param>
    private void TraceRemovals(ImmutableArray<MessageNumber> numbers)
    {
        var next = 0;
        foreach (var entry in _snapshot!.Messages)
        {
            if (next < numbers.Length && entry.Number == numbers[next])
            {
                next++;
                Trace(TraceKind.Removed, entry);
            }
        }
    }

    private void Trace(TraceKind kind, MessageEntry entry)
    {
        _source ??= EdgeText.Of(turns.Connection.LoginAddress);
        var user = session.Identity?.Address ?? "";
        services.Trace.Add(
            new TraceEvent(default, kind, entry.Body, _snapshot!.Mailbox, entry.Octets, _source, User: user));
    }

    private void EndMessage()
    {
        _message?.Release();
        _message = null;
    }
}
