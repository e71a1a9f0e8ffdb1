using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sasl;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// Records when each app password was last used. It writes at most once an hour per password, so a client that polls
/// every minute causes one write in sixty logins.
/// </summary>
public sealed class AppPasswordUses(IPasswordStore store, AccountOptions options, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromHours(1);

    private readonly BoundedCache<(AccountId Account, int Number), bool> _noted =
        new(options.PasswordCacheEntries, Interval, time);

    /// <summary>The writes in progress.</summary>
    internal PendingWork Pending { get; } = new();

    /// <summary>Records a login in the background. If the store is unavailable, the next login tries again.</summary>
    public void Note(SaslIdentity identity)
    {
        if (identity.AppPassword is { } number && !_noted.TryGet((identity.Account, number), out _))
        {
            _noted.Set((identity.Account, number), true);
            Pending.Add(NoteAsync(identity.Account, number));
        }
    }

    private async Task NoteAsync(AccountId account, int number)
    {
        try
        {
            await store.NoteAppPasswordUseAsync(account, number, time.GetUtcNow(), CancellationToken.None);
        }
        catch (StoreUnavailableException)
        {
            _noted.Remove((account, number));
        }
    }
}
