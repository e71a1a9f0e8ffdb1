using MailCluster.Actors.Storage;
using MailCluster.Frontend.Options;
using MailCluster.Storage;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Postgres;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Opens the store read-only, checks that a node could use it, and keeps it open for other checks.</summary>
internal sealed class DatabaseCheck(DoctorContext context) : IAsyncDisposable
{
    public const string Name = "database";

    /// <summary>The integrity check reads the whole file, which takes a few seconds at this size.</summary>
    private const long IntegrityCheckBytesMax = 256L << 20;

    private StoreInspection? _opened;

    /// <summary>Null unless the store is readable and has this program's schema.</summary>
    public StoreInspection? Store { get; private set; }

    public bool HasOutboundMail { get; private set; }

    private bool IsSqlite => context.Options.Store.Kind == StoreKind.Sqlite;

    public async Task<List<Finding>> RunAsync(CancellationToken cancellationToken)
    {
        var subject = IsSqlite ? "SQLite" : "PostgreSQL";
        try
        {
            if (IsSqlite && Directory.Exists(context.DataDirectory))
            {
                // Throws if the directory is closed to this user; File.Exists would only say that there is no store.
                _ = Directory.EnumerateFiles(context.DataDirectory).Any();
            }

            _opened = IsSqlite ? SqliteInspection.Open(context.DataDirectory) : await PostgresInspection.OpenAsync(
                context.Options.Store.ConnectionString, context.Options.Node.Name, context.DataDirectory, context.Time,
                cancellationToken);
            if (_opened is null)
            {
                return [NotCreated(context.DataDirectory)];
            }

            return
            [
                .. await CheckContentAsync(_opened, cancellationToken),
                .. await CheckConnectionsAsync(_opened, cancellationToken),
                .. await DatabaseTimes.CheckAsync(_opened, context.Time, cancellationToken),
                .. _opened.Advice.Select(advice => Finding.Warning(
                    subject, advice, "Change this setting in postgresql.conf, or accept the risk (see postgresql.md).")),
            ];
        }
        catch (UnauthorizedAccessException)
        {
            return [Finding.Error(context.DataDirectory, "You may not read this directory.", "Run doctor with sudo.")];
        }
        catch (Exception e) when (e is StoreOpenException or StoreUnavailableException or IOException)
        {
            return
            [
                Finding.Error(subject, e.Message, IsSqlite
                    ? "Check Node.DataDirectory and its permissions. If the file is damaged, use \"mailcluster restore\"."
                    : "Check Store.ConnectionString, and that the server is running and accepts this user. Behind "
                        + "PgBouncer, a timeout can mean that its pool is full: raise default_pool_size."),
            ];
        }
    }

    public ValueTask DisposeAsync() => _opened?.DisposeAsync() ?? ValueTask.CompletedTask;

    private async Task<List<Finding>> CheckContentAsync(StoreInspection store, CancellationToken cancellationToken)
    {
        var subject = store.Description;
        if (store.Version != store.NewestVersion)
        {
            var versions = $"The schema has version {store.Version}, and this program uses {store.NewestVersion}.";
            return
            [
                store.Version == 0 ? NotCreated(subject)
                : store.Version > store.NewestVersion
                    ? Finding.Error(subject, versions, "Install the newer version of MailCluster that migrated it.")
                : Finding.Warning(
                    subject, versions,
                    "Run \"mailcluster upgrade check\" and make a backup. Then restart the node, which migrates the "
                        + "schema."),
            ];
        }

        var sqlite = store as SqliteInspection;
        var isLarge = sqlite?.FileBytes > IntegrityCheckBytesMax;
        if (!isLarge && sqlite?.FindDamage() is { } damage)
        {
            return
            [
                Finding.Error(subject, $"The database is damaged: {damage.ReplaceLineEndings(" ")}",
                    "Stop the node, move the database away, and restore a backup with \"mailcluster restore\"."),
            ];
        }

        var rollback = await store.FindRollbackAsync(cancellationToken);
        HasOutboundMail = await store.HasOutboundMailAsync(cancellationToken);
        Store = store;
        List<Finding> findings =
        [
            rollback is null
                ? Finding.Ok(subject, $"The database is readable, and its schema is current (version {store.Version}).")
                : Finding.Error(subject, rollback,
                    $"If you restored it on purpose, run: {context.Hints.Command("store accept-restore")}"),
        ];
        if (isLarge)
        {
            findings.Add(Finding.Skipped(
                subject, $"The integrity check is skipped above {IntegrityCheckBytesMax >> 20} MiB.",
                "Restore a backup into an empty directory; \"mailcluster restore --data DIR FILE\" checks every page."));
        }

        return findings;
    }

    private async Task<Finding[]> CheckConnectionsAsync(StoreInspection store, CancellationToken cancellationToken)
    {
        if (store is not PostgresInspection server)
        {
            return [];
        }

        var (nodes, pools) = (await server.CountNodesAsync(cancellationToken), context.Options.Store.Pools);
        var text = server.Capacity.Describe(nodes, pools);
        if (!server.Capacity.Carries(nodes, pools))
        {
            return [Finding.Warning("PostgreSQL", text, ConnectionCapacity.Remedy)];
        }

        var needed = nodes * ConnectionCapacity.PerNode(pools);
        return await server.FindPoolerLimitAsync(needed, cancellationToken) is { } limit
            ? [Finding.Warning(
                "Connection pooler", $"{text} But the pooler in front of it allows only {limit}.",
                "In PgBouncer, raise default_pool_size (or the database's pool_size) and max_client_conn above "
                + $"{needed}, or lower Store.ReadConnections and Store.CommitConnections.")]
            : [Finding.Ok("PostgreSQL", text)];
    }

    private Finding NotCreated(string subject) => Finding.Warning(
        subject, "There is no store here yet.", IsSqlite
            ? "On a new host, run \"mailcluster init\" or start the node. Otherwise, check Node.DataDirectory and --data."
            : $"Start a node, which creates the tables: {context.Hints.Start}");
}
