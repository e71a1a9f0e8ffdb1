using MailCluster.Actors.Accounts;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Profiles;
using MailCluster.Admin.Accounts.Aliases;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Shared.Sending;
using MailCluster.Storage.Stores.Mailboxes;

namespace MailCluster.Admin.Mailboxes.Archive;

/// <summary>Manages the address that gets a copy of a tenant's incoming and outgoing mail.</summary>
internal sealed class ArchiveOperations(
    CallerDirectory lookup, ArchiveStore store, ArchiveCopies copies, AccountDirectory directory, AliasTargets targets,
    MailProfiles profiles)
{
    private const string What = "The archive address";

    public Task<Outcome<ArchiveView>> FindAsync(Caller caller, string name, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancellationToken).RunAsync<ArchiveView>(async tenant =>
        {
            var profile = await profiles.GetAsync(tenant.Id);
            if (profile.Archive is not { } target)
            {
                return new ArchiveView(null, null);
            }

            return new ArchiveView(target.Address, await copies.FindProblemAsync(target));
        });

    public Task<Refusal?> SetAsync(Caller caller, string name, string address, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancellationToken).RunAsync(async tenant =>
        {
            if (!MailAddressText.TrySplitNew(address, false, out var localPart, out var domain, out var fault))
            {
                return Refusal.Invalid(What, fault);
            }

            var isRemote = await IsRemoteAsync(domain, tenant.Id, cancellationToken);
            var target = new ArchiveTarget(tenant.Id, $"{localPart}@{domain}", isRemote);
            if (await copies.FindProblemAsync(target) is not null)
            {
                return Refusal.Invalid(What, "Use a user of this tenant, or an address at another server.");
            }

            if (target.IsRemote)
            {
                caller.Warn(await targets.WarningAsync(caller, target.Address, cancellationToken));
            }

            using var audit = caller.Audit("archive.set", tenant.Id, tenant.Name);
            var old = await profiles.GetAsync(tenant.Id);
            audit.Set("address", old.Archive?.Address, target.Address);
            await store.SetAsync(tenant.Id, target, cancellationToken);
            return (Refusal?)null;
        });

    public Task<Refusal?> RemoveAsync(Caller caller, string name, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, name, cancellationToken).RunAsync(async tenant =>
        {
            using var audit = caller.Audit("archive.remove", tenant.Id, tenant.Name);
            var old = await profiles.GetAsync(tenant.Id);
            audit.Set("address", old.Archive?.Address, null);
            await store.SetAsync(tenant.Id, null, cancellationToken);
            return (Refusal?)null;
        });

    private async Task<bool> IsRemoteAsync(string domain, TenantId tenant, CancellationToken cancellationToken)
    {
        if (await directory.FindHostedAsync(domain, cancellationToken) is not { } hosted)
        {
            return true;
        }

        var reason = await directory.RouteAsync(hosted, tenant);
        return reason.IsElsewhere();
    }
}
