using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using MailCluster.Actors;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Inspection;
using MailCluster.Frontend.Edge.JunkControl;
using MailCluster.Frontend.Options;
using MailCluster.Messages;
using MailCluster.Remote.Dns;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Wire;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>Runs the effects of an SMTP session. There is one instance per connection.</summary>
internal sealed class SmtpDriver(ISessionTurns turns, SmtpSession session, SmtpBinding binding, EdgeServices services)
    : IProtocolDriver
{
    private const string Protocol = "smtp";

    /// <summary>
    /// Random hex digits in our Message-IDs, because queue ids repeat after a reinstall or a restore.
    /// </summary>
    private const int RandomIdDigits = 24;

    private readonly EffectQueue<SmtpEffect> _effects = new();
    private readonly SessionLogin _login = new(turns, Protocol, services);
    private readonly RefusalTrace _refusals = new(turns, session, services.Trace);
    private BodySpool? _body;
    private SubmissionFilter? _submission;
    private InvitationAuthor? _invitation;
    private SubmissionPolicy? _sending;
    private Task<ClientName>? _clientName;
    private Activity? _span;

    /// <summary>Null until the incoming policy concerns a recipient of this connection.</summary>
    private IncomingClient? _client;

    public int LineOctetsMax => session.LineOctetsMax;

    public bool IsBusy => session.InTransaction;

    private bool IsFromHost => binding.MayRelay(turns.Connection.Remote.Address);

    public long Commands { get; private set; }

    public long Messages { get; private set; }

    public long ProtocolErrors => session.ProtocolErrors;

    public void Start(ConnectionSlot slot, DateTimeOffset now)
    {
        if (slot.Refusal is { } why)
        {
            session.RefusedGreeting(ConnectionRefusals.ForSmtp(why), _effects.List);
        }
        else
        {
            session.Start(now, _effects.List, slot.IsOwing);
        }
    }

    public void Line(ReadOnlySpan<byte> line, DateTimeOffset now)
    {
        Commands++;
        if (_span is not null && !session.InTransaction)
        {
            EndSpan("not completed");
        }

        session.IsShortOfResources = services.Resources.IsShort;
        session.IsStoreAway = services.IsStoreUnavailable;
        var known = _effects.List.Count;
        session.Line(line, now, _effects.List);
        _refusals.Note(_effects.List, known);
        NoteLogon();
    }

    public void Fault(LineFault fault, DateTimeOffset now)
    {
        Commands++;
        session.LineFault(fault, now, _effects.List);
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
        while (_effects.TryTake(out SmtpEffect.Reply? reply))
        {
            turns.Connection.Output.Write(reply.Value.Wire.Span);
            services.Metrics.Replied(
                Protocol, reply.Value.Code switch { < 300 => "2", < 400 => "3", < 500 => "4", _ => "5" });
            if (reply.Value.IsError)
            {
                services.Metrics.Refused(reply.Value);
            }
        }

        return _effects.IsEmpty;
    }

    public bool CarryOut()
    {
        if (WriteReplies() || !_effects.TryTake(out SmtpEffect? effect))
        {
            return false;
        }

        switch (effect)
        {
            case SmtpEffect.Hold hold:
                Hold(hold.Interval);
                break;
            case SmtpEffect.TakeMessage take:
                BeginSpan();
                turns.Ask(TakeMessageAsync(take.User), Answer);
                break;
            case SmtpEffect.ResolveRecipient resolve:
                BeginSpan();
                turns.Ask(ResolveAsync(resolve), Answer);
                break;
            case SmtpEffect.ReceiveData receive:
                _refusals.Transaction = receive.Transaction;
                _body = NewBody(receive.Transaction, isDotStuffed: true);
                _span?.AddEvent(new("data"));
                turns.Receive(_body, Received);
                break;
            case SmtpEffect.ReceiveChunk { Keep: false } receive:
                _refusals.Transaction = receive.Transaction;
                turns.Receive(new DroppedOctets(receive.Octets), () => Answer(SmtpAnswer.ChunkDropped.Instance));
                break;
            case SmtpEffect.ReceiveChunk receive:
                _refusals.Transaction = receive.Transaction;
                _body ??= NewBody(receive.Transaction, isDotStuffed: false);
                _body.ExpectChunk(receive.Octets, receive.Last);
                turns.Receive(_body, Received);
                break;
            case SmtpEffect.AcceptMessage accept:
                Accept(accept.Transaction);
                break;
            case SmtpEffect.Authenticate ask:
                turns.Connection.Forward(session.ForwardedAddress);
                _login.Ask(ask.Question, answer => Answer(new SmtpAnswer.Sasl(answer)));
                break;
            case SmtpEffect.StartTls:
                turns.StartTls(() => Answer(new SmtpAnswer.TlsStarted(
                    turns.Connection.Tls!.Protocol, turns.Connection.Tls.CipherSuite,
                    turns.Connection.BindingFor(binding.Session.AuthMechanisms))));
                break;
            case SmtpEffect.DiscardBody:
                Discard();
                break;
            case SmtpEffect.End end:
                turns.End(end.Reason);
                break;
            default:
                throw new System.Diagnostics.UnreachableException();
        }

        return true;
    }

    public void ReleaseIdleBuffers()
    {
    }

    public void Abandon()
    {
        _login.Abandon();
        Discard();
    }

    private void Answer(SmtpAnswer answer)
    {
        var known = _effects.List.Count;
        session.Answer(answer, services.Time.GetUtcNow(), _effects.List);
        _refusals.Note(_effects.List, known);
        NoteLogon();
    }

    private void NoteLogon()
    {
        _login.EndStep(session.LogonFailures, session.State == SmtpStates.Sasl);
        if (session.User is not null)
        {
            _login.Succeeded(session.User);
        }
    }

    private void Hold(TimeSpan interval)
    {
        if (_effects.TryPeek(out var next) && next is SmtpEffect.Reply { Value.Code: >= 400 })
        {
            services.Metrics.Held();
            services.Limits.OweTarpit(turns.Connection.Source);
        }

        turns.Hold(interval, static () => { });
    }

    private async ValueTask<SmtpAnswer> TakeMessageAsync(SaslIdentity? user)
    {
        var key = binding.Edge.Sources.MessageRateSource switch
        {
            MessageRateSource.All => RateKey.All,
            MessageRateSource.User when user is not null => RateKey.Of(user.Account),
            _ => RateKey.Of(turns.Connection.Source),
        };
        var verdict = await services.Limits.TakeMessageAsync(
            binding.Edge.Scope, key, binding.Edge.Sources.MessagesPerMinute,
            services.Status.AdmitsUnchecked(binding.Edge.Sources)).ConfigureAwait(false);
        return verdict switch
        {
            RateVerdict.Taken => SmtpAnswer.MessageTaken.Within,
            RateVerdict.Exceeded => new SmtpAnswer.MessageTaken(MessageRate.Exceeded),
            _ when services.Status.AdmitsUnchecked(binding.Edge.Sources) => SmtpAnswer.MessageTaken.Within,
            _ => new SmtpAnswer.MessageTaken(MessageRate.Unknown),
        };
    }

    private async ValueTask<SmtpAnswer> ResolveAsync(SmtpEffect.ResolveRecipient asked)
    {
        try
        {
            _sending = session.User is null ? null : _sending ?? new(services.Sending);
            if (_sending is not null)
            {
                await _sending.BeginAsync(session.User!).ConfigureAwait(false);
            }

            var party = Party();
            if (party.Login is null && services.Feedback.Reader is { } reader
                && await reader.ResolveAsync(asked.Path).ConfigureAwait(false) is { } reportAddress)
            {
                return new SmtpAnswer.Recipient(reportAddress);
            }

            var verdict = await ResolveAsync(asked.Path, asked.From, party, asked.DeclaredOctets).ConfigureAwait(false);
            if (verdict is not RecipientVerdict.Local local)
            {
                return new SmtpAnswer.Recipient(verdict);
            }

            var isUnauthenticated = party is { Login: null, IsTrusted: false };
            TenantId? neighbour = null;
            if (party is { Login: { } user, IsTrusted: false } && await services.Recipients.Border
                .IsCrossedAsync(user.Tenant, asked.Path, local.Expansion).ConfigureAwait(false))
            {
                (neighbour, _sending!.ChangesTenant) = (user.Tenant, true);
            }

            if (await services.Policy.ConcernsAsync(asked.Path, local, isUnauthenticated, neighbour)
                .ConfigureAwait(false))
            {
                _client ??= new(turns.Connection.Remote.Address);
                verdict = await services.Policy.Recipients
                    .CheckAsync(new(_client, session.Helo, asked.From, asked.Path, local, isUnauthenticated, neighbour))
                    .ConfigureAwait(false);
            }

            return new SmtpAnswer.Recipient(verdict);
        }
        catch (StoreUnavailableException e)
        {
            MessagesLog.StoreUnavailable(services.Log, e.Message);
            return new SmtpAnswer.Recipient(new RecipientVerdict.Unavailable());
        }
    }

    /// <param name="octets">The size of the message; 0 if it is not known yet.</param>
    private async ValueTask<RecipientVerdict> ResolveAsync(
        SmtpPath path, SmtpPath from, SendingParty party, long octets)
    {
        var verdict = await services.Recipients.ResolveAsync(path, from, party, CancellationToken.None)
            .ConfigureAwait(false);
        return verdict is RecipientVerdict.Local { Mailboxes.IsEmpty: false } local
            ? await services.Quotas.CheckAsync(local, octets, CancellationToken.None).ConfigureAwait(false) : verdict;
    }

    /// <summary>A login on a gateway listener gives no permission to relay.</summary>
    private SendingParty Party() => new(
        binding.Session.Role == SmtpRole.Gateway ? null : session.User,
        IsFromHost) { Login = session.User };

    private BodySpool NewBody(SmtpTransaction transaction, bool isDotStuffed)
    {
        var staging = services.NewStaging();
        var trace = new ArrayBufferWriter<byte>(512);
        TraceHeaders.Write(trace, transaction, new TraceFacts(
            binding.Session.HostName, EdgeText.Of(turns.Connection.Remote.Address), QueueId(staging.Body), session.Tls,
            services.Time.GetUtcNow())
        {
            HidesClient = _sending is { HidesClient: true },
        });

        // Mail from other servers keeps its header, which their signatures cover.
        var isFromServer = IsFromUntrustedClient(transaction)
            && (binding.AuthservId is not null || binding.Session.Role == SmtpRole.Gateway);
        _submission = isFromServer ? null : new();
        IHeaderFilter? forged = binding.ResultsName is { } name ? new ForgedResults(name) : null;
        return new BodySpool(
            staging, trace.WrittenSpan, transaction, isDotStuffed, new HeaderScanner(services.NodeNames),
            filter: forged is null || _submission is null ? forged ?? _submission
                : new ChainedFilter(_submission, forged));
    }

    private bool IsFromUntrustedClient(SmtpTransaction transaction) => transaction.User is null && !IsFromHost;

    /// <summary>
    /// Returns whether the user's sender addresses must be checked. They need not be if the message can only end in
    /// mailboxes of the same tenant, which saves parsing its header.
    /// </summary>
    private bool MayLeaveTenant(SmtpTransaction transaction)
    {
        var mayLeave = _sending!.ChangesTenant || !binding.Inspectors.IsEmpty;
        _sending.ChangesTenant = false;
        foreach (var to in transaction.Recipients)
        {
            mayLeave |= !to.Elsewhere.IsEmpty || services.Acceptor.Filters?.MayFilter(to.Mailboxes) == true;
        }

        return mayLeave;
    }

    private void Received() => Answer(new SmtpAnswer.BodyReceived(_body!.Summary));

    private void Accept(SmtpTransaction transaction)
    {
        var body = _body!;
        _body = null;
        body.CompleteHeader(_submission is null ? [] : MissingFields(body, _submission.Resent, transaction));
        _submission = null;
        var inspectors = transaction.User is not null && MayLeaveTenant(transaction)
            ? binding.Inspectors.Insert(0, new AuthorInspector(services.Recipients, _sending!)) : binding.Inspectors;
        inspectors = transaction.User is { } user && SharedSenderInspector.AppliesTo(body.Head.Span, user)
            ? inspectors.Add(new SharedSenderInspector(services.Recipients, _sending!)) : inspectors;
        inspectors = ReturnInspector.AppliesTo(transaction)
            ? inspectors.Add(new ReturnInspector(services.Recipients)) : inspectors;
        inspectors = transaction.User is null && services.Feedback.Reader is { } reader
            && ReportInspector.AppliesTo(transaction) ? inspectors.Add(reader) : inspectors;
        _invitation = body.Headers.HasCalendarPart && services.AppliesInvitations ? new(services.Recipients) : null;
        inspectors = _invitation is null || transaction.User is null ? inspectors : inspectors.Add(_invitation);
        inspectors = services.Policy.AddInspectors(
            inspectors, _client, IsFromUntrustedClient(transaction), body.Headers.LocalReceivedFields);
        if (inspectors.IsEmpty)
        {
            Commit(body, transaction, ArrivalOrigin.Of(transaction, IsFromHost));
            return;
        }

        var arrived = new ArrivedMessage(
            turns.Connection.Remote, session.Tls, transaction, QueueId(body.Body), body.Octets(services.Bodies))
        {
            NewBody = new RewrittenBody(body, transaction.OctetsMax),
            ResolveAsync = path =>
                ResolveAsync(path, transaction.From, Party() with { IsFilter = true }, body.StoredOctets),
            Mechanism = session.Mechanism,
            Invitation = _invitation,
            FindClientNameAsync = () => _clientName ??= services.ClientNames.FindAsync(turns.Connection.Remote.Address),
            IsFromUntrustedClient = IsFromUntrustedClient(transaction),
            IsFromHost = IsFromHost,
        };
        turns.AskForCommit(
            _ => InspectorChain.InspectAsync(inspectors, services, body, arrived),
            outcome => Inspected(body, outcome, arrived));
    }

    private void Inspected(BodySpool body, InspectionOutcome outcome, ArrivedMessage arrived)
    {
        services.Feedback.Count(arrived, outcome, body.Head.Span);
        if (outcome.Envelope is { } envelope)
        {
            Commit(body, envelope, ArrivalOrigin.Of(arrived, envelope.From), arrived.Findings.Sorted);
            return;
        }

        // The message was rejected, or accepted and discarded.
        _refusals.NoteRejected(body.Body, body.Head.Span);
        if (outcome.Verdict == AcceptVerdict.Committed)
        {
            _refusals.Note(null, body.Body);
        }

        services.Metrics.MessageReceived(outcome.Verdict == AcceptVerdict.Committed, body.StoredOctets);
        EndSpan(outcome.Verdict == AcceptVerdict.Committed ? null : outcome.Verdict.ToString());
        body.Discard();
        body.Dispose();
        Answer(new SmtpAnswer.Accepted(outcome.Verdict, QueueId(body.Body)) { Refusal = outcome.Refusal });
    }

    private void Commit(BodySpool body, SmtpTransaction transaction, MailOrigin origin, JunkSorting? sorted = null)
    {
        var whole = services.Time.GetTimestamp();
        var checks = binding.AuthservId is not null && IsFromUntrustedClient(transaction)
            ? MessageTraits.SenderChecked : 0;
        var message = new AcceptedMessage(
            body.Body, body.Head, body.StoredOctets, body.Chunks, body.WireOctets, transaction,
            body.Traits | checks | (_invitation?.Traits ?? default) | (sorted?.Traits ?? default),
            EdgeText.Of(turns.Connection.Remote.Address))
        {
            Span = _span?.Context ?? default,
            Note = _sending?.Note,
            SharedSender = _sending?.SharedMailbox,
            Origin = origin,
        };
        _span?.AddEvent(new("received"));
        turns.AskForCommit(FinishAsync, verdict =>
        {
            services.Overload.NoteCommit(services.Time.GetElapsedTime(whole));
            services.Metrics.MessageReceived(verdict == AcceptVerdict.Committed, body.StoredOctets);
            if (verdict == AcceptVerdict.Committed)
            {
                Messages++;
                _sending?.Accepted();
                services.Policy.Correspondents?.Note(transaction);
                _refusals.Note(transaction, body.Body);
            }
            else
            {
                body.Discard();
            }

            var id = QueueId(body.Body);
            _span?.SetTag("mailcluster.message.id", id).SetTag("mailcluster.message.octets", body.StoredOctets);
            EndSpan(verdict == AcceptVerdict.Committed ? null : verdict.ToString());
            body.Dispose();
            Answer(new SmtpAnswer.Accepted(verdict, id) { Refusal = message.Refusal });
        });

        ValueTask<AcceptVerdict> FinishAsync(CancellationToken stopWaiting) =>
            message.Chunks == 0 ? AcceptAsync(message, sorted, stopWaiting) : SealAsync(stopWaiting);

        async ValueTask<AcceptVerdict> SealAsync(CancellationToken stopWaiting)
        {
            var isStaged = await services.Bodies.FinishStagingAsync(message.Body, message.Head).ConfigureAwait(false);

            // A slow object store must not count as a slow commit, which makes the node reject connections.
            whole = services.Time.GetTimestamp();
            return isStaged ? await AcceptAsync(message, sorted, stopWaiting).ConfigureAwait(false)
                : AcceptVerdict.Unavailable;
        }
    }

    private ValueTask<AcceptVerdict> AcceptAsync(
        AcceptedMessage message, JunkSorting? sorted, CancellationToken stopWaiting) => sorted is null
        ? AcceptAsync(message, stopWaiting)
        : services.Policy.Delivery.AcceptAsync(message, sorted, AcceptAsync, stopWaiting);

    private async ValueTask<AcceptVerdict> AcceptAsync(AcceptedMessage message, CancellationToken stopWaiting)
    {
        try
        {
            if ((message.Traits & MessageTraits.Junk) != 0
                && !await services.FolderSetup.PrepareForJunkAsync(message).ConfigureAwait(false))
            {
                return AcceptVerdict.Unavailable;
            }

            return await services.Acceptor.AcceptAsync(message, binding.MaxAcknowledgementDelay, stopWaiting)
                .ConfigureAwait(false);
        }
        catch (StoreUnavailableException e)
        {
            MessagesLog.StoreUnavailable(services.Log, e.Message);
            return AcceptVerdict.Unavailable;
        }
    }

    private byte[] MissingFields(BodySpool body, ResentFields resent, SmtpTransaction transaction) =>
        SubmissionFields.Missing(
            body.Headers, resent, transaction, binding.Session.HostName,
            () => $"{QueueId(body.Body)}.{RandomNumberGenerator.GetHexString(RandomIdDigits)}",
            services.Time.GetUtcNow());

    /// <summary>Starts the tracing span of a transaction. It runs from the first lookup to the final verdict.</summary>
    private void BeginSpan()
    {
        _span ??= MailSpans.Begin("message", default, ActivityKind.Server);
        _span?.SetTag("mailcluster.binding", binding.Edge.Name);
    }

    private void EndSpan(string? fault)
    {
        _span.End(fault);
        _span = null;
    }

    private void Discard()
    {
        EndSpan("not completed");
        _body?.Discard();
        _body?.Dispose();
        _body = null;
    }

    /// <summary>Formats the id that appears in the 250 reply, the Received header and the log.</summary>
    private static string QueueId(BodyId body) => body.Value.ToString("X", CultureInfo.InvariantCulture);
}
