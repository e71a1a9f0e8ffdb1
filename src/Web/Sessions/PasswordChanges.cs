using MailCluster.Actors;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Web.Hosting;

namespace MailCluster.Web.Sessions;

/// <summary>
/// Lets a mailbox user change their own password with one request, as webmail needs. The current password is the only
/// credential, so there is no session and no antiforgery token. Checks and limits are those of the console's login.
/// </summary>
internal sealed class PasswordChanges(Authenticator authenticator, LoginAttempts attempts, UserOperations users)
{
    public const string Path = "/api/password";

    private static readonly Refusal s_badForm = Refusal.Invalid(
        "The request", "Send a URL-encoded form by POST, with the fields user, current and password.");

    private static readonly Refusal s_secondFactor = Refusal.Forbidden(
        "This account needs a second factor, so its password can be changed only in the console.");

    public async Task InvokeAsync(Visit visit)
    {
        Refusal? refusal;
        try
        {
            refusal = await ChangeAsync(visit);
        }
        catch (Exception exception) when (exception is StoreUnavailableException or AskFailedException)
        {
            refusal = ApiForm.Outage;
        }

        await (refusal is null ? Results.NoContent() : refusal.ToProblem()).ExecuteAsync(visit.Http);
    }

    private async Task<Refusal?> ChangeAsync(Visit visit)
    {
        if (!await ApiForm.TryReadAsync(visit, "user", "current", "password"))
        {
            return s_badForm;
        }

        var (name, cancel) = (visit.Field("user").Trim(), visit.Http.RequestAborted);
        var login = await attempts.RunAsync<Login>(visit, name, async () =>
        {
            var found = await authenticator.VerifyAsync(name, visit.Field("current"), cancel);
            return found.IsRefused || found.Value.Caller.Account is not null ? found : Authenticator.Wrong;
        });
        if (login.IsRefused)
        {
            return login.Refusal;
        }

        if (login.Value.Step != SecondStep.None)
        {
            return s_secondFactor;
        }

        var caller = login.Value.Caller with { Source = visit.Client.ToString() };
        attempts.Succeeded(visit, caller);
        return await users.SetPasswordAsync(caller, caller.Name, new(visit.Field("password")), cancel);
    }
}
