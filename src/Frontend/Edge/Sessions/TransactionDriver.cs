using System.Diagnostics;
using MailCluster.Actors;
using MailCluster.Actors.Limits;
using MailCluster.Intake;
using MailCluster.Intake.Inspection;
using MailCluster.Shared.Smtp;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Runs the effects of mail transactions, from MAIL to the commit, for SMTP clients and for
/// <see cref="ListenerSubmissions"/>. It traces and measures them. The rules are in <see cref="MailIntake"/>.
/// </summary>
/// <param name="stored">The message that JMAP submits, or null for an SMTP client.</param>
internal sealed class TransactionDriver(
    ITransactionTurns turns, SmtpSession session, SmtpBinding binding, EdgeServices services, List<SmtpEffect> effects,
    Submission? stored = null) : IIntakeSession
{
    private readonly RefusalTrace _refusals = new(turns, session, services.Trace);
    private BodySpool? _body;
    private Activity? _span;

    /// <summary>The number of messages that have been committed.</summary>
    public long Messages { get; private set; }

    OwnerFallback IIntakeSession.RateFallback => services.Smtp.Status.FallbackOf(binding.Edge.Sources);

    private MailIntake Intake => services.Smtp.Intake;

    private IntakeClient Client => field ??= NewClient();

    public void Line(ReadOnlySpan<byte> line, DateTimeOffset now)
    {
        var earlierEffects = BeginCommand();
        session.Line(line, now, effects);
        _refusals.Note(effects, earlierEffects);
    }

    /// <inheritdoc cref="SmtpSession.MailFrom"/>
    public void MailFrom(PathWithParameters sender)
    {
        var earlierEffects = BeginCommand();
        session.MailFrom(sender, services.Time.GetUtcNow(), effects);
        _refusals.Note(effects, earlierEffects);
    }

    /// <inheritdoc cref="SmtpSession.RcptTo"/>
    public void RcptTo(PathWithParameters recipient)
    {
        var earlierEffects = BeginCommand();
        session.RcptTo(recipient, services.Time.GetUtcNow(), effects);
        _refusals.Note(effects, earlierEffects);
    }

    /// <inheritdoc cref="SmtpSession.LastChunk"/>
    public void LastChunk(long octets)
    {
        var earlierEffects = BeginCommand();
        session.LastChunk(octets, services.Time.GetUtcNow(), effects);
        _refusals.Note(effects, earlierEffects);
    }

    /// <summary>Passes the result of an effect to the session.</summary>
    public void Answer(SmtpAnswer answer)
    {
        var earlierEffects = effects.Count;
        session.Answer(answer, services.Time.GetUtcNow(), effects);
        _refusals.Note(effects, earlierEffects);
    }

    /// <summary>Starts an effect. Its result, if it has one, goes to <see cref="Answer"/>.</summary>
    public void CarryOut(SmtpEffect effect)
    {
        switch (effect)
        {
            case SmtpEffect.TakeMessage take:
                BeginSpan();
                turns.Ask(binding.MessageRate.TakeAsync(services.Limits, turns.Source, take.User, this), Answer);
                break;
            case SmtpEffect.ResolveRecipient resolve:
                BeginSpan();
                Resolve(resolve);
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

    /// <summary>Drops the message that is being received, if there is one.</summary>
    public void Discard()
    {
        EndSpan("not completed");
        _body?.Discard();
        _body?.Dispose();
        _body = null;
    }

    void IIntakeSession.RunStep<TResult>(Func<CancellationToken, ValueTask<TResult>> step, Action<TResult> then) =>
        turns.AskForCommit(step, then);

    void IIntakeSession.Rejected(Arrival mail, InspectionOutcome inspection)
    {
        _refusals.NoteRejected(mail.Body.Body, mail.Body.Head.Span);
        Finish(mail.Body, inspection);
    }

    void IIntakeSession.Passed(Arrival mail)
    {
        _span?.AddEvent(new("received"));
        _span?.SetTag("mailcluster.message.id", MailIntake.QueueId(mail.Body.Body));
        _span?.SetTag("mailcluster.message.octets", mail.Body.StoredOctets);
    }

    void IIntakeSession.CommitEnded(Arrival mail, InspectionOutcome inspection, IntakeResult result)
    {
        services.Smtp.Overload.NoteCommit(services.Time.GetElapsedTime(result.Since));
        Finish(mail.Body, inspection with { Verdict = result.Verdict, Refusal = result.Refusal });
    }

    private IntakeClient NewClient()
    {
        // RelayFrom counts only for SMTP, because the address of an HTTP client may be that of a proxy.
        var isJmap = stored is not null;
        var mayRelay = !isJmap && binding.MayRelay(turns.Remote.Address);
        return new(turns.Remote, mayRelay, binding)
        {
            FilesCopyIn = stored?.FilesCopyIn,
            NeedsOwnAddresses = isJmap,
            DropsDeliveryFields = isJmap,
        };
    }

    /// <summary>
    /// Tells the session the node's state. Returns the number of effects from earlier commands, which
    /// <see cref="RefusalTrace"/> skips when it looks for a refusal of this one.
    /// </summary>
    private int BeginCommand()
    {
        if (_span is not null && !session.InTransaction)
        {
            EndSpan("not completed");
        }

        session.IsShortOfResources = services.Smtp.Resources.IsShort;
        session.IsStoreAway = services.Store.IsAway;
        return effects.Count;
    }

    private void Resolve(SmtpEffect.ResolveRecipient recipient)
    {
        var resolving = Intake.Recipients.ResolveAsync(
            Client, session.User, session.Helo, recipient.From, recipient.Path, recipient.DeclaredOctets,
            isFirst: session.State == SmtpStates.Mail);
        turns.Ask(resolving, verdict => Answer(new SmtpAnswer.Recipient(verdict)));
    }

    private BodySpool NewBody(SmtpTransaction transaction, bool isDotStuffed) => Intake.BeginMessage(
        Client, transaction, session.Tls, services.NewStaging(), services.Smtp.NodeNames, isDotStuffed);

    private void Received() => Answer(new SmtpAnswer.BodyReceived(_body!.Summary));

    private void Accept(SmtpTransaction transaction)
    {
        // From now on, the end of the session must not discard the body, because a commit may be reading it.
        var body = _body!;
        _body = null;

        var hasInvitation = body.Headers.HasCalendarPart && services.Smtp.Options.Dav.Enabled;
        var mail = new Arrival(
            Client, transaction, body, hasInvitation, session.Tls, session.Mechanism, _span?.Context ?? default);
        Intake.Accept(mail, this);
    }

    /// <summary>Releases the message and gives the session its verdict, which becomes the reply.</summary>
    private void Finish(BodySpool body, InspectionOutcome outcome)
    {
        // A message that an inspector has discarded is accepted, but not stored.
        var isAccepted = outcome.Verdict == AcceptVerdict.Committed;
        var isStored = isAccepted && outcome.Envelope is not null;
        services.Metrics.MessageReceived(isAccepted, body.StoredOctets);
        if (isAccepted)
        {
            // The inspectors may have refused or removed some recipients of an accepted message.
            var isReport = outcome.Inspected is { Findings.IsReadAsReport: true };
            _refusals.Note(outcome.Envelope, body.Body, isReport);
        }

        if (isStored)
        {
            Messages++;
        }
        else
        {
            body.Discard();
        }

        EndSpan(isAccepted ? null : outcome.Verdict.ToString());
        body.Dispose();
        Answer(new SmtpAnswer.Accepted(outcome.Verdict, MailIntake.QueueId(body.Body)) { Refusal = outcome.Refusal });
    }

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
}
