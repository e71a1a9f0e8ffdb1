using MailCluster.Actors.Limits;
using MailCluster.Shared;
using MailCluster.Shared.Doors;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Edge.Sessions;

internal enum LoginAdmission
{
    Admitted,

    /// <summary>The person has reached the limit of connections.</summary>
    TooMany,

    /// <summary>The limit could not be checked, or the audit entry of a master login could not be written.</summary>
    Unavailable,
}

/// <summary>
/// The steps of a login that all protocol drivers share. Limits count the person, whichever mailbox is opened.
/// </summary>
/// <param name="protocol">"smtp", "pop3", "imap" or "sieve".</param>
internal sealed class SessionLogin(ISessionTurns turns, string protocol, EdgeServices services)
{
    private readonly LogonGuard _guard = new(turns, protocol, services);
    private (string Scope, AccountId Person)? _permit;

    /// <summary>Null unless an old server has accepted the login. After the reply, call <see cref="Pass"/>.</summary>
    public DoorResult? Passed => _guard.Door?.Accepted;

    /// <inheritdoc cref="LogonGuard.IsUtf8"/>
    public bool IsUtf8
    {
        set => _guard.IsUtf8 = value;
    }

    /// <inheritdoc cref="ISessionTurns.Pass"/>
    public void Pass() => turns.Pass(() => _guard.Door!.Take()!);

    /// <inheritdoc cref="LogonGuard.Ask"/>
    /// <param name="command">"PASS" or "LOGIN" if that command asks. They have no SASL exchange to count them.</param>
    public void Ask(SaslStep.Question question, Action<SaslAnswer> then, string? command = null) =>
        _guard.Ask(question, command is null ? then : answer =>
        {
            services.Login.Logins.CountPass(protocol, command, answer);
            then(answer);
        });

    /// <summary>Records any new login failure. Call it after each step of the session.</summary>
    /// <param name="failures">Failed logins of the session so far.</param>
    /// <param name="isInExchange">False unless a SASL exchange may still need its security context.</param>
    public void EndStep(int failures, bool isInExchange)
    {
        _guard.Note(failures);
        if (!isInExchange)
        {
            _guard.LeaveContext();
        }
    }

    /// <inheritdoc cref="LogonGuard.Succeeded"/>
    public void Succeeded(SaslIdentity user) => _guard.Succeeded(user);

    /// <summary>
    /// Records the login and takes one of the person's permits. Unless the result is Admitted, nothing is held.
    /// </summary>
    /// <param name="limit">The connections that one person may have in the scope, or null for any number.</param>
    public void Admit(SaslIdentity user, string scope, int? limit, Action<LoginAdmission> then)
    {
        Succeeded(user);
        if (limit is not { } max)
        {
            Audit(user, then);
            return;
        }

        // It is noted first, so that a session that ends while it waits gives the permit back.
        _permit = (scope, user.Account);
        turns.Ask(TakePermitAsync(scope, user.Account, max), admission =>
        {
            if (admission is Admission.TooMany or Admission.Unreachable)
            {
                _permit = null;
                Refuse(admission == Admission.TooMany ? LoginAdmission.TooMany : LoginAdmission.Unavailable, then);
            }
            else
            {
                Audit(user, then);
            }
        });
    }

    /// <summary>Ends the login while the connection stays open.</summary>
    public void LogOut()
    {
        _guard.Door?.Drop();
        ReleasePermit();
        turns.Connection.Login = null;
    }

    /// <summary>Releases everything at the end of the connection.</summary>
    public void Abandon()
    {
        _guard.Door?.Abandon();
        _guard.LeaveContext();
        ReleasePermit();
    }

    private ValueTask<Admission> TakePermitAsync(string scope, AccountId person, int limit) =>
        services.Limits.AdmitAsync(scope, LimitKey.Of(person), turns.Connection.Id, limit, OwnerFallback.CountLocally);

    private void Audit(SaslIdentity user, Action<LoginAdmission> then)
    {
        if (user.Delegation is not { IsMaster: true })
        {
            then(LoginAdmission.Admitted);
            return;
        }

        turns.Ask(services.Login.Logins.TryAuditMasterAsync(user, protocol, turns.Connection.LoginAddress), isWritten =>
        {
            if (isWritten)
            {
                then(LoginAdmission.Admitted);
            }
            else
            {
                Refuse(LoginAdmission.Unavailable, then);
            }
        });
    }

    private void Refuse(LoginAdmission why, Action<LoginAdmission> then)
    {
        LogOut();
        then(why);
    }

    private void ReleasePermit()
    {
        if (_permit is var (scope, person))
        {
            services.Limits.Release(scope, person, turns.Connection.Id);
            _permit = null;
        }
    }
}
