using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;

namespace MailCluster.Actors.Accounts;

/// <summary>Raises a user's stored iteration count to the configured one, at a login that sends the password.</summary>
internal sealed class IterationUpgrade(AccountDirectory directory, WorkLane lane, int iterations, TimeProvider time)
{
    /// <summary>After a restart with a new count, all users log in at once. The rest wait for a later login.</summary>
    private const int RunningMax = 4;

    /// <summary>The write waits for the tenant's other changes. The login goes on without it after this time.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(2);

    private int _running;

    /// <summary>App passwords share the count, and a move would take new keys for a change of the password.</summary>
    public bool IsDue(AccountRecord account) =>
        account.Keys?.Iterations < iterations && account is { AppPasswords: [], IsClosed: false };

    /// <param name="password">The main password, which has been accepted.</param>
    /// <returns>The account with its new keys, or unchanged.</returns>
    public async Task<AccountRecord> RunAsync(AccountRecord account, string password, CancellationToken stop)
    {
        try
        {
            return await RaiseAsync(account, password).WaitAsync(WaitMax, time, stop);
        }
        catch (TimeoutException)
        {
            return account;
        }
    }

    private async Task<AccountRecord> RaiseAsync(AccountRecord account, string password)
    {
        try
        {
            if (Interlocked.Increment(ref _running) > RunningMax
                || lane.TryRun(account.Tenant, () => ScramSha256.Raise(account.Keys!, password, iterations))
                    is not { } hashing
                || await hashing is not { } keys)
            {
                return account;
            }

            await directory.CompleteKeysAsync(account, keys, CancellationToken.None);
            return account with { Keys = keys };
        }
        finally
        {
            _ = Interlocked.Decrement(ref _running);
        }
    }
}
