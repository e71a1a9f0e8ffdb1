using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Accounts.Renames;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Containment;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Scim;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts.References;
using MailCluster.Storage.Stores.Sharing;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Admin.Sharing.Groups;

/// <summary>Manages the groups of a tenant. A group is a flat list of the tenant's users.</summary>
internal sealed class GroupOperations(
    CallerDirectory lookup, GroupEdits edits, GroupStore store, ReferenceStore references, SetUpStore setUp)
{
    /// <summary>Returns null unless the alias is the address of a group, which only the group may change.</summary>
    public static Refusal? RefuseAliasChange(AliasRecord alias)
    {
        if (alias.Group is not { } group)
        {
            return null;
        }

        return Refusal.Taken(
            "The address belongs to a group",
            $"{alias.LocalPart}@{alias.DomainName} is the address of the group {group.Name}. Change the group.");
    }

    /// <summary>Lists the groups by name, without their members.</summary>
    public Task<Outcome<Page<GroupView>>> ListAsync(
        Caller caller, string tenant, PageRequest page, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ReadTenant, tenant, cancellationToken)
        .Validate(() => page.Fault)
        .Validate(() => page.After?.Contains('\0') == true ? PageRequest.InvalidAfter : null)
        .RunAsync<Page<GroupView>>(async found =>
        {
            var groups = await store.ListAsync(found.Id, page.After, page.RowsToRead, cancellationToken);
            return page.Of(groups, View, static group => group.Name);
        });

    public Task<Outcome<GroupView>> FindAsync(
        Caller caller, string tenant, string name, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ReadTenant, tenant, cancellationToken)
            .RunAsync(found => ShowAsync(found, name, cancellationToken));

    public Task<Outcome<GroupView>> AddAsync(
        Caller caller, string tenant, NewGroup group, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, tenant, cancellationToken).RunAsync<GroupView>(async found =>
        {
            var edit = await edits.OfAsync(found, new(group.Name, group.Address, group.Writers), cancellationToken);
            if (edit.IsRefused)
            {
                return edit.Refusal;
            }

            var members = await edits.FindUsersAsync(found, group.Members, cancellationToken);
            if (members.IsRefused)
            {
                return members.Refusal;
            }

            var wanted = edit.Value with { Added = members.Value };
            using var audit = caller.Audit("group.add", found.Id, group.Name)
                .Set("address", null, wanted.Address?.ToString()).Set("writers", null, wanted.Writers?.Name())
                .Set("members", null, AddressesOf(wanted.Added));
            var outcome = await store.AddAsync(found.Id, wanted, cancellationToken);
            if (RefusalOf(outcome, group.Name, wanted) is { } refusal)
            {
                return refusal;
            }

            return await ShowAsync(found, group.Name, cancellationToken);
        });

    /// <summary>Changes the name, the address or the writers. Rights and references to the address follow.</summary>
    public Task<Refusal?> ChangeAsync(
        Caller caller, string tenant, string name, GroupChange change, CancellationToken cancellationToken) =>
        ChangeAsync(caller, tenant, name, async (found, group) =>
        {
            var edit = await edits.OfAsync(found, group, change, cancellationToken);
            if (edit.IsRefused)
            {
                return edit.Refusal;
            }

            var wanted = edit.Value;
            var before = string.Join(", ", group.Addresses);
            var kept = wanted.RemovesAddresses ? "" : before;
            using var audit = caller.Audit("group.change", found.Id, group.Name)
                .Set("name", group.Name, wanted.Name ?? group.Name)
                .Set("address", before, wanted.Address?.ToString() ?? kept)
                .Set("writers", group.Writers.Name(), (wanted.Writers ?? group.Writers).Name());
            return await ApplyAsync(caller, group, wanted, audit, cancellationToken);
        }, cancellationToken);

    /// <summary>Adds and removes members in one commit. Adding a member again changes nothing.</summary>
    public Task<Refusal?> ChangeMembersAsync(
        Caller caller, string tenant, string name, GroupMembersChange change, CancellationToken cancellationToken) =>
        ChangeAsync(caller, tenant, name, async (found, group) =>
        {
            var wanted = await edits.OfAsync(found, group, change, cancellationToken);
            if (wanted.IsRefused)
            {
                return wanted.Refusal;
            }

            var edit = wanted.Value;
            using var audit = caller.Audit("group.members", found.Id, group.Name)
                .Set("added", null, AddressesOf(edit.Added)).Set("removed", null, AddressesOf(edit.Removed));
            return await ApplyAsync(caller, group, edit, audit, cancellationToken);
        }, cancellationToken);

    /// <summary>Removes the group with its address and all rights that it has received.</summary>
    public Task<Refusal?> RemoveAsync(Caller caller, string tenant, string name, CancellationToken cancellationToken) =>
        ChangeAsync(caller, tenant, name, async (found, group) =>
        {
            if (group.IsFromDirectory)
            {
                return GroupEdits.FromDirectory;
            }

            using var audit = caller.Audit("group.remove", found.Id, group.Name)
                .Set("address", string.Join(", ", group.Addresses), "").Set("members", group.Members, null);
            return await ApplyAsync(caller, group, null, audit, cancellationToken);
        }, cancellationToken);

    public Task<Outcome<RenameView>> PreviewAsync(
        Caller caller, string tenant, string name, GroupChange change, CancellationToken cancellationToken) =>
        PreviewAsync(
            caller, tenant, name, (found, group) => edits.OfAsync(found, group, change, cancellationToken),
            cancellationToken);

    public Task<Outcome<RenameView>> PreviewMembersAsync(
        Caller caller, string tenant, string name, GroupMembersChange change, CancellationToken cancellationToken) =>
        PreviewAsync(
            caller, tenant, name, (found, group) => edits.OfAsync(found, group, change, cancellationToken),
            cancellationToken);

    public Task<Outcome<RemovalView>> PreviewRemovalAsync(
        Caller caller, string tenant, string name, bool skipsQueue, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ReadAccess, tenant, cancellationToken).RunAsync<RemovalView>(async found =>
        {
            if (await edits.FindGroupAsync(found, name, cancellationToken) is not { } group)
            {
                return Refusal.NotFound("group", name);
            }

            if (group.IsFromDirectory)
            {
                return GroupEdits.FromDirectory;
            }

            var preview = await DescribeAsync(caller, group, null, skipsQueue, cancellationToken);
            return new RemovalView(group.Name, preview.References!);
        });

    /// <summary>Writes a SCIM request in one commit. The caller has been checked.</summary>
    /// <param name="before">Has no name if the group is new.</param>
    internal async Task<Refusal?> ProvisionAsync(
        Caller caller, TenantId tenant, ScimGroup before, GroupEdit edit, CancellationToken cancellationToken)
    {
        if (edit.Name is not null && !GroupText.IsName(edit.Name))
        {
            return Refusal.Invalid("The name", GroupText.NameRule);
        }

        var isNew = before.DisplayName is null;
        var name = before.DisplayName ?? edit.Name!;
        using var audit = AuditScope.Empty(caller.Actor);
        if (isNew)
        {
            audit.Add("group.add", tenant, name);
        }

        AuditEntry? membersEntry = null;
        if (edit.Added.Count + edit.Removed.Count > 0)
        {
            membersEntry = audit.Add("group.members", tenant, name)
                .Set("added", null, AddressesOf(edit.Added)).Set("removed", null, AddressesOf(edit.Removed));
        }

        if (edit.ExternalId is not null)
        {
            audit.Add("group.scim", tenant, name)
                .Set("externalId", before.ExternalId, edit.ExternalId is "" ? null : edit.ExternalId);
        }

        if (isNew)
        {
            var outcome = await store.AddAsync(tenant, edit, cancellationToken);
            return RefusalOf(outcome, name, edit);
        }

        AuditEntry? renameEntry = null;
        if (edit.Name is not null)
        {
            renameEntry = audit.Add("group.change", tenant, name).Set("name", name, edit.Name);
        }

        if (await store.FindAsync(tenant, before.Row, cancellationToken) is not { } group)
        {
            return Refusal.NotFound("group", name);
        }

        var changesMembersOrName = membersEntry is not null || renameEntry is not null;
        if (group.IsFromDirectory && changesMembersOrName)
        {
            return GroupEdits.FromDirectory;
        }

        return await ApplyAsync(caller, group, edit, membersEntry ?? renameEntry, cancellationToken);
    }

    private static string[]? AddressesOf(IReadOnlyList<GroupMember> users) =>
        users.Count == 0 ? null : [.. users.Select(static user => user.Address)];

    private static GroupView View(GroupRecord group) =>
        new(group.Name, group.Addresses, group.Writers.Name(), group.IsFromDirectory, group.Members)
        {
            Id = IdentityRules.Text(group.PermanentId),
        };

    private static Refusal? RefusalOf(GroupOutcome outcome, string name, GroupEdit edit) => outcome switch
    {
        GroupOutcome.Done => null,
        GroupOutcome.NameTaken => Refusal.From(DirectoryChange.AlreadyExists, "group", edit.Name!),
        GroupOutcome.AddressTaken => Refusal.Taken(
            "The address is in use", $"{edit.Address} is already a user, an alias or another group."),
        GroupOutcome.TooManyGroups =>
            Refusal.Full("Too many groups", $"A tenant can have {GroupStore.PerTenantMax} groups."),
        GroupOutcome.TooManyMembers => Refusal.Full(
            "Too many members",
            $"A group can have {GroupStore.MembersMax} members, or {GroupStore.RecipientsMax} if it has an address. "
            + "Removed users count until they are erased."),
        _ => Refusal.NotFound("group", name),
    };

    private Task<Refusal?> ChangeAsync(
        Caller caller, string tenant, string name, Func<TenantState, GroupRecord, Task<Refusal?>> change,
        CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, tenant, cancellationToken).RunAsync(async found =>
        {
            if (await edits.FindGroupAsync(found, name, cancellationToken) is not { } group)
            {
                return Refusal.NotFound("group", name);
            }

            return await change(found, group);
        });

    private Task<Outcome<RenameView>> PreviewAsync(
        Caller caller, string tenant, string name, Func<TenantState, GroupRecord, Task<Outcome<GroupEdit>>> editOf,
        CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, tenant, cancellationToken).RunAsync<RenameView>(async found =>
        {
            if (await edits.FindGroupAsync(found, name, cancellationToken) is not { } group)
            {
                return Refusal.NotFound("group", name);
            }

            var edit = await editOf(found, group);
            if (edit.IsRefused)
            {
                return edit.Refusal;
            }

            var outcome = await store.CheckAsync(group, edit.Value, cancellationToken);
            if (RefusalOf(outcome, name, edit.Value) is { } refusal)
            {
                return refusal;
            }

            return await DescribeAsync(caller, group, edit.Value, skipsQueue: false, cancellationToken);
        });

    /// <summary>Makes a change, and names the references that do not follow it.</summary>
    /// <param name="edit">Null removes the group.</param>
    private async Task<Refusal?> ApplyAsync(
        Caller caller, GroupRecord group, GroupEdit? edit, AuditEntry? audit, CancellationToken cancellationToken)
    {
        RenameView? preview = null;
        if (caller.OnWarning is not null)
        {
            preview = await SearchAsync(group, edit, new(caller.IsHost), cancellationToken);
        }

        var filters = await ListTeamFiltersAsync(group, edit, cancellationToken);
        audit?.SetAffected(caller, preview?.References);

        GroupOutcome outcome;
        if (edit is null)
        {
            outcome = await store.RemoveAsync(group, cancellationToken);
        }
        else
        {
            outcome = await store.ChangeAsync(group, edit, cancellationToken);
        }

        var refusal = RefusalOf(outcome, group.Name, edit ?? new());
        caller.WarnIfDone(refusal, SetUpWarnings.TeamFilters, filters);
        return preview.WarnUnless(caller, refusal);
    }

    /// <summary>Lists what <see cref="ApplyAsync"/> would warn of, and what would follow the change.</summary>
    private async Task<RenameView> DescribeAsync(
        Caller caller, GroupRecord group, GroupEdit? edit, bool skipsQueue, CancellationToken cancellationToken)
    {
        var report = new ReferenceReport(caller.IsHost) { SkipsQueue = skipsQueue };
        var filters = await ListTeamFiltersAsync(group, edit, cancellationToken);
        report.Add(
            ScriptReferences.LeftBehind with { Title = "Filters of the group's mailboxes" },
            filters.Select(static one => $"{SetUpView.Of(one)}"));
        return await SearchAsync(group, edit, report, cancellationToken);
    }

    private async Task<RenameView> SearchAsync(
        GroupRecord group, GroupEdit? edit, ReferenceReport report, CancellationToken cancellationToken)
    {
        await references.FindAsync(group, edit, report, cancellationToken);
        return RenameView.Of(edit?.Name ?? group.Name, report, []);
    }

    private async Task<SetUpItem[]> ListTeamFiltersAsync(
        GroupRecord group, GroupEdit? edit, CancellationToken cancellationToken)
    {
        var keepsAllMembers = edit is { Removed.Count: 0 };
        if (keepsAllMembers)
        {
            return [];
        }

        return await setUp.ListOutboundAsync(group.Tenant, Grantee.OfGroup(group.Id), cancellationToken);
    }

    private async Task<Outcome<GroupView>> ShowAsync(
        TenantState tenant, string name, CancellationToken cancellationToken)
    {
        if (await edits.FindGroupAsync(tenant, name, cancellationToken) is not { } group)
        {
            return Refusal.NotFound("group", name);
        }

        var members = await store.ListMembersAsync(group.Id, cancellationToken);
        return View(group) with { Members = [.. members.Select(static one => one.Address)] };
    }
}
