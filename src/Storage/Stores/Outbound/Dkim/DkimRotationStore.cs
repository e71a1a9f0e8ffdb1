using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Storage.Stores.Outbound.Dkim;

/// <summary>A domain with scheduled rotation, and when a node next has to look at its keys.</summary>
internal sealed record DueRotation(long DomainId, string Domain, DateTimeOffset Due);

/// <summary>Stores when DKIM keys began to sign, and when each domain's rotation is due.</summary>
internal sealed class DkimRotationStore(ISqlEngine engine)
{
    private const string Next =
        "SELECT d.id, d.name, s.due FROM domain_setting s JOIN domain d ON d.id = s.domain "
        + "WHERE s.due IS NOT NULL AND s.name = $1 ORDER BY s.due LIMIT 1";

    /// <summary>Returns null if no domain has scheduled rotation.</summary>
    public ValueTask<DueRotation?> FindNextAsync(CancellationToken cancellationToken) => engine.ReadAsync(
        static session => session.FindAsync(
            Next, static row => new DueRotation(row.Number(0), row.Text(1), row.Time(2)),
            DomainSettingStore.DkimRotationDays),
        cancellationToken);

    /// <summary>
    /// Lists the domains that have keys, by name. Each comes with the creation time of its newest inactive key, or with
    /// the Unix epoch if all its keys are active.
    /// </summary>
    public ValueTask<ImmutableArray<(string Name, DateTimeOffset NewestInactive)>> ListDomainsAsync(
        string after, long limit, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            "SELECT domain, max(CASE WHEN is_active = 0 THEN made ELSE 0 END) FROM signing_key WHERE domain > $1 "
            + "GROUP BY domain ORDER BY domain LIMIT $2",
            static row => (row.Text(0), row.Time(1)), after, limit),
        cancellationToken);

    /// <summary>Moves the due time, unless it has changed since it was read.</summary>
    public async Task<bool> TryPostponeAsync(
        DueRotation rotation, DateTimeOffset until, CancellationToken cancellationToken) =>
        await engine.WriteAsync(
            session => session.RunAsync(
                "UPDATE domain_setting SET due = $4 WHERE domain = $1 AND name = $2 AND due = $3", rotation.DomainId,
                DomainSettingStore.DkimRotationDays, rotation.Due.ToUnixTimeMilliseconds(),
                until.ToUnixTimeMilliseconds()),
            cancellationToken).ConfigureAwait(false) == 1;

    /// <param name="domain">The name in A-labels.</param>
    /// <returns>False if the key does not exist or is already active.</returns>
    public async Task<bool> ActivateAsync(
        string domain, string selector, DateTimeOffset now, CancellationToken cancellationToken) =>
        await engine.ChangeAsync(
            DirectoryScope.OfDomain(domain),
            session => session.RunAsync(
                "UPDATE signing_key SET is_active = 1, activated = $3 "
                + "WHERE domain = $1 AND selector = $2 AND is_active = 0",
                domain, selector, now.ToUnixTimeMilliseconds()),
            changed => changed > 0 ? ChangeNotice.OfDomain(domain, Topics.Jobs) : default, cancellationToken)
            .ConfigureAwait(false) == 1;

    /// <summary>Returns when each active key of the domain was activated, by selector.</summary>
    /// <param name="domain">The name in A-labels.</param>
    public async ValueTask<Dictionary<string, DateTimeOffset>> ListActivationsAsync(
        string domain, CancellationToken cancellationToken) =>
        (await engine.ReadAsync(
            session => session.ListAsync(
                "SELECT selector, coalesce(activated, made) FROM signing_key WHERE domain = $1 AND is_active <> 0",
                static row => (row.Text(0), row.Time(1)), domain),
            cancellationToken).ConfigureAwait(false)).ToDictionary();
}
