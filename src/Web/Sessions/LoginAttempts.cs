using MailCluster.Actors.Accounts;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Limits;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Access;
using MailCluster.Web.Hosting;

namespace MailCluster.Web.Sessions;

/// <summary>
/// Applies the cluster-wide limits on failed logins, which SMTP, POP3 and IMAP share, to passwords and codes that are
/// typed into the console (decision 10).
/// </summary>
internal sealed class LoginAttempts(
    SourceLimits limits, AdministratorStore administrators, AccountDirectory directory, FailedLogins failedLogins,
    TimeProvider time)
{
    /// <summary>
    /// A failure is counted only after its slow hash. Without this limit, one client could take all slots of
    /// <see cref="AdministratorPasswords"/> before its first failure counts.
    /// </summary>
    public const int ChecksPerSource = 8;

    private static readonly Refusal TooMany = new(
        RefusalKind.Busy, "Too many failed logins", "Wait a few minutes, and then try again.");

    private readonly Actors.Runtime.KeyedSlots<SourceKey> _checks = new(ChecksPerSource);

    /// <summary>Returns false if the credentials could not be checked.</summary>
    public static bool IsWrong(Refusal refusal) => refusal.Kind is not (RefusalKind.Busy or RefusalKind.Unavailable);

    /// <summary>
    /// Checks a password. An administrator's failures have a second count, because a login to a mailbox of the same
    /// name, whose password the help desk can set, clears the count of the name.
    /// </summary>
    public async Task<Outcome<T>> RunAsync<T>(Visit visit, string name, Func<Task<Outcome<T>>> check)
        where T : class
    {
        LogonName[] keys = [await directory.LimitKeyOfAsync(name)];
        if (await administrators.FindAsync(name, visit.Http.RequestAborted) is { } administrator)
        {
            // The administrator's login clears this key, so it must not be that of a user with such a login name.
            keys = [LogonName.Of(name), KeyOf("administrator", administrator.Id)];
        }

        return await RunAsync(visit, name, keys, "wrong name or password", check);
    }

    /// <summary>Checks a password from webmail's own form. It counts as the IMAP login that would follow.</summary>
    public async Task<Outcome<T>> RunForWebmailAsync<T>(Visit visit, string name, Func<Task<Outcome<T>>> check)
        where T : class
    {
        visit.Protocol = "imap";
        return await RunAsync(visit, name, [await directory.LimitKeyOfAsync(name)], "wrong name or password", check);
    }

    /// <summary>
    /// Checks the second factor of the visit's session. It has its own count, which mail logins do not clear.
    /// </summary>
    public async Task<Outcome<Login>> RunSecondStepAsync(Visit visit, Func<Task<Refusal?>> check)
    {
        var login = visit.Session!.Login;
        var key = KeyOf("second factor", login.Id);
        var outcome = await RunAsync<Login>(
            visit, login.Caller.Name, [key], "wrong second factor",
            async () => await check() is { } refusal ? refusal : login);
        if (!outcome.IsRefused)
        {
            limits.Logons.Succeeded(key, SourceOf(visit));
        }

        return outcome;
    }

    /// <summary>
    /// Checks the answer of a login provider. Only the client's address is counted, because the name proves nothing.
    /// </summary>
    public async Task<Outcome<Login>> RunAtProviderAsync(Visit visit, string name, Func<Task<Outcome<Login>>> check)
    {
        var source = SourceOf(visit);
        var outcome = (await limits.Logons.JudgeAsync(null, source)).IsRefused ? TooMany : await check();
        if (outcome.IsRefused && IsWrong(outcome.Refusal))
        {
            limits.Logons.Failed(null, source, isKnown: false);
            Trace(visit, name, outcome.Refusal.Detail);
        }

        return outcome;
    }

    /// <summary>Clears the failed passwords. Call it only when the whole login is complete.</summary>
    public void Succeeded(Visit visit, Caller caller)
    {
        limits.Logons.Succeeded(LogonName.Of(caller.Name), SourceOf(visit));
        if (caller.Administrator is { } id)
        {
            limits.Logons.Succeeded(KeyOf("administrator", id), SourceOf(visit));
        }
    }

    /// <summary>No login name has a control character, so no login can clear these counts.</summary>
    private static LogonName KeyOf(string kind, long id) => LogonName.Of(FormattableString.Invariant($"{kind}\0{id}"));

    private static SourceKey SourceOf(Visit visit) => SourceKey.Of(visit.Client.GetAddressBytes());

    /// <summary>Waits for any delay that earlier failures have caused, runs the check, and counts a failure.</summary>
    private async Task<Outcome<T>> RunAsync<T>(
        Visit visit, string name, LogonName[] keys, string failure, Func<Task<Outcome<T>>> check)
        where T : class
    {
        var source = SourceOf(visit);
        var verdicts = await JudgeAsync(keys, source);
        if (verdicts.Max(static verdict => verdict.Delay) is var delay && delay > TimeSpan.Zero)
        {
            await Task.Delay(delay, time, visit.Http.RequestAborted);
        }
        else if (verdicts.Any(static verdict => verdict.IsRefused))
        {
            return Refuse(visit, name);
        }

        return await _checks.RunAsync(
            source, () => CheckAsync(visit, name, keys, failure, check), visit.Http.RequestAborted);
    }

    private async Task<Outcome<T>> CheckAsync<T>(
        Visit visit, string name, LogonName[] keys, string failure, Func<Task<Outcome<T>>> check)
        where T : class
    {
        // Parallel attempts may have reached the limit during the wait.
        var source = SourceOf(visit);
        var verdicts = await JudgeAsync(keys, source);
        if (verdicts.Any(static verdict => verdict.IsRefused))
        {
            return Refuse(visit, name);
        }

        var isFailure = true;
        try
        {
            var outcome = await check();
            isFailure = outcome.IsRefused && IsWrong(outcome.Refusal);
            return outcome;
        }
        catch (Exception exception) when (exception is not OperationCanceledException)
        {
            isFailure = false;
            throw;
        }
        finally
        {
            // A client that disconnects during the check is counted too.
            if (isFailure)
            {
                // The client's address is counted once, with the first key.
                for (var index = 0; index < keys.Length; index++)
                {
                    limits.Logons.Failed(keys[index], source, index > 0 || verdicts[0].IsKnown);
                }

                Trace(visit, name, failure);
            }
        }
    }

    private Task<LogonVerdict[]> JudgeAsync(LogonName[] keys, SourceKey source) =>
        Task.WhenAll(keys.Select(key => limits.Logons.JudgeAsync(key, source).AsTask()));

    private Refusal Refuse(Visit visit, string name)
    {
        Trace(visit, name, "too many logins have failed before");
        return TooMany;
    }

    private void Trace(Visit visit, string name, string reason) =>
        failedLogins.Add(visit.Protocol, visit.Client.ToString(), name, reason);
}
