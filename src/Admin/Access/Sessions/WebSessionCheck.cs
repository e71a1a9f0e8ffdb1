using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Access.Sessions;

/// <summary>The time limits of a console session.</summary>
internal sealed record WebSessionLimits(TimeSpan IdleTimeout, TimeSpan Lifetime);

/// <summary>A console session, and its login as it is now.</summary>
internal sealed record ValidSession(WebSession Stored, Login Login);

/// <summary>Decides whether a console session is still valid, for the console and for webmail.</summary>
internal sealed class WebSessionCheck(
    WebSessionStore store, Authenticator authenticator, WebSessionLimits limits, TimeProvider time)
{
    /// <summary>The time of a session's last request is written at most this often.</summary>
    private static readonly TimeSpan TouchInterval = TimeSpan.FromSeconds(30);

    /// <summary>Returns null if the session has ended.</summary>
    public async Task<ValidSession?> RunAsync(WebSession? stored, CancellationToken cancel)
    {
        var now = time.GetUtcNow();
        if (stored is null || now - stored.Seen >= limits.IdleTimeout || now - stored.Created >= limits.Lifetime)
        {
            return null;
        }

        if (await authenticator.FindAsync(stored.Login, cancel) is not { } login)
        {
            return null;
        }

        if (login.Stamp != stored.Stamp)
        {
            // Between the two reads, another login may have hashed the same password again and renewed the stamp.
            stored = await store.FindAsync(stored.Hash, cancel) ?? stored;
        }

        var hasEnded = login.Stamp != stored.Stamp || !login.Admits(stored.ProviderSubject)
            || stored.Created < login.VoidBefore;
        return hasEnded ? null : new(stored, login);
    }

    /// <summary>Records that the session is in use.</summary>
    public Task TouchAsync(WebSession stored, CancellationToken cancel)
    {
        var now = time.GetUtcNow();
        return now - stored.Seen >= TouchInterval ? store.TouchAsync(stored.Hash, now, cancel) : Task.CompletedTask;
    }
}
