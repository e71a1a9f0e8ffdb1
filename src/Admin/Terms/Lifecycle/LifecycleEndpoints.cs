using MailCluster.Admin.Http;
using MailCluster.Admin.Http.WriteBack;
using MailCluster.Admin.Operations;

namespace MailCluster.Admin.Terms.Lifecycle;

/// <summary>The routes of <see cref="LockOperations"/> and <see cref="TerminationOperations"/>.</summary>
internal static class LifecycleEndpoints
{
    private const string Effect = "Mail arrives, but nobody reads, sends or forwards it, and none expires.";

    public static void Map(RouteGroupBuilder admin)
    {
        var api = admin.Tagged("Users");
        api.MapGet("/users/{address}/lock",
                (string address, Caller caller, LockOperations locks, CancellationToken cancel) =>
                    locks.FindUserAsync(caller, address, cancel).OkAsync())
            .Describe("getUserLock", "Shows the host's lock of a user, apart from that of the tenant", 404);
        api.MapPut("/users/{address}/lock",
                (string address, NewLock wanted, Caller caller, LockOperations locks, CancellationToken cancel) =>
                    locks.SetUserAsync(caller, address, wanted, cancel).NoContentAsync())
            .Describe("lockUser", "Locks a user, or changes the message", 404, 409).WithDescription(Effect)
            .WritesBack(LifecycleWriteBack.Lock);
        api.MapDelete("/users/{address}/lock",
                (string address, Caller caller, LockOperations locks, CancellationToken cancel) =>
                    locks.SetUserAsync(caller, address, null, cancel).NoContentAsync())
            .Describe("unlockUser", "Lifts the lock of a user, if there is one", 404);

        api = admin.Tagged("Tenants");
        api.MapGet("/tenants/{name}/lock",
                (string name, Caller caller, LockOperations locks, CancellationToken cancel) =>
                    locks.FindTenantAsync(caller, name, cancel).OkAsync())
            .Describe("getTenantLock", "Shows the host's lock of a tenant", 404);
        api.MapPut("/tenants/{name}/lock",
                (string name, NewLock wanted, Caller caller, LockOperations locks, CancellationToken cancel) =>
                    locks.SetTenantAsync(caller, name, wanted, cancel).NoContentAsync())
            .Describe("lockTenant", "Locks a tenant, or changes the message", 404, 409).WithDescription(Effect)
            .WritesBack(LifecycleWriteBack.Lock);
        api.MapDelete("/tenants/{name}/lock",
                (string name, Caller caller, LockOperations locks, CancellationToken cancel) =>
                    locks.SetTenantAsync(caller, name, null, cancel).NoContentAsync())
            .Describe("unlockTenant", "Lifts the lock of a tenant, if there is one", 404);
        api.MapGet("/tenants/{name}/termination",
                (string name, Caller caller, TerminationOperations tenants, CancellationToken cancel) =>
                    tenants.FindAsync(caller, name, cancel).OkAsync())
            .Describe("getTermination", "Shows until when a terminated tenant can be restored", 404);
        api.MapPut("/tenants/{name}/termination",
                (string name, bool? forGood, Caller caller, TerminationOperations tenants, CancellationToken cancel) =>
                    tenants.TerminateAsync(caller, name, forGood == true, cancel).OkAsync())
            .Describe("terminateTenant", "Terminates a tenant with its domains, users and mail", 404, 409)
            .WithDescription("Everything is erased after Quota.KeepRemovedUsers, or now if forGood is true.")
            .WritesBack(LifecycleWriteBack.Termination);
        api.MapDelete("/tenants/{name}/termination",
                (string name, Caller caller, TerminationOperations tenants, CancellationToken cancel) =>
                    tenants.RestoreAsync(caller, name, cancel).NoContentAsync())
            .Describe("undoTermination", "Returns a terminated tenant to its earlier state", 404, 409);
    }
}
