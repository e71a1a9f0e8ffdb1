using MailCluster.Shared;

namespace MailCluster.Dav.Http;

/// <summary>
/// Limits how many requests of one user run at once, which bounds the user's share of memory and CPU. Further requests
/// wait; the limits on web connections bound their number.
/// </summary>
internal sealed class UserSlots(int slotsPerUser)
{
    /// <summary>Has an entry only while a user has requests.</summary>
    private readonly Dictionary<AccountId, (SemaphoreSlim Slots, int Requests)> _users = [];

    public async Task<T> RunAsync<T>(AccountId user, Func<Task<T>> work, CancellationToken cancellationToken)
    {
        var slots = Count(user, 1);
        try
        {
            await slots.WaitAsync(cancellationToken);
            try
            {
                return await work();
            }
            finally
            {
                _ = slots.Release();
            }
        }
        finally
        {
            _ = Count(user, -1);
        }
    }

    private SemaphoreSlim Count(AccountId user, int change)
    {
        lock (_users)
        {
            var (slots, requests) = _users.Remove(user, out var entry) ? entry : (new SemaphoreSlim(slotsPerUser), 0);
            if (requests + change > 0)
            {
                _users.Add(user, (slots, requests + change));
            }

            return slots;
        }
    }
}
