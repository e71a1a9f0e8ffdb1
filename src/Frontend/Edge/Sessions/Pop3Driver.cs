using System.Buffers;
using System.Collections.Immutable;
using MailCluster.Actors;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Edge.Accept;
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
    private readonly LogonGuard _logons = new(turns, Protocol, services);
    private IBodyStore _bodies = services.Bodies;
    private ReadAhead _ahead = new(services.Bodies);
    private AccountId? _permit;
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
        session.ShortestRetention = services.Retention.Days;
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
        while (_effects.TryPeek(out var effect))
        {
            if (effect is not Pop3Effect.Reply reply)
            {
                return false;
            }

            _effects.Dequeue();
            Write(reply.Value);
        }

        return true;
    }

    public bool CarryOut()
    {
        if (WriteReplies() || !_effects.TryPeek(out var effect))
        {
            return false;
        }

        _effects.Dequeue();
        switch (effect)
        {
            case Pop3Effect.SendMessage send:
                Send(send);
                break;
            case Pop3Effect.SendListing listing:
                turns.Send(new ListingOut(session.NewListing(listing.Kind)), static () => { });
                break;
            case Pop3Effect.OpenMaildrop open:
                Open(open.Account);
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
                _logons.Ask(ask.Question, LoggedIn);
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
        _logons.LeaveContext();
        _message?.Release();
        _ahead.Release();
        GiveBackPermit();
    }

    private void Answer(Pop3Answer answer)
    {
        session.Answer(answer, _effects.List);
        NoteLogon();
        turns.Connection.InactivityTimeout =
            session.IsAuthenticated ? binding.AuthenticatedTimeout : binding.PreAuthenticatedTimeout;
    }

    private void NoteLogon()
    {
        _logons.Note(session.LogonFailures);
        if (session.Expects != Pop3Expects.Answer && session.State != Pop3States.Sasl)
        {
            _logons.LeaveContext();
        }
    }

    private void Write(Pop3Reply reply)
    {
        turns.Connection.Output.Write(reply.Wire.Span);
        services.Metrics.Replied(Protocol, reply.IsOk ? "ok" : "err");
    }

    private void LoggedIn(SaslAnswer answer)
    {
        if (session.CommandName == "PASS")
        {
            services.Logins.CountPass(Protocol, "PASS", answer);
        }

        Answer(new Pop3Answer.Sasl(answer));
    }

    private void Open(AccountId account)
    {
        _logons.Succeeded(session.ProvenIdentity!);
        if (binding.MaxConnectionsPerUser is not { } limit)
        {
            turns.Ask(OpenAsync(account.Mailbox), Opened);
            return;
        }

        turns.Ask(services.Limits.AdmitAsync(binding.Edge.Scope, account, turns.Connection.Id, limit), admission =>
        {
            switch (admission)
            {
                case Admission.TooMany:
                    Answer(Pop3Answer.InUse.Instance);
                    break;
                case Admission.Unreachable:
                    Answer(Pop3Answer.Unavailable.Instance);
                    break;
                default:
                    _permit = account;
                    turns.Ask(OpenAsync(account.Mailbox), Opened);
                    break;
            }
        });
    }

    private async ValueTask<MaildropSnapshot?> OpenAsync(MailboxId mailbox)
    {
        try
        {
            var snapshot = await services.Maildrops.OpenAsync(mailbox, CancellationToken.None).ConfigureAwait(false);
            if (snapshot is not null && session.WantsSurrogates)
            {
                (snapshot, _bodies) = await services.Surrogates.ShowAsync(snapshot, CancellationToken.None)
                    .ConfigureAwait(false);
                _ahead = new(_bodies);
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
            GiveBackPermit();
            Answer(Pop3Answer.Unavailable.Instance);
        }
        else
        {
            Answer(new Pop3Answer.MaildropOpened(snapshot));
        }
    }

    private void GiveBackPermit()
    {
        if (_permit is { } account)
        {
            services.Limits.Release(binding.Edge.Scope, account, turns.Connection.Id);
            _permit = null;
        }
    }

    private async ValueTask<bool> UpdateAsync(Pop3Effect.Update update)
    {
        try
        {
            return await services.Maildrops.DeleteAsync(update.Mailbox, update.Numbers, CancellationToken.None)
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
        var message = _message = new MessageOut(send.Entry, send.BodyLines, _bodies, services.Log);
        turns.Ask(message.OpenAsync(_ahead, _snapshot!), verdict =>
        {
            turns.Connection.WantRest(_ahead.IsHolding);
            if (verdict == SendVerdict.Sent)
            {
                Write(session.MessageFollows(send.Entry));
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
