namespace MailCluster.Storage.Stores;

/// <summary>A single number that one start leaves for the next.</summary>
internal sealed record StoreValue(string Name)
{
    public ValueTask<long?> ReadAsync(ISqlSession session) =>
        session.NumberAsync("SELECT value FROM store_value WHERE name = $1", Name);

    public async ValueTask WriteAsync(ISqlSession session, long value) => await session.RunAsync(
        "INSERT INTO store_value (name, value) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET value = excluded.value",
        Name, value).ConfigureAwait(false);
}
