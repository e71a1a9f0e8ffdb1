using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Renames;
using MailCluster.Admin.Domains;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Stores.Accounts.References;

namespace MailCluster.Admin.Accounts.References;

/// <summary>
/// Lists what refers to a user, an alias, a domain or a tenant. A removal changes none of it, so that a restore brings
/// everything back; it names the references instead.
/// </summary>
internal sealed class ReferenceOperations(
    CallerDirectory lookup, IDirectoryStore directory, ReferenceStore store, RoutedTenants routed)
{
    /// <summary>A mailbox user gets only the aliases, because the rest are the settings of colleagues.</summary>
    public Task<Outcome<UserReferencesView>> ListAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancellationToken)
        .RunAsync<UserReferencesView>(async user =>
        {
            List<ReferenceView> found = [];
            if (caller.May(Permission.ReadTenant))
            {
                found = await FindAsync(caller, AddressChange.Remove(user), skipsQueue: true, cancellationToken);
            }

            var direct = found.Where(static one => one.Kind == "alias").SelectMany(static one => one.Names);
            var aliases = await store.ListAliasesAsync(user, cancellationToken);
            return new UserReferencesView([.. aliases.Union(direct)], found);
        });

    public Task<Outcome<RemovalView>> PreviewUserAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadAccess, address, cancellationToken).RunAsync<RemovalView>(async user =>
        {
            var found = await FindAsync(caller, AddressChange.Remove(user), skipsQueue: false, cancellationToken);
            if (DomainContents.IsPostmaster(user.Address))
            {
                found.Insert(0, new(
                    "postmaster", "Postmaster", [user.Address], 1, Follows: false,
                    "Every domain must accept its mail (RFC 5321 §4.5.1), so add an alias in its place."));
            }

            return new RemovalView(user.Address, found);
        });

    /// <summary>Previews the removal of several users, with one search for each domain.</summary>
    public async Task<Outcome<List<ReferenceView>>> PreviewUsersAsync(
        Caller caller, IReadOnlyList<string> addresses, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadAccess) is { } denied)
        {
            return denied;
        }

        var users = await lookup.FindUsersAsync(caller, addresses, cancellationToken);
        if (users.IsRefused)
        {
            return users.Refusal;
        }

        var report = new ReferenceReport(caller.IsHost);
        var namesByDomain = users.Value.GroupBy(
            static user => new DomainRecord(user.Domain, user.Tenant, user.DomainName), static user => user.LocalPart);
        foreach (var names in namesByDomain)
        {
            _ = await store.FindAsync(AddressChange.Remove(names.Key, names.Distinct()), report, cancellationToken);
        }

        return ReferenceView.Of(report);
    }

    public async Task<Outcome<RemovalView>> PreviewAliasAsync(
        Caller caller, string address, bool skipsQueue, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadAccess) is { } denied)
        {
            return denied;
        }

        if (!MailAddressText.TrySplit(address, out var localPart, out var name, out _))
        {
            return Refusal.NotFound("alias", address);
        }

        if (await directory.FindAliasAsync(localPart, name, cancellationToken) is not { } alias)
        {
            return Refusal.NotFound("alias", address);
        }

        if (await lookup.FindDomainAsync(caller, alias.DomainName, cancellationToken) is not { } domain)
        {
            return Refusal.NotFound("alias", address);
        }

        // A target *@domain does not mean the catch-all.
        if (localPart == AliasRecord.CatchAll)
        {
            return new RemovalView(address, []);
        }

        // The address of a user's forwarding stays in use.
        if (await directory.FindAccountAsync(localPart, name, cancellationToken) is not null)
        {
            return new RemovalView(address, []);
        }

        var found = await FindAsync(caller, AddressChange.Remove(domain, [localPart]), skipsQueue, cancellationToken);
        return new RemovalView(address, found);
    }

    public Task<Outcome<RemovalView>> PreviewDomainAsync(
        Caller caller, string name, bool skipsQueue, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ReadTenant, name, cancellationToken).RunAsync<RemovalView>(async domain =>
        {
            var found = await FindAsync(caller, AddressChange.Remove(domain), skipsQueue, cancellationToken);
            return new RemovalView(domain.Name, found);
        });

    public Task<Outcome<RemovalView>> PreviewTenantAsync(
        Caller caller, string name, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeHost, name, cancellationToken).RunAsync<RemovalView>(async tenant =>
        {
            if (tenant.Domains > 0)
            {
                return Refusal.InUse("The tenant is not empty", $"{name} has domains; remove them first.");
            }

            var routes = routed.ReferencesTo(tenant.Name);
            var owned = await store.FindOwnedAsync(tenant.Id, cancellationToken);
            return new RemovalView(tenant.Name, [.. routes, .. ReferenceView.Of(owned)]);
        });

    /// <summary>Lists what a conversion ends and hands over. The caller has been checked.</summary>
    public async Task<RenameView> PreviewAsync(
        Caller caller, AccountRecord account, bool toShared, CancellationToken cancellationToken)
    {
        var report = new ReferenceReport(caller.IsHost);
        if (account.IsShared != toShared)
        {
            await store.FindAsync(KindChange.Of(account, toShared), report, cancellationToken);
        }

        return RenameView.Of(account.Address, report, []);
    }

    /// <summary>Warns that aliases lead to a new user, because they may have been meant for an earlier one.</summary>
    public async Task WarnOfInheritedAsync(Caller caller, string address, CancellationToken cancellationToken)
    {
        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } user)
        {
            return;
        }

        var aliases = await store.ListAliasesAsync(user, cancellationToken);
        var ownPrefix = user.LocalPart + "@";
        var found = aliases.FindAll(alias => !alias.StartsWith(ownPrefix, StringComparison.OrdinalIgnoreCase));
        if (found.Count > 0)
        {
            caller.Warn($"Existing aliases lead to {user.Address}: {NameList.Write(found)}.");
        }
    }

    private async Task<List<ReferenceView>> FindAsync(
        Caller caller, AddressChange change, bool skipsQueue, CancellationToken cancellationToken)
    {
        var empty = new ReferenceReport(caller.IsHost) { SkipsQueue = skipsQueue };
        var report = await store.FindAsync(change, empty, cancellationToken);
        var seesAdministrators = caller.May(Permission.ReadAccess);
        return ReferenceView.Of(report)
            .FindAll(one => seesAdministrators || one.Kind != UserReferences.AdministratorKind);
    }
}

