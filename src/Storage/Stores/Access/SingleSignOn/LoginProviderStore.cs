using System.Collections.Immutable;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Stores.Access.SingleSignOn;

/// <summary>Stores the login providers. Their client secrets are encrypted with the data key.</summary>
internal sealed class LoginProviderStore(ISqlEngine engine, SecretProtector secrets)
{
    private static readonly SqlQuery<(LoginProvider, byte[]?)> Find = SqlQuery.Select<(LoginProvider, byte[]?)>(
        """
        FROM login_provider p LEFT JOIN tenant t ON t.id = p.tenant
        WHERE p.tenant = $1 AND (p.tenant = 0 OR t.id IS NOT NULL)
        """,
        static fields =>
        {
            var provider = DeclareProvider(fields);
            var secret = fields.OctetsOrNull("p.client_secret");
            return row => (provider(row), secret(row));
        });

    private const string Insert =
        "INSERT INTO login_provider (tenant, issuer, client_id, audience, mail_client_id, mail_scope, address_claim, "
        + "subject_claim, is_required, client_secret, other_issuers, other_audiences, allowed_clients, "
        + "access_subject_claim, always_introspects, trusts_unverified) "
        + "VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16)";

    private const string Delete = "DELETE FROM login_provider WHERE tenant = $1";

    /// <param name="tenant">Null for the host.</param>
    public async ValueTask<LoginProvider?> FindAsync(TenantId? tenant, CancellationToken cancellationToken) =>
        await engine.ReadAsync(session => ReadAsync(session, tenant), cancellationToken).ConfigureAwait(false)
            is not [var (provider, secret)] ? null
        : provider with
        {
            ClientSecret = secret is null ? null : secrets.UnprotectText(SecretColumns.ProviderSecret, secret),
        };

    /// <summary>Returns the tenant of a host that has only one, or null.</summary>
    public async ValueTask<TenantId?> FindOnlyTenantAsync(CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            static session => session.NumbersAsync("SELECT id FROM tenant LIMIT 2"), cancellationToken)
            .ConfigureAwait(false) is [var only] ? new TenantId(only) : null;

    /// <summary>A change of the issuer or of the subject claim unlinks everybody.</summary>
    public Task<DirectoryChange> SetAsync(LoginProvider provider, CancellationToken cancellationToken)
    {
        var secret = provider.ClientSecret is { } text ? secrets.ProtectText(SecretColumns.ProviderSecret, text) : null;
        var tenant = provider.Tenant?.Value ?? 0;
        return engine.ChangeAsync(
            DirectoryScope.Of(provider.Tenant), NoticeOf(provider.Tenant),
            async session =>
            {
                if (tenant != 0 && await session.FindTenantAsync(new(tenant)).ConfigureAwait(false) is null)
                {
                    return DirectoryChange.NotFound;
                }

                if (await ReadAsync(session, provider.Tenant).ConfigureAwait(false) is [var (before, _)]
                    && before.SubjectPrefix != provider.SubjectPrefix)
                {
                    await UnlinkAllAsync(session, tenant).ConfigureAwait(false);
                }

                _ = await session.RunAsync(Delete, tenant).ConfigureAwait(false);
                return await session.ChangeRowAsync(
                    Insert, tenant, provider.Issuer, provider.ClientId, provider.Audience, provider.MailClientId,
                    provider.MailScope, provider.AddressClaim, provider.SubjectClaim, provider.IsRequired ? 1L : 0L,
                    secret, provider.OtherIssuers.Text, provider.OtherAudiences.Text, provider.AllowedClients.Text,
                    provider.AccessSubjectClaim, provider.AlwaysIntrospects ? 1L : 0L,
                    provider.TrustsUnverified ? 1L : 0L).ConfigureAwait(false);
            },
            cancellationToken);
    }

    /// <summary>Unlinks everybody too, which ends the sessions that the provider has begun.</summary>
    public Task<DirectoryChange> RemoveAsync(TenantId? tenant, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(tenant), NoticeOf(tenant),
            async session =>
            {
                await UnlinkAllAsync(session, tenant?.Value ?? 0).ConfigureAwait(false);
                return await session.ChangeRowAsync(Delete, tenant?.Value ?? 0).ConfigureAwait(false);
            },
            cancellationToken);

    /// <summary>Removed users have the negated tenant.</summary>
    private static async ValueTask UnlinkAllAsync(ISqlSession session, long tenant)
    {
        foreach (var table in (string[])["account", "administrator"])
        {
            _ = await session.RunAsync(
                $"UPDATE {table} SET provider_subject = NULL "
                + "WHERE tenant IN ($1, 0 - $1) AND provider_subject IS NOT NULL", tenant).ConfigureAwait(false);
        }
    }

    private static ValueTask<ImmutableArray<(LoginProvider Provider, byte[]? Secret)>> ReadAsync(
        ISqlSession session, TenantId? tenant) => session.ListAsync(Find, tenant?.Value ?? 0);

    private static Func<ISqlRow, LoginProvider> DeclareProvider(SqlFields fields)
    {
        var tenant = fields.Number("p.tenant");
        var issuer = fields.Text("p.issuer");
        var clientId = fields.Text("p.client_id");
        var audience = fields.TextOrNull("p.audience");
        var mailClientId = fields.TextOrNull("p.mail_client_id");
        var mailScope = fields.TextOrNull("p.mail_scope");
        var addressClaim = fields.TextOrNull("p.address_claim");
        var subjectClaim = fields.Text("p.subject_claim");
        var isRequired = fields.Flag("p.is_required");
        var tenantName = fields.TextOrNull("t.name");
        var otherIssuers = fields.TextOrNull("p.other_issuers");
        var otherAudiences = fields.TextOrNull("p.other_audiences");
        var allowedClients = fields.TextOrNull("p.allowed_clients");
        var accessSubjectClaim = fields.TextOrNull("p.access_subject_claim");
        var alwaysIntrospects = fields.Flag("p.always_introspects");
        var trustsUnverified = fields.Flag("p.trusts_unverified");
        return row => new(tenant(row) == 0 ? null : new TenantId(tenant(row)), issuer(row), clientId(row))
        {
            Audience = audience(row),
            MailClientId = mailClientId(row),
            MailScope = mailScope(row),
            AddressClaim = addressClaim(row),
            SubjectClaim = subjectClaim(row),
            IsRequired = isRequired(row),
            TenantName = tenantName(row),
            OtherIssuers = new(otherIssuers(row)),
            OtherAudiences = new(otherAudiences(row)),
            AllowedClients = new(allowedClients(row)),
            AccessSubjectClaim = accessSubjectClaim(row),
            AlwaysIntrospects = alwaysIntrospects(row),
            TrustsUnverified = trustsUnverified(row),
        };
    }

    /// <summary>The host's provider concerns only administrators.</summary>
    private static ChangeNotice NoticeOf(TenantId? tenant) =>
        tenant is null ? ChangeNotice.OfHost(Topics.Jobs) : ChangeNotice.Of(tenant);
}
