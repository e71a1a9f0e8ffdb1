using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Stores.Outbound;

internal sealed class StsPolicyStore(ISqlEngine engine) : IStsPolicyStore
{
    private const string Find = "SELECT domain, id, policy, fetched FROM sts_policy WHERE domain = $1";

    private const string Save =
        "INSERT INTO sts_policy (domain, id, policy, fetched) VALUES ($1, $2, $3, $4) ON CONFLICT (domain) "
        + "DO UPDATE SET id = excluded.id, policy = excluded.policy, fetched = excluded.fetched";

    private const string Trim =
        "DELETE FROM sts_policy WHERE fetched <= "
        + "(SELECT fetched FROM sts_policy ORDER BY fetched DESC LIMIT 1 OFFSET $1)";

    public ValueTask<StoredStsPolicy?> FindAsync(string domain, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session => await session.ListAsync(Find, Read, domain).ConfigureAwait(false)
                is [var found] ? found : null,
            cancellationToken);

    public Task SaveAsync(StoredStsPolicy policy, int policiesMax, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            async session =>
            {
                _ = await session.RunAsync(
                    Save, policy.Domain, policy.Id, policy.Text, policy.Fetched.ToUnixTimeMilliseconds())
                    .ConfigureAwait(false);
                return await session.RunAsync(Trim, (long)policiesMax).ConfigureAwait(false);
            },
            cancellationToken);

    private static StoredStsPolicy Read(ISqlRow row) =>
        new(row.Text(0), row.Text(1), row.Text(2), DateTimeOffset.FromUnixTimeMilliseconds(row.Number(3)));
}
