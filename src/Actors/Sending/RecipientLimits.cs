using System.Collections.Immutable;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Sending;

/// <summary>
/// Applies the limits on the remote recipients of a user and of a tenant. The counts are raised and checked by the
/// commit that accepts the message, so they are exact on any number of nodes.
/// </summary>
internal sealed class RecipientLimits(
    SendingPolicy policy, MailProfiles profiles, IOutboundStore store, TimeProvider time)
{
    /// <summary>False if the host holds no mail because of complaints.</summary>
    public bool HoldsForComplaints { get; init; }

    /// <summary>A tenant's count is stored like a user's, under a negative id far from any account's.</summary>
    public static AccountId CounterOf(TenantId tenant) => SentCounters.OwnMailOf(tenant);

    /// <summary>Returns the operations that count the recipients. There is none for a limit that is not set.</summary>
    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<ImmutableArray<StoreOperation>> CountAsync(AccountId user, TenantId tenant, int recipients)
    {
        if (await IsStoppedAsync(user))
        {
            // No limit of 1 has room for this count, so the mail takes the way of any mail above a limit.
            return [new StoreOperation.CountSent(user, time.GetUtcNow(), Recipients: 2, PerHour: 1, PerDay: 1)];
        }

        var rules = await policy.GetAsync(tenant);
        var own = await policy.OfUserAsync(user);
        var now = time.GetUtcNow();
        return
        [
            .. Count(user, SendingSetting.UserPerHour, SendingSetting.UserPerDay),
            .. Count(CounterOf(tenant), SendingSetting.TenantPerHour, SendingSetting.TenantPerDay),
        ];

        StoreOperation[] Count(AccountId counter, SendingSetting perHour, SendingSetting perDay)
        {
            var (hour, day) = (rules.Of(perHour, tenant, own).Number, rules.Of(perDay, tenant, own).Number);
            return hour > 0 || day > 0 ? [new StoreOperation.CountSent(counter, now, recipients, hour, day)] : [];
        }
    }

    /// <exception cref="StoreUnavailableException">The store is unavailable.</exception>
    public async ValueTask<bool> IsStoppedAsync(AccountId user) =>
        HoldsForComplaints && await profiles.FindAsync(user.Mailbox) is { IsHeldForComplaints: true };

    /// <summary>Finds out which limit made the store refuse these counts, and records that in the metrics.</summary>
    public async ValueTask<SendingLimit> ExplainAsync(ImmutableArray<StoreOperation> refused, int recipients)
    {
        var limit = refused switch
        {
            [StoreOperation.CountSent { User.Value: < 0 }] => SendingLimit.TenantRecipients,
            [StoreOperation.CountSent user, _] when await FitsAsync(user) => SendingLimit.TenantRecipients,
            _ => SendingLimit.UserRecipients,
        };
        policy.Metrics.Limited(limit, recipients);
        return limit;
    }

    private async ValueTask<bool> FitsAsync(StoreOperation.CountSent count)
    {
        try
        {
            var (hour, day) = await store.CountSentAsync(count.User, count.Now, CancellationToken.None);
            return (count.PerHour == 0 || hour + count.Recipients <= count.PerHour)
                && (count.PerDay == 0 || day + count.Recipients <= count.PerDay);
        }
        catch (StoreUnavailableException)
        {
            return false;
        }
    }
}
