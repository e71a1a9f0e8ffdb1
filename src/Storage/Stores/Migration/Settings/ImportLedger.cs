using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Stores.Migration.Settings;

/// <summary>
/// Stores the facts that <see cref="ImportGate"/> records for one tenant, in the transaction of the import. Owners and
/// items are hashed, so no address outlives its user here. All items of an owner are read together.
/// </summary>
internal sealed class ImportLedger(ISqlSession session, long tenant, DateTimeOffset now)
{
    /// <summary>An import can be continued for this long. After that, its tenant counts as being in use.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(30);

    private readonly Dictionary<long, HashSet<long>> _stored = [];
    private readonly HashSet<(long Owner, long Item)> _added = [];

    /// <summary>Is <see cref="SettingsOwner.Absent"/> until the import has added the tenant.</summary>
    public long Tenant { get; set; } = tenant;

    private long Oldest => (now - Lifetime).ToUnixTimeMilliseconds();

    public async ValueTask<bool> HasAsync(string owner, string item)
    {
        var (key, value) = (Hash(owner), Hash(item));
        if (!_stored.TryGetValue(key, out var items))
        {
            _stored[key] = items = Tenant == SettingsOwner.Absent ? [] :
            [
                .. await session.NumbersAsync(
                    "SELECT item FROM import_ledger WHERE tenant = $1 AND owner = $2 AND created >= $3", Tenant, key,
                    Oldest).ConfigureAwait(false),
            ];
        }

        return items.Contains(value) || _added.Contains((key, value));
    }

    public void Add(string owner, string item) => _added.Add((Hash(owner), Hash(item)));

    public ValueTask<int> DeleteExpiredAsync() =>
        session.RunAsync("DELETE FROM import_ledger WHERE tenant = $1 AND created < $2", Tenant, Oldest);

    public async ValueTask SaveAsync()
    {
        foreach (var batch in _added.Where(one => _stored.GetValueOrDefault(one.Owner)?.Contains(one.Item) != true)
            .Chunk(DirectoryInserts.BatchRows))
        {
            await session.InsertAsync(
                "import_ledger",
                [
                    new("tenant", Array.ConvertAll(batch, _ => Tenant)),
                    new("owner", Array.ConvertAll(batch, static one => one.Owner)),
                    new("item", Array.ConvertAll(batch, static one => one.Item)),
                    new("created", Array.ConvertAll(batch, _ => now.ToUnixTimeMilliseconds())),
                ],
                "ON CONFLICT DO NOTHING").ConfigureAwait(false);
        }
    }

    private static long Hash(string text) =>
        BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text)));
}
