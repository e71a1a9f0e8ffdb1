using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Accounts;

/// <param name="Id">The permanent id.</param>
internal sealed record FormerUser(long Id, string Address, string? Subject, string? ExternalId, DateTimeOffset Removed);

/// <summary>
/// Keeps the identities of removed users, so that a leaver's token cannot claim a namesake's mailbox. Triggers add a
/// row with a removal, and delete it when that is undone.
/// </summary>
internal sealed class FormerUserStore(ISqlEngine engine)
{
    public static readonly TimeSpan Lifetime = TimeSpan.FromDays(180);

    private const string Rows =
        "SELECT person, address, provider_subject, external_id, removed FROM former_user WHERE tenant = $1 ";

    private const string Expired = "SELECT tenant, person FROM former_user WHERE removed <= $1 LIMIT 500";

    public static ValueTask<FormerUser?> FindAsync(ISqlSession session, TenantId tenant, string externalId) =>
        session.FindAsync(Rows + "AND external_id = $2 ORDER BY removed DESC", Read, tenant.Value, externalId);

    public ValueTask<ImmutableArray<FormerUser>> ListAsync(
        TenantId tenant, long after, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            Rows + "AND person > $2 ORDER BY person LIMIT $3", Read, tenant.Value, after, limit),
        cancellationToken);

    /// <summary>Forgets all former users of a folded address.</summary>
    public Task<DirectoryChange> ForgetAsync(TenantId tenant, string address, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(tenant), default(ChangeNotice),
            session => session.ChangeRowAsync(
                "DELETE FROM former_user WHERE tenant = $1 AND address = $2", tenant.Value, address),
            cancellationToken);

    /// <returns>False if none had expired.</returns>
    public async Task<bool> SweepBatchAsync(DateTimeOffset now, CancellationToken cancellationToken)
    {
        var before = (now - Lifetime).ToUnixTimeMilliseconds();
        return await engine.ReadAsync(session => session.NumberAsync(Expired, before), cancellationToken)
                .ConfigureAwait(false) is not null
            && await engine.WriteAsync(
                session => session.RunAsync($"DELETE FROM former_user WHERE (tenant, person) IN ({Expired})", before),
                cancellationToken).ConfigureAwait(false) > 0;
    }

    private static FormerUser Read(ISqlRow row) =>
        new(row.Number(0), row.Text(1), row.TextOrNull(2), row.TextOrNull(3), row.Time(4));
}
