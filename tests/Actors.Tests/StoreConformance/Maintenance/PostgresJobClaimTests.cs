using MailCluster.Actors.Jobs;
using MailCluster.Storage.Postgres;
using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Maintenance;

public sealed class PostgresJobClaimTests() : StoreSuite(new PostgresEngine())
{
    private PostgresEngine Postgres => (PostgresEngine)Engine;

    [Fact]
    public async Task A_job_passes_on_when_its_node_drains_dies_or_restarts_and_the_old_node_cannot_write()
    {
        foreach (var change in (string[])["state = 2", "state = 3", "incarnation = -1", "lease_until = now()"])
        {
            var (old, next) = (await JoinAsync("old"), await JoinAsync("next"));
            Assert.True((await old.ClaimAsync("job", Token)).IsOwn);
            await old.SaveAsync("job", change, StoreSteps.Received, Token);
            Assert.False((await next.ClaimAsync("job", Token)).IsOwn);

            await Postgres.ExecuteAsync($"UPDATE node SET {change} WHERE name = 'old'");
            Assert.False((await old.ClaimAsync("job", Token)).IsOwn);
            Assert.True((await next.ClaimAsync("job", Token)).IsOwn);

            await old.SaveAsync("job", "late", StoreSteps.Received.AddDays(1), Token);
            await old.ReleaseAsync("job", Token);
            Assert.Equal(
                new JobClaim(false, change, StoreSteps.Received),
                await (await JoinAsync("third")).ClaimAsync("job", Token));
        }
    }

    [Fact]
    public async Task One_of_several_nodes_gets_a_new_or_released_job()
    {
        PostgresJobStore[] nodes = [await JoinAsync("x"), await JoinAsync("y"), await JoinAsync("z")];
        for (var round = 0; round < 10; round++)
        {
            var claims = await Task.WhenAll(nodes.Select(node => node.ClaimAsync("job", Token).AsTask()));
            await Assert.Single(nodes.Zip(claims), pair => pair.Second.IsOwn).First.ReleaseAsync("job", Token);
            Assert.Equal(["0"], await Engine.QueryAsync("SELECT node FROM job WHERE name = 'job'"));
        }
    }

    [Fact]
    public async Task An_open_transaction_that_changed_a_counter_blocks_neither_other_writers_nor_the_merge()
    {
        await using var open = new NpgsqlConnection(await Postgres.ConnectionAsync());
        await open.OpenAsync(Token);
        await Sql.RunAsync(open, "INSERT INTO greylist VALUES (1, 0, 0)", Token);
        await Sql.RunAsync(open, "BEGIN; INSERT INTO greylist VALUES (2, 0, 0)", Token);

        await Postgres.ExecuteAsync("SET lock_timeout = 5000; INSERT INTO greylist VALUES (3, 0, 0)");
        await CounterMerge.RunBatchAsync(Store.SqlEngine(), Token);
        await Sql.RunAsync(open, "COMMIT", Token);
        await CounterMerge.RunBatchAsync(Store.SqlEngine(), Token);

        Assert.Equal(["3"], await Engine.QueryAsync("SELECT total FROM counter WHERE name = 'greylist'"));
    }

    private async Task<PostgresJobStore> JoinAsync(string name)
    {
        var node = await Postgres.JoinAsync(name);
        return new(Store.SqlEngine(), () => node);
    }
}
