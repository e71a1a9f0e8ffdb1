using System.Net;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using System.Text.Unicode;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Storage;
using MailCluster.Intake.SingleSignOn;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Access.SingleSignOn;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace MailCluster.Intake.Http;

/// <summary>
/// Authenticates requests by Basic (RFC 7617), Negotiate (RFC 4559) or Bearer (RFC 6750), under the password rules and
/// the limits on failed logins of the mail protocols (decision 10).
/// </summary>
internal sealed class HttpLogins(
    HttpService service, PasswordVerifier verifier, AccountDirectory directory, AccountOptions accounts,
    SourceLimits limits, AppPasswordUses uses, LoginRecorder recent, FailedLogins failedLogins, ProviderUse providers,
    Func<TokenLogins> tokens, TimeProvider time)
{
    private const string Basic = "Basic";
    private const string Negotiate = "Negotiate";
    private const string Bearer = "Bearer";

    /// <summary>How long a connection's login saves the password check, which may be an LDAP bind.</summary>
    private static readonly TimeSpan LoginLifetime = TimeSpan.FromMinutes(1);

    private static readonly LoginRefusal Unauthorized = new(
        StatusCodes.Status401Unauthorized,
        "Log in with your mail address and password. With a second factor, use an app password.");

    private static readonly LoginRefusal TooMany = new(
        StatusCodes.Status429TooManyRequests, "Too many logins have failed. Wait a few minutes, and then try again.");

    private static readonly LoginRefusal NeedsTls = new(
        StatusCodes.Status403Forbidden,
        "Logins need HTTPS. Behind a proxy, the administrator must set ForwardedHeadersFrom.");

    private static readonly LoginRefusal Unavailable = new(
        StatusCodes.Status503ServiceUnavailable, "The service is temporarily unavailable. Try again later.");

    private static readonly LoginRefusal Locked =
        new(StatusCodes.Status503ServiceUnavailable, $"{LoginObstacles.LockedText}.");

    private static readonly LoginRefusal ClientRefused =
        new(StatusCodes.Status503ServiceUnavailable, $"{LoginObstacles.ClientRefusedText}.");

    private static readonly LoginRefusal SwitchedOff =
        new(StatusCodes.Status403Forbidden, $"{LoginObstacles.SwitchedOffText}.");

    private string Realm => $"realm=\"{service.Realm}\"";

    private bool TakesTokens => providers.IssuesTokens || service.Switch == UserSwitches.Jmap;

    public async ValueTask<HttpLoginResult> AuthenticateAsync(HttpContext http)
    {
        using var wait = CommandWaits.Begin(WaitKind.Password);
        var result = await FindUserAsync(http);
        if (result.User is not { } user)
        {
            return result;
        }

        var account = await directory.FindLoginAsync(user.Address, CancellationToken.None);
        await HttpCommand.Of(http).BeginAsAsync(user, account?.Throttle);
        return result;
    }

    private async ValueTask<HttpLoginResult> FindUserAsync(HttpContext http)
    {
        if (!http.Request.IsHttps && !service.AllowsPlainHttp)
        {
            return NeedsTls;
        }

        var header = http.Request.Headers.Authorization.ToString();
        if (await ResumeAsync(http, header) is { } known)
        {
            return known;
        }

        var bearer = TakesTokens ? TokenExchange.ReadBearer(header) : null;
        var result = await CheckCredentialsAsync(http, header, bearer);
        if (result.Refusal == Unauthorized)
        {
            http.Response.Headers.WWWAuthenticate = Challenges(hasSentToken: bearer is not null);
        }

        return result;
    }

    /// <summary>Chooses the check by the scheme of the Authorization header.</summary>
    private ValueTask<HttpLoginResult> CheckCredentialsAsync(HttpContext http, string header, string? bearer)
    {
        if (PasswordToken.Read(bearer) is { } packed)
        {
            return PasswordAsync(http, Bearer, packed);
        }

        if (bearer is not null && providers.IssuesTokens)
        {
            return BearerAsync(http, header, bearer);
        }

        if (TokenOf(header, Basic) is { } credentials)
        {
            return PasswordAsync(http, Basic, credentials);
        }

        if (service.AcceptTicket is not null && TokenOf(header, Negotiate) is { } ticket)
        {
            return NegotiateAsync(http, ticket);
        }

        return new(Unauthorized);
    }

    private string[] Challenges(bool hasSentToken)
    {
        List<string> challenges = [];
        if (service.AcceptTicket is not null)
        {
            challenges.Add(Negotiate);
        }

        challenges.Add($"{Basic} {Realm}, charset=\"UTF-8\"");
        if (hasSentToken)
        {
            challenges.Add($"{Bearer} {Realm}, error=\"invalid_token\"");
        }
        else if (TakesTokens)
        {
            challenges.Add($"{Bearer} {Realm}");
        }

        return [.. challenges];
    }

    /// <summary>Decodes the Base64 after the scheme. Returns null for another scheme or an invalid value.</summary>
    private static byte[]? TokenOf(string header, string scheme)
    {
        if (!header.StartsWith(scheme + " ", StringComparison.OrdinalIgnoreCase))
        {
            return null;
        }

        return LenientBase64.Decode(header.AsSpan(scheme.Length)) is [_, ..] token ? token : null;
    }

    private static IPAddress ClientOf(HttpContext http) => http.Connection.RemoteIpAddress ?? IPAddress.None;

    private static SourceKey SourceOf(HttpContext http) => SourceKey.Of(ClientOf(http).GetAddressBytes());

    private static IDictionary<object, object?>? ItemsOf(HttpContext http) =>
        http.Features.Get<IConnectionItemsFeature>()?.Items;

    /// <summary>
    /// Returns the user if the request repeats its connection's login. The address matters, because a proxy's clients
    /// share connections. A suspension or a changed password ends the login at once.
    /// </summary>
    private async ValueTask<SaslIdentity?> ResumeAsync(HttpContext http, string header)
    {
        if (ItemsOf(http) is not { } items || !items.TryGetValue(this, out var item) || item is not Login last)
        {
            return null;
        }

        var isRecent = time.GetElapsedTime(last.Timestamp) < LoginLifetime;
        if (!isRecent || !last.IsRepeatedBy(ClientOf(http), header))
        {
            return null;
        }

        var account = await directory.FindLoginAsync(last.User.Address, http.RequestAborted);
        if (account is null || !MayLogIn(account) || IsRefused(http, account) || !last.IsValidFor(account))
        {
            return null;
        }

        return last.User with { SwitchedOff = account.SwitchedOff };
    }

    private bool IsRefused(HttpContext http, AccountRecord? account) =>
        account?.Throttle?.Refuses(ClientOf(http), time.GetUtcNow()) == true;

    private bool MayLogIn(AccountRecord account) =>
        !account.Suspended && !account.SwitchedOff.HasFlag(service.Switch) && !account.IsClosed && !account.IsLocked;

    /// <summary>Keeps the login with its connection, for <see cref="ResumeAsync"/>.</summary>
    private void Remember(HttpContext http, string header, SaslIdentity user, AccountRecord account) =>
        ItemsOf(http)?[this] = new Login(header, ClientOf(http), user, account, time.GetTimestamp());

    private async ValueTask<HttpLoginResult> PasswordAsync(HttpContext http, string scheme, byte[] credentials)
    {
        // Older clients ignore the charset parameter and send ISO-8859-1 (RFC 7617 Appendix B.2).
        var encoding = Utf8.IsValid(credentials) ? Encoding.UTF8 : Encoding.Latin1;
        var text = encoding.GetString(credentials);
        if (text.Split(':', 2) is not [{ Length: > 0 } name, { Length: > 0 } password] || text.Contains('\0'))
        {
            service.CountLogin(scheme, "malformed");
            return Unauthorized;
        }

        var verdict = await JudgeAsync(http, name);
        if (verdict.IsRefused)
        {
            return TooMany;
        }

        // Read before the check, so that a password that is changed meanwhile is not remembered as the current one.
        var account = await directory.FindLoginAsync(name, CancellationToken.None);
        if (account is null && accounts.Realms.AddressOf(name) is { } address)
        {
            account = await directory.FindLoginAsync(address, CancellationToken.None);
        }

        // The check is not cancelled, so that a client that disconnects is counted too.
        var answer = await verifier.CheckAsync(new("", name, password), CancellationToken.None);

        // A webmail session can end without a change of the account, so each of its requests is checked.
        if (answer is SaslAnswer.PasswordAccepted { Identity: { IsWebmail: false } user }
            && account?.Id == user.Account)
        {
            Remember(http, http.Request.Headers.Authorization.ToString(), user, account);
        }

        return await ConcludeAsync(http, scheme, name, verdict, answer);
    }

    private async ValueTask<HttpLoginResult> BearerAsync(HttpContext http, string header, string token)
    {
        var verdict = await JudgeAsync(http, name: null);
        if (verdict.IsRefused)
        {
            return TooMany;
        }

        var answer = await tokens().CheckAsync(new(null, token), http.Request.Host.Host);
        var user = answer.FindUser();
        if (user is not null && await directory.FindLoginAsync(user.Address, CancellationToken.None) is { } account)
        {
            Remember(http, header, user, account);
        }

        return await ConcludeAsync(http, Bearer, user?.Address, verdict, answer);
    }

    /// <summary>Kerberos needs a single token, so no security context outlives its request.</summary>
    private async ValueTask<HttpLoginResult> NegotiateAsync(HttpContext http, byte[] ticket)
    {
        var verdict = await JudgeAsync(http, name: null);
        if (verdict.IsRefused)
        {
            return TooMany;
        }

        var answer = await service.AcceptTicket!(ticket);
        if (answer is not SaslAnswer.ContextEstablished established
            || PrincipalName.ParseKerberos(established.Name)?.Ask(accounts.Realms) is not { } find)
        {
            return await ConcludeAsync(http, Negotiate, name: null, verdict, answer);
        }

        if (!established.Token.IsEmpty)
        {
            // The client may ask for mutual authentication (RFC 4559 §5).
            http.Response.Headers.WWWAuthenticate = $"{Negotiate} {Convert.ToBase64String(established.Token.Span)}";
        }

        answer = await verifier.FindAccountAsync(find, CancellationToken.None);
        return await ConcludeAsync(http, Negotiate, find.Address, verdict, answer);
    }

    /// <summary>Applies the limits on failed logins. Waits for any delay that earlier failures have caused.</summary>
    private async ValueTask<LogonVerdict> JudgeAsync(HttpContext http, string? name)
    {
        var key = await KeyOfAsync(name);
        var verdict = await limits.Logons.JudgeAsync(key, SourceOf(http));
        if (verdict.Delay > TimeSpan.Zero)
        {
            using (CommandWaits.Begin(WaitKind.Client))
            {
                await Task.Delay(verdict.Delay, time, http.RequestAborted);
            }

            // Parallel attempts may have reached the limit during the delay.
            if (!verdict.IsRefused)
            {
                verdict = await limits.Logons.JudgeAsync(key, SourceOf(http));
            }
        }

        if (verdict.IsRefused)
        {
            Trace(http, name, "too many logins have failed before");
        }

        return verdict;
    }

    private async ValueTask<LogonName?> KeyOfAsync(string? name)
    {
        if (name is null)
        {
            return null;
        }

        return await directory.LimitKeyOfAsync(name);
    }

    /// <summary>Turns the answer of a check into the result, and records it in metrics, limits and the trace.</summary>
    private async ValueTask<HttpLoginResult> ConcludeAsync(
        HttpContext http, string scheme, string? name, LogonVerdict verdict, SaslAnswer answer)
    {
        var obstacle = LoginObstacles.Of(answer.FindUser(), service.Switch);
        if (answer is SaslAnswer.Unavailable || ProtocolSwitch.IsClosed(answer, service.Switch))
        {
            service.CountLogin(scheme, "unavailable");
            HttpCommand.Of(http).IsRefused = answer is not SaslAnswer.Unavailable;
            return obstacle == LoginObstacle.Locked ? Locked : Unavailable;
        }

        if (obstacle == LoginObstacle.SwitchedOff)
        {
            service.CountLogin(scheme, "refused");
            return SwitchedOff;
        }

        var user = answer switch
        {
            SaslAnswer.PasswordAccepted accepted => accepted.Identity,
            SaslAnswer.Account account => account.Identity,
            _ => null,
        };
        if (user is not null && IsRefused(http, await directory.FindLoginAsync(user.Address, CancellationToken.None)))
        {
            service.CountLogin(scheme, "unavailable");
            HttpCommand.Of(http).IsRefused = true;
            return ClientRefused;
        }

        if (user is not null)
        {
            service.CountLogin(scheme, "accepted");
            limits.Logons.Succeeded(await directory.LimitKeyOfAsync(name!), SourceOf(http));
            uses.Note(user);
            recent.Add(user.Account, service.Protocol, ClientOf(http));
            return user;
        }

        service.CountLogin(scheme, "refused");
        if (answer is not SaslAnswer.Account { IsExpired: true })
        {
            limits.Logons.Failed(await KeyOfAsync(name), SourceOf(http), verdict.IsKnown);
        }

        Trace(http, name, await ExplainAsync(name, answer));
        return Unauthorized;
    }

    private async ValueTask<string> ExplainAsync(string? name, SaslAnswer answer)
    {
        if (answer is SaslAnswer.Account { Refusal: { } reason })
        {
            return reason;
        }

        if (name is null)
        {
            return "the Kerberos ticket was refused";
        }

        return await verifier.ExplainAsync(name, CancellationToken.None);
    }

    private void Trace(HttpContext http, string? name, string reason) =>
        failedLogins.Add(service.Protocol, ClientOf(http).ToString(), name ?? "", reason);

    /// <summary>The last successful login on a connection.</summary>
    /// <param name="Account">The account as it was at the login.</param>
    private sealed record Login(
        string Header, IPAddress Client, SaslIdentity User, AccountRecord Account, long Timestamp)
    {
        public bool IsRepeatedBy(IPAddress client, string header) =>
            Client.Equals(client)
            && CryptographicOperations.FixedTimeEquals(
                MemoryMarshal.AsBytes(header.AsSpan()), MemoryMarshal.AsBytes(Header.AsSpan()));

        /// <summary>Returns whether the credentials of this login still open the account as it is now.</summary>
        public bool IsValidFor(AccountRecord now)
        {
            var isSameAccount = now.Id == User.Account && now.Tenant == User.Tenant;
            var hasSamePassword = now.CredentialVersion == Account.CredentialVersion
                && now.NeedsAppPassword == Account.NeedsAppPassword;
            var hasSameSubject = User.ProviderSubject is null || User.ProviderSubject == now.ProviderSubject;
            if (!isSameAccount || !hasSamePassword || !hasSameSubject)
            {
                return false;
            }

            return User.AppPassword is not { } number || now.AppPasswords.Any(device => device.Number == number);
        }
    }
}
