using MailCluster.Actors.Limits;
using MailCluster.Frontend.Edge.Doors;
using MailCluster.Frontend.Sasl;
using MailCluster.Intake.JunkControl;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;

namespace MailCluster.Frontend.Edge.Sessions;

/// <summary>
/// Runs one connection's login attempts, and delays or blocks them based on earlier failures on any connection
/// (decision 10). The delay comes before the password check, so its length reveals nothing about the password or user.
/// </summary>
/// <param name="protocol">"smtp", "pop3", "imap" or "sieve".</param>
internal sealed class LogonGuard(ISessionTurns session, string protocol, EdgeServices services)
{
    private readonly LogonLimits _limits = services.Limits.Logons;
    private ContextSlot? _context;

    /// <summary>The name that the current attempt is counted for, or null while the client has named none.</summary>
    private LogonName? _name;

    private string _user = "";

    /// <summary>The reason to log if the attempt fails. Null means a wrong password.</summary>
    private string? _why;

    /// <summary>What the limits have answered for the current attempt, and for which name.</summary>
    private (LogonName? Name, LogonVerdict Verdict) _judged;

    private bool _isTrying;

    /// <summary>True if the failure of this attempt was recorded before the session has counted it.</summary>
    private bool _isRecorded;

    private int _failures;

    /// <summary>The last answer is a temporary failure because the account is locked or being moved.</summary>
    private bool _isStopped;

    /// <summary>Null until a login is attempted while the host has a door.</summary>
    public SessionDoor? Door { get; private set; }

    /// <summary>A POP3 client has sent UTF8, which an old server must get before the login too.</summary>
    public bool IsUtf8 { get; set; }

    private SourceKey Source => session.Connection.Forwarded is { } address
        ? SourceKey.Of(address.GetAddressBytes()) : session.Connection.Source;

    /// <summary>The users of webmail that does not name their addresses must not share one count.</summary>
    private bool IsSourceShared => session.Connection is { IsTrusted: true, Forwarded: null };

    /// <summary>Answers a SASL mechanism's request. The first request of each attempt may be delayed.</summary>
    public void Ask(SaslStep.Question question, Action<SaslAnswer> then)
    {
        // Failures count against the person, whichever mailbox is named.
        var name = LoginName.In(question)?.Person;
        if (name is not null)
        {
            _name = LogonName.Of(name);
            _user = name;
            session.Transcript?.ClaimUser(name);
        }

        if (_isTrying && !BeginsAttempt(question))
        {
            AskLogins(question, then);
            return;
        }

        _isTrying = true;
        _isRecorded = false;
        if (name is null)
        {
            _name = null;
        }

        session.Ask(JudgeAsync(), verdict => DelayAndFollow(verdict, question, then));
    }

    /// <summary>Records any new login failure. Call it after each step of the session.</summary>
    /// <param name="failures">Failed logins of the session so far.</param>
    public void Note(int failures)
    {
        if (failures == _failures)
        {
            return;
        }

        _failures = failures;
        if (!_isRecorded)
        {
            Fail(isCounted: true);
        }
    }

    /// <summary>Records a successful login. It is safe to call more than once.</summary>
    /// <param name="user">The result of the exchange. With SCRAM, only that names the app password.</param>
    public void Succeeded(SaslIdentity user)
    {
        if (_isTrying && _name is { } name)
        {
            // A token can prove another name than the one that was judged.
            _limits.Succeeded(name, Source, _judged.Name == name ? _judged.Verdict : LogonVerdict.Free);
        }

        if (_isTrying)
        {
            session.Connection.Login = new(user, protocol);
            session.Transcript?.Note($"logged in as {user.Address}");
        }

        // A move takes a recorded login as proof that the user's clients know the copy here.
        if (_isTrying && user.PassedTo is null)
        {
            services.Login.Logins.Recent.Add(user.Account, protocol, session.Connection.LoginAddress);

            // A master who looks into a mailbox does not show its Junk folder to the user.
            if (user.Delegation is null || protocol == MailboxProtocols.Pop3)
            {
                services.Login.Logins.Protocols.Note((user.Delegation?.Account ?? user.Account).Mailbox, protocol);
            }

            if (user.Delegation is { } opened)
            {
                services.Login.Logins.Recent.Add(
                    opened.Account, protocol, session.Connection.LoginAddress, user.Address);
            }
        }

        Forget();
    }

