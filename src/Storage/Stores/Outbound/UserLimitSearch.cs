using MailCluster.Actors.Sending;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Outbound;

/// <summary>The values that a user has of one sending limit.</summary>
internal sealed record UserLimit(string Address, SendingLayer Layer);

/// <summary>Finds the users of a tenant for whom the host has set a sending limit.</summary>
internal sealed class UserLimitSearch(ISqlEngine engine)
{
    /// <summary>A request waits for the search, so it stops after this many users.</summary>
    private const long UsersMax = 50_000;

    private const string Find = """
        SELECT a.local_part || '@' || d.name, s.value,
            (SELECT own.value FROM account_sending own WHERE own.account = a.id AND own.name = $3)
        FROM account a JOIN account_sending s ON s.account = a.id JOIN domain d ON d.id = a.domain
        WHERE a.tenant = $1 AND s.name = $2 LIMIT $4
        """;

    public async ValueTask<IEnumerable<UserLimit>> FindAsync(
        TenantId tenant, SendingSetting limit, CancellationToken cancellationToken) => await engine.ReadAsync(
        session => session.ListAsync(
            Find, row => Read(row, limit), tenant.Value, limit.Name, limit.TenantsName, UsersMax),
        cancellationToken).ConfigureAwait(false);

    private static UserLimit Read(ISqlRow row, SendingSetting limit)
    {
        var values = new Dictionary<string, string> { [limit.Name] = row.Text(1) };
        if (row.TextOrNull(2) is { } own)
        {
            values[limit.TenantsName] = own;
        }

        return new(row.Text(0), new(SendingLevel.User, values));
    }
}
