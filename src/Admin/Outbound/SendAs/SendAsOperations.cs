using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Outbound;

namespace MailCluster.Admin.Outbound.SendAs;

/// <summary>Manages the grants that let a user send as addresses that do not lead to the user's mailbox.</summary>
internal sealed class SendAsOperations(
    CallerDirectory lookup, IDirectoryStore directory, SendingStore store, AccountDirectory accounts)
{
    public Task<Outcome<Page<SendAsView>>> ListAsync(
        Caller caller, string address, PageRequest page, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancellationToken).Validate(() => page.Fault)
        .RunAsync<Page<SendAsView>>(async user =>
        {
            var all = await store.ListGrantsAsync(user.Id, cancellationToken);
            var grants = all.Where(grant => string.CompareOrdinal(grant.Address, page.After) > 0)
                .OrderBy(static grant => grant.Address, StringComparer.Ordinal).Take(page.RowsToRead);
            var rows = ImmutableArray.CreateBuilder<SendAsView>();
            foreach (var grant in grants)
            {
                rows.Add(await ViewAsync(user, grant, cancellationToken));
            }

            return page.Of(rows.ToImmutable(), static row => row, static row => row.Address);
        });

    public Task<Outcome<SendAsView>> FindAsync(
        Caller caller, string address, string sender, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancellationToken).RunAsync<SendAsView>(async user =>
        {
            if (await FindGrantAsync(user, sender, cancellationToken) is not { } grant)
            {
                return Refusal.NotFound("grant", sender);
            }

            return await ViewAsync(user, grant, cancellationToken);
        });

    /// <summary>
    /// The address must be in a domain of the user's tenant. The host may also grant one whose domain is not hosted.
    /// </summary>
    public Task<Refusal?> AddAsync(
        Caller caller, string address, string sender, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ChangeTenant, address, cancellationToken).RunAsync(async user =>
        {
            if (!MailAddressText.TrySplitNew(sender.Trim(), mayBeCatchAll: true, out _, out var name, out var fault))
            {
                return Refusal.Invalid("The sender address", $"Use an address or *@domain: {fault}.");
            }

            var domain = await directory.FindDomainAsync(name, cancellationToken);
            var mayGrant = domain is null ? caller.IsHost : domain.Tenant == user.Tenant;
            if (!mayGrant)
            {
                return Refusal.Invalid("The sender address", $"{name} is not a domain of the user's tenant.");
            }

            var grant = new SendAsGrant(DomainName.FoldAddress(sender.Trim()), IsExternal: domain is null);
            caller.Warn(await accounts.WarnOfMissingAsync(user.Tenant, [grant.Address], cancellationToken));
            if (grant == await FindGrantAsync(user, sender, cancellationToken))
            {
                return null;
            }

            using var audit = caller.Audit("send-as.add", user).Set("address", null, grant.Address);
            return Refusal.From(
                await store.AddGrantAsync(user.Id, grant, cancellationToken), "user", address,
                $"A user can have {SendingStore.GrantsPerUserMax} grants. Use *@domain for a whole domain.");
        });

    public Task<Refusal?> RemoveAsync(
        Caller caller, string address, string sender, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ChangeTenant, address, cancellationToken).RunAsync(async user =>
        {
            if (await FindGrantAsync(user, sender, cancellationToken) is not { } grant)
            {
                return Refusal.NotFound("grant", sender);
            }

            using var audit = caller.Audit("send-as.remove", user).Set("address", grant.Address, null);
            return Refusal.From(
                await store.RemoveGrantAsync(user.Id, grant.Address, cancellationToken), "grant", sender);
        });

    private async Task<SendAsGrant?> FindGrantAsync(
        AccountRecord user, string sender, CancellationToken cancellationToken)
    {
        var folded = DomainName.FoldAddress(sender.Trim());
        return (await store.ListGrantsAsync(user.Id, cancellationToken)).FirstOrDefault(one => one.Address == folded);
    }

    private async Task<SendAsView> ViewAsync(AccountRecord user, SendAsGrant grant, CancellationToken cancellationToken)
    {
        var name = grant.Address[(grant.Address.LastIndexOf('@') + 1)..];
        var domain = await directory.FindDomainAsync(name, cancellationToken);
        var isInEffect = domain is null ? grant.IsExternal : domain.Tenant == user.Tenant;
        return new(grant.Address, isInEffect);
    }
}
