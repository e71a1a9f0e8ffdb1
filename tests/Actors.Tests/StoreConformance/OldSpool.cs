using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>A spool from before outbound delivery, in both engines.</summary>
internal static class OldSpool
{
    /// <summary>A kind of cached text that is no longer used.</summary>
    private const CachedText OldHead = (CachedText)7;

    private const string Columns =
        "tenant, shard, local, body, octets, wire_octets, sender, recipient, mailbox, body_type, smtputf8, "
        + "authenticated_user, queued, attempts, next_attempt, last_error, traits";

    /// <summary>Inserts another copy for the same mailbox, as a node of the previous version does.</summary>
    private const string Write =
        $"INSERT INTO spool (id, {Columns}) SELECT max(id) + 1, {Columns} FROM spool GROUP BY {Columns}";

    /// <summary>
    /// Asserts that a store with the old schema opens with all of its queued mail, and that a node of the old version
    /// can still write to it.
    /// </summary>
    public static async Task AssertOpensWholeAsync(IStoreEngine engine)
    {
        var token = TestContext.Current.CancellationToken;
        SpoolRow row;
        await using (var store = await engine.OpenAsync(TimeProvider.System))
        {
            var alice = await store.AddUserAsync();
            var body = store.Body("text");
            row = store.Remote(default, body) with { Mailbox = alice, Remote = null };
            Assert.Equal(
                CommitOutcome.Committed, await store.CommitAsync(body, new StoreOperation.InsertSpool(row)));
            await store.MessageCache.WriteAsync([new(row.Body, OldHead, [1])], token);
        }

        await engine.RewindAsync("outbound");
        await engine.QueryAsync(Write);

        await using var opened = await engine.OpenAsync(TimeProvider.System);
        Assert.Equal(2, opened.Spool.Count);
        Assert.Empty(await opened.MessageCache.ReadAsync(OldHead, [row.Body], token));
        await engine.QueryAsync(Write);
        var rows = await opened.Spool.ListAsync(new SpoolFilter(), default, 10, token);
        Assert.Equal(Enumerable.Range(0, 3).Select(at => row with { Id = new SpoolId(row.Id.Value + at) }), rows);
        Assert.Equal(ReportWishes.None, rows[2].Envelope.Wishes);
        Assert.Equal(rows, await opened.Spool.ListDueAsync(row.Mailbox, row.Queued, 10, token));

        var queue = new QueueKey("remote.test", new TenantId(1));
        var remote = opened.Remote(queue, new StoreOperation.InsertBody(row.Body, default, row.Octets, 0));
        Assert.Equal(CommitOutcome.Committed, await opened.CommitAsync(new StoreOperation.InsertSpool(remote)));
        Assert.Equal(queue, Assert.Single(await opened.Outbound.ListQueuesAsync(null, 10, token)).Queue);
    }
}
