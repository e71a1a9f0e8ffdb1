using MailCluster.Admin.Access.SecondFactors;
using MailCluster.Admin.Operations;
using MailCluster.Web.Hosting;

namespace MailCluster.Web.Sessions;

/// <summary>
/// Checks that a logged-in browser is still used by its owner, before credentials are changed. Wrong answers count as
/// failed logins. The checks return null if the proof is right.
/// </summary>
internal sealed class IdentityProofs(
    Authenticator authenticator, OwnFactorOperations factors, LoginAttempts attempts, TimeProvider time)
{
    /// <summary>The name of the form field with the proof.</summary>
    public const string Field = "current";

    private static readonly TimeSpan LoginLifetime = TimeSpan.FromMinutes(5);

    /// <summary>The password that was just typed to log in is enough to set up a first factor.</summary>
    public bool IsLoginEnough(ConsoleSession session) =>
        session.Login.Step != SecondStep.Verify && time.GetUtcNow() - session.Stored.Created < LoginLifetime;

    public async Task<PageResult?> CheckPasswordAsync(Visit visit) =>
        ResultOf(await VerifyAsync(visit, acceptsCode: false), "This is not your current password.");

    public async Task<PageResult?> CheckPasswordOrCodeAsync(Visit visit) => visit.Field(Field).Length == 0
        ? ConsolePage.Invalid(Field, "Enter your password or a code to confirm that it is you.")
        : ResultOf(await VerifyAsync(visit, acceptsCode: true), "This is neither your password nor an unused code.");

    private static PageResult? ResultOf(Outcome<Login> outcome, string wrong) => !outcome.IsRefused ? null
        : LoginAttempts.IsWrong(outcome.Refusal) ? ConsolePage.Invalid(Field, wrong)
        : new PageResult.Refused(outcome.Refusal, "");

    private Task<Outcome<Login>> VerifyAsync(Visit visit, bool acceptsCode)
    {
        var (session, proof, cancel) = (visit.Session!, visit.Field(Field), visit.Http.RequestAborted);
        return attempts.RunAsync<Login>(visit, session.Caller.Name, async () =>
        {
            // A code is tried first, so that a right one never counts as a wrong password in the tenant's directory.
            if (acceptsCode && await factors.VerifyCodeAsync(session.Caller, proof, cancel) is null)
            {
                return session.Login;
            }

            // An administrator and a mailbox user can have the same name, so the password must be this login's.
            var found = await authenticator.VerifyAsync(session.Caller.Name, proof, cancel);
            return found.IsRefused || found.Value.Id == session.Login.Id ? found : Authenticator.Wrong;
        });
    }
}
