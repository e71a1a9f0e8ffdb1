using System.Buffers;
using System.Collections.Immutable;
using MailCluster.Actors;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Insight;
using MailCluster.Messages;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Pop3;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Tracing;
using MailCluster.Shared.Wire;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>Runs the effects of a POP3 session. There is one instance per connection.</summary>
internal sealed class Pop3Driver(ISessionTurns turns, Pop3Session session, Pop3Binding binding, EdgeServices services)
    : IProtocolDriver
{
    private const string Protocol = "pop3";

    private readonly EffectQueue<Pop3Effect> _effects = new();
    private readonly SessionLogin _login = new(turns, Protocol, services);
    private IBodyStore _bodies = services.Bodies;
    private ReadAhead _ahead = NewReadAhead(services, services.Bodies);
    private MaildropSnapshot? _snapshot;
    private string? _source;
    private MessageOut? _message;
    private MessageEntry _entry;
    private bool _isWhole;

    public int LineOctetsMax => session.LineOctetsMax;

    /// <summary>
    /// In a cluster, a drain lets a logged-in session run until its QUIT (invariant I7). A single node does not wait
    /// for an idle one, because nobody accepts mail meanwhile.
    /// </summary>
    public bool IsBusy => services.IsSingleNode ? session.HasUnfinishedWork : session.IsAuthenticated;

    public bool IsInCommand => session.State == Pop3States.Sasl;

    public string CommandName => session.CommandName == Pop3CommandTable.SaslName ? "AUTH" : session.CommandName;

    public long Commands { get; private set; }

    public long Messages { get; private set; }

    public long ProtocolErrors => session.ProtocolErrors;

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
        NoteLogon();
    }

    public void Fault(LineFault fault, DateTimeOffset now)
    {
        Commands++;
        session.LineFault(fault, _effects.List);
        NoteLogon();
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
                turns.Ask(UpdateAsync(update), isRemoved =>
                {
                    if (isRemoved)
                    {
                        TraceRemovals(update.Numbers);
                    }

                    Answer(new Pop3Answer.Updated(isRemoved));
                });
                break;
            case Pop3Effect.Authenticate ask:
                _login.Ask(
                    ask.Question, answer => Answer(new Pop3Answer.Sasl(answer)),
                    session.CommandName == "PASS" ? "PASS" : null);
                break;
            case Pop3Effect.StartTls:
                turns.StartTls(() => Answer(
                    new Pop3Answer.TlsStarted(turns.Connection.BindingFor(binding.Session.Mechanisms))));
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

    private static ReadAhead NewReadAhead(EdgeServices services, IBodyStore bodies) =>
        new(bodies, services.IsSingleNode ? null : new(services.Pop3.Maildrops, services.Time));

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
        NoteLogon();
        turns.Connection.InactivityTimeout =
            session.IsAuthenticated ? binding.AuthenticatedTimeout : binding.PreAuthenticatedTimeout;
    }

    private void NoteLogon() => _login.EndStep(
        session.LogonFailures, session.Expects == Pop3Expects.Answer || session.State == Pop3States.Sasl);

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

    private void Open(SaslIdentity user) =>
        _login.Admit(user, binding.Edge.Scope, binding.MaxConnectionsPerUser, admission =>
        {
            if (admission == LoginAdmission.Admitted)
            {
                turns.Ask(OpenAsync(user.Mailbox), Opened);
            }
            else
            {
                Answer(admission == LoginAdmission.TooMany
                    ? Pop3Answer.InUse.Instance : Pop3Answer.Unavailable.Instance);
            }
        });

    private async ValueTask<MaildropSnapshot?> OpenAsync(MailboxId mailbox)
    {
        try
        {
            var snapshot = await services.Pop3.Maildrops.OpenAsync(mailbox, default).ConfigureAwait(false);
            if (snapshot is not null && session.WantsSurrogates)
            {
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

    private void Opened(MaildropSnapshot? snapshot)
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

    private void Send(Pop3Effect.SendMessage send)
    {
        _isWhole = send.BodyLines is null;
        _entry = send.Entry;
        var message = _message = new MessageOut(send.Entry, send.BodyLines, _bodies, services.Buffers, services.Log);
        turns.Ask(message.OpenAsync(_ahead, _snapshot!), verdict =>
        {
            turns.Connection.WantRest(_ahead.IsHolding);
            if (verdict == SendVerdict.Sent)
            {
                Write(session.MessageFollows(send.Entry));

                // The result stays unless the whole message is sent.
                turns.Timer.Replied(CommandResult.Aborted);
                turns.Send(message, Sent);
            }
            else
            {
                EndMessage();
                Answer(new Pop3Answer.MessageSent(verdict));
            }
        });
    }

    private void Sent()
    {
        turns.Timer.Replied(CommandResult.Ok);
        Messages++;
        services.Metrics.MessageSent(_message!.Octets);
        if (_isWhole)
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

    private void Trace(TraceKind kind, MessageEntry entry) => services.Trace.Add(new TraceEvent(
        default, kind, entry.Body, _snapshot!.Mailbox, entry.Octets,
        _source ??= EdgeText.Of(turns.Connection.Remote.Address), User: session.Identity?.Address ?? ""));

    private void EndMessage()
    {
        _message?.Release();
        _message = null;
    }
}
