using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Accounts.FormerUsers;

/// <summary>Lists and forgets the identities of removed users, whom single sign-on links to no other login.</summary>
internal sealed class FormerUserOperations(CallerDirectory lookup, FormerUserStore store)
{
    public Task<Outcome<Page<FormerUserView>>> ListAsync(
        Caller caller, string tenant, PageRequest page, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ReadAccess, tenant, cancellationToken).Validate(() => page.Fault)
        .RunAsync<Page<FormerUserView>>(async found =>
        {
            if (!page.TryAfterNumber(out var after))
            {
                return PageRequest.InvalidAfter;
            }

            var rows = await store.ListAsync(found.Id, after, page.RowsToRead, cancellationToken);
            return page.Of(rows, View, static row => IdentityRules.Text(row.Id));
        });

    public Task<Refusal?> ForgetAsync(
        Caller caller, string tenant, string address, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ChangeTenant, tenant, cancellationToken).RunAsync(async found =>
        {
            using var audit = caller.Audit("sso.forget", found.Id, address);
            if (!MailAddressText.TrySplit(address, out var user, out var domain, out _))
            {
                return Refusal.NotFound("former user", address);
            }

            var folded = $"{Folded.LocalPart(user)}@{Folded.Domain(domain)}";
            var change = await store.ForgetAsync(found.Id, folded, cancellationToken);
            return Refusal.From(change, "former user", address);
        });

    private static FormerUserView View(FormerUser row) => new(
        IdentityRules.Text(row.Id), row.Address, row.Subject, row.ExternalId, row.Removed,
        row.Removed + FormerUserStore.Lifetime);
}
