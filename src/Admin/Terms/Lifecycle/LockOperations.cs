using MailCluster.Admin.Operations;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Lifecycle;

/// <summary>Sets and lifts a <see cref="HostLock"/>. The locks of a tenant and of its users are independent.</summary>
internal sealed class LockOperations(
    CallerDirectory lookup, HostLockStore store, LockedQueue queue)
{
    public Task<Outcome<LockView>> FindTenantAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancel)
            .RunAsync<LockView>(async tenant => View(await store.FindAsync(tenant.Id, cancel)));

    public Task<Outcome<LockView>> FindUserAsync(Caller caller, string address, CancellationToken cancel) =>
        lookup.User(caller, Permission.ReadTenant, address, cancel)
            .RunAsync<LockView>(async user => View(await store.FindAsync(user.Id, cancel)));

    /// <summary>Returns the host's messages for the caller, which is all that a locked caller may read.</summary>
    public async Task<string[]> ListOwnMessagesAsync(Caller caller, CancellationToken cancel)
    {
        List<string?> messages = [];
        if (caller.Tenant is { } tenant)
        {
            messages.Add(await store.FindAsync(tenant, cancel));
        }

        if (caller.Account is { } user)
        {
            messages.Add(await store.FindAsync(user, cancel));
        }

        return [.. messages.OfType<string>().Where(static text => text.Length > 0).Distinct()];
    }

    /// <param name="wanted">Null lifts the lock.</param>
    public Task<Refusal?> SetTenantAsync(Caller caller, string name, NewLock? wanted, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ChangeHost, name, cancel).Validate(() => Check(wanted))
        .RunAsync(async tenant =>
        {
            using var audit = caller.Audit(wanted is null ? "tenant.unlock" : "tenant.lock", tenant.Id, tenant.Name);
            await store.SetAsync(tenant.Id, MessageOf(wanted), audit, cancel);
            if (wanted is null)
            {
                await queue.ResumeAsync(tenant.Id, cancel);
            }

            if (tenant.Terms.IsSuspended)
            {
                var state = tenant.Lock == HostLock.Terminated ? "terminated" : "suspended";
                caller.Warn($"{tenant.Name} stays {state}, so its mail is refused.");
            }

            return null;
        });

    /// <inheritdoc cref="SetTenantAsync"/>
    public Task<Refusal?> SetUserAsync(Caller caller, string address, NewLock? wanted, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeHost, address, cancel).Validate(() => Check(wanted))
        .RunAsync(async user =>
        {
            var isUnlock = wanted is null;
            var staysLockedWithTenant = false;
            if (isUnlock)
            {
                staysLockedWithTenant = await store.FindAsync(user.Tenant, cancel) is not null;
            }

            using var audit = caller.Audit(isUnlock ? "user.unlock" : "user.lock", user);
            await store.SetAsync(user, MessageOf(wanted), audit, cancel);
            if (isUnlock && !staysLockedWithTenant)
            {
                await queue.ResumeAsync(user.Tenant, cancel);
            }

            if (user.Suspended)
            {
                caller.Warn($"{user.Address} stays suspended, so its mail is refused.");
            }
            else if (staysLockedWithTenant)
            {
                caller.Warn($"{user.Address} stays locked with the tenant.");
            }

            return null;
        });

    private static LockView View(string? message) => new(message is not null, message);

    /// <summary>Returns null for no lock, and an empty text for a lock without a message.</summary>
    private static string? MessageOf(NewLock? wanted)
    {
        if (wanted is null)
        {
            return null;
        }

        return wanted.Message?.Trim() ?? "";
    }

    private static Refusal? Check(NewLock? wanted)
    {
        if (MessageOf(wanted) is not { } text)
        {
            return null;
        }

        if (text.Length > HostLockStore.MessageLengthMax || text.Any(char.IsControl))
        {
            return Refusal.Invalid(
                "The message", $"Use one line of up to {HostLockStore.MessageLengthMax} characters.");
        }

        return null;
    }
}
