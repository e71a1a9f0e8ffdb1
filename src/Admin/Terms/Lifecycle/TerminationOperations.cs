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
    public Task<Outcome<TerminationView>> FindAsync(Caller caller, string name, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancel).RunAsync<TerminationView>(async tenant =>
        {
            var found = await store.FindAsync(tenant.Id, cancel);
            return new TerminationView(found is not null, found?.RestorableUntil);
        });

    /// <param name="forGood">Starts the erasure now.</param>
    public Task<Outcome<TerminationView>> TerminateAsync(
        Caller caller, string name, bool forGood, CancellationToken cancel) =>
        lookup.Tenant(caller, Permission.ChangeHost, name, cancel).RunAsync<TerminationView>(async tenant =>
        {
            await usage.RecordAsync(tenant.Id, cancel);
            using var audit = caller.Audit("tenant.terminate", tenant.Id, tenant.Name)
                .Set("terminated", tenant.Lock == HostLock.Terminated, true).Set("forGood", false, forGood);
            await store.TerminateAsync(tenant.Id, forGood, cancel);
            var found = await store.FindAsync(tenant.Id, cancel);
            return new TerminationView(true, found?.RestorableUntil);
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
                ? Refusal.Terminated($"{tenant.Name} is being erased. Only a backup can bring it back.")
                : Refusal.From(change, "tenant", name);
        });
}
