using MailCluster.Actors.Cluster;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Upgrades;
using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Maintenance;

public sealed class SqliteUpgradeTests() : UpgradeSuite(new SqliteEngine())
{
    [Fact]
    public async Task Pending_migrations_of_a_later_version_are_ignored_and_stay_pending()
    {
        await MigrateFromAsync(FirstNewMigration);
        await Engine.QueryAsync("INSERT INTO schema_pending VALUES (9999, 'later', 0)");
        await CrashAsync();
        await Upgrade.FinishAsync(TimeSpan.Zero, Token);

        Assert.Equal(new SchemaState(IsSqlite: true, Migrator.NewestVersion, 9999), await ReadSchemaAsync());
    }

    protected override async Task RunOldReleaseAsync()
    {
        // Version 0.9.0 notes its lease of ids under this name.
        await Engine.QueryAsync("UPDATE id_block SET next = next + 1048576");
        await Engine.QueryAsync(
            "REPLACE INTO store_value SELECT 'next_body_id', next FROM id_block WHERE kind = 'body'");
        await CrashAsync();
    }
}

public sealed class PostgresUpgradeTests() : UpgradeSuite(new PostgresEngine())
{
    private PostgresEngine Postgres => (PostgresEngine)Engine;

    [Fact]
    public async Task An_old_member_stops_the_clock_and_the_finish_and_cannot_return_afterwards()
    {
        await MigrateFromAsync(FirstNewMigration);
        await Postgres.JoinAsync("old", Release.Previous.WireVersion);
        await Postgres.ExecuteAsync("UPDATE node SET lease_until = now() WHERE name = 'old'");

        Assert.Equal(0, await CountAsync(0, 1, 2));
        Assert.Equal(["old"], (await Upgrade.FinishAsync(TimeSpan.Zero, Token)).OldNodes);
        Assert.True((await ReadSchemaAsync()).HasWayBack);

        await Postgres.ExecuteAsync("UPDATE node SET state = 3 WHERE name = 'old'");
        Assert.True((await Upgrade.FinishAsync(TimeSpan.Zero, Token)).IsFinished);
        var refusal = await Assert.ThrowsAsync<PostgresException>(RunOldReleaseAsync);
        Assert.Contains("needs MailCluster 0.10 or newer", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_finish_waits_for_a_join_and_then_sees_the_old_node()
    {
        await MigrateFromAsync(FirstNewMigration);
        await using var joining = await HeldLock.TakeAsync(Postgres, "SELECT FROM cluster_version FOR UPDATE");

        var finishing = Upgrade.FinishAsync(TimeSpan.Zero, Token);
        await joining.WaitUntilBlockingAsync(finishing);
        await Postgres.JoinAsync("old", Release.Previous.WireVersion);
        await joining.DisposeAsync();

        Assert.False((await finishing).IsFinished);
    }

    protected override async Task RunOldReleaseAsync()
    {
        await Postgres.JoinAsync("old", Release.Previous.WireVersion);
        await Postgres.ExecuteAsync("UPDATE node SET state = 3 WHERE name = 'old'");
    }
}

/// <summary>The stored state of an upgrade. RollingUpgradeTests runs the real previous release.</summary>
public abstract class UpgradeSuite(IStoreEngine engine) : StoreSuite(engine)
{
    /// <summary>The first migration after the previous release.</summary>
    protected const string FirstNewMigration = "after_0_9";

    private protected UpgradeStore Upgrade => new(Store.SqlEngine(), Engine is SqliteEngine);

    [Fact]
    public async Task A_new_store_and_one_from_before_the_previous_release_are_finished()
    {
        Assert.True((await Upgrade.ReadAsync(Token)).IsFinished);
        await MigrateFromAsync("upgrade");
        Assert.True((await Upgrade.ReadAsync(Token)).IsFinished);
    }

    [Fact]
    public async Task The_gate_and_the_schema_number_change_only_with_the_finish()
    {
        var current = await ReadSchemaAsync();
        await MigrateFromAsync(FirstNewMigration);
        var gate = new UpgradeGate(async cancel => (await Upgrade.ReadAsync(cancel)).IsFinished);

        Assert.Equal(current with { Required = Release.Previous.SchemaOf(current.IsSqlite) }, await ReadSchemaAsync());
        Assert.Matches("^Routing is not .*mailcluster upgrade finish", await gate.FindRefusalAsync("Routing", Token));

        await Upgrade.FinishAsync(TimeSpan.Zero, Token);

        Assert.Null(await gate.FindRefusalAsync("Routing", Token));
        Assert.Equal(current, await ReadSchemaAsync());
    }

    [Fact]
    public async Task The_clock_counts_only_the_running_time_since_the_old_release_last_ran()
    {
        await MigrateFromAsync(FirstNewMigration);
        Assert.Equal(2, await CountAsync(0, 1, 1, 0, 2));

        await CrashAsync();
        Assert.Equal(3, await CountAsync(20_000, 20_001));

        await RunOldReleaseAsync();
        Assert.False((await Upgrade.FinishAsync(TimeSpan.FromMinutes(1), Token)).IsFinished);
        Assert.Equal(1, await CountAsync(20_002, 20_003));
    }

    /// <summary>Leaves the traces of a node of the previous release that has started and stopped.</summary>
    protected abstract Task RunOldReleaseAsync();

    /// <summary>Counts at each of the minutes, and returns the minutes of running time.</summary>
    protected async Task<double> CountAsync(params int[] minutes)
    {
        foreach (var minute in minutes)
        {
            await Upgrade.CountAsync(StoreSteps.Received.AddMinutes(minute), Token);
        }

        return (await Upgrade.ReadAsync(Token)).Running.TotalMinutes;
    }

    private protected ValueTask<SchemaState> ReadSchemaAsync() =>
        Store.SqlEngine().ReadAsync(session => SchemaState.ReadAsync(session, Engine is SqliteEngine), Token);
}
