using System.Globalization;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Postgres.Cluster;
using MailCluster.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>
/// Tests a connection string whose first server is silent, like a host without power, and whose second works.
/// </summary>
public sealed class PostgresSilenceTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_joins_and_renews_its_lease_at_the_next_server_within_its_deadlines(bool connects)
    {
        using var engine = new PostgresEngine();
        using var silent = new SilentPort(connects);
        var connection = Behind(silent, await engine.ConnectionAsync());
        var options = new MembershipOptions { LeaseDuration = TimeSpan.FromSeconds(2.5) };
        var database = await PostgresDatabase.OpenAsync(
            connection, TimeProvider.System, NullLoggerFactory.Instance, Token);
        await using var store = new PostgresClusterStore(
            database, options.LeaseDuration, TimeProvider.System, NullLoggerFactory.Instance);

        var joined = await AskAsync(options.LeaseDuration * 0.4, deadline => store.JoinAsync(
            new("a", "a:7000", "1", WireFrames.Version), options.LeaseDuration, deadline));
        var renewed = await AskAsync(options.LeaseDuration / 5, deadline => store.RenewAsync(
            joined.Peer!.Value, options.LeaseDuration, deadline));

        Assert.Equal(RenewAnswer.Renewed, renewed);
    }

    [Fact]
    public async Task A_store_fails_over_to_the_standby_when_the_primary_hangs()
    {
        Assert.SkipWhen(PostgresServer.Missing is not null, PostgresServer.Missing ?? "");
        using var primary = new PostgresServer();
        using var standby = primary.NewStandby(isSynchronous: true);
        using var engine = new PostgresEngine(primary)
        {
            Configure = options => options with { Silence = TimeSpan.FromSeconds(2) },
            Route = connection => new NpgsqlConnectionStringBuilder(connection)
            {
                Host = $"127.0.0.1:{primary.Port},127.0.0.1:{standby.Port}",
            }.ConnectionString,
        };
        await using var store = await engine.OpenPostgresAsync(TimeProvider.System);
        var alice = await store.AddUserAsync();
        await store.DeliverAsync(alice, 1);

        primary.Pause();
        standby.Promote();

        await PostgresFenceTests.WaitAsync(async () => await store.CommitAsync() == CommitOutcome.Committed);
        var body = store.Body("x");
        await PostgresFenceTests.WaitAsync(async () =>
            await store.CommitAsync(body, StoreSteps.Message(alice, 2, body)) == CommitOutcome.Committed);
        await PostgresFenceTests.WaitAsync(() => Task.FromResult(store.Fault is null));
        Assert.Equal((long[])[1, 2], await store.NumbersAsync(alice));
        primary.Kill();
    }

    private static string Behind(SilentPort silent, string connection)
    {
        var one = new NpgsqlConnectionStringBuilder(connection);
        one.Host = string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{silent.Port}, 127.0.0.1:{one.Port}");
        return one.ConnectionString;
    }

    /// <summary>
    /// Retries with a deadline per attempt, as membership does. The first attempt may time out on a busy machine, but a
    /// store that always tries the silent server first would time out every time.
    /// </summary>
    private static async Task<T> AskAsync<T>(TimeSpan deadline, Func<CancellationToken, Task<T>> ask)
    {
        const int AttemptsMax = 30;
        for (var attempt = 1; ; attempt++)
        {
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(Token);
            timeout.CancelAfter(deadline);
            try
            {
                return await ask(timeout.Token);
            }
            catch (Exception e) when (
                attempt < AttemptsMax && e is OperationCanceledException or StoreUnavailableException)
            {
                Token.ThrowIfCancellationRequested();
            }
        }
    }
}
