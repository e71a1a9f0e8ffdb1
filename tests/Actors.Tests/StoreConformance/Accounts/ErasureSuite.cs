using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Accounts;
using Xunit;
using static System.FormattableString;

namespace MailCluster.Actors.Tests.StoreConformance.Accounts;

/// <summary>Erasing a user leaves no row behind, and works in batches.</summary>
public abstract class ErasureSuite(IStoreEngine engine) : StoreSuite(engine)
{
    [Fact]
    public async Task Every_table_and_column_is_declared_by_a_feature()
    {
        // The partitions of PostgreSQL and the shadow tables of SQLite's FTS5 belong to their main tables.
        var schema = (await Engine.QueryAsync(Engine.ColumnsQuery)).Select(column => column.Split('.'))
            .Where(column => !char.IsAsciiDigit(column[0][^1])
                && !column[0].StartsWith("text_index_", StringComparison.Ordinal)
                && !column[0].StartsWith("sqlite_", StringComparison.Ordinal))
            .ToLookup(column => column[0], column => column[1]);
        var declared = Features.Tables.ToLookup(table => table.Name);

        Assert.Empty(
            schema.Select(table => table.Key).Except(Features.OfHost).Except(declared.Select(table => table.Key)));
        Assert.All(declared, parts =>
        {
            string[] columns =
            [
                .. parts.SelectMany(part => part.Columns.Select(column => column.Name)
                    .Append(part.OwnerColumn).Append(part.Key ?? part.OwnerColumn)),
            ];
            Assert.Empty(columns.Except(schema[parts.Key]));
            if (parts.Any(part => part.Transfer is not (Transfer.LeftOut or Transfer.None)))
            {
                Assert.Empty(schema[parts.Key].Except(columns));
            }
        });
        Assert.All(
            SecretColumns.All,
            secret => Assert.All(
                declared[secret.Table].SelectMany(part => part.Columns).Where(column => column.Name == secret.Column),
                column => Assert.Same(secret, column.Encryption)));
    }

    [Fact]
    public async Task An_erased_user_leaves_no_row_and_other_users_keep_theirs()
    {
        var (alice, bob) = (await AddBusyUserAsync("alice"), await AddBusyUserAsync("bob"));
        var rows = await CountRowsAsync(bob);
        Assert.Contains("message 2", rows);
        Assert.InRange(rows.Count(table => !table.EndsWith(" 0", StringComparison.Ordinal)), 12, rows.Length);

        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);
        Assert.Equal(1, await Store.Removed.EraseAccountsAsync("alice", "example.test", Token));

        Assert.All(await CountRowsAsync(alice), table => Assert.EndsWith(" 0", table, StringComparison.Ordinal));
        Assert.Equal(rows, await CountRowsAsync(bob));
        Assert.Empty(await Engine.QueryAsync(Invariant($"SELECT id FROM account WHERE id = {alice.Value}")));
    }

    [Fact]
    public async Task An_interrupted_erasure_cannot_be_restored_and_is_finished_by_the_sweeper()
    {
        const int Messages = (AccountEraser.BatchRows * 2) + 7;
        var alice = await Store.AddUserAsync();
        var body = Store.Body("text");
        Assert.Equal(
            CommitOutcome.Committed,
            await Store.CommitAsync(
                [body, .. Enumerable.Range(1, Messages).Select(number => StoreSteps.Message(alice, number, body))]));
        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);

        // Each batch reads the clock once. The erasure is cancelled during the first.
        using var stop = new CancellationTokenSource();
        Time.Read = stop.Cancel;
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => Store.Removed.EraseAccountsAsync("alice", "example.test", stop.Token));
        Time.Read = null;

        Assert.Contains(Invariant($"message {Messages - AccountEraser.BatchRows}"), await CountRowsAsync(alice));
        Assert.Empty(await Store.Removed.ListAccountsAsync("example.test", 10, Token));
        Assert.Equal(DirectoryChange.NotFound, await Store.Removed.RestoreAccountAsync("alice", "example.test", Token));
        await CrashAsync();
        var deleted = await Engine.SweepAsync(Store);
        Assert.Contains("message 0", await CountRowsAsync(alice));
        Assert.Null(await Store.Mailboxes.LoadAsync(alice, Token));
        Time.Move(TimeSpan.FromMinutes(10));
        Assert.Equal(1, deleted + await Engine.SweepAsync(Store));
    }

    private async Task<MailboxId> AddBusyUserAsync(string name)
    {
        var mailbox = await Store.AddUserAsync(name);
        var body = await Store.DeliverAsync(mailbox, 1);
        var now = Time.GetUtcNow();
        StoreOperation[] operations =
        [
            StoreSteps.Message(mailbox, 2, body) with { ForeignUniqueId = "old" },
            new StoreOperation.RecordImport(mailbox, "file"),
            StoreSteps.Removal(mailbox, 4, 1),
            new StoreOperation.Subscribe(mailbox, "Lists", true),
            new StoreOperation.InsertKeyword(mailbox, 0, "Work"),
            new StoreOperation.InsertKeyword(mailbox, 63, "Private"),
            new StoreOperation.CountSent(new AccountId(mailbox.Value), now, 1, 10, 10),
        ];
        foreach (var operation in operations)
        {
            Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(operation));
        }

        await Store.TextIndex.AddAsync(mailbox, [new(body.Body, TextTerms.Of(["hello"]))], Token);
        await Store.AutoReplies.SetAsync(mailbox, new AutoReply("Away", "Back soon", null, null), Token);
        await Store.AutoReplies.TryTakeTurnAsync(mailbox, "carol@far.test", now, now, Token);
        return mailbox;
    }

    /// <returns>A line such as "message 2" for each table.</returns>
    private Task<string[]> CountRowsAsync(MailboxId mailbox) => Engine.QueryAsync(
        string.Join(
            " UNION ALL ",
            OwnedTables.OfMailbox.Select(table => Invariant(
                $"SELECT '{table.Name} ' || count(*) FROM {table.Name} WHERE abs({table.Owner}) = {mailbox.Value}")))
        + " ORDER BY 1");
}
