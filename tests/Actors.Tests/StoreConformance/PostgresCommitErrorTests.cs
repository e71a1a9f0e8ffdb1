using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Postgres;
using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>A commit that the server refuses is repeated or reported as failed, and is never half written.</summary>
public sealed class PostgresCommitErrorTests : IDisposable
{
    private readonly PostgresEngine _engine = new() { Configure = options => options with { CommitConnections = 1 } };

    public void Dispose() => _engine.Dispose();

    [Theory]
    [InlineData(PostgresErrorCodes.DeadlockDetected, 3, true)]
    [InlineData(PostgresErrorCodes.DeadlockDetected, 4, false)]
    [InlineData(PostgresErrorCodes.ReadOnlySqlTransaction, 1, false)]
    public async Task Only_a_conflict_is_retried_and_at_most_three_times(string code, int errors, bool commits)
    {
        await using var store = await _engine.OpenPostgresAsync(TimeProvider.System);
        var alice = await store.AddUserAsync();
        await _engine.ExecuteAsync(
            "CREATE SEQUENCE attempt; GRANT ALL ON attempt TO PUBLIC; "
            + "CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN "
            + $"IF nextval('attempt') <= {errors} THEN RAISE EXCEPTION USING ERRCODE = '{code}'; END IF; "
            + "RETURN NEW; END $$; CREATE TRIGGER fail BEFORE INSERT ON message FOR EACH ROW EXECUTE FUNCTION fail()");

        var outcome = await DeliverAsync(store, alice, 1);

        Assert.Equal(commits ? CommitOutcome.Committed : CommitOutcome.StoreFailed, outcome);
        await PostgresFenceTests.WaitAsync(() => Task.FromResult(store.Fault is null));
        Assert.Equal(CommitOutcome.Committed, await DeliverAsync(store, alice, 2));
        Assert.Equal(commits ? (long[])[1, 2] : [2], await store.NumbersAsync(alice));
    }

    [Fact]
    public async Task The_next_commit_notices_that_the_database_has_lost_an_earlier_one()
    {
        await using var store = await _engine.OpenPostgresAsync(TimeProvider.System);
        var alice = await store.AddUserAsync();
        await store.DeliverAsync(alice, 1);

        // A failover to a lagging standby also ends the connections.
        await _engine.ExecuteAsync("UPDATE commit_token SET token = 0");
        await _engine.ExecuteAsync(
            "SELECT count(pg_terminate_backend(pid, 60000)) FROM pg_stat_activity "
            + "WHERE datname = current_database() AND pid <> pg_backend_pid()");

        Assert.Equal(CommitOutcome.StoreFailed, await DeliverAsync(store, alice, 2));
        await PostgresFenceTests.WaitAsync(() => Task.FromResult(store.IsSetBack));
        Assert.Equal(0L, await _engine.ExecuteAsync("SELECT count(*) FROM message WHERE number = 2"));
    }

    private static Task<CommitOutcome> DeliverAsync(PostgresMailStore store, MailboxId mailbox, long number)
    {
        var body = store.Body("x");
        return store.CommitAsync(body, StoreSteps.Message(mailbox, number, body));
    }
}
