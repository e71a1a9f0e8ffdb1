using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Admin.Access.Sessions;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Access.Webmail;

/// <summary>The user and the password that webmail receives for a ticket.</summary>
internal sealed record WebmailCredential(AccountId User, string Password);

/// <summary>
/// Hands a console session over to webmail (decision 110). The browser carries a ticket there, and webmail exchanges it
/// for a password that is valid exactly as long as the console session.
/// </summary>
internal sealed class WebmailSessions(
    WebmailStore store, WebSessionStore sessions, WebSessionCheck check, TimeProvider time) : IWebmailPasswords
{
    private const int TicketDigits = 64;

    private static readonly TimeSpan TicketLifetime = TimeSpan.FromMinutes(1);

    /// <summary>A challenge is the SHA-256 hash of a verifier, in lower-case hexadecimal digits.</summary>
    public static bool IsChallenge(string text) =>
        text.Length == 2 * SHA256.HashSizeInBytes && text.All(char.IsAsciiHexDigitLower);

    /// <summary>The ticket works only with the challenge's verifier, which webmail keeps in the browser.</summary>
    public async Task<string> AddTicketAsync(WebSession session, string challenge, CancellationToken cancel)
    {
        var secret = RandomNumberGenerator.GetHexString(TicketDigits, lowercase: true);
        var ticket = string.Create(CultureInfo.InvariantCulture, $"{session.Login}-{secret}");
        await store.SetTicketAsync(session.Hash, HashOf(challenge + ticket), time.GetUtcNow() + TicketLifetime, cancel);
        return ticket;
    }

    /// <summary>Returns null if the ticket is used, expired, or of another browser or an ended session.</summary>
    public async Task<WebmailCredential?> RedeemAsync(string ticket, string verifier, CancellationToken cancel)
    {
        if (!long.TryParse(ticket.Split('-')[0], NumberStyles.None, CultureInfo.InvariantCulture, out var login))
        {
            return null;
        }

        var user = new AccountId(login);
        var challenge = Convert.ToHexStringLower(HashOf(verifier));
        var password = WebmailPassword.Create();
        if (!await store.RedeemAsync(user, HashOf(challenge + ticket), HashOf(password), time.GetUtcNow(), cancel))
        {
            return null;
        }

        return await CheckAsync(user, password, cancel) ? new(user, password) : null;
    }

    public async Task<bool> CheckAsync(AccountId user, string password, CancellationToken cancellationToken)
    {
        var hash = await store.FindSessionAsync(user, HashOf(password), cancellationToken);
        if (hash is null || await FindValidAsync(hash, cancellationToken) is not { } session)
        {
            return false;
        }

        await check.TouchAsync(session, cancellationToken);
        return true;
    }

    /// <summary>Ends the console session too. Otherwise the next visitor of the browser would get a ticket.</summary>
    public async Task LogOutAsync(AccountId user, string password, CancellationToken cancel)
    {
        if (await store.FindSessionAsync(user, HashOf(password), cancel) is { } hash)
        {
            await sessions.RemoveAsync(hash, cancel);
        }
    }

    public async Task<bool> HasAnyAsync(AccountId user, CancellationToken cancel)
    {
        foreach (var hash in await store.ListSessionsAsync(user, cancel))
        {
            if (await FindValidAsync(hash, cancel) is not null)
            {
                return true;
            }
        }

        return false;
    }

    private static byte[] HashOf(string text) => SHA256.HashData(Encoding.UTF8.GetBytes(text));

    private async Task<WebSession?> FindValidAsync(byte[] hash, CancellationToken cancel)
    {
        var valid = await check.RunAsync(await sessions.FindAsync(hash, cancel), cancel);
        return valid is not null && valid.Login.IsComplete(valid.Stored) ? valid.Stored : null;
    }
}
