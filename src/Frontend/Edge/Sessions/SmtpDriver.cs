using System.Buffers;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Diagnosis;
using MailCluster.Intake.Inspection;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Wire;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Runs the effects of an SMTP session for its <see cref="SessionActor"/>. It writes the replies and handles logins and
/// TLS, and passes the effects of mail transactions to <see cref="TransactionDriver"/>.
/// </summary>
internal sealed class SmtpDriver(ISessionTurns turns, SmtpSession session, SmtpBinding binding, EdgeServices services)
    : IProtocolDriver
{
    private const string Protocol = "smtp";

    private readonly EffectQueue<SmtpEffect> _effects = new();
    private readonly SessionLogin _login = new(turns, Protocol, services);

    public int LineOctetsMax => session.LineOctetsMax;

    public bool IsBusy => session.InTransaction;

    public bool IsInCommand => session.State == SmtpStates.Sasl;

    public string CommandName => session.CommandName == SmtpCommandTable.SaslName ? "AUTH" : session.CommandName;

    public long Commands { get; private set; }

    public long Messages => Mail.Messages;

    public long ProtocolErrors => session.ProtocolErrors;

    private TransactionDriver Mail => field ??= new(turns, session, binding, services, _effects.List);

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
        Mail.Line(line, now);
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
            Write(reply.Value);
        }

        return _effects.IsEmpty;
    }

    public bool CarryOut()
    {
        var hasNoEffectLeft = WriteReplies();
        if (hasNoEffectLeft || !_effects.TryTake(out SmtpEffect? effect))
        {
            return false;
        }

        switch (effect)
        {
            case SmtpEffect.Hold hold:
                Hold(hold.Interval);
                break;
            case SmtpEffect.Authenticate ask:
                // A trusted client may have named the user's own IP address with XCLIENT.
                turns.Connection.Forward(session.ForwardedAddress);
                _login.Ask(ask.Question, answer => Answer(new SmtpAnswer.Sasl(answer)));
                break;
            case SmtpEffect.StartTls:
                turns.StartTls(TlsStarted);
                break;
            case SmtpEffect.End end:
                turns.End(end.Reason);
                break;
            default:
                Mail.CarryOut(effect);
                break;
        }

        return true;
    }

    public void ReleaseIdleBuffers()
    {
    }

    public void Abandon()
    {
        _login.Abandon();
        Mail.Discard();
    }

    /// <summary>
    /// Returns null for a reply that asks for more input. Most temporary refusals are a matter of policy, such as
    /// greylisting or a full mailbox, and are no failure of the server.
    /// </summary>
    private static CommandResult? ResultOf(SmtpReply reply) => reply switch
    {
        { Code: < 300 } => CommandResult.Ok,
        { Code: < 400 } => null,

        // 454 is a temporary failure of a login, 4.3.0 a failure of the server, and 4.3.1 a lack of resources.
        { Code: 454 } or { Enhanced: "4.3.0" or "4.3.1" } => CommandResult.Failed,
        _ when reply == InspectorChain.NotChecked => CommandResult.Failed,
        _ => CommandResult.Refused,
    };

    private void Write(SmtpReply reply)
    {
        turns.Connection.Output.Write(reply.Wire.Span);
        turns.Transcript?.Server(reply.Wire.Span);
        if (ResultOf(reply) is { } result)
        {
            turns.Timer.Replied(result);
        }

        var firstDigit = reply.Code switch { < 300 => "2", < 400 => "3", < 500 => "4", _ => "5" };
        services.Metrics.Replied(Protocol, firstDigit);
        if (reply.IsError)
        {
            services.Metrics.Refused(reply);
        }
    }

    private void TlsStarted()
    {
        var tls = turns.Connection.Tls!;
        var channelBinding = turns.Connection.BindingFor(binding.Session.AuthMechanisms);
        Answer(new SmtpAnswer.TlsStarted(tls.Protocol, tls.CipherSuite, channelBinding));
    }

    private void Answer(SmtpAnswer answer)
    {
        Mail.Answer(answer);
        NoteLogon();
    }

    /// <summary>Passes on any login that has failed or succeeded in the session's last step.</summary>
    private void NoteLogon()
    {
        _login.EndStep(session.LogonFailures, isInExchange: session.State == SmtpStates.Sasl);
        if (session.User is not null)
        {
            _login.Succeeded(session.User);
        }
    }

    /// <summary>Delays the next reply. If that is an error, the client's next connection is delayed too.</summary>
    private void Hold(TimeSpan interval)
    {
        if (_effects.TryPeek(out var next) && next is SmtpEffect.Reply { Value.Code: >= 400 })
        {
            services.Metrics.Held();
            services.Limits.OweTarpit(turns.Connection.Source);
        }

        turns.Hold(interval, static () => { });
    }
}
