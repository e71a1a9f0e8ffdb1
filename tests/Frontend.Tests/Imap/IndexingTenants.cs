using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Frontend.Tests.Imap;

/// <summary>A tenant store that only reports that every mailbox has a full-text index.</summary>
internal sealed class IndexingTenants : ITenantStore
{
    public ValueTask<bool> HasSearchIndexAsync(MailboxId mailbox, CancellationToken cancellationToken) => new(true);

    public ValueTask<TenantState?> FindAsync(string name, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<DmarcAction> DmarcActionOfAsync(TenantId tenant, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task ForgetWordsAsync(TenantId tenant, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<ImmutableArray<TenantState>> ListAsync(
        string? after, int limit, CancellationToken cancellationToken) => throw new NotSupportedException();

    public Task<DirectoryChange> AddAsync(string name, TenantTerms terms, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<DirectoryChange> ChangeAsync(
        string name, Func<TenantTerms, TenantTerms> change, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public Task<DirectoryChange> RemoveAsync(string name, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<ImmutableArray<string>> ListDomainsAsync(
        TenantId tenant, int limit, CancellationToken cancellationToken) => throw new NotSupportedException();

    public ValueTask<ImmutableArray<UsageRow>> ListUsageAsync(
        UsageScope scope, string? after, int month, int limit, CancellationToken cancellationToken) =>
        throw new NotSupportedException();
}
