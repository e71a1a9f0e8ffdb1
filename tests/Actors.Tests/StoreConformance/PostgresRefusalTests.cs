using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Postgres;
using MailCluster.Testing;
using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>
/// A slow database makes clients and nodes repeat their writes. Each further transaction would then delay all other
/// writes of the node by another slow answer (invariant I15).
/// </summary>
public sealed class PostgresRefusalTests() : StoreSuite(new PostgresEngine())
{
    private const int Users = 8;

    [Fact]
    public async Task Repeated_deliveries_and_changes_cost_one_more_transaction_together()
    {
        using var proxy = await ReopenBehindProxyAsync();
        List<StoreOperation[]> batches = [];
        List<CommitOutcome> expected = [];
        for (var user = 0; user < Users; user++)
        {
            var mailbox = await Store.AddUserAsync($"user{user}");
            var delivered = Store.Body("delivered");
            var receipt = new StoreOperation.RecordReceipt(new WriteKey(new(5), user, 100), [1]);
            var first = await Store.CommitAsync([delivered, StoreSteps.Message(mailbox, 1, delivered), receipt]);
            Assert.Equal(CommitOutcome.Committed, first);

            var fresh = Store.Body("fresh");
            var nextReceipt = receipt with { Key = new WriteKey(new(6), user, 100) };
            batches.Add([delivered, StoreSteps.Message(mailbox, 2, delivered)]);
            batches.Add([fresh, StoreSteps.Message(mailbox, 3, fresh), nextReceipt]);
            batches.Add([new StoreOperation.Subscribe(mailbox, "Repeated", true), receipt]);
            expected.AddRange(CommitOutcome.Refused, CommitOutcome.Committed, CommitOutcome.Refused);
        }

        CommitOutcome[] outcomes = [];
        var trips = await proxy.RecordAsync(async () =>
        {
            var gate = CloseGate();
            Task<CommitOutcome>[] writes = [.. batches.Select(batch => Store.CommitAsync(batch))];
            gate.Contribute(Store.Committer, null);
            outcomes = await Task.WhenAll(writes);
        });

        Assert.Equal(expected, outcomes);
        Assert.Equal(2, CountTransactions(trips));
        Assert.Equal([$"{2 * Users}"], await Engine.QueryAsync("SELECT count(*)::text FROM message"));
        Assert.Empty(await Engine.QueryAsync("SELECT name FROM subscription WHERE name = 'Repeated'"));
    }

    [Fact]
    public async Task Simultaneous_first_logins_create_the_folders_in_one_transaction()
    {
        using var proxy = await ReopenBehindProxyAsync();
        await using var node = new MailboxesOnStore(Store);
        var alice = await Store.AddUserAsync();
        await node.DeliverAsync(alice);
        var create = new MailboxChange.CreateFolders([new("Drafts", null), new("Sent", null)]);

        MailboxChanged[] replies = [];
        var trips = await proxy.RecordAsync(async () =>
        {
            var gate = CloseGate();
            Task<MailboxChanged>[] logins = [.. Enumerable.Range(0, 3).Select(_ => node.ChangeAsync(alice, create))];

            // The mailbox answers this request after it has queued the three changes.
            await node.Maildrops.OpenAsync(alice, Token);
            gate.Contribute(Store.Committer, null);
            replies = await Task.WhenAll(logins);
        });

        Assert.Equal(
            [ChangeOutcome.Done, ChangeOutcome.Conflict, ChangeOutcome.Conflict],
            replies.Select(reply => reply.Outcome));
        Assert.Equal(1, CountTransactions(trips));
        var folders = await Engine.QueryAsync($"SELECT name FROM folder WHERE mailbox = {alice.Value} ORDER BY name");
        Assert.Equal(["Drafts", "INBOX", "Sent"], folders);
    }

    private static int CountTransactions(IEnumerable<RoundTrip> trips) =>
        trips.Count(trip => trip.Statements.Contains(CommitSql.Lock));

    /// <summary>Later write batches queue behind this incomplete one, until it gets its second contribution.</summary>
    private CommitUnit CloseGate()
    {
        var gate = new CommitUnit(2);
        gate.Contribute(Store.Committer, null);
        return gate;
    }

    private async Task<PostgresProxy> ReopenBehindProxyAsync()
    {
        var postgres = (PostgresEngine)Engine;
        var direct = new NpgsqlConnectionStringBuilder(await postgres.ConnectionAsync());
        var proxy = new PostgresProxy(direct.Port);
        postgres.Route = proxy.Through;
        await CrashAsync();
        return proxy;
    }
}
