using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>An ASCII name that a domain had under its present tenant, and when.</summary>
internal sealed record NamePeriod(DomainId Domain, string Name, DateTimeOffset Since, DateTimeOffset Ended);

/// <summary>Remembers the old names of renamed domains, which the trace and LDAP directories still have.</summary>
internal static class FormerNames
{
    public static readonly AddressUse Use = new(FindAsync, FollowAsync);

    private const long PerDomainMax = 20;

    /// <summary>Lists the names, newest first.</summary>
    public static ValueTask<ImmutableArray<NamePeriod>> ListAsync(ISqlSession session, TenantId tenant) =>
        session.ListAsync(
            "SELECT d.id, f.name, f.since, f.ended FROM domain d CROSS JOIN former_name f WHERE d.tenant = $1 "
            + "AND f.domain = d.id AND f.owner = $1 ORDER BY f.ended DESC",
            ReadPeriod, tenant.Value);

    /// <summary>Lists the names of one domain, newest first.</summary>
    public static ValueTask<ImmutableArray<NamePeriod>> ListAsync(
        ISqlSession session, DomainId domain, TenantId tenant) => session.ListAsync(
        "SELECT domain, name, since, ended FROM former_name WHERE domain = $1 AND owner = $2 ORDER BY ended DESC",
        ReadPeriod, domain.Value, tenant.Value);

    /// <summary>Ends the period of the domain's old name, and starts that of its new one.</summary>
    public static async ValueTask AddAsync(ISqlSession session, DomainRecord old, DateTimeOffset now)
    {
        var (id, time) = (old.Id.Value, now.ToUnixTimeMilliseconds());
        _ = await session.RunAsync(
            "INSERT INTO former_name (domain, name, since, ended, owner) SELECT id, $2, owned_since, $3, tenant "
            + "FROM domain WHERE id = $1 ON CONFLICT DO NOTHING", id, DomainName.ToAscii(old.Name), time)
            .ConfigureAwait(false);
        _ = await session.RunAsync(
            "DELETE FROM former_name WHERE domain = $1 AND ended <= "
            + "(SELECT ended FROM former_name WHERE domain = $1 ORDER BY ended DESC LIMIT 1 OFFSET $2)",
            id, PerDomainMax).ConfigureAwait(false);
        _ = await session.RunAsync("UPDATE domain SET owned_since = $2 WHERE id = $1", id, time).ConfigureAwait(false);
    }

    private static NamePeriod ReadPeriod(ISqlRow row) => new(new(row.Number(0)), row.Text(1), row.Time(2), row.Time(3));

    private static ValueTask FindAsync(AddressScan scan, ReferenceReport report)
    {
        report.Add(
            new("trace", "Message trace", "Only the host can see the events from before the move."),
            scan.Change.IsMove ? [scan.Change.Domain.Name] : []);
        return default;
    }

    private static async ValueTask FollowAsync(AddressScan scan)
    {
        if (scan.Change.IsMove)
        {
            _ = await scan.Session.RunAsync("DELETE FROM former_name WHERE domain = $1", scan.Domain)
                .ConfigureAwait(false);
        }
    }
}
