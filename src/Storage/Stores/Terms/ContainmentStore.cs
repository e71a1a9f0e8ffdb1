using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sending;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>Contains and releases stolen accounts, and finds their queued mail.</summary>
internal sealed class ContainmentStore(ISqlEngine engine, TimeProvider time)
{
    private const string Contain =
        "UPDATE account SET contained = CASE WHEN contained > $3 THEN contained ELSE $3 END, salt = $4, "
        + "iterations = $5, stored_key = $6, server_key = $7, foreign_hash = NULL, app_passwords = NULL, "
        + "must_change_password = 0, credential_version = credential_version + 1 WHERE id = $1 AND tenant = $2";

    private static readonly string Queued = SpoolSql.Rows
        + "WHERE NOT local AND id > $1 AND (origin LIKE $2 OR route LIKE $2 OR origin LIKE $6 OR route LIKE $6 "
        + "OR (origin IS NULL AND forwarded_by IS NULL AND authenticated_user = $3 AND tenant = $4)) "
        + "ORDER BY id LIMIT $5";

    /// <param name="keys">
    /// Those of a password that nobody knows. An account without a password could get the stolen one from a restore.
    /// </param>
    public Task<DirectoryChange> ContainAsync(
        AccountRecord user, ScramKeys keys, bool byHost, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(user), ChangeNotice.Of(user),
            async session =>
            {
                _ = await session.RunAsync(
                    "UPDATE account SET void_before = $3 WHERE id = $1 AND tenant = $2", user.Id.Value,
                    user.Tenant.Value, time.GetUtcNow().ToUnixTimeMilliseconds()).ConfigureAwait(false);
                _ = await session.RunAsync("DELETE FROM web_session WHERE login = $1", user.Id.Value)
                    .ConfigureAwait(false);
                await RecoveryStore.ForgetPersonAsync(session, user).ConfigureAwait(false);
                var values = await CredentialWriter.ValuesAsync(session, keys).ConfigureAwait(false);
                return await session.ChangeRowAsync(
                    Contain, [user.Id.Value, user.Tenant.Value, RankOf(byHost), .. values])
                    .ConfigureAwait(false);
            },
            cancellationToken);

    /// <summary>Voids the tokens again, because the thief may have renewed one at the provider meanwhile.</summary>
    /// <returns>NotFound also if a tenant tries to release an account that the host has contained.</returns>
    public async Task<DirectoryChange> ReleaseAsync(
        AccountRecord user, bool byHost, CancellationToken cancellationToken)
    {
        // Tokens are dated in whole seconds, so a release in the second of the containment would admit a stolen one.
        if (user.IsContained && user.VoidBefore?.ToUnixTimeSeconds() >= time.GetUtcNow().ToUnixTimeSeconds())
        {
            await Task.Delay(TimeSpan.FromSeconds(1), TimeProvider.System, cancellationToken).ConfigureAwait(false);
        }

        return await engine.ChangeAsync(
            DirectoryScope.Of(user), ChangeNotice.Of(user),
            session => session.ChangeRowAsync(
                "UPDATE account SET contained = 0, void_before = CASE WHEN contained = 0 THEN void_before ELSE $4 END "
                + "WHERE id = $1 AND tenant = $2 AND contained <= $3",
                user.Id.Value, user.Tenant.Value, RankOf(byHost),
                time.GetUtcNow().ToUnixTimeMilliseconds()),
            cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Lists outbound mail that the user has sent, forwarded or set up, in the order of the ids.</summary>
    public async Task<ImmutableArray<SpoolRow>> ListQueuedAsync(
        AccountRecord user, SpoolId after, int limit, CancellationToken cancellationToken)
    {
        List<SpoolRow> found = [];
        while (true)
        {
            var rows = await engine.ReadAsync(
                session => session.ListAsync(
                    Queued, SpoolColumns.Read, after.Value, OriginText.PatternOf(user.Tenant, user.Id), user.Address,
                    user.Tenant.Value, limit, OriginText.PatternOf(user.Id)),
                cancellationToken).ConfigureAwait(false);
            found.AddRange(rows.Where(row => BelongsTo(row, user)));
            if (rows.Length < limit || found.Count >= limit)
            {
                return [.. found.Take(limit)];
            }

            after = rows[^1].Id;
        }
    }

    private static long RankOf(bool isHost) => (long)(isHost ? ContainedBy.Host : ContainedBy.Tenant);

    /// <summary>
    /// Leaves out DSNs for other people, the copies that another tenant forwards (invariant I9), and those that the
    /// script of the tenant or the host makes (invariant I14).
    /// </summary>
    private static bool BelongsTo(SpoolRow row, AccountRecord user)
    {
        if (row.Remote is not { IsQuarantined: false } remote)
        {
            return false;
        }

        // The query has found a row without a clearance by the user's login.
        if (remote.Clearance is not { Route: var route })
        {
            return true;
        }

        var hasSetUpRoute = route.Tenant == user.Tenant && route.Persons.Contains(user.Id);
        if (route.User == user.Id || hasSetUpRoute)
        {
            return true;
        }

        if (row.Envelope.Origin is not { Kind: not OriginKind.Report } origin || origin.Tenant != user.Tenant)
        {
            return false;
        }

        var isAuthor = origin.User == user.Id || origin.Persons.Contains(user.Id);
        var isForwardOfTenant = route.Kind == RouteKind.Forward && route.Tenant == user.Tenant;
        return isAuthor && (!route.IsForward || isForwardOfTenant);
    }
}
