using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Sqlite;

namespace MailCluster.Storage.Upgrades;

/// <param name="OldNodes">The members that run the previous release.</param>
/// <param name="Running">The running time since the previous release last ran.</param>
internal sealed record UpgradeState(bool IsFinished, ImmutableArray<string> OldNodes, TimeSpan Running)
{
    public static readonly UpgradeState Finished = new(IsFinished: true, [], TimeSpan.Zero);
}

/// <summary>Reads the state of the upgrade, counts its running time, and finishes it (decision 92).</summary>
internal sealed class UpgradeStore(ISqlEngine engine, bool isSqlite)
{
    private const string ResetClock = "UPDATE upgrade_clock SET running = 0, counted = 0";

    /// <summary>A longer time between two counts means that no node ran, or that a clock was set.</summary>
    private static readonly TimeSpan GapMax = TimeSpan.FromMinutes(3);

    /// <summary>Each release needs a name of its own, because the previous one notes its leases too.</summary>
    private static readonly StoreValue NextBodyId = new($"next_body_id_after_{Release.Previous.Name}");

    /// <summary>
    /// Resets the clock if another program has leased ids since this version last did. SQLite has no table of nodes,
    /// but every start of the previous release leases a block of ids.
    /// </summary>
    public static async ValueTask NoteBodyLeaseAsync(ISqlSession session, long first)
    {
        if (await NextBodyId.ReadAsync(session).ConfigureAwait(false) != first)
        {
            _ = await session.RunAsync(ResetClock).ConfigureAwait(false);
        }

        await NextBodyId.WriteAsync(session, first + IdBlocks.Size).ConfigureAwait(false);
    }

    /// <summary>Every join locks this row too, so no old node joins between a check and its commit.</summary>
    public static async ValueTask LockJoinsAsync(ISqlSession session) =>
        _ = await session.NumberAsync("SELECT version FROM cluster_version FOR UPDATE").ConfigureAwait(false);

    /// <summary>Requires the pending migrations up to this one, so that older programs refuse the store.</summary>
    public static async ValueTask RequirePendingAsync(ISqlSession session, long last)
    {
        _ = await session.RunAsync(
            "INSERT INTO schema_version SELECT version, name, applied FROM schema_pending WHERE version <= $1", last)
            .ConfigureAwait(false);
        _ = await session.RunAsync("DELETE FROM schema_pending WHERE version <= $1", last).ConfigureAwait(false);
        _ = await session.RunAsync(ResetClock).ConfigureAwait(false);
    }

    public static async ValueTask<bool> IsFinishedAsync(ISqlSession session, bool isSqlite)
    {
        var required = await session.NumberAsync("SELECT CAST(max(version) AS bigint) FROM schema_version")
            .ConfigureAwait(false);
        return required > Release.Previous.SchemaOf(isSqlite);
    }

    /// <summary>Returns why an import cannot add a setting that the previous version lacks, or null.</summary>
    public static async ValueTask<string?> FindImportObstacleAsync(ISqlSession session)
    {
        var pending = await session.NumberAsync("SELECT count(*) FROM schema_pending").ConfigureAwait(false);
        return pending > 0 ? "the previous version would ignore it, so finish the upgrade and repeat the import" : null;
    }

    public ValueTask<UpgradeState> ReadAsync(CancellationToken cancellationToken) =>
        engine.ReadAsync(ReadAsync, cancellationToken);

    /// <summary>Adds the time since the last count by any node. The time is zero while an old node runs.</summary>
    public Task<UpgradeState> CountAsync(DateTimeOffset now, CancellationToken cancellationToken) =>
        engine.WriteAsync(session => CountAsync(session, now), cancellationToken);

    /// <summary>Changes nothing while an old node is a member.</summary>
    /// <param name="runningMin">The running time that must have been counted.</param>
    /// <returns>The state afterwards.</returns>
    public Task<UpgradeState> FinishAsync(TimeSpan runningMin, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Host, session => FinishAsync(session, runningMin),
            static state => state.IsFinished ? ChangeNotice.OfHost(Topics.Jobs) : default, cancellationToken);

    private async ValueTask<UpgradeState> ReadAsync(ISqlSession session)
    {
        if (await IsFinishedAsync(session, isSqlite).ConfigureAwait(false))
        {
            return UpgradeState.Finished;
        }

        ImmutableArray<string> oldNodes = [];
        if (!isSqlite)
        {
            // A node whose lease has expired can still renew it, until another node has marked it down.
            oldNodes = await session.ListAsync(
                "SELECT name FROM node WHERE wire_version <= $1 AND state <> 3 ORDER BY name",
                static row => row.Text(0), Release.Previous.WireVersion).ConfigureAwait(false);
        }

        var running = await session.NumberAsync("SELECT running FROM upgrade_clock").ConfigureAwait(false);
        return new(IsFinished: false, oldNodes, TimeSpan.FromMilliseconds(running ?? 0));
    }

    private async ValueTask<UpgradeState> CountAsync(ISqlSession session, DateTimeOffset now)
    {
        var state = await ReadAsync(session).ConfigureAwait(false);
        if (state.IsFinished || !state.OldNodes.IsEmpty)
        {
            return state;
        }

        // A node whose clock is slightly behind counts nothing.
        _ = await session.RunAsync(
            """
            UPDATE upgrade_clock
            SET running = running + CASE WHEN $1 - counted BETWEEN 0 AND $2 THEN $1 - counted ELSE 0 END, counted = $1
            WHERE counted - $1 NOT BETWEEN 0 AND $2
            """,
            now.ToUnixTimeMilliseconds(), (long)GapMax.TotalMilliseconds).ConfigureAwait(false);
        return await ReadAsync(session).ConfigureAwait(false);
    }

    private async ValueTask<UpgradeState> FinishAsync(ISqlSession session, TimeSpan runningMin)
    {
        if (!isSqlite)
        {
            await LockJoinsAsync(session).ConfigureAwait(false);
        }

        var state = await ReadAsync(session).ConfigureAwait(false);
        if (state.IsFinished || !state.OldNodes.IsEmpty || state.Running < runningMin)
        {
            return state;
        }

        var newest = isSqlite ? Migrator.NewestVersion : PostgresMigrator.NewestVersion;
        await RequirePendingAsync(session, newest).ConfigureAwait(false);
        return UpgradeState.Finished;
    }
}
