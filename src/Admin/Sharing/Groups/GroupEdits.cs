using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Admin.Sharing.Groups;

/// <summary>
/// Checks the names and addresses in a request about a group, and turns them into a <see cref="GroupEdit"/>. The
/// operation must have checked the caller's permission for the tenant.
/// </summary>
internal sealed class GroupEdits(IDirectoryStore directory, GroupStore store)
{
    /// <summary>The most addresses in one request, because each is looked up.</summary>
    private const int MembersPerRequestMax = 1000;

    public static readonly Refusal FromDirectory = Refusal.Conflict(
        "The group comes from the directory", "Change it there. Here, you can only set who may write to it.");

    /// <summary>Also accepts the identifier "$name".</summary>
    public async Task<GroupRecord?> FindGroupAsync(
        TenantState tenant, string name, CancellationToken cancellationToken)
    {
        var plain = name.TrimStart(Grantee.GroupMark);
        if (!GroupText.IsName(plain))
        {
            return null;
        }

        return await store.FindAsync(tenant.Id, plain, cancellationToken);
    }

    public async Task<Outcome<GroupEdit>> OfAsync(
        TenantState tenant, GroupRecord group, GroupMembersChange change, CancellationToken cancellationToken)
    {
        if (group.IsFromDirectory)
        {
            return FromDirectory;
        }

        var added = await FindUsersAsync(tenant, change.Add, cancellationToken);
        if (added.IsRefused)
        {
            return added.Refusal;
        }

        var removed = await FindUsersAsync(tenant, change.Remove, cancellationToken);
        if (removed.IsRefused)
        {
            return removed.Refusal;
        }

        var members = (await store.ListMembersAsync(group.Id, cancellationToken))
            .Select(static member => member.Id).ToHashSet();
        if (Array.Find(removed.Value, user => !members.Contains(user.Id)) is { } nonMember)
        {
            return new Refusal(
                RefusalKind.NotFound, "No such member", $"{nonMember.Address} is not a member of {group.Name}.");
        }

        return new GroupEdit
        {
            Added = Array.FindAll(added.Value, user => !members.Contains(user.Id)),
            Removed = removed.Value,
        };
    }

    public async Task<Outcome<GroupEdit>> OfAsync(
        TenantState tenant, GroupRecord group, GroupChange change, CancellationToken cancellationToken)
    {
        var changesNameOrAddress = change.Name is not null || change.Address is not null;
        if (group.IsFromDirectory && changesNameOrAddress)
        {
            return FromDirectory;
        }

        return await OfAsync(tenant, change, cancellationToken);
    }

    public async Task<Outcome<GroupEdit>> OfAsync(
        TenantState tenant, GroupChange change, CancellationToken cancellationToken)
    {
        if (change.Name is { } name && !GroupText.IsName(name))
        {
            return Refusal.Invalid("The name", GroupText.NameRule);
        }

        var writers = change.Writers is null ? null : GroupText.ParseWriters(change.Writers);
        if (change.Writers is not null && writers is null)
        {
            return Refusal.Invalid("The choice of writers", $"Use {GroupText.WritersForms}.");
        }

        var edit = new GroupEdit { Name = change.Name, Writers = writers };
        if (change.Address is null or "" or GroupText.NoAddress)
        {
            return edit with { RemovesAddresses = change.Address is not null };
        }

        if (!MailAddressText.TrySplitNew(change.Address, false, out var localPart, out var domain, out var fault))
        {
            return Refusal.Invalid("The address", fault);
        }

        if (Folded.LocalPart(localPart) == AddressName.Postmaster)
        {
            return Refusal.Invalid("The address", "The postmaster cannot be a group. Forward its mail to the group.");
        }

        var owned = await directory.FindDomainAsync(domain, cancellationToken);
        if (owned is null || owned.Tenant != tenant.Id)
        {
            return new Refusal(
                RefusalKind.NotFound, "No such domain", $"The tenant {tenant.Name} has no domain {domain}.");
        }

        return edit with { Address = new(owned, localPart) };
    }

    public async Task<Outcome<GroupMember[]>> FindUsersAsync(
        TenantState tenant, IReadOnlyList<string>? addresses, CancellationToken cancellationToken)
    {
        if (addresses?.Count > MembersPerRequestMax)
        {
            return Refusal.Invalid("The list of members", $"Name at most {MembersPerRequestMax} users at once.");
        }

        var users = new List<AccountRecord>();
        foreach (var address in addresses ?? [])
        {
            var found = await FindUserAsync(tenant, address ?? "", cancellationToken);
            if (found.IsRefused)
            {
                return found.Refusal;
            }

            users.Add(found.Value);
        }

        return users.DistinctBy(static user => user.Id).Select(GroupMember.Of).ToArray();
    }

    /// <summary>The refusal is the same whether or not another tenant has the address (invariant I9).</summary>
    private async Task<Outcome<AccountRecord>> FindUserAsync(
        TenantState tenant, string address, CancellationToken cancellationToken)
    {
        var isOwn = false;
        if (MailAddressText.TrySplit(address, out var localPart, out var domain, out _))
        {
            var hosted = await directory.FindDomainAsync(domain, cancellationToken);
            isOwn = hosted?.Tenant == tenant.Id;
        }

        bool isGroup;
        if (isOwn)
        {
            if (await directory.FindAccountAsync(localPart, domain, cancellationToken) is { } user)
            {
                return user;
            }

            isGroup = await directory.FindAliasAsync(localPart, domain, cancellationToken) is { Group: not null };
        }
        else
        {
            isGroup = await FindGroupAsync(tenant, address, cancellationToken) is not null;
        }

        if (isGroup)
        {
            return Refusal.Invalid(
                "The member", $"{address} is a group, and a group cannot contain groups. Add its users.");
        }

        return new Refusal(
            RefusalKind.NotFound, "No such user",
            $"The tenant {tenant.Name} has no user {address}. Only its own users can be members.");
    }
}
