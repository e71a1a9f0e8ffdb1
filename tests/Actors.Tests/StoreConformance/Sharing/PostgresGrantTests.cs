using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Stores.Sharing;
using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Sharing;

public sealed class PostgresGrantTests() : StoreSuite(new PostgresEngine())
{
    private const string Bob = "bob@example.test";

    private static readonly SharedPart[] Folders = [SharedPart.Folder("a"), SharedPart.Folder("a/b")];

    private PostgresEngine Postgres => (PostgresEngine)Engine;

    [Fact]
    public async Task A_share_of_several_folders_holds_none_of_them_while_it_waits_for_another()
    {
        var alice = await CreateFoldersAsync();
        await using var commit = await BeginAsync("UPDATE folder SET oldest = oldest WHERE name = 'a/b'");

        var sharing = ShareAsync(alice);
        await WaitForBlockedSessionAsync(sharing);
        await Sql.RunAsync(commit, "SELECT FROM folder WHERE name = 'a' FOR UPDATE NOWAIT; COMMIT", Token);

        Assert.Equal(GrantOutcome.Done, await sharing);
        Assert.Equal(["a", "a/b"], await SharedWithBobAsync());
    }

    [Theory]
    [InlineData("DELETE FROM folder WHERE name = 'a/b'", nameof(GrantOutcome.NotFound))]
    [InlineData(
        "INSERT INTO share SELECT mailbox, 2, name, -2 * n, 1 FROM folder, generate_series(1, 1000) n "
        + "WHERE name = 'a/b'",
        nameof(GrantOutcome.TooMany))]
    public async Task A_share_of_several_folders_changes_nothing_if_one_of_them_fails(string change, string outcome)
    {
        var alice = await CreateFoldersAsync();
        await Postgres.ExecuteAsync(change);

        Assert.Equal(outcome, (await ShareAsync(alice)).ToString());
        Assert.Empty(await SharedWithBobAsync());
    }

    [Fact]
    public async Task Rights_are_withdrawn_also_from_a_folder_that_an_import_has_not_created_yet()
    {
        var alice = await CreateFoldersAsync();
        await ShareAsync(alice);
        await Postgres.ExecuteAsync("UPDATE share SET name = 'a/later' WHERE name = 'a/b'");
        var store = new SharedMailboxStore(Store.SqlEngine(), Time);

        Assert.Equal(GrantOutcome.NotFound, await WithdrawAsync("a/renamed"));
        Assert.Equal(GrantOutcome.Done, await WithdrawAsync("a/later"));
        Assert.Empty(await SharedWithBobAsync());

        Task<GrantOutcome> WithdrawAsync(string name) =>
            store.SetRightsAsync(alice, [Folders[0], SharedPart.Folder(name)], Bob, AccessRights.None, default, Token);
    }

    [Fact]
    public async Task Changes_of_rights_that_wait_for_each_other_leave_the_connections_to_reads()
    {
        var alice = (await CreateFoldersAsync()).Id.Mailbox;
        await using var other = await BeginAsync(PostgresSqlEngine.LockDirectory);
        var shares = new ShareStore(Store.SqlEngine());

        var flood = Task.WhenAll(Enumerable.Range(0, 2 * new PostgresStoreOptions().ReadConnections)
            .Select(_ => shares.ChangeAsync(alice, Folders[0], Bob, RightsChange.To(AccessRights.Reader)).AsTask()));
        await WaitForBlockedSessionAsync(flood);
        Assert.NotNull(await Store.Folders.ListAsync(alice, withCounts: false, Token));
        await Sql.RunAsync(other, "COMMIT", Token);

        Assert.All(await flood, outcome => Assert.Equal(GrantOutcome.Done, outcome));
    }

    private async Task<AccountRecord> CreateFoldersAsync()
    {
        var alice = await Store.AddUserAsync();
        await Store.AddUserAsync("bob");
        await Store.CommitAsync(
            new StoreOperation.InsertFolder(alice, new FolderId(2), Folders[0].Name, new UidValidity(2), null),
            new StoreOperation.InsertFolder(alice, new FolderId(3), Folders[1].Name, new UidValidity(3), null));
        return (await Store.Directory.FindAccountAsync("alice", "example.test", Token))!;
    }

    private Task<GrantOutcome> ShareAsync(AccountRecord owner) => new SharedMailboxStore(Store.SqlEngine(), Time)
        .SetRightsAsync(owner, Folders, Bob, AccessRights.Reader, default, Token);

    private Task<string[]> SharedWithBobAsync() =>
        Engine.QueryAsync("SELECT name FROM share WHERE grantee > 0 ORDER BY name");

    private async Task<NpgsqlConnection> BeginAsync(string statement)
    {
        var connection = new NpgsqlConnection(await Postgres.ConnectionAsync());
        await connection.OpenAsync(Token);
        await Sql.RunAsync(connection, $"BEGIN; {statement}", Token);
        return connection;
    }

    private async Task WaitForBlockedSessionAsync(Task work)
    {
        while (await Postgres.ExecuteAsync(
            "SELECT count(*) FROM pg_sleep(0.01), pg_stat_activity "
            + "WHERE datname = current_database() AND cardinality(pg_blocking_pids(pid)) > 0") is 0L)
        {
            Assert.False(work.IsCompleted);
        }
    }
}
