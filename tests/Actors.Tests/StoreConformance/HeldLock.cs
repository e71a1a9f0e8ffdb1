using MailCluster.Storage.Postgres;
using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>An open transaction beside the store. Disposing it rolls it back.</summary>
internal sealed class HeldLock(PostgresEngine engine, NpgsqlConnection connection) : IAsyncDisposable
{
    public static async Task<HeldLock> TakeAsync(PostgresEngine engine, string statement)
    {
        var connection = new NpgsqlConnection(await engine.ConnectionAsync());
        await connection.OpenAsync();
        await Sql.RunAsync(connection, $"BEGIN; {statement}", default);
        return new(engine, connection);
    }

    /// <summary>Waits until a session waits for this transaction. Fails if the work ends first.</summary>
    public async Task WaitUntilBlockingAsync(Task work)
    {
        while (await engine.ExecuteAsync(
            "SELECT count(*) FROM pg_sleep(0.01), pg_stat_activity "
            + $"WHERE {connection.ProcessID} = ANY (pg_blocking_pids(pid))") is 0L)
        {
            Assert.False(work.IsCompleted);
        }
    }

    public async Task CommitAsync() => await Sql.RunAsync(connection, "COMMIT", default);

    public ValueTask DisposeAsync() => connection.DisposeAsync();
}
