using System.Collections.Immutable;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Secrets;

/// <summary>The data key, encrypted under the master key with this id.</summary>
internal sealed record WrappedDataKey(string MasterKeyId, byte[] Wrapped);

/// <param name="IsActive">True once secrets are encrypted.</param>
/// <param name="Copies">Newest first. Empty if the store has no data key.</param>
internal sealed record DataKeyState(bool IsActive, ImmutableArray<WrappedDataKey> Copies)
{
    public static DataKeyState None { get; } = new(false, []);

    /// <summary>The ids of the master keys that open the store, for a message.</summary>
    public string MasterKeyIds => string.Join(" or ", Copies.Select(static copy => copy.MasterKeyId));

    /// <summary>Returns null if this master key does not open the store.</summary>
    public DataKey? Unwrap(MasterKey? master)
    {
        try
        {
            return Copies.FirstOrDefault(copy => copy.MasterKeyId == master?.Id) is { } own
                ? DataKey.Unwrap(own.Wrapped, master!) : null;
        }
        catch (CryptographicException)
        {
            return null;
        }
    }
}

/// <summary>Stores the wrapped data key. Changes take the directory lock, so they run one at a time.</summary>
internal sealed class DataKeyStore(ISqlEngine engine, TimeProvider time)
{
    /// <summary>The SQLite migration that creates these tables.</summary>
    public const int FirstSqliteVersion = 23;

    private const string LiveNodes = "SELECT name FROM node WHERE state <> 3 AND lease_until > clock_timestamp()";

    private const string RegisterHolder =
        "INSERT INTO master_key_holder (incarnation) SELECT incarnation FROM node WHERE lower(name) = lower($1) "
        + "ON CONFLICT DO NOTHING";

    private const string NodesWithoutKey =
        LiveNodes + " AND incarnation NOT IN (SELECT incarnation FROM master_key_holder) ORDER BY name";

    private const string AddCopy =
        "INSERT INTO wrapped_data_key (master_key, wrapped, made) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING";

    public ValueTask<DataKeyState> ReadAsync(CancellationToken cancellationToken) =>
        engine.ReadAsync(ReadAsync, cancellationToken);

    /// <summary>Waits for an activation that is being committed, and then reads.</summary>
    public Task<DataKeyState> ReadLockedAsync(CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Host, ReadAsync, static _ => default, cancellationToken);

    /// <summary>Generates the data key, unless another node has just done so. It is not active yet.</summary>
    public Task<DataKeyState> CreateAsync(MasterKey master, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Host,
            async session =>
            {
                if (await session.RunAsync("INSERT INTO data_key (id, is_active) VALUES (1, 0) ON CONFLICT DO NOTHING")
                    .ConfigureAwait(false) == 1)
                {
                    _ = await AddCopyAsync(session, DataKey.Generate(), master, time.GetUtcNow()).ConfigureAwait(false);
                }

                return await ReadAsync(session).ConfigureAwait(false);
            },
            static _ => default, cancellationToken);

    /// <summary>Turns encryption on, unless a running node lacks the key and could not read the result.</summary>
    /// <param name="clusterNode">The name of this node, which has the key. Null outside a cluster.</param>
    /// <returns>The names of the nodes that lack the key. If there are none, encryption is on.</returns>
    public async Task<ImmutableArray<string>> ActivateAsync(string? clusterNode, CancellationToken cancellationToken) =>
        (await engine.ChangeAsync(
            DirectoryScope.All,
            async session =>
            {
                ImmutableArray<string> waiting = [];
                if ((await ReadAsync(session).ConfigureAwait(false)).IsActive)
                {
                    return (Waiting: waiting, IsChanged: false);
                }

                if (clusterNode is not null)
                {
                    _ = await session.RunAsync(RegisterHolder, clusterNode).ConfigureAwait(false);
                    waiting = await session.ListAsync(NodesWithoutKey, static row => row.Text(0)).ConfigureAwait(false);
                    if (!waiting.IsEmpty)
                    {
                        return (Waiting: waiting, IsChanged: false);
                    }

                    _ = await session.RunAsync("DELETE FROM master_key_holder").ConfigureAwait(false);
                }

                _ = await session.RunAsync("UPDATE data_key SET is_active = 1").ConfigureAwait(false);
                return (Waiting: waiting, IsChanged: true);
            },
            static result => result.IsChanged ? ChangeNotice.OfAll(Topics.Jobs) : default, cancellationToken)
            .ConfigureAwait(false)).Waiting;

    /// <summary>Lets a master key open the store.</summary>
    public static ValueTask<int> AddCopyAsync(ISqlSession session, DataKey key, MasterKey master, DateTimeOffset now) =>
        session.RunAsync(AddCopy, master.Id, key.Wrap(master), now.ToUnixTimeMilliseconds());

    /// <summary>Makes this the only master key that opens the store. It changes nothing if the key does not.</summary>
    /// <returns>The number of keys that were retired.</returns>
    public static ValueTask<int> RetireOthersAsync(ISqlSession session, MasterKey master) => session.RunAsync(
        "DELETE FROM wrapped_data_key WHERE master_key <> $1 "
        + "AND EXISTS (SELECT 1 FROM wrapped_data_key WHERE master_key = $1)",
        master.Id);

    /// <summary>Lists the running nodes. Only PostgreSQL has this table.</summary>
    public static ValueTask<ImmutableArray<string>> ListLiveNodesAsync(ISqlSession session) =>
        session.ListAsync(LiveNodes + " ORDER BY name", static row => row.Text(0));

    public static async ValueTask DeleteAsync(ISqlSession session)
    {
        _ = await session.RunAsync("DELETE FROM wrapped_data_key").ConfigureAwait(false);
        _ = await session.RunAsync("DELETE FROM data_key").ConfigureAwait(false);
    }

    public static async ValueTask<DataKeyState> ReadAsync(ISqlSession session)
    {
        var rows = await session.ListAsync(
            "SELECT is_active, master_key, wrapped FROM data_key, wrapped_data_key ORDER BY made DESC, master_key",
            static row => (IsActive: row.Number(0) != 0, Copy: new WrappedDataKey(row.Text(1), row.Octets(2))))
            .ConfigureAwait(false);
        return new(rows.Any(static row => row.IsActive), [.. rows.Select(static row => row.Copy)]);
    }
}
