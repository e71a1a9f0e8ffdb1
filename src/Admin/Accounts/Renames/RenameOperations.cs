using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Domains;
using MailCluster.Admin.Domains.HostedRouting;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Quotas;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Accounts.References;
using MailCluster.Storage.Stores.Accounts.Renames;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Accounts.Renames;

/// <summary>
/// Renames users, domains and tenants, and moves domains. Mail, UIDs and unique-ids stay as they are.
/// </summary>
internal sealed class RenameOperations(
    CallerDirectory lookup, IDirectoryStore directory, RenameStore store, DomainMove move, IQuotaStore limits,
    MailboxQuotas quotas, RoutedTenants routed, ReferenceStore references, PartyLimitStore parties,
    DomainRouter router)
{
    public async Task<Outcome<RenameView>> RenameUserAsync(
        Caller caller, string address, NewName wanted, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        if (!MailAddressText.TrySplitNew(wanted.Name, false, out var localPart, out var name, out var fault))
        {
            return Refusal.Invalid("The new address", fault);
        }

        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } user)
        {
            return Refusal.NotFound("user", address);
        }

        if (await lookup.FindDomainAsync(caller, name, cancellationToken) is not { } domain)
        {
            return Refusal.NotFound("domain", name);
        }

        if (await CheckAsync(caller, user, wanted.Name, domain, cancellationToken) is { } refusal)
        {
            return refusal;
        }

        var renamed = $"{localPart}@{domain.Name}";
        var isOnlySpelling = DomainName.FoldAddress(renamed) == DomainName.FoldAddress(user.Address);
        var change = isOnlySpelling ? null : AddressChange.Rename(user, localPart, domain.Name, wanted.KeepAlias);
        var report = await FindAsync(caller, change, wanted.DryRun, cancellationToken);
        using var audit = caller.Audit("user.rename", user).Set("address", user.Address, renamed)
            .Set("keepAlias", null, wanted.KeepAlias);
        DirectoryChange result;
        if (wanted.DryRun)
        {
            result = await store.CheckAsync(user, localPart, domain, cancellationToken);
        }
        else
        {
            result = await store.RenameUserAsync(
                user, localPart, domain, wanted.KeepAlias, caller.Party, cancellationToken);
        }

        return result switch
        {
            DirectoryChange.Done => RenameView.Of(renamed, report, [$"Mail clients must log in as {renamed}."]),
            DirectoryChange.AlreadyExists =>
                Refusal.Taken("The address is taken", $"{renamed} is already a user or an alias."),
            _ => Refusal.NotFound("user", address),
        };
    }

    /// <summary>Only the host may do this, because a tenant could otherwise capture the mail of any domain.</summary>
    public async Task<Outcome<RenameView>> RenameDomainAsync(
        Caller caller, string name, NewName wanted, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeHost) is { } denied)
        {
            return denied;
        }

        if (MailAddressText.DomainFault(wanted.Name) is { } fault)
        {
            return Refusal.Invalid("The new name", fault);
        }

        if (await lookup.FindDomainAsync(caller, name, cancellationToken) is not { } domain)
        {
            return Refusal.NotFound("domain", name);
        }

        var isOnlySpelling = DomainName.ToAscii(wanted.Name) == DomainName.ToAscii(domain.Name);
        var change = isOnlySpelling ? null : AddressChange.Rename(domain, wanted.Name, wanted.KeepAlias);
        var report = await FindAsync(caller, change, wanted.DryRun, cancellationToken);
        using var audit = caller.Audit("domain.rename", domain).Set("name", domain.Name, wanted.Name)
            .Set("keepAlias", null, wanted.KeepAlias);
        DirectoryChange result;
        if (wanted.DryRun)
        {
            result = await store.CheckAsync(domain, wanted.Name, cancellationToken);
        }
        else
        {
            result = await store.RenameDomainAsync(domain, wanted.Name, wanted.KeepAlias, cancellationToken);
        }

        if (result != DirectoryChange.Done)
        {
            return Refusal.From(result, "domain", result == DirectoryChange.NotFound ? name : wanted.Name)!;
        }

        await router.RefreshAsync([wanted.Name], cancellationToken);
        if (isOnlySpelling)
        {
            return RenameView.Of(wanted.Name, report, []);
        }

        return RenameView.Of(
            wanted.Name, report,
            [
                $"Publish the DNS records of {wanted.Name}. Its mail is unsigned until its DKIM keys are there.",
                $"Mail clients must log in with addresses in {wanted.Name}.",
            ]);
    }

    public Task<Outcome<RenameView>> RenameTenantAsync(
        Caller caller, string name, NewTenantName wanted, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeHost, name, cancellationToken)
        .Validate(() => TenantOperations.CheckName(wanted.Name)).RunAsync<RenameView>(async tenant =>
        {
            using var audit =
                caller.Audit("tenant.rename", tenant.Id, tenant.Name).Set("name", tenant.Name, wanted.Name);
            DirectoryChange change;
            if (wanted.DryRun)
            {
                var other = await lookup.FindTenantAsync(caller, wanted.Name, cancellationToken);
                var isTaken = other is not null && other.Id != tenant.Id;
                change = isTaken ? DirectoryChange.AlreadyExists : DirectoryChange.Done;
            }
            else
            {
                change = await store.RenameTenantAsync(tenant.Id, wanted.Name, cancellationToken);
            }

            if (change != DirectoryChange.Done)
            {
                return Refusal.From(change, "tenant", change == DirectoryChange.NotFound ? name : wanted.Name)!;
            }

            var routes = routed.ReferencesTo(tenant.Name);
            return new RenameView(wanted.Name, 0, 0, [.. ReferenceView.NotesOf(routes)], routes);
        });

    public async Task<Outcome<RenameView>> MoveDomainAsync(
        Caller caller, string name, NewOwner wanted, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ChangeHost) ?? TenantOperations.CheckName(wanted.Tenant)) is { } refusal)
        {
            return refusal;
        }

        if (await lookup.FindDomainAsync(caller, name, cancellationToken) is not { } domain)
        {
            return Refusal.NotFound("domain", name);
        }

        if (await directory.FindTenantAsync(domain.Tenant, cancellationToken) is not { } owner)
        {
            return Refusal.NotFound("domain", name);
        }

        if (await lookup.FindTenantAsync(caller, wanted.Tenant, cancellationToken) is not { } tenant)
        {
            return Refusal.NotFound("tenant", wanted.Tenant);
        }

        if (Refusal.IfTerminated(tenant.Lock, tenant.Name) is { } ended)
        {
            return ended;
        }

        var changesTenant = domain.Tenant != tenant.Id;
        if (changesTenant && tenant.Domains >= tenant.Limits.Domains)
        {
            caller.Warn($"With {domain.Name}, {tenant.Name} exceeds its domain limit.");
        }

        var change = changesTenant ? AddressChange.Move(domain, tenant.Id) : null;
        var report = await FindAsync(caller, change, wanted.DryRun, cancellationToken);
        DirectoryChange result;
        if (wanted.DryRun)
        {
            result = await move.CheckAsync(domain, tenant.Id, cancellationToken);
        }
        else
        {
            result = await MoveAsync(caller, domain, owner.Name, tenant);
        }

        return result switch
        {
            DirectoryChange.Done => RenameView.Of(domain.Name, report, await NotesAsync(tenant)),
            DirectoryChange.Conflict => Refusal.Full(
                "The tenant is full", $"With the users of {domain.Name}, {tenant.Name} would exceed its user limit."),
            _ => Refusal.Changed("The domain or the tenant was changed by another request"),
        };
    }

    /// <summary>Cannot be cancelled, because a client that stops waiting must not leave the move half done.</summary>
    private async Task<DirectoryChange> MoveAsync(
        Caller caller, DomainRecord domain, string oldTenantName, TenantState tenant)
    {
        var result = await move.MoveAccountsAsync(domain, tenant.Id, CancellationToken.None);
        if (result != DirectoryChange.Done)
        {
            return result;
        }

        // Each tenant gets an entry, and neither learns the name of the other.
        using var audit = caller.Audit("domain.move", domain.Tenant, domain.Name).Set("tenant", oldTenantName, null);
        audit.Add("domain.move", tenant.Id, domain.Name).Set("tenant", null, tenant.Name);
        return await move.FinishAsync(domain, tenant.Id, CancellationToken.None);
    }

    /// <param name="change">Null if no address changes its meaning.</param>
    private async Task<ReferenceReport> FindAsync(
        Caller caller, AddressChange? change, bool isDryRun, CancellationToken cancellationToken)
    {
        var report = new ReferenceReport(caller.IsHost) { UsesNewNames = !isDryRun };
        if (change is null)
        {
            return report;
        }

        return await references.FindAsync(change, report, cancellationToken);
    }

    /// <summary>Returns null if the caller may give the user that address, provided that it is free.</summary>
    internal async Task<Refusal?> CheckAsync(
        Caller caller, AccountRecord user, string address, DomainRecord domain, CancellationToken cancellationToken)
    {
        if (DomainContents.IsPostmaster(user.Address) || DomainContents.IsPostmaster(address))
        {
            return Refusal.Conflict(
                "The postmaster cannot be renamed or replaced", "Every domain must have one (RFC 5321 §4.5.1).");
        }

        if (caller.RequireUnlocked(user) is { } locked)
        {
            return locked;
        }

        if (user.DirectoryKey is not null)
        {
            return Refusal.Conflict(
                "The address comes from the directory", "Change it there. The next sync renames the user.");
        }

        if (domain.Tenant != user.Tenant)
        {
            return Refusal.Taken(
                "The domain belongs to another tenant",
                "A user stays with the tenant. Move the whole domain, or export the mailbox and import it there.");
        }

        if (caller.IsHost || domain.Id == user.Domain)
        {
            return null;
        }

        return await RefuseHigherLimitsAsync(user, domain, cancellationToken);
    }

    private async Task<Refusal?> RefuseHigherLimitsAsync(
        AccountRecord user, DomainRecord domain, CancellationToken cancellationToken)
    {
        if (await limits.FindAsync(new LimitTarget.Mailbox(user.Id.Mailbox), cancellationToken) is not { } old)
        {
            return null;
        }

        if (await limits.FindAsync(new LimitTarget.Domain(domain.Name), cancellationToken) is not { } there)
        {
            return null;
        }

        old = await parties.WithoutExceptionsAsync(old, cancellationToken);
        there = await parties.WithoutExceptionsAsync(there, cancellationToken);
        var before = quotas.ByParty(old);
        var after = quotas.ByParty(old with { Domain = there.Domain });
        if (QuotaOperations.MayLower(before, after))
        {
            return null;
        }

        return Refusal.Forbidden($"{domain.Name} has higher limits, so only the host can move the user there.");
    }

    private async Task<List<string>> NotesAsync(TenantState tenant)
    {
        var notes = new List<string>();
        if (tenant.Terms.IsSuspended)
        {
            notes.Add($"{tenant.Name} is suspended, and so is this domain now.");
        }

        var used = await limits.UsedByTenantAsync(tenant.Id, CancellationToken.None);
        if (used >= tenant.Limits.Octets)
        {
            notes.Add($"{tenant.Name} has now reached its storage limit, so new mail for it is refused.");
        }

        return notes;
    }
}
