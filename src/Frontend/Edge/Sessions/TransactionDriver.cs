using System.Buffers;
using System.Diagnostics;
using System.Security.Cryptography;
using MailCluster.Actors;
using MailCluster.Actors.Limits;
using MailCluster.Frontend.Options;
using MailCluster.Intake;
using MailCluster.Intake.Inspection;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Runs the effects of mail transactions, from MAIL to the commit, for SMTP clients and for
/// <see cref="ListenerSubmissions"/>.
/// </summary>
/// <param name="stored">Null for an SMTP client.</param>
internal sealed class TransactionDriver(
    ITransactionTurns turns, SmtpSession session, SmtpBinding binding, EdgeServices services, List<SmtpEffect> effects,
    Submission? stored = null)
{
    /// <summary>
    /// Random hex digits in our Message-IDs, because queue ids repeat after a reinstall or a restore.
    /// </summary>
    private const int RandomIdDigits = 24;

    private readonly RefusalTrace _refusals = new(turns, session, services.Trace);
    private BodySpool? _body;
    private SubmissionFilter? _submission;
    private Activity? _span;

    public long Messages { get; private set; }

    /// <summary>RelayFrom counts only for SMTP, because the address of an HTTP client may be that of a proxy.</summary>
    private IntakeClient Client => field ??= new(
        turns.Remote, stored is null && binding.MayRelay(turns.Remote.Address),
        binding.Session.Role == SmtpRole.Gateway, binding.AuthservId is not null, binding.Inspectors)
    {
        FilesCopyIn = stored?.FilesCopyIn,
        NeedsOwnAddresses = stored is not null,
    };

    public void Line(ReadOnlySpan<byte> line, DateTimeOffset now)
    {
        if (_span is not null && !session.InTransaction)
        {
            EndSpan("not completed");
        }

        session.IsShortOfResources = services.Smtp.Resources.IsShort;
        session.IsStoreAway = services.Store.IsAway;
        var known = effects.Count;
        session.Line(line, now, effects);
        _refusals.Note(effects, known);
    }

    public void Answer(SmtpAnswer answer)
    {
        var known = effects.Count;
        session.Answer(answer, services.Time.GetUtcNow(), effects);
        _refusals.Note(effects, known);
    }

    public void CarryOut(SmtpEffect effect)
    {
        switch (effect)
        {
            case SmtpEffect.TakeMessage take:
                BeginSpan();
                turns.Ask(TakeMessageAsync(take.User), Answer);
                break;
            case SmtpEffect.ResolveRecipient resolve:
                BeginSpan();
                turns.Ask(
                    services.Smtp.Intake.Recipients.ResolveAsync(
                        Client, session.User, session.Helo, resolve.From, resolve.Path, resolve.DeclaredOctets),
                    verdict => Answer(new SmtpAnswer.Recipient(verdict)));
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
            case SmtpEffect.DiscardBody:
                Discard();
                break;
            default:
                throw new UnreachableException();
        }
    }

    private async ValueTask<SmtpAnswer> TakeMessageAsync(SaslIdentity? user)
    {
        var key = binding.Edge.Sources.MessageRateSource switch
        {
            MessageRateSource.All => RateKey.All,
            MessageRateSource.User when user is not null => RateKey.Of(user.Account),
            _ => RateKey.Of(turns.Source),
        };
        var verdict = await services.Limits.TakeMessageAsync(
            binding.Edge.Scope, key, binding.Edge.Sources.MessagesPerMinute,
            services.Smtp.Status.FallbackOf(binding.Edge.Sources)).ConfigureAwait(false);
        return verdict switch
        {
            RateVerdict.Taken => SmtpAnswer.MessageTaken.Within,
            RateVerdict.Exceeded => new SmtpAnswer.MessageTaken(MessageRate.Exceeded),
            _ when services.Smtp.Status.AdmitsUnchecked(binding.Edge.Sources) => SmtpAnswer.MessageTaken.Within,
            _ => new SmtpAnswer.MessageTaken(MessageRate.Unknown),
        };
    }

    private BodySpool NewBody(SmtpTransaction transaction, bool isDotStuffed)
    {
        var staging = services.NewStaging();
        var trace = new ArrayBufferWriter<byte>(512);
        TraceHeaders.Write(trace, transaction, new TraceFacts(
            binding.Session.HostName, Client.Source, MailIntake.QueueId(staging.Body), session.Tls,
            services.Time.GetUtcNow())
        {
            HidesClient = Client.Sending is { HidesClient: true },
        });

        // Mail from other servers keeps its header, which their signatures cover.
        var isFromServer = transaction.User is null && !Client.IsHost && (Client.ChecksSenders || Client.IsGateway);
        _submission = isFromServer ? null : new() { DropsDeliveryFields = stored is not null };
        IHeaderFilter? forged = binding.ResultsName is { } name ? new ForgedResults(name) : null;
        return new BodySpool(
            staging, trace.WrittenSpan, transaction, isDotStuffed, new HeaderScanner(services.Smtp.NodeNames),
            filter: forged is null || _submission is null ? forged ?? _submission
                : new ChainedFilter(_submission, forged));
    }

    private void Received() => Answer(new SmtpAnswer.BodyReceived(_body!.Summary));

    private void Accept(SmtpTransaction transaction)
    {
        var body = _body!;
        _body = null;
        body.CompleteHeader(_submission is null ? [] : MissingFields(body, _submission.Resent, transaction));
        _submission = null;
        var mail = new Arrival(
            Client, transaction, body, body.Headers.HasCalendarPart && services.Smtp.Options.Dav.Enabled, session.Tls,
            session.Mechanism, _span?.Context ?? default);
        var inspection = services.Smtp.Intake.Inspectors.InspectAsync(mail);
        var (ready, running) = inspection.IsCompletedSuccessfully ? (inspection.Result, null)
            : (default(InspectionOutcome), inspection.AsTask());
        if (running is null)
        {
            Commit(mail, ready);
            return;
        }

        turns.AskForCommit<InspectionOutcome>(_ => new(running), outcome => Commit(mail, outcome));
    }

    private void Commit(Arrival mail, InspectionOutcome outcome)
    {
        if (outcome.Envelope is null)
        {
            // The message was rejected, or accepted and discarded.
            _refusals.NoteRejected(mail.Body.Body, mail.Body.Head.Span);
            Finish(mail.Body, outcome);
            return;
        }

        _span?.AddEvent(new("received")).SetTag("mailcluster.message.id", MailIntake.QueueId(mail.Body.Body))
            .SetTag("mailcluster.message.octets", mail.Body.StoredOctets);
        turns.AskForCommit(
            stop => services.Smtp.Intake.AcceptAsync(mail, outcome, binding.MaxAcknowledgementDelay, stop), result =>
            {
                services.Smtp.Overload.NoteCommit(services.Time.GetElapsedTime(result.Since));
                Finish(mail.Body, outcome with { Verdict = result.Verdict, Refusal = result.Refusal });
            });
    }

    private void Finish(BodySpool body, InspectionOutcome outcome)
    {
        var isAccepted = outcome.Verdict == AcceptVerdict.Committed;
        services.Metrics.MessageReceived(isAccepted, body.StoredOctets);
        if (isAccepted)
        {
            Messages += outcome.Envelope is null ? 0 : 1;
            _refusals.Note(outcome.Envelope, body.Body, outcome.Inspected is { Findings.IsReadAsReport: true });
        }

        if (!isAccepted || outcome.Envelope is null)
        {
            body.Discard();
        }

        EndSpan(isAccepted ? null : outcome.Verdict.ToString());
        body.Dispose();
        Answer(new SmtpAnswer.Accepted(outcome.Verdict, MailIntake.QueueId(body.Body)) { Refusal = outcome.Refusal });
    }

    private byte[] MissingFields(BodySpool body, ResentFields resent, SmtpTransaction transaction) =>
        SubmissionFields.Missing(
            body.Headers, resent, transaction, binding.Session.HostName,
            () => $"{MailIntake.QueueId(body.Body)}.{RandomNumberGenerator.GetHexString(RandomIdDigits)}",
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

    public void Discard()
    {
        EndSpan("not completed");
        _body?.Discard();
        _body?.Dispose();
        _body = null;
    }
}
