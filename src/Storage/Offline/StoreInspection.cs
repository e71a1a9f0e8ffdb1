using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Outbound;
using MailCluster.Storage.Stores.Outbound.Dkim;
using MailCluster.Storage.Upgrades;

namespace MailCluster.Storage.Offline;

/// <summary>
/// A read-only view of a store, for diagnosis. It takes no lock and runs no migration, so it can be opened whether or
/// not a node is running. Every read throws <see cref="StoreUnavailableException"/> when the database fails.
/// </summary>
internal abstract class StoreInspection : ISqlEngine, IAsyncDisposable
{
    event Action<ImmutableArray<Notice>> ISqlEngine.Noticed
    {
        add { }
        remove { }
    }

    /// <summary>The database engine and its location, for display.</summary>
    public required string Description { get; init; }

    /// <summary>The schema version that this program migrates to.</summary>
    public required int NewestVersion { get; init; }

    /// <summary>The store's schema version, or 0 if no node has created the tables yet.</summary>
    public long Version => Schema.VersionFor(NewestVersion);

    public SchemaState Schema { get; protected set; }

    /// <summary>Warnings about server settings that can lose mail, one sentence each.</summary>
    public ImmutableArray<string> Advice { get; init; } = [];

    /// <summary>Bytes inside the store's files that are reused before the files grow.</summary>
    public long ReusableBytes { get; protected set; }

    /// <summary>Decrypts the DKIM keys, once it has been given the data key.</summary>
    public SecretProtector Secrets { get; } = new();

    /// <summary>Returns null if a node would accept the store, otherwise why it appears to be rolled back.</summary>
    public abstract Task<string?> FindRollbackAsync(CancellationToken cancellationToken);

    /// <summary>Returns case-folded domain names. The query works on every released schema.</summary>
    public ValueTask<ImmutableArray<string>> ListDomainsAsync(
        string? after, int limit, CancellationToken cancellationToken) => ReadAsync(
            session => session.ListAsync(
                "SELECT folded FROM domain WHERE folded > $1 ORDER BY folded LIMIT $2", static row => row.Text(0),
                after ?? "", (long)limit),
            cancellationToken);

    public ValueTask<ImmutableArray<SigningKey>> ListKeysAsync(string domain, CancellationToken cancellationToken) =>
        new SigningKeyStore(this, Secrets).ListAsync(domain, cancellationToken);

    public async ValueTask<bool> HasDomainAsync(string domain, CancellationToken cancellationToken)
    {
        var folded = DomainName.Fold(domain);
        var found = await ReadAsync(
            session => session.ListAsync(
                "SELECT name FROM domain WHERE folded IN ($1, $2)", static row => row.Text(0), folded,
                DomainName.OtherForm(folded) ?? folded),
            cancellationToken).ConfigureAwait(false);
        return !found.IsEmpty;
    }

    public async ValueTask<bool> HasOutboundMailAsync(CancellationToken cancellationToken) =>
        !(await new OutboundStore(this).ListQueuesAsync(null, 1, cancellationToken).ConfigureAwait(false)).IsEmpty;

    /// <summary>Looks only at packs and the newest bodies, because no index lists those that are objects.</summary>
    public ValueTask<bool> HasRecentObjectsAsync(CancellationToken cancellationToken) => ReadAsync(
        async session =>
        {
            var objects = await session.NumberAsync(
                "SELECT count(*) FROM (SELECT object FROM body ORDER BY id DESC LIMIT 10000) newest "
                + "WHERE object NOT LIKE 'db/%'").ConfigureAwait(false);
            return objects > 0 || await HasPacksAsync(session).ConfigureAwait(false);
        },
        cancellationToken);

    public abstract ValueTask<T> ReadAsync<T>(
        Func<ISqlSession, ValueTask<T>> read, CancellationToken cancellationToken);

    public abstract ValueTask DisposeAsync();

    Task<T> ISqlEngine.WriteAsync<T>(Func<ISqlSession, ValueTask<T>> write, CancellationToken cancellationToken) =>
        throw new NotSupportedException("An inspection is read-only.");

    Task<T> ISqlEngine.ChangeAsync<T>(
        DirectoryScope scope, Func<ISqlSession, ValueTask<T>> change, Func<T, ChangeNotice> notice,
        CancellationToken cancellationToken) =>
        throw new NotSupportedException("An inspection is read-only.");

    /// <summary>The store may not be migrated yet.</summary>
    private async ValueTask<bool> HasPacksAsync(ISqlSession session) =>
        await Upgrades.SchemaState.HasTableAsync(session, this is SqliteInspection, "pack").ConfigureAwait(false)
        && await session.NumberAsync("SELECT id FROM pack LIMIT 1").ConfigureAwait(false) is not null;
}