internal static class ReferenceWarnings
{
    /// <summary>
    /// Records the references that stay, because nobody reads the warnings of a SCIM client. The tenant's help desk can
    /// read the entry, so it has neither administrators nor what the host has found (invariant I9).
    /// </summary>
    public static void SetAffected(this AuditEntry entry, Caller caller, IEnumerable<ReferenceView>? found)
    {
        var visible = (found ?? []).Where(one => !caller.IsHost && one.Kind != UserReferences.AdministratorKind);
        entry.Set("affects", "", string.Join(' ', ReferenceView.NotesOf(visible)));
    }

    /// <summary>Warns of the references that the preview has found, unless the change was refused.</summary>
    public static Refusal? WarnUnless(this RenameView? preview, Caller caller, Refusal? refusal)
    {
        if (refusal is not null || preview is null)
        {
            return refusal;
        }

        foreach (var note in preview.Notes)
        {
            caller.Warn(note);
        }

        return null;
    }

    /// <summary>If a removal was done, warns of the references that its preview has found.</summary>
    public static void WarnIfDone(this Outcome<RemovalView> preview, Caller caller, DirectoryChange change)
    {
        if (change != DirectoryChange.Done || preview.IsRefused)
        {
            return;
        }

        foreach (var note in ReferenceView.NotesOf(preview.Value.References))
        {
            caller.Warn(note);
        }
    }
}
