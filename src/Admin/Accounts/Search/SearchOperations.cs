using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Accounts.Search;

/// <summary>Searches the users, aliases, domains and tenants that the caller may see, and counts them.</summary>
internal sealed class SearchOperations(
    CallerDirectory lookup, DirectorySearch search, IDirectoryStore directory, MailboxQuotas quotas,
    LoginRecorder logins, TimeProvider time)
{
    /// <summary>No address is longer (RFC 5321 §4.5.3.1).</summary>
    private const int TextLengthMax = 320;

    public Task<Outcome<Page<FoundUserView>>> FindUsersAsync(
        Caller caller, SearchRequest request, PageRequest page, CancellationToken cancellationToken) =>
        FindUsersAsync(caller, request, default, page, cancellationToken);

    public async Task<Outcome<Page<FoundUserView>>> FindUsersAsync(
        Caller caller, SearchRequest request, UserListRequest list, PageRequest page,
        CancellationToken cancellationToken)
    {
        using var share = new BulkReads(caller.Tenant);
        var filter = await FilterAsync(caller, request, page, cancellationToken);
        if (filter.IsRefused)
        {
            return filter.Refusal;
        }

        var selection = await SelectAsync(filter.Value, list, page, cancellationToken);
        if (selection.IsRefused)
        {
            return selection.Refusal;
        }

        var rows = await search.FindUsersAsync(filter.Value, selection.Value, cancellationToken);
        var limits = new Dictionary<AccountId, long?>();
        foreach (var row in rows)
        {
            var quota = await quotas.FindAsync(row.Id.Mailbox, cancellationToken);
            limits[row.Id] = quota?.Limits.Storage.Value;
        }

        var unwritten = logins.Waiting(limits.Keys.ToHashSet())
            .ToLookup(static login => login.Account, static login => (DateTimeOffset?)login.Time);
        return page.Of(
            rows,
            row => new FoundUserView(
                row.Address, row.Tenant, row.IsSuspended, row.Octets, limits[row.Id], row.Name,
                unwritten[row.Id].Append(row.LastLogin).Max(), row.HasSecondFactor, row.HasPassword,
                row.InvitationExpires, row.IsContained, row.IsShared, row.IsLocked),
            row => selection.Value.HasDefaultOrder
                ? row.Address : FormattableString.Invariant($"{selection.Value.Offset + page.Rows}"));
    }

    public async Task<Outcome<Page<FoundAliasView>>> FindAliasesAsync(
        Caller caller, SearchRequest request, PageRequest page, CancellationToken cancellationToken)
    {
        using var share = new BulkReads(caller.Tenant);
        var filter = await FilterAsync(caller, request, page, cancellationToken);
        if (filter.IsRefused)
        {
            return filter.Refusal;
        }

        var rows = await search.FindAliasesAsync(filter.Value, cancellationToken);
        return page.Of(rows, row => new FoundAliasView(row.Address, row.Targets), row => row.Address);
    }

    public async Task<Outcome<Page<FoundDomainView>>> FindDomainsAsync(
        Caller caller, SearchRequest request, PageRequest page, CancellationToken cancellationToken)
    {
        using var share = new BulkReads(caller.Tenant);
        var filter = await FilterAsync(caller, request, page, cancellationToken);
        if (filter.IsRefused)
        {
            return filter.Refusal;
        }

        var rows = await search.FindDomainsAsync(filter.Value, cancellationToken);
        return page.Of(
            rows, row => new FoundDomainView(row.Name, row.Tenant, row.Users, row.Octets), row => row.Name);
    }

    public async Task<Outcome<Page<FoundTenantView>>> FindTenantsAsync(
        Caller caller, SearchRequest request, PageRequest page, CancellationToken cancellationToken)
    {
        using var share = new BulkReads(caller.Tenant);
        var filter = await FilterAsync(caller, request, page, cancellationToken);
        if (filter.IsRefused)
        {
            return filter.Refusal;
        }

        var rows = await search.FindTenantsAsync(filter.Value, cancellationToken);
        return page.Of(
            rows,
            row => new FoundTenantView(
                row.Name, row.IsSuspended, row.Domains, row.Users, row.UsersMax, row.Octets, row.OctetsMax,
                row.Lock == HostLock.Locked, row.Lock == HostLock.Terminated),
            row => row.Name);
    }

    /// <param name="tenant">Null for everything that the caller may see.</param>
    public async Task<Outcome<TotalsView>> SumAsync(Caller caller, string? tenant, CancellationToken cancellationToken)
    {
        var filter = await FilterAsync(caller, new SearchRequest(null, tenant), default, cancellationToken);
        if (filter.IsRefused)
        {
            return filter.Refusal;
        }

        var now = time.GetUtcNow();
        var yearAndMonth = (now.Year * 100) + now.Month;
        var totals = await search.SumAsync(filter.Value.Tenant, yearAndMonth, cancellationToken);
        string? name = null;
        if (filter.Value.Tenant is { } id)
        {
            var found = await directory.FindTenantAsync(id, cancellationToken);
            name = found?.Name;
        }

        return new TotalsView(
            name, totals.Tenants, totals.Domains, totals.Users, totals.Messages, totals.Octets, totals.Received);
    }

    private async Task<Outcome<UserSelection>> SelectAsync(
        SearchFilter filter, UserListRequest list, PageRequest page, CancellationToken cancellationToken)
    {
        const string descending = "-desc";
        var sort = list.Sort ?? "address";
        var isDescending = sort.EndsWith(descending, StringComparison.Ordinal);
        var selection = new UserSelection(isDescending ? sort[..^descending.Length] : sort, isDescending, list.State);
        if (!UserSelection.Sorts.ContainsKey(selection.Sort))
        {
            return Refusal.Invalid("The order", $"Use {UserListRequest.SortForms}.");
        }

        if (list.State is not null && !UserSelection.States.ContainsKey(list.State))
        {
            return Refusal.Invalid("The state", $"Use {UserListRequest.StateForms}.");
        }

        var sortsOrFilters = !selection.HasDefaultOrder || selection.State is not null;
        if (sortsOrFilters && !await search.CanSortAsync(filter, cancellationToken))
        {
            return Refusal.Conflict(
                "There are too many users to sort or filter",
                $"Choose a tenant or a domain with at most {DirectorySearch.SortedUsersMax} users.");
        }

        if (selection.HasDefaultOrder)
        {
            return selection;
        }

        if (!page.TryAfterNumber(out var offset))
        {
            return PageRequest.InvalidAfter;
        }

        return selection with { Offset = offset };
    }

    private async Task<Outcome<SearchFilter>> FilterAsync(
        Caller caller, SearchRequest request, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadTenant) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        if (request.Text is { Length: > TextLengthMax })
        {
            return Refusal.Invalid("The search text", $"Use at most {TextLengthMax} characters.");
        }

        var text = string.IsNullOrWhiteSpace(request.Text) ? null : request.Text.Trim();
        var filter = new SearchFilter(text, caller.Tenant, null, page.After, page.RowsToRead);
        if (request.Tenant is { } name)
        {
            if (await lookup.FindTenantAsync(caller, name, cancellationToken) is not { } tenant)
            {
                return Refusal.NotFound("tenant", name);
            }

            filter = filter with { Tenant = tenant.Id };
        }

        if (request.Domain is null)
        {
            return filter;
        }

        if (await lookup.FindDomainAsync(caller, request.Domain, cancellationToken) is not { } domain)
        {
            return Refusal.NotFound("domain", request.Domain);
        }

        return filter with { Domain = domain.Id };
    }
}
