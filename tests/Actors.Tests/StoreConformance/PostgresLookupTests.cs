using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Mailboxes;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

public sealed class PostgresLookupTests()
    : StoreSuite(new PostgresEngine { Configure = options => options with { ReadConnections = 1 } })
{
    [Fact]
    public async Task Reads_of_mail_reuse_their_plans_and_leave_the_session_as_it_was()
    {
        var alice = await Store.AddUserAsync();
        var body = await Store.DeliverAsync(alice, 1, "text");
        var view = (await Store.Folders.LoadAsync(alice, FolderId.Inbox, Token))!;
        for (var round = 0; round < 10; round++)
        {
            Assert.Equal(4, await Store.Bodies.ReadAsync(body.Body, 0, new byte[4], Token));
            Assert.Empty((await Store.Folders.ReadChangesAsync(alice, view, Token))!.Messages);
        }

        foreach (var statement in (string[])["FROM body WHERE id", "changed > $"])
        {
            Assert.Equal("0 custom", Assert.Single(await AskAsync(
                "SELECT custom_plans || ' custom' FROM pg_prepared_statements "
                + $"WHERE generic_plans > 0 AND strpos(statement, '{statement}') > 0")));
        }

        Assert.Equal("auto on", Assert.Single(await AskAsync(
            "SELECT current_setting('plan_cache_mode') || ' ' || current_setting('enable_seqscan')")));
    }

    [Fact]
    public async Task A_message_that_arrives_after_the_counters_were_read_is_left_for_the_next_read()
    {
        var (alice, number) = (await Store.AddUserAsync(), 0);
        var folders = new FolderStore(
            new Interrupted(Store.SqlEngine(), () => Store.DeliverAsync(alice, ++number, "text")));

        var view = (await folders.LoadAsync(alice, FolderId.Inbox, Token))!;
        Assert.Equal((0, 1u), (view.Count, view.UidNext.Value));

        var before = number;
        view = view.With((await folders.ReadChangesAsync(alice, view, Token))!);
        Assert.Equal((before, (uint)before + 1), (view.Count, view.UidNext.Value));
    }

    private ValueTask<ImmutableArray<string>> AskAsync(string sql) =>
        Store.SqlEngine().ReadAsync(session => session.ListAsync(sql, row => row.Text(0)), Token);

    /// <summary>Runs an action after each query.</summary>
    private sealed class Interrupted(ISqlEngine engine, Func<Task> action) : ISqlReader, ISqlSession
    {
        public ValueTask<T> ReadAsync<T>(Func<ISqlSession, ValueTask<T>> read, CancellationToken cancellationToken) =>
            read(this);

        public async ValueTask<ImmutableArray<T>> ListAsync<T>(
            string sql, Func<ISqlRow, T> read, params object?[] values)
        {
            var rows = await engine.ReadAsync(session => session.ListAsync(sql, read, values), Token);
            await action();
            return rows;
        }

        public ValueTask<int> RunAsync(string sql, params object?[] values) => throw new NotSupportedException();

        public ValueTask InsertAsync(string table, SqlColumn[] columns, string onConflict = "") =>
            throw new NotSupportedException();
    }
}
