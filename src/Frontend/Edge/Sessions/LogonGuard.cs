using MailCluster.Actors.Limits;
using MailCluster.Frontend.Sasl;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Tracing;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Puts the questions of SASL mechanisms, and slows and stops the attempts of one connection by what failed before it,
/// on any connection (decision 10). It waits before the password is looked at, so that how long it takes tells nothing
/// about the password or the user.
/// </summary>
/// <param name="protocol">"smtp" or "pop3".</param>
internal sealed class LogonGuard(ISessionTurns session, string protocol, EdgeServices services)
{
    private readonly LogonLimits _limits = services.Limits.Logons;
    private ContextSlot? _context;
    private LogonName? _name;
    private string _user = "";
    private string? _why;
    private SaslIdentity? _identity;
    private bool _isKnown;
    private bool _isTrying;
    private int _failures;

    /// <summary>Answers a mechanism's question. The first of an attempt is held.</summary>
    public void Ask(SaslStep.Question question, Action<SaslAnswer> then)
    {
        var name = NameIn(question);
        if (name is not null)
        {
            _name = LogonName.Of(name);
            _user = name;
        }

        if (_isTrying && !BeginsAttempt(question))
        {
            AskLogins(question, then);
            return;
        }

        _isTrying = true;
        _name = name is null ? null : _name;
        session.Ask(_limits.JudgeAsync(_name, session.Connection.Source), verdict =>
        {
            if (verdict.Delay > TimeSpan.Zero)
            {
                // Many may wait side by side; those that find the limit reached afterwards are not let through.
                session.Hold(verdict.Delay, () => session.Ask(
                    _limits.JudgeAsync(_name, session.Connection.Source), later => Follow(later, question, then)));
            }
            else
            {
                Follow(verdict, question, then);
            }
        });
    }

    /// <summary>After each step of the session.</summary>
    /// <param name="failures">Failed logins of the session so far.</param>
    public void Note(int failures)
    {
        if (failures == _failures)
        {
            return;
        }

        _failures = failures;
        Trace(_why ?? "wrong password");
        _limits.Failed(_name, session.Connection.Source, _isKnown);
        Forget();
    }

    /// <summary>May be said more than once.</summary>
    public void Succeeded()
    {
        if (_isTrying && _name is { } name)
        {
            _limits.Succeeded(name, session.Connection.Source);
        }

        if (_identity is { } user)
        {
            session.Connection.Login = new(user);
        }

        Forget();
    }

    /// <summary>An exchange that is over, however it ended, leaves no security context behind.</summary>
    public void LeaveContext() => _context?.Dispose();

    private void Follow(in LogonVerdict verdict, SaslStep.Question question, Action<SaslAnswer> then)
    {
        _isKnown = verdict.IsKnown;
        if (verdict.IsRefused)
        {
            // Too many have failed: a temporary failure, whatever the password is.
            Trace("too many logins have failed before");
            then(new SaslAnswer.Unavailable());
        }
        else
        {
            AskLogins(question, then);
        }
    }

    private void AskLogins(SaslStep.Question question, Action<SaslAnswer> then) =>
        session.Ask(AskAsync(question, _context ??= new()), then);

    private async ValueTask<SaslAnswer> AskAsync(SaslStep.Question question, ContextSlot context)
    {
        var answer = await services.Logins.AskAsync(protocol, question, context).ConfigureAwait(false);
        if (NameIn(question) is { } name && answer is SaslAnswer.PasswordRefused or SaslAnswer.Keys { Identity: null }
            or SaslAnswer.Account { Identity: null })
        {
            _why = await services.Logins.ExplainAsync(name).ConfigureAwait(false);
        }

        _identity = answer switch
        {
            SaslAnswer.PasswordAccepted accepted => accepted.Identity,
            SaslAnswer.Keys keys => keys.Identity,
            SaslAnswer.Account account => account.Identity,
            _ => _identity,
        };
        return answer;
    }

    private void Forget() =>
        (_name, _user, _why, _identity, _isKnown, _isTrying) = (null, "", null, null, false, false);

    private void Trace(string reason) => services.Trace.Add(new TraceEvent(
        default, TraceKind.LoginFailed, Source: EdgeText.Of(session.Connection.Remote.Address), User: _user,
        Reason: $"{protocol}: {reason}"));

    /// <summary>Null: NTLM and GSSAPI tell it at their end only.</summary>
    private static string? NameIn(SaslStep.Question question) => question switch
    {
        SaslStep.CheckPassword check => check.User,
        SaslStep.FindKeys find => find.User,
        SaslStep.FindAccount find => find.Address,
        _ => null,
    };

    private static bool BeginsAttempt(SaslStep.Question question) =>
        question is SaslStep.CheckPassword or SaslStep.FindKeys or SaslStep.AcceptToken { IsFirst: true };
}
