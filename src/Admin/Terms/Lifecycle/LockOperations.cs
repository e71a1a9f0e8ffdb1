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
        string?[] messages =
        [
            caller.Tenant is { } tenant ? await store.FindAsync(tenant, cancel) : null,
            caller.Account is { } user ? await store.FindAsync(user, cancel) : null,
        ];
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

            caller.Warn(!tenant.Terms.IsSuspended ? null
                : $"{tenant.Name} stays {(tenant.Lock == HostLock.Terminated ? "terminated" : "suspended")}, "
                    + "so its mail is refused.");
            return null;
        });

    /// <inheritdoc cref="SetTenantAsync"/>
    public Task<Refusal?> SetUserAsync(Caller caller, string address, NewLock? wanted, CancellationToken cancel) =>
        lookup.User(caller, Permission.ChangeHost, address, cancel).Validate(() => Check(wanted))
        .RunAsync(async user =>
        {
            var stays = wanted is null && await store.FindAsync(user.Tenant, cancel) is not null;
            using var audit = caller.Audit(wanted is null ? "user.unlock" : "user.lock", user);
            await store.SetAsync(user, MessageOf(wanted), audit, cancel);
            if (wanted is null && !stays)
            {
                await queue.ResumeAsync(user.Tenant, cancel);
            }

            caller.Warn(user.Suspended ? $"{user.Address} stays suspended, so its mail is refused."
                : stays ? $"{user.Address} stays locked with the tenant." : null);
            return null;
        });

    private static LockView View(string? message) => new(message is not null, message);

    private static string? MessageOf(NewLock? wanted) => wanted is null ? null : wanted.Message?.Trim() ?? "";

    private static Refusal? Check(NewLock? wanted) => MessageOf(wanted) is not { } text ? null
        : text.Length > HostLockStore.MessageLengthMax || text.Any(char.IsControl)
            ? Refusal.Invalid("The message", $"Use one line of up to {HostLockStore.MessageLengthMax} characters.")
        : null;
}
