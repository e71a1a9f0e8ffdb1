using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Accounts;

/// <summary>Stores the languages of users and tenants. Delivery and logins read them with the account.</summary>
internal sealed class LanguageStore(ISqlEngine engine)
{
    public ValueTask<string?> FindAsync(TenantId tenant, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.FindAsync(
            "SELECT language FROM tenant WHERE id = $1 AND language IS NOT NULL", static row => row.Text(0),
            tenant.Value),
        cancellationToken);

    public Task<DirectoryChange> SetAsync(TenantId tenant, string? tag, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(tenant), ChangeNotice.Of(tenant, Topics.Directory | Topics.Limits),
            session => session.ChangeRowAsync("UPDATE tenant SET language = $2 WHERE id = $1", tenant.Value, tag),
            cancellationToken);

    public Task<DirectoryChange> SetAsync(AccountRecord user, string? tag, CancellationToken cancellationToken) =>
        SetAsync(user, "language", tag, cancellationToken);

    public Task SetOfBrowserAsync(AccountRecord user, string? tag, CancellationToken cancellationToken) =>
        SetAsync(user, "browser_language", tag, cancellationToken);

    private Task<DirectoryChange> SetAsync(
        AccountRecord user, string column, string? tag, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(user), ChangeNotice.Of(user, Topics.Private),
            session => session.ChangeRowAsync(
                $"UPDATE account SET {column} = $3 WHERE id = $1 AND tenant = $2", user.Id.Value, user.Tenant.Value,
                tag),
            cancellationToken);
}
