using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Admin;

internal sealed class DomainOperations(
    CallerDirectory lookup, IDirectoryStore directory, ITenantStore tenants, ISigningKeyStore keys)
{
    public async Task<Outcome<Page<DomainView>>> ListAsync(
        Caller caller, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.IsHost ? page.Fault : Refusal.HostOnly) is { } refusal)
        {
            return refusal;
        }

        var rows = await directory.ListDomainsAsync(page.After, page.RowsToRead, cancellationToken);
        var views = new Dictionary<string, DomainView>(rows.Length);
        foreach (var row in rows)
        {
            views[row.Name] = await ViewAsync(row, cancellationToken);
        }

        return page.Of(rows, row => views[row.Name], row => row.Name);
    }

    public async Task<Outcome<DomainView>> FindAsync(Caller caller, string name, CancellationToken cancellationToken) =>
        await lookup.FindDomainAsync(caller, name, cancellationToken) is { } found
            ? await ViewAsync(found, cancellationToken) : Refusal.NotFound("domain", name);

    /// <summary>Creates the tenant if it does not exist, and says so in the result.</summary>
    public async Task<Outcome<DomainView>> AddAsync(
        Caller caller, NewDomain domain, CancellationToken cancellationToken)
    {
        if (!caller.IsHost)
        {
            return Refusal.HostOnly;
        }

        if (MailAddressText.DomainFault(domain.Name) is { } fault)
        {
            return Refusal.Invalid("The domain's name", fault);
        }

        if (domain.Tenant is not null && TenantOperations.CheckName(domain.Tenant) is { } invalid)
        {
            return invalid;
        }

        var tenant = domain.Tenant ?? domain.Name;
        var isNewTenant = await tenants.FindAsync(tenant, cancellationToken) is null;
        var change = await directory.AddDomainAsync(tenant, domain.Name, cancellationToken);
        if (Refusal.From(change, "domain", domain.Name) is { } refusal)
        {
            return refusal;
        }

        var view = await directory.FindDomainAsync(domain.Name, cancellationToken) is { } added
            ? await ViewAsync(added, cancellationToken) : new DomainView(domain.Name, tenant);
        return view with { CreatedTenant = isNewTenant ? view.Tenant : null };
    }

    /// <param name="withContents">Also removes the domain's users, mail, aliases and DKIM keys.</param>
    public async Task<Refusal?> RemoveAsync(
        Caller caller, string name, bool withContents, CancellationToken cancellationToken)
    {
        if (!caller.IsHost)
        {
            return Refusal.HostOnly;
        }

        if (!withContents && await directory.FindDomainAsync(name, cancellationToken) is { } domain
            && await ContentsAsync(domain, cancellationToken) is { IsEmpty: false } contents)
        {
            return Refusal.Conflict(
                "The domain is not empty",
                $"{name} has {contents.Describe()}. To remove these with the domain, pass withUsers=true "
                + "(--with-users on the command line).");
        }

        return Refusal.From(
            await directory.RemoveDomainAsync(name, withContents, cancellationToken), "domain", name,
            $"{name} has users; withUsers=true removes them with their mail.");
    }

    /// <summary>Lists the domain's contents, reading only as many names as an error message shows.</summary>
    private async Task<DomainContents> ContentsAsync(DomainRecord domain, CancellationToken cancellationToken)
    {
        var users = await directory.ListAccountsAsync(domain.Name, null, NameList.RowsToRead + 1, cancellationToken);
        var aliases = await directory.ListAliasesAsync(domain.Name, null, NameList.RowsToRead, cancellationToken);
        var signingKeys = await keys.ListAsync(DomainName.ToAscii(domain.Name), cancellationToken);
        var postmaster = await directory.FindAccountAsync(AddressName.Postmaster, domain.Name, cancellationToken);
        var mail = postmaster is null ? null : await directory.TotalsAsync(postmaster.Id.Mailbox, cancellationToken);
        return new(
            [.. users.Select(static user => user.Address).Where(static user => !DomainContents.IsPostmaster(user))],
            [.. aliases.Select(static alias => $"{alias.LocalPart}@{alias.DomainName}")],
            [.. signingKeys.Select(static key => key.Selector)],
            mail?.Messages ?? 0);
    }

    private async ValueTask<DomainView> ViewAsync(DomainRecord row, CancellationToken cancellationToken) =>
        new(row.Name, (await directory.FindTenantAsync(row.Tenant, cancellationToken))?.Name ?? "");
}
