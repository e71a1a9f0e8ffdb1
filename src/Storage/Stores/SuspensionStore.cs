using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Stores;

/// <summary>Suspends and resumes users, and remembers whether a suspension is the host's.</summary>
internal sealed class SuspensionStore(ISqlEngine engine)
{
    private const string Find =
        "SELECT CAST(suspended AS integer), suspended_by_host FROM account WHERE id = $1 AND tenant = $2";

    private const string Set =
        "UPDATE account SET suspended = $2, suspended_by_host = $3, directory_suspended = 0, "
        + "credential_version = credential_version + 1 WHERE id = $1";

    /// <param name="audit">Receives the user's own state before and after, without that of the tenant.</param>
    /// <returns>Conflict if a tenant tries to lift a suspension of the host.</returns>
    public Task<DirectoryChange> SetAsync(
        AccountRecord user, bool isSuspended, bool byHost, AuditEntry audit, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(user), new ChangeNotice(user.DomainName),
            async session =>
            {
                if (await session.ListAsync(
                    Find, static row => (row.Number(0) != 0, row.Number(1) != 0), user.Id.Value, user.Tenant.Value)
                    .ConfigureAwait(false) is not [var (wasSuspended, wasByHost)])
                {
                    return DirectoryChange.NotFound;
                }

                if (wasSuspended && wasByHost && !byHost)
                {
                    return isSuspended ? DirectoryChange.Done : DirectoryChange.Conflict;
                }

                audit.Set("suspended", wasSuspended, isSuspended);
                return await session.ChangeRowAsync(Set, user.Id.Value, isSuspended, isSuspended && byHost ? 1L : 0L)
                    .ConfigureAwait(false);
            },
            cancellationToken);
}