    /// <summary>Disposes of the security context. Call it whenever an exchange ends, however it ends.</summary>
    public void LeaveContext() => _context?.Dispose();

    private async ValueTask<LogonVerdict> JudgeAsync()
    {
        if (_name is not null && !_user.Contains('@', StringComparison.Ordinal))
        {
            _name = await services.Login.Logins.LimitKeyOfAsync(_user).ConfigureAwait(false);
        }

        if (IsSourceShared)
        {
            return await _limits.JudgeNameAsync(_name, Source).ConfigureAwait(false);
        }

        return await _limits.JudgeAsync(_name, Source).ConfigureAwait(false);
    }

    private void DelayAndFollow(LogonVerdict verdict, SaslStep.Question question, Action<SaslAnswer> then)
    {
        if (verdict.Delay > TimeSpan.Zero)
        {
            Delay(verdict.Delay, question, then);
        }
        else
        {
            Follow(verdict, question, then);
        }
    }

    /// <summary>Asks again after the delay, because parallel attempts may have reached the limit meanwhile.</summary>
    private void Delay(TimeSpan delay, SaslStep.Question question, Action<SaslAnswer> then) =>
        session.Hold(delay, () => session.Ask(JudgeAsync(), verdict => Follow(verdict, question, then)));

    private void Follow(in LogonVerdict verdict, SaslStep.Question question, Action<SaslAnswer> then)
    {
        _judged = (_name, verdict);
        if (verdict.IsRefused)
        {
            // Too many logins have failed, so return a temporary failure without checking the password.
            Trace("too many logins have failed before");
            session.Timer.Excuse();
            then(new SaslAnswer.Unavailable());
        }
        else
        {
            AskLogins(question, then);
        }
    }

    private void AskLogins(SaslStep.Question question, Action<SaslAnswer> then)
    {
        _context ??= new();
        session.Ask(AskAsync(question, _context), answer =>
        {
            NoteAnswer(question, answer);
            then(answer);
        });
    }

    private void NoteAnswer(SaslStep.Question question, SaslAnswer answer)
    {
        // The session counts a refused token only after the client's next line, which may never come.
        if (question is SaslStep.CheckToken && answer is SaslAnswer.Account { Identity: null } refused)
        {
            Fail(isCounted: !refused.IsExpired);
            _isRecorded = true;
        }

        if (_isStopped)
        {
            session.Timer.Excuse();
        }

        if (answer is not SaslAnswer.PasswordAccepted)
        {
            Door?.Drop();
        }

        if (answer is SaslAnswer.Unavailable && Door?.Problem is { } problem)
        {
            session.Transcript?.Note($"the login was not passed on: {problem}");
        }

        if (Door is { IsGuess: true })
        {
            _why = Door.Problem;
            Fail(isCounted: true);
        }
    }

