using System.Collections.Immutable;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Domains;

/// <param name="State">
/// right, missing, different or unknown; gateway or remote if that routing explains an MX elsewhere. Null if the domain
/// has not been checked.
/// </param>
internal sealed record MxState(DomainId Domain, string Name, string? State = null, DateTimeOffset Checked = default)
{
    public TenantId Tenant { get; init; }

    public bool IsTenantSuspended { get; init; }
}

/// <summary>Remembers whether each domain's MX records lead to this host, so that lists need not ask DNS.</summary>
internal sealed class MxStateStore(ISqlEngine engine)
{
    private const string Select =
        "SELECT d.id, d.name, m.state, coalesce(m.checked, 0), d.tenant, "
        + "(SELECT CAST(t.is_suspended AS bigint) FROM tenant t WHERE t.id = d.tenant) FROM domain d "
        + "LEFT JOIN domain_mx m ON m.domain = d.id AND m.name = d.name ";

    private const string Set =
        "INSERT INTO domain_mx (domain, name, state, checked) SELECT id, $2, $3, $4 FROM domain WHERE id = $1 "
        + "ON CONFLICT (domain) DO UPDATE SET name = excluded.name, state = excluded.state, "
        + "checked = excluded.checked, "
        + "location = CASE WHEN domain_mx.name = excluded.name THEN domain_mx.location ELSE 0 END";

    public ValueTask<ImmutableArray<MxState>> FindAsync(
        IEnumerable<string> names, CancellationToken cancellationToken) =>
        ReadAsync("WHERE d.folded = ANY ($1)", [names.Select(Folded.Domain).ToArray()], cancellationToken);

    /// <summary>Lists domains by descending id, which is newest first.</summary>
    /// <param name="tenant">Null for all tenants.</param>
    public ValueTask<ImmutableArray<MxState>> ListAsync(
        TenantId? tenant, bool onlyWrong, long before, long limit, CancellationToken cancellationToken) => ReadAsync(
        "WHERE " + (tenant is null ? "" : "d.tenant = $3 AND ")
        + (onlyWrong ? "m.state IN ('missing', 'different') AND m.domain < $1 ORDER BY m.domain"
            : "d.id < $1 ORDER BY d.id")
        + " DESC LIMIT $2",
        tenant is { } only ? [before, limit, only.Value] : [before, limit], cancellationToken);

    public Task SetAsync(IEnumerable<MxState> states, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session =>
            {
                // One order for all writers prevents deadlocks.
                foreach (var (domain, name, state, time) in states.OrderBy(static one => one.Domain.Value))
                {
                    await session.RunAsync(Set, domain.Value, name, state, time.ToUnixTimeMilliseconds())
                        .ConfigureAwait(false);
                }

                return true;
            },
            cancellationToken);

    private ValueTask<ImmutableArray<MxState>> ReadAsync(
        string condition, object[] values, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            Select + condition,
            static row => new MxState(new(row.Number(0)), row.Text(1), row.TextOrNull(2), row.Time(3))
            {
                Tenant = new(row.Number(4)),
                IsTenantSuspended = row.Number(5) != 0,
            },
            values),
        cancellationToken);
}
