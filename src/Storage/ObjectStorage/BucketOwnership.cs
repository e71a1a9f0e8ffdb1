using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Actors.Storage;
using MailCluster.Objects;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>The object that says which database may write to a bucket and delete from it.</summary>
/// <param name="Store">The first history id, which a store and all its copies share.</param>
/// <param name="History">The current history id. Accepting a restore changes it.</param>
/// <param name="Database">Tells the database from a copy beside it.</param>
/// <param name="Generation">Rises with each renewal, so an older copy of the database is behind it.</param>
internal sealed record OwnerMarker(
    string Store, string History, string Database, long Generation, DateTimeOffset Renewed);

[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(OwnerMarker))]
internal sealed partial class OwnerMarkerJson : JsonSerializerContext;

/// <summary>
/// Keeps a trial restore and another cluster from changing a bucket. Only the database that the marker names may write
/// and delete objects; any may read them.
/// </summary>
/// <param name="sqliteDirectory">The full path of the data directory, or null for PostgreSQL.</param>
internal sealed class BucketOwnership(
    ISqlEngine engine, IObjectStore objects, string? sqliteDirectory, TimeProvider time)
{
    public const string MarkerName = ObjectStores.MarkerName;

    /// <summary>A running node renews the marker this often.</summary>
    public static readonly TimeSpan RenewalInterval = TimeSpan.FromMinutes(1);

    private const int MarkerOctetsMax = 16 * 1024;

    private const string Claim = "run \"mailcluster store claim\".";

    private const string OfPostgres =
        "SELECT 'PostgreSQL database ' || datname || ' (oid ' || oid || ')' FROM pg_database "
        + "WHERE datname = current_database()";

    private static readonly OwnerMarker Unreadable = new("", "", "", 0, default);

    private volatile bool _isCopy;
    private volatile bool _hasSeenMarker;

    /// <summary>
    /// True if another database owns the bucket. Until a marker has been read, it is true if a restore was accepted
    /// since this database last wrote one. So an outage neither stops a live cluster's mail nor starts that of a copy.
    /// </summary>
    public bool IsCopy => _isCopy;

    /// <summary>The id of the store. It is known after the first check.</summary>
    public string Store { get; private set; } = "";

    /// <summary>Returns why a database does not own the bucket, or null if it does. It writes nothing.</summary>
    /// <param name="read">Runs a query on the database.</param>
    /// <exception cref="ObjectStoreException">The object store is unavailable.</exception>
    public static async Task<string?> InspectAsync(
        IObjectStore objects, Func<Func<ISqlSession, ValueTask<Identity>>, ValueTask<Identity>> read,
        string? sqliteDirectory, CancellationToken cancellationToken)
    {
        // The marker is read first, because the owner raises the generation in its database first.
        var marker = await ReadMarkerAsync(objects, cancellationToken).ConfigureAwait(false);
        return Judge(marker, await read(session => ReadAsync(session, sqliteDirectory)).ConfigureAwait(false));
    }

    /// <summary>Checks the ownership and, for the owner, renews the marker. An unused bucket is adopted.</summary>
    /// <returns>Why this database does not own the bucket, or null if it does.</returns>
    /// <exception cref="ObjectStoreException">The object store is unavailable, or refuses writes.</exception>
    public async Task<string?> RenewAsync(bool isReadOnly, CancellationToken cancellationToken)
    {
        var marker = await ReadMarkerAsync(objects, cancellationToken).ConfigureAwait(false);
        var own = await IdentifyAsync(cancellationToken).ConfigureAwait(false);
        var problem = Judge(marker, own);
        if (marker is not null && marker != Unreadable)
        {
            (_hasSeenMarker, _isCopy) = (true, problem is not null);
        }

        await CheckAgeAsync(marker, own, cancellationToken).ConfigureAwait(false);
        if (problem is null && !isReadOnly)
        {
            using var bookkeeping = new Bookkeeping();
            await WriteAsync(own, 1, cancellationToken).ConfigureAwait(false);
        }

        // A copy of the owner's database is expected where objects are only read.
        return isReadOnly && marker?.Store == own.Store ? null : problem;
    }

    /// <summary>Makes this database the owner, as after a restore, and restarts the retention period.</summary>
    /// <param name="isForced">Also takes the bucket from a database that has renewed the marker just now.</param>
    /// <returns>Why the bucket was not claimed, or null.</returns>
    public async Task<string?> ClaimAsync(bool isForced, CancellationToken cancellationToken)
    {
        var marker = await ReadMarkerAsync(objects, cancellationToken).ConfigureAwait(false);
        var own = await IdentifyAsync(cancellationToken).ConfigureAwait(false);
        var now = time.GetUtcNow();
        if (Judge(marker, own) is { } problem && marker is not null)
        {
            if (marker == Unreadable ? !isForced : marker.Store != own.Store)
            {
                return problem;
            }

            if (!isForced && now - marker.Renewed < 3 * RenewalInterval)
            {
                return $"{marker.Database} used the bucket less than three minutes ago. If this is a trial restore, do "
                    + "not claim the bucket. Otherwise stop the old nodes and wait, or add --force.";
            }
        }

        await CheckAgeAsync(marker, own, cancellationToken).ConfigureAwait(false);
        if (marker is null
            && await BucketAge.LacksNewestAsync(engine, objects, cancellationToken).ConfigureAwait(false))
        {
            await RecordOutdatedAsync(cancellationToken).ConfigureAwait(false);
        }

        while (await engine.WriteAsync(session => LooseObjects.RestartRetentionAsync(session, now), cancellationToken)
            .ConfigureAwait(false))
        {
        }

        await WriteAsync(own, Math.Max((marker?.Generation ?? 0) - own.Generation, 0) + 1, cancellationToken)
            .ConfigureAwait(false);
        return null;
    }

    public async Task<Identity> IdentifyAsync(CancellationToken cancellationToken)
    {
        var own = await engine.ReadAsync(session => ReadAsync(session, sqliteDirectory), cancellationToken)
            .ConfigureAwait(false);
        Store = own.Store;
        if (!_hasSeenMarker)
        {
            _isCopy = own.MarkerHistory is not null && own.MarkerHistory != own.History;
        }

        return own;
    }

    private static string? Judge(OwnerMarker? marker, Identity own) =>
        marker is null ? !own.HasMarker ? null
            : $"The file {MarkerName} is missing, so this is probably the wrong bucket or an unmounted directory. If "
                + $"it is the right one, {Claim}"
        : marker == Unreadable
            ? $"The file {MarkerName} is damaged. If the bucket belongs to this store, run \"mailcluster store claim "
                + "--force\"."
        : marker.Store != own.Store
            ? $"It belongs to another cluster (store {marker.Store}, {marker.Database}). Give each cluster its own "
                + "bucket."
        : marker.History != own.History || marker.Database != own.Database || marker.Generation > own.Generation
            ? $"This database is a restored or moved copy of the one that owns the bucket ({marker.Database}), so it "
                + $"only reads objects. If it replaces that database, {Claim}"
        : null;

    private static async ValueTask<Identity> ReadAsync(ISqlSession session, string? sqliteDirectory)
    {
        var database = sqliteDirectory is not null ? $"SQLite store in {sqliteDirectory}"
            : await session.FindAsync(OfPostgres, static row => row.Text(0)).ConfigureAwait(false);
        return (await session.FindAsync(
            "SELECT (SELECT id FROM history ORDER BY number LIMIT 1), "
            + "(SELECT id FROM history ORDER BY number DESC LIMIT 1), generation, has_marker, marker_history "
            + "FROM body_store",
            row => new Identity(
                row.Text(0), row.Text(1), database!, row.Number(2), row.Number(3) != 0,
                row.IsNull(4) ? null : row.Text(4)))
            .ConfigureAwait(false))!;
    }

    private static async Task<OwnerMarker?> ReadMarkerAsync(IObjectStore objects, CancellationToken cancellationToken)
    {
        var content = new MemoryStream();
        if (await objects.GetAsync(MarkerName, 0, MarkerOctetsMax, content, cancellationToken).ConfigureAwait(false)
            is null)
        {
            return null;
        }

        try
        {
            return JsonSerializer.Deserialize(content.ToArray(), OwnerMarkerJson.Default.OwnerMarker) ?? Unreadable;
        }
        catch (JsonException)
        {
            return Unreadable;
        }
    }

    /// <summary>Runs before the marker is renewed, and records it if the bucket is older than the database.</summary>
    private async Task CheckAgeAsync(OwnerMarker? marker, Identity own, CancellationToken cancellationToken)
    {
        if (marker?.Store != own.Store || marker.Generation >= own.Generation)
        {
            return;
        }

        var age = await engine.ReadAsync(BucketAge.ReadAsync, cancellationToken).ConfigureAwait(false);
        if (!age.IsAheadOf(marker))
        {
            return;
        }

        // Another node may have renewed the marker since it was read.
        var again = await ReadMarkerAsync(objects, cancellationToken).ConfigureAwait(false);
        if (again?.Store != own.Store || !age.IsAheadOf(again))
        {
            return;
        }

        if (age.IsFarAheadOf(again)
            || await BucketAge.LacksNewestAsync(engine, objects, cancellationToken).ConfigureAwait(false))
        {
            await RecordOutdatedAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    private Task<int> RecordOutdatedAsync(CancellationToken cancellationToken) => engine.WriteBookkeepingAsync(
        session => BucketAge.RecordOutdatedAsync(session, time.GetUtcNow()), cancellationToken);

    private async Task WriteAsync(Identity own, long raise, CancellationToken cancellationToken)
    {
        _ = await engine.WriteAsync(
            session => session.RunAsync("UPDATE body_store SET generation = generation + $1", raise), cancellationToken)
            .ConfigureAwait(false);
        var marker = new OwnerMarker(own.Store, own.History, own.Database, own.Generation + raise, time.GetUtcNow());
        await objects.PutAsync(
            MarkerName,
            new MemoryStream(JsonSerializer.SerializeToUtf8Bytes(marker, OwnerMarkerJson.Default.OwnerMarker)),
            cancellationToken).ConfigureAwait(false);
        _ = await engine.WriteAsync(RecordAsync, cancellationToken).ConfigureAwait(false);

        async ValueTask<int> RecordAsync(ISqlSession session)
        {
            if (!own.HasMarker || own.MarkerHistory != own.History)
            {
                _ = await session.RunAsync("UPDATE body_store SET has_marker = 1, marker_history = $1", own.History)
                    .ConfigureAwait(false);
            }

            return await BucketAge.RecordAcceptedAsync(session, marker).ConfigureAwait(false);
        }
    }

    /// <summary>The identity that a database writes into the marker.</summary>
    internal sealed record Identity(
        string Store, string History, string Database, long Generation, bool HasMarker, string? MarkerHistory);
}
