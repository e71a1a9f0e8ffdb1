using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Usage;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Terms.Lifecycle;

/// <summary>Terminates a tenant with all that it has, and undoes that.</summary>
internal sealed class TerminationOperations(
    CallerDirectory lookup, TerminationStore store, DailyUsage usage, LockedQueue queue)
{
    /// <summary>A new order must neither get the old customer's mail nor be erased with it.</summary>
    /// <param name="name">The tenant, or the domain or user that belongs to it.</param>
    public static Refusal? RefuseIfTerminated(HostLock? state, string name) => state != HostLock.Terminated ? null
        : Terminated($"The name {name} is reserved for a terminated tenant. Undo the termination, or free the name "
            + "by terminating with forGood=true (--for-good on the command line).");

    public Task<Outcome<TerminationView>> FindAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancel).RunAsync<TerminationView>(async tenant =>
            await store.FindAsync(tenant.Id, cancel) is { } found
                ? new TerminationView(true, found.RestorableUntil) : new TerminationView(false, null));

    /// <param name="forGood">Starts the erasure now.</param>
    public Task<Outcome<TerminationView>> TerminateAsync(
        Caller caller, string name, bool forGood, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ChangeHost, name, cancel).RunAsync<TerminationView>(async tenant =>
        {
            await usage.RecordAsync(tenant.Id, cancel);
            using var audit = caller.Audit("tenant.terminate", tenant.Id, tenant.Name)
                .Set("terminated", tenant.Lock == HostLock.Terminated, true).Set("forGood", false, forGood);
            await store.TerminateAsync(tenant.Id, forGood, cancel);
            return new TerminationView(true, (await store.FindAsync(tenant.Id, cancel))?.RestorableUntil);
        });

    public Task<Refusal?> RestoreAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ChangeHost, name, cancel).RunAsync(async tenant =>
        {
            using var audit = caller.Audit("tenant.reinstate", tenant.Id, tenant.Name).Set("terminated", true, false);
            var change = await store.RestoreAsync(tenant.Id, cancel);
            if (change == DirectoryChange.Done)
            {
                await queue.ResumeAsync(tenant.Id, cancel);
            }

            return change == DirectoryChange.Conflict
                ? Terminated($"{tenant.Name} is being erased. Only a backup can bring it back.")
                : Refusal.From(change, "tenant", name);
        });

    public static Refusal Terminated(string detail) =>
        Refusal.Conflict("The tenant is terminated", detail) with { Code = ErrorCodes.Terminated };
}
