using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Stores.Access.SingleSignOn;

/// <summary>A user or an administrator who can be linked to a person at a login provider.</summary>
/// <param name="Domain">The domain of a user, or null for an administrator.</param>
internal sealed record LinkedLogin(long Id, string Name, string? Domain)
{
    public string Table => Domain is null ? "administrator" : "account";

    public ChangeNotice Notice => Domain is null ? default : ChangeNotice.Of(new(Id), Name, Topics.Private);

    public static LinkedLogin Of(AccountRecord user) => new(user.Id.Value, user.Address, user.DomainName);

    public static LinkedLogin Of(AdministratorRow administrator) => new(administrator.Id, administrator.Name, null);
}

/// <summary>Stores the links between logins and the subjects of their provider.</summary>
internal sealed class SubjectStore(ISqlEngine engine)
{
    /// <summary>
    /// Finds a leaver other than account $2 who has the subject $3, or its value $4 as the external id. A former user
    /// whom the provider or the directory has added again is the same person.
    /// </summary>
    private const string FindLeaver =
        "SELECT f.person FROM (SELECT * FROM former_user WHERE tenant = $1 AND provider_subject = $3 "
        + "UNION ALL SELECT * FROM former_user WHERE tenant = $1 AND external_id = $4) f "
        + "WHERE NOT EXISTS (SELECT 1 FROM account x WHERE x.id = $2 AND (x.external_id IN (f.external_id, $4) "
        + "OR x.directory_key = f.directory_key OR coalesce(x.permanent_id, x.id) = f.person)) "
        + "UNION ALL SELECT id FROM account WHERE tenant = $1 AND external_id = $4 AND suspended "
        + "AND NOT EXISTS (SELECT 1 FROM account x WHERE x.id = $2 AND x.external_id = $4)";

    /// <summary>Shorter numbers may be a subject of one person and a staff number of another.</summary>
    private const int UniqueDigitsMin = 12;

    /// <summary>Returns the id in the redirect URI: the tenant's permanent id, or 0 for the host.</summary>
    public async ValueTask<long> FindCallbackIdAsync(TenantId? tenant, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.NumberAsync("SELECT permanent_id FROM tenant WHERE id = $1", tenant?.Value ?? 0),
            cancellationToken).ConfigureAwait(false) ?? tenant?.Value ?? 0;

    /// <summary>Returns the tenant's user and administrator who are linked to the subject.</summary>
    public ValueTask<ImmutableArray<LinkedLogin>> FindAsync(
        TenantId? tenant, string subject, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => FindAsync(session, tenant, subject), cancellationToken);

    /// <summary>Returns the only tenant with a user who is linked to one of the subjects, or null.</summary>
    public async ValueTask<TenantId?> FindTenantAsync(string[] subjects, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.NumbersAsync(
                "SELECT DISTINCT tenant FROM account WHERE provider_subject = ANY ($1) "
                + "AND provider_subject IS NOT NULL AND removed IS NULL LIMIT 2", (object)subjects),
            cancellationToken).ConfigureAwait(false) is [var only] ? new TenantId(only) : null;

    /// <summary>Lists the names of the host's administrators.</summary>
    public ValueTask<ImmutableArray<string>> ListHostNamesAsync(CancellationToken cancellationToken) =>
        engine.ReadAsync(
            static session => session.ListAsync(
                "SELECT name FROM administrator WHERE tenant = 0", static row => row.Text(0)),
            cancellationToken);

    /// <returns>
    /// Conflict if the person has another subject, or the subject another login of the same kind. AlreadyExists if the
    /// subject is that of a leaver.
    /// </returns>
    public Task<DirectoryChange> LinkAsync(
        LoginProvider provider, LinkedLogin login, string subject, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(provider.Tenant), login.Notice,
            async session =>
            {
                var linked = await FindAsync(session, provider.Tenant, subject).ConfigureAwait(false);
                if (linked.FirstOrDefault(one => one.Table == login.Table) is { } known)
                {
                    return known.Id == login.Id ? DirectoryChange.Done : DirectoryChange.Conflict;
                }

                if (await FindObstacleAsync(session, provider, login, subject).ConfigureAwait(false) is { } obstacle)
                {
                    return obstacle;
                }

                // A subject of another provider can come with an import or a restore.
                return await session.RunAsync(
                    $"UPDATE {login.Table} SET provider_subject = $3 WHERE id = $1 AND tenant = $2 "
                    + "AND (provider_subject IS NULL OR substr(provider_subject, 1, length($4)) <> $4) "
                    + "AND EXISTS (SELECT 1 FROM login_provider p WHERE p.tenant = $2 AND p.issuer = $5)",
                    login.Id, provider.Tenant?.Value ?? 0, subject, provider.SubjectPrefix, provider.Issuer)
                    .ConfigureAwait(false) > 0 ? DirectoryChange.Done : DirectoryChange.Conflict;
            },
            cancellationToken);

    /// <summary>A suspended user also loses the external id, so that SCIM can hand the mailbox over.</summary>
    public Task<DirectoryChange> UnlinkAsync(LinkedLogin login, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfLogin(login.Domain is null ? -login.Id : login.Id), login.Notice,
            session => session.ChangeRowAsync(
                login.Domain is null ? "UPDATE administrator SET provider_subject = NULL WHERE id = $1"
                    : "UPDATE account SET provider_subject = NULL, name_released = 0, "
                        + "external_id = CASE WHEN NOT suspended THEN external_id END WHERE id = $1",
                login.Id),
            cancellationToken);

    /// <summary>A user and an administrator who are one person have one subject.</summary>
    private static async ValueTask<DirectoryChange?> FindObstacleAsync(
        ISqlSession session, LoginProvider provider, LinkedLogin login, string subject)
    {
        var (tenant, isUser) = (provider.Tenant?.Value ?? 0, login.Domain is not null);
        var others = await session.ListAsync(
            $"SELECT u.id, {(isUser ? "a" : "u")}.provider_subject FROM administrator a {IdentitySql.JoinUser}"
            + $"WHERE a.tenant = $1 AND {(isUser ? "u" : "a")}.id = $2",
            static row => (User: row.NumberOrNull(0), Subject: row.TextOrNull(1)), tenant, login.Id)
            .ConfigureAwait(false);
        if (others.Any(one => one.Subject != subject
            && one.Subject?.StartsWith(provider.SubjectPrefix, StringComparison.Ordinal) == true))
        {
            return DirectoryChange.Conflict;
        }

        var value = subject[provider.SubjectPrefix.Length..];
        return await session.NumberAsync(
            FindLeaver, tenant, isUser ? login.Id : others.FirstOrDefault().User ?? 0, subject,
            value.Length < UniqueDigitsMin && value.All(char.IsAsciiDigit) ? "" : value).ConfigureAwait(false) is null
            ? null : DirectoryChange.AlreadyExists;
    }

    private static ValueTask<ImmutableArray<LinkedLogin>> FindAsync(
        ISqlSession session, TenantId? tenant, string subject) => session.ListAsync(
        "SELECT a.id, a.local_part || '@' || d.name, d.name FROM account a JOIN domain d ON d.id = a.domain "
        + "WHERE a.provider_subject = $2 AND a.tenant + 0 = $1 "
        + "UNION ALL SELECT id, name, NULL FROM administrator WHERE tenant = $1 AND provider_subject = $2",
        static row => new LinkedLogin(row.Number(0), row.Text(1), row.TextOrNull(2)), tenant?.Value ?? 0, subject);
}
