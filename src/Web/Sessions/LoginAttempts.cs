using MailCluster.Actors.Limits;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Tracing;
using MailCluster.Web.Hosting;

namespace MailCluster.Web.Sessions;

/// <summary>
/// Applies the cluster-wide limits on failed logins, which SMTP, POP3 and IMAP share, to passwords and codes that are
/// typed into the console (decision 10).
/// </summary>
internal sealed class LoginAttempts(SourceLimits limits, MailTrace trace, TimeProvider time)
{
    private static readonly Refusal TooMany = new(
        RefusalKind.Busy, "Too many failed logins", "Wait a few minutes, and then try again.");

    /// <summary>Returns false if the credentials could not be checked.</summary>
    public static bool IsWrong(Refusal refusal) => refusal.Kind is not (RefusalKind.Busy or RefusalKind.Unavailable);

    /// <summary>Waits for any delay that earlier failures have caused, runs the check, and counts a failure.</summary>
    public async Task<Outcome<T>> RunAsync<T>(Visit visit, string name, Func<Task<Outcome<T>>> check)
        where T : class
    {
        var (key, source) = (LogonName.Of(name), SourceOf(visit));
        var verdict = await limits.Logons.JudgeAsync(key, source);
        if (verdict.Delay > TimeSpan.Zero)
        {
            // Parallel attempts may reach the limit during the delay.
            await Task.Delay(verdict.Delay, time, visit.Http.RequestAborted);
            verdict = await limits.Logons.JudgeAsync(key, source);
        }

        if (verdict.IsRefused)
        {
            Trace(visit, name, "too many logins have failed before");
            return TooMany;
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
                limits.Logons.Failed(key, source, verdict.IsKnown);
                Trace(visit, name, "wrong name, password or code");
            }
        }
    }

    /// <summary>
    /// Call it only when the whole login is complete, or a known password would reset the count of codes.
    /// </summary>
    public void Succeeded(Visit visit, string name) => limits.Logons.Succeeded(LogonName.Of(name), SourceOf(visit));

    private static SourceKey SourceOf(Visit visit) => SourceKey.Of(visit.Client.GetAddressBytes());

    private void Trace(Visit visit, string name, string reason) => trace.Add(new TraceEvent(
        default, TraceKind.LoginFailed, Source: visit.Client.ToString(), User: name, Reason: $"console: {reason}"));
}