    private async ValueTask<SaslAnswer> AskAsync(SaslStep.Question question, ContextSlot context)
    {
        _isStopped = false;
        var name = LoginName.In(question);
        var passed = await AskDoorAsync(question).ConfigureAwait(false);
        if (passed is { Answer: not SaslAnswer.PasswordAccepted })
        {
            return NoteDoorFailure(passed);
        }

        var answer = passed?.Answer
            ?? await services.Login.Logins.AskAsync(protocol, name?.ForPerson(question) ?? question, context)
                .ConfigureAwait(false);
        if (question is SaslStep.CheckToken && answer.FindUser() is { } holder)
        {
            name = name?.WithProvenPerson(holder.Address);
            _name = LogonName.Of(holder.Address);
            _user = holder.Address;
        }

        if (answer is SaslAnswer.Account { Refusal: { } why })
        {
            _why = why;
        }
        else if (name is { Person: var person } && IsRefusal(answer))
        {
            _why = await services.Login.Logins.ExplainAsync(person).ConfigureAwait(false);
        }
        else if (await StopAtObstacleAsync(answer, name).ConfigureAwait(false) is { } stopped)
        {
            answer = stopped;
            _isStopped = true;
        }
        else if (ProtocolSwitch.Refuse(answer, ProtocolSwitch.Of(protocol)) is { } refusal)
        {
            answer = refusal;
            _why = ProtocolSwitch.IsOff;
        }
        else if (ProtocolSwitch.IsClosed(answer, ProtocolSwitch.Of(protocol)))
        {
            answer = new SaslAnswer.Unavailable();
            _isStopped = true;
        }
        else if (name is { Mailbox: not null } wanted && answer.FindUser() is { } user)
        {
            var verdict = await services.Login.Logins.OpenOtherAsync(user, wanted, protocol).ConfigureAwait(false);
            if (verdict.IsTemporary)
            {
                _why = null;
                return new SaslAnswer.Unavailable();
            }

            _why = verdict.Refusal;
            var admitted = user with { Delegation = verdict.Granted, MailboxName = wanted.Mailbox };
            answer = answer.WithUser(verdict.Refusal is null ? admitted : null);
        }

        return answer;
    }

    /// <summary>Returns null unless the login belongs to an old server.</summary>
    private ValueTask<DoorAnswer?> AskDoorAsync(SaslStep.Question question)
    {
        if (services.Doors.Use.HasAny)
        {
            Door ??= new(session, protocol, services.Doors.Logins());
        }

        return Door?.AskAsync(question, IsUtf8) ?? default;
    }

    private SaslAnswer NoteDoorFailure(DoorAnswer failure)
    {
        _isStopped = failure.IsExcused;
        _why = failure.Answer is SaslAnswer.PasswordRefused ? failure.Detail : null;
        return failure.Answer;
    }

    /// <summary>Returns null unless only the user's lock, switch or refused address stops the login.</summary>
    private async ValueTask<SaslAnswer?> StopAtObstacleAsync(SaslAnswer answer, LoginName? name)
    {
        var user = answer.FindUser();
        var obstacle = LoginObstacles.Of(user, ProtocolSwitch.Of(protocol));
        if (obstacle == LoginObstacle.None && user is not null)
        {
            var client = session.Connection.LoginAddress;
            var isRefused = await services.Login.Logins.IsRefusedAsync(user, client).ConfigureAwait(false);
            obstacle = isRefused ? LoginObstacle.ClientRefused : obstacle;
        }

        if (obstacle == LoginObstacle.None)
        {
            return null;
        }

        if (name is { Mailbox: not null } wanted)
        {
            var verdict = await services.Login.Logins.OpenOtherAsync(user!, wanted, protocol).ConfigureAwait(false);
            if (verdict.Refusal is not null)
            {
                return null;
            }

            answer = answer.WithUser(user! with { Delegation = verdict.Granted });
        }

        return LoginObstacles.Stop(answer, obstacle);
    }

    private void Fail(bool isCounted)
    {
        Trace(_why ?? "wrong password");
        if (isCounted)
        {
            _limits.Failed(_name, Source, _judged.Verdict.IsKnown || IsSourceShared);
        }

        Forget();
    }

    private void Forget()
    {
        _name = null;
        _user = "";
        _why = null;
        _judged = default;
        _isTrying = false;
    }

    private void Trace(string reason)
    {
        services.Login.Failures.Add(protocol, EdgeText.Of(session.Connection.LoginAddress), _user, reason);
        session.Transcript?.Note($"login failed: {reason}");
    }

    private static bool IsRefusal(SaslAnswer answer) => answer
        is SaslAnswer.PasswordRefused or SaslAnswer.Keys { Identity: null } or SaslAnswer.Account { Identity: null };

    private static bool BeginsAttempt(SaslStep.Question question) =>
        question is SaslStep.CheckPassword or SaslStep.FindKeys or SaslStep.CheckToken
            or SaslStep.AcceptToken { IsFirst: true };
}
