using System.Globalization;
using System.Security.Claims;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.Sessions;
using MailCluster.Admin.Accounts.Languages;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores.Access;
using MailCluster.Web.Hosting;

namespace MailCluster.Web.Sessions;

/// <param name="Login">The administrator or the user, as read for this request.</param>
/// <param name="Caller">The caller to pass to operations, with the client's address.</param>
internal sealed record ConsoleSession(WebSession Stored, Login Login, Caller Caller)
{
    public LoginStage Stage => Login.IsComplete(Stored) ? LoginStage.Complete : LoginStage.Password;

    /// <summary>A new password is chosen after proving a second factor, but before setting one up.</summary>
    public bool IsNewPasswordNext =>
        Login.MustChangePassword && (Login.Step != SecondStep.Verify || Stored.HasPassedSecondStep);
}

/// <summary>
/// Begins, checks and ends the sessions of browsers. Every request reads the session and its login from the store, so
/// a logout, a new password, a suspension, a removal and a change of role take effect on all nodes at once.
/// </summary>
internal sealed class ConsoleSessions(
    WebSessionStore store, Authenticator authenticator, LoginAttempts attempts, LoginRecorder recent,
    LanguageOperations languages, WebSessionCheck check, WebSessionLimits limits, TimeProvider time)
{
    private const string CookieName = "mailcluster_session";

    public static bool HasCookie(HttpContext http) => http.Request.Cookies.ContainsKey(CookieName);

    /// <summary>
    /// A proxy that terminates TLS may not pass the scheme on, but the browser names it in the Origin of every form.
    /// </summary>
    public static CookieOptions CookieOptions(HttpContext http) => new()
    {
        Path = Urls.Root,
        HttpOnly = true,
        Secure = http.Request.IsHttps
            || http.Request.Headers.Origin.ToString().StartsWith("https://", StringComparison.Ordinal),
        SameSite = SameSiteMode.Lax,
    };

    /// <summary>Sets the visit's session if the request has the cookie of a valid one.</summary>
    public async Task ResumeAsync(Visit visit)
    {
        var http = visit.Http;
        if (http.Request.Cookies[CookieName] is not { } cookie)
        {
            return;
        }

        var stored = await store.FindAsync(HashOf(cookie), http.RequestAborted);
        if (await check.RunAsync(stored, http.RequestAborted) is not { } valid)
        {
            using var bookkeeping = new Bookkeeping();
            await EndAsync(visit, stored);
            return;
        }

        if (!http.Request.Headers.ContainsKey("X-Refresh"))
        {
            await check.TouchAsync(valid.Stored, http.RequestAborted);
        }

        Attach(visit, valid.Stored, valid.Login);
    }

    /// <summary>
    /// Gives the browser a new session, which replaces its present one. Call it again when the second step has been
    /// passed, so that a cookie from before that step is worthless.
    /// </summary>
    /// <param name="isByProvider">The first step was a login at the provider.</param>
    public async Task BeginAsync(Visit visit, Login login, bool hasPassedSecondStep, bool isByProvider = false)
    {
        var subject = isByProvider ? login.ProviderSubject
            : hasPassedSecondStep ? visit.Session?.Stored.ProviderSubject : null;
        await ReplaceAsync(visit, login, hasPassedSecondStep, subject);
        if (visit.Stage == LoginStage.Complete)
        {
            attempts.Succeeded(visit, login.Caller);
            if (login.Caller.Account is { } account)
            {
                recent.Add(account, "console", visit.Client);
                await languages.RememberBrowserAsync(
                    login.Caller, login.Languages, visit.Requester.Languages, visit.Http.RequestAborted);
            }
        }
    }

    /// <summary>
    /// Keeps this browser logged in after the caller has changed their own credentials. Their other sessions end.
    /// </summary>
    public async Task RenewAsync(Visit visit)
    {
        var stored = visit.Session!.Stored;
        if (await authenticator.FindAsync(stored.Login, visit.Http.RequestAborted) is { } login
            && login.Stamp != stored.Stamp)
        {
            await ReplaceAsync(visit, login, stored.HasPassedSecondStep, stored.ProviderSubject);
        }
    }

    public Task EndAsync(Visit visit) => EndAsync(visit, visit.Session?.Stored);

    private static byte[] HashOf(string cookie) => SHA256.HashData(Encoding.UTF8.GetBytes(cookie));

    private static void Attach(Visit visit, WebSession stored, Login login)
    {
        visit.Session = new(stored, login, login.Caller with { Source = visit.Client.ToString() });

        // An antiforgery token is valid only for the user that it was made for.
        var id = new Claim(ClaimTypes.NameIdentifier, stored.Login.ToString(CultureInfo.InvariantCulture));
        visit.Http.User = new(new ClaimsIdentity([id], "console"));
    }

    private async Task ReplaceAsync(Visit visit, Login login, bool hasPassedSecondStep, string? subject)
    {
        var (cookie, now) = (RandomNumberGenerator.GetHexString(64), time.GetUtcNow());
        var stored = new WebSession(HashOf(cookie), login.Id, login.Stamp, hasPassedSecondStep, now, now, subject);
        await store.AddAsync(
            stored, visit.Session?.Stored.Hash, now - limits.IdleTimeout, visit.Http.RequestAborted);
        visit.Http.Response.Cookies.Append(CookieName, cookie, CookieOptions(visit.Http));
        Attach(visit, stored, login);
    }

    private async Task EndAsync(Visit visit, WebSession? stored)
    {
        if (stored is not null)
        {
            await store.RemoveAsync(stored.Hash, visit.Http.RequestAborted);
        }

        visit.Session = null;
        visit.Http.Response.Cookies.Delete(CookieName, CookieOptions(visit.Http));
    }
}
