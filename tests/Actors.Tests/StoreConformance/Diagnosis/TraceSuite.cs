using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Tracing;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Diagnosis;

/// <summary>Tests every store's message trace through its writer and its queries.</summary>
public abstract class TraceSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private readonly QuietMeters _meters = new();

    [Fact]
    public async Task Flushed_events_are_found_by_every_query_after_a_crash()
    {
        var mailbox = await Store.AddUserAsync();
        await using (var trace = NewTrace())
        {
            trace.Add(Delivery(1, mailbox));
            await trace.FlushAsync(Token);
            trace.Add(Delivery(2, mailbox) with { Sender = "other@elsewhere.test" });
            trace.Add(new TraceEvent(
                default, TraceKind.Refused, Recipient: "bob@example.test", Reason: "550 5.1.1 No"));
            await trace.FlushAsync(Token);
            await CrashAsync();
        }

        await using var next = NewTrace();
        Assert.Equal<long[]>([0, 2, 1], await NumbersAsync(next, TraceFilter.All));
        Assert.Equal<long[]>([1], await NumbersAsync(next, new TraceFilter { Message = new BodyId(1) }));
        Assert.Equal<long[]>([2], await NumbersAsync(next, new TraceFilter { Address = "OTHER@elsewhere.test" }));
        Assert.Equal<long[]>([0], await NumbersAsync(next, new TraceFilter { Reason = "5.1.1" }));
        Assert.Equal<long[]>([0, 2, 1], await NumbersAsync(next, new TraceFilter { Domains = ["example.test"] }));
        Assert.Empty(await NumbersAsync(next, new TraceFilter { Until = Time.GetUtcNow().AddHours(-1) }));
        Assert.Empty(await NumbersAsync(next, new TraceFilter { Since = Time.GetUtcNow().AddHours(1) }));
    }

    [Fact]
    public async Task Pages_over_blocks_of_two_nodes_have_every_event_once_in_the_order_of_time()
    {
        await using var one = NewTrace();
        await using var two = NewTrace();
        for (var number = 1; number <= 60; number++)
        {
            (number % 2 == 0 ? one : two).Add(Delivery(number, new MailboxId(1)));
            Time.Move(TimeSpan.FromSeconds(7));
        }

        await two.FlushAsync(Token);
        var search = new TraceSearch(one, Store.Trace, NullLoggerFactory.Instance);
        var found = new List<long>();
        TracePlace? before = null;
        do
        {
            var page = await search.FindAsync(TraceFilter.All, before, 7, Token);
            found.AddRange(page.Events.Select(what => what.Message.Value));
            before = page.Next;
        }
        while (before is not null);
        Assert.Equal(Enumerable.Range(1, 60).Select(number => (long)number).Reverse(), found);
    }

    [Fact]
    public async Task An_accepted_message_is_found_without_a_flush_even_after_its_body_is_deleted()
    {
        var mailbox = await Store.AddUserAsync();
        var body = await Store.DeliverAsync(mailbox, 1);
        await using var trace = NewTrace();
        var filter = new TraceFilter { Message = body.Body };
        var there = Assert.Single(await FindAsync(trace, filter));
        Assert.Equal(
            (TraceKind.Delivered, mailbox, body.Octets, StoreSteps.Received),
            (there.Kind, there.Mailbox, there.Octets, there.Time));

        await Store.CommitAsync(StoreSteps.Removal(mailbox, 3, 1));
        Assert.Equal(TraceKind.Removed, Assert.Single(await FindAsync(trace, filter)).Kind);

        Time.Move(TimeSpan.FromDays(2));
        Assert.Equal(1, await Engine.SweepAsync(Store));
        await CrashAsync();
        await using var next = NewTrace();
        Assert.Equal(TraceKind.Erased, Assert.Single(await FindAsync(next, filter)).Kind);
        Assert.Empty(await FindAsync(next, new TraceFilter { Message = new BodyId(body.Body.Value + 1) }));
    }

    [Fact]
    public async Task A_flood_of_refusals_does_not_evict_other_events()
    {
        await using var trace = NewTrace();
        for (var number = 1; number <= 700; number++)
        {
            trace.Add(new TraceEvent(default, TraceKind.LoginFailed, Source: "192.0.2.9", User: "root"));
        }

        trace.Add(new TraceEvent(default, TraceKind.LoginFailed, Source: "192.0.2.10", User: "alice"));
        Time.Move(TimeSpan.FromMinutes(1));
        trace.Add(new TraceEvent(default, TraceKind.LoginFailed, Source: "192.0.2.9", User: "root"));
        var page = await new TraceSearch(trace, Store.Trace, NullLoggerFactory.Instance)
            .FindAsync(TraceFilter.All, null, 1000, Token);
        Assert.Equal(602, page.Events.Length);
        Assert.Equal("alice", page.Events[1].User);
    }

    [Fact]
    public async Task Events_are_deleted_oldest_first_by_age_and_count()
    {
        await using (var trace = NewTrace())
        {
            for (var number = 1; number <= 6; number++)
            {
                trace.Add(Delivery(number, new MailboxId(1)));
                Time.Move(TimeSpan.FromMinutes(2));
            }

            await trace.FlushAsync(Token);
        }

        var start = Time.GetUtcNow().AddMinutes(-12);
        while (await Store.Trace.TrimAsync(TracePacking.IdOf(start.AddMinutes(3)), 1000, Token))
        {
        }

        await using var next = NewTrace();
        Assert.Equal<long[]>([6, 5, 4, 3], await NumbersAsync(next, TraceFilter.All));
        _ = await Store.Trace.TrimAsync(0, 2, Token);
        Assert.Equal<long[]>([6, 5], await NumbersAsync(next, TraceFilter.All));
    }

    [Fact]
    public async Task Traffic_is_added_up_by_month_and_stays_with_the_domain_of_a_user_that_was_removed()
    {
        var mailbox = await Store.AddUserAsync();
        await Store.AddUserAsync("bob");
        await using var trace = NewTrace();
        trace.Add(Delivery(1, mailbox));
        trace.Add(Delivery(2, mailbox));
        await trace.FlushAsync(Token);
        trace.Add(new TraceEvent(default, TraceKind.Fetched, new BodyId(1), mailbox, 100));
        trace.Add(Delivery(3, new MailboxId(4711)));
        await trace.FlushAsync(Token);
        var traffic = new MailTraffic(2, 200, 1, 100);
        var users = await UsageAsync(new UsageScope.UsersOf("EXAMPLE.test"));
        Assert.Equal(["alice", "bob", "postmaster"], users.Select(row => row.Name));
        Assert.Equal([traffic, default, default], users.Select(row => row.Traffic));

        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);
        Assert.Equal(
            new UsageRow("example.test", 1, 0, 0, traffic),
            Assert.Single(await UsageAsync(new UsageScope.DomainsOf("demo"))));
        Assert.Equal(traffic, Assert.Single(await UsageAsync(new UsageScope.Tenants())).Traffic);
    }

    [Fact]
    public async Task A_message_id_finds_the_events_of_every_message_that_has_it()
    {
        var mailbox = await Store.AddUserAsync();
        await using var trace = NewTrace();
        foreach (var (number, id) in ((long, string)[])[(1, "a@x.test"), (2, "aa@x.test"), (3, "a@x.test")])
        {
            // An index entry is also written when it is all that a block holds, or all that was added to it.
            trace.Add(new TraceEvent(default, TraceKind.MessageId, new BodyId(number), Reason: id));
            await trace.FlushAsync(Token);
            Time.Move(MailTrace.BlockSpan);
            trace.Add(Delivery(number, mailbox));
            await trace.FlushAsync(Token);
        }

        Assert.Equal<long[]>([3, 1], await NumbersAsync(trace, new TraceFilter { MessageId = "A@x.test" }));
        var since = Time.GetUtcNow() - (MailTrace.BlockSpan / 2);
        Assert.Equal<long[]>([3], await NumbersAsync(trace, new TraceFilter { MessageId = "a@x.test", Since = since }));
        Assert.Empty(await NumbersAsync(trace, new TraceFilter { MessageId = "@x.test" }));
        Assert.Equal<long[]>([3, 2, 1], await NumbersAsync(trace, new TraceFilter { Until = DateTimeOffset.MaxValue }));
    }

    private static TraceEvent Delivery(long number, MailboxId mailbox) => new(
        default, TraceKind.Delivered, new BodyId(number), mailbox, 100, "192.0.2.1", "sender@elsewhere.test",
        "alice@example.test");

    private MailTrace NewTrace() =>
        new(Store.Trace, new MailTraceOptions(), Time, new TraceMetrics(_meters), NullLoggerFactory.Instance);

    private async Task<ImmutableArray<TraceEvent>> FindAsync(MailTrace trace, TraceFilter filter) =>
        (await new TraceSearch(trace, Store.Trace, NullLoggerFactory.Instance).FindAsync(filter, null, 100, Token))
        .Events;

    private async Task<long[]> NumbersAsync(MailTrace trace, TraceFilter filter) =>
        [.. (await FindAsync(trace, filter)).Select(what => what.Message.Value)];

    private async Task<ImmutableArray<UsageRow>> UsageAsync(UsageScope scope)
    {
        var now = Time.GetUtcNow();
        return await Store.Tenants.ListUsageAsync(scope, null, (now.Year * 100) + now.Month, 100, Token);
    }
}
