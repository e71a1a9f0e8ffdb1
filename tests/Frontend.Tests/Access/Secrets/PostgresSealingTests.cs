using MailCluster.Actors.Accounts;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.SealedPasswords;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores;
using Npgsql;
using Xunit;

namespace MailCluster.Frontend.Tests.Access.Secrets;

public sealed class PostgresSealingNode() : SealingNode(isCluster: true);

public sealed class PostgresSealingTests(PostgresSealingNode node)
    : SealingSuite(node), IClassFixture<PostgresSealingNode>
{
    [Fact]
    public async Task A_locked_row_holds_up_only_the_job_which_keeps_its_new_password_and_continues_on_another_node()
    {
        var (sealing, keys) = (Node.Service<PasswordSealing>(), PasswordHasher.Hash("changed", 4096));
        await using var connection = await ConnectAsync();
        var other = new PostgresQueries(connection, Cancelled);
        await other.RunAsync("BEGIN");
        await other.RunAsync(
            "UPDATE account SET salt = $1, iterations = $2, stored_key = $3, server_key = $4 WHERE id = $5",
            [.. new CredentialWriter(null).Values(keys), (await FindAsync("ann")).Id.Value]);

        Assert.Null(await sealing.BeginAsync(seals: true, Cancelled));
        for (var batch = 0; batch < 12; batch++)
        {
            Assert.True((await sealing.StepAsync(Cancelled)).IsMore);
        }

        await Node.OkAsync($"user passwd bob@{Domain} --password", "another password");
        Assert.Equal(1, (await CountAsync()).Plain);
        await Node.ReplaceAsync("b");
        await other.RunAsync("COMMIT");
        await Node.OkAsync("passwords seal");

        Assert.Equal(0, (await CountAsync()).Plain);
        Assert.True(ScramSha256.Matches((await FindAsync("ann")).Keys!, "changed"));
    }

    [Fact]
    public async Task A_writer_that_waited_for_the_start_of_sealing_seals()
    {
        await using var starting = await ConnectAsync();
        await using var writing = await ConnectAsync();
        var (start, process) = (new PostgresQueries(starting, Cancelled), writing.ProcessID);
        await start.RunAsync("BEGIN");
        await start.RunAsync("SELECT FROM data_key FOR UPDATE");
        await start.RunAsync("UPDATE data_key SET password_state = 2");

        var writer = CredentialWriter.OpenAsync(
            new PostgresQueries(writing, Cancelled) { Secrets = Node.Service<SecretProtector>() }).AsTask();
        while (await start.NumberAsync("SELECT cardinality(pg_blocking_pids($1))", process) == 0)
        {
            Assert.False(writer.IsCompleted);
        }

        await start.RunAsync("COMMIT");
        Assert.NotNull((await writer).Stamp(1).Sealed);
    }

    /// <summary>Searches the text of all rows of all tables, which is what pg_dump writes.</summary>
    protected override async Task<int> CountInCopiesAsync(List<Verifier> verifiers)
    {
        var tables = await Node.SqlAsync(
            "SELECT format('SELECT r::text FROM %I r', tablename) FROM pg_tables WHERE schemaname = current_schema()");
        return CountIn(
            string.Concat(await Node.SqlAsync(string.Join(" UNION ALL ", tables))),
            [.. verifiers.Select(one => one.Text)]);
    }

    private async Task<NpgsqlConnection> ConnectAsync()
    {
        var connection = new NpgsqlConnection($"{Node.Databases.Store};Pooling=false");
        await connection.OpenAsync(Cancelled);
        return connection;
    }
}
