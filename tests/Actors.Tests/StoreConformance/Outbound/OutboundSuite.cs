using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Smtp;
using MailCluster.Storage.Stores.Outbound;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Outbound;

/// <summary>Tests how every store handles the outbound queue.</summary>
public abstract class OutboundSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private static readonly DateTimeOffset Start = StoreSteps.Received;
    private static readonly QueueKey Queue = new("remote.test", new TenantId(7));

    [Fact]
    public async Task A_row_comes_back_with_its_origin_its_clearance_and_its_alias_target()
    {
        var alice = await Store.AddUserAsync();
        var body = Store.Body("text");
        var origin = new MailOrigin(OriginKind.User, new(3), new(1L << 40), AddressProof.Login, AddressProof.None);
        var target = new RemoteTarget("bob@remote.test", Queue, "info@example.test")
        {
            Route = new(RouteKind.Forward, new(8), new(9), HasCopy: true),
        };
        var (remote, local) = (Row(Queue, body), Row(Queue, body));
        SpoolRow[] rows =
        [
            remote with
            {
                Envelope = remote.Envelope with { Origin = origin }, Remote = RemoteCopy.For(origin, target),
            },
            local with
            {
                Mailbox = alice,
                Envelope = local.Envelope with { Origin = MailOrigin.Host, AliasTarget = "alice+tag@example.test" },
                Remote = null,
            },
        ];

        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync([body, .. rows.Select(Insert)]));

        Assert.Equal(rows, await Store.Spool.ListAsync(new SpoolFilter(), default, 100, Token));
    }

    [Fact]
    public async Task A_row_keeps_its_queue_marks_and_options_across_a_crash()
    {
        var alice = await Store.AddUserAsync();
        var body = Store.Body("text");
        ReportWishes[] dsnOptions =
        [
            ReportWishes.None,
            new(NotifyOn.Never),
            new(NotifyOn.Success | NotifyOn.Delay, "rfc822;bob@remote.test", ReturnedPart.Headers, "id 1"),
            new(NotifyOn.Success | NotifyOn.Failure | NotifyOn.Delay, Return: ReturnedPart.Full),
            new(EnvelopeId: "only"),
        ];
        SpoolRow[] rows =
        [
            .. dsnOptions.SelectMany(wish => (SpoolRow[])[
                Wishing(Row(Queue, body, SpoolMarks.DelayTold | SpoolMarks.RequiresTls), wish),
                Wishing(Row(new QueueKey("[192.0.2.1]", default), body), wish),
                Wishing(Row(Queue, body) with { Remote = null, Mailbox = alice }, wish)]),
        ];
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync([body, .. rows.Select(Insert)]));

        await CrashAsync();

        Assert.Equal(rows, await Store.Spool.ListAsync(new SpoolFilter(), default, 100, Token));
        Assert.Equal(rows[0], await Store.Spool.FindAsync(rows[0].Id, Token));
        Assert.Equal(rows.Length, Store.Spool.Count);
        Assert.Equal(Start, await Store.Spool.FindOldestAsync(Token));

        static SpoolRow Wishing(SpoolRow row, ReportWishes dsnOptions) =>
            row with { Envelope = row.Envelope with { Wishes = dsnOptions } };
    }

    [Fact]
    public async Task Remote_and_local_rows_are_queried_separately()
    {
        var alice = await Store.AddUserAsync();
        var body = Store.Body("text");
        var remote = Row(Queue, body);
        var local = Row(Queue, body) with { Remote = null, Mailbox = alice };
        await Store.CommitAsync(body, Insert(remote), Insert(local));

        Assert.Equal([alice], (await Store.Spool.ListMailboxesAsync(null, Start, 10, Token)).Due);
        Assert.Equal([local], await Store.Spool.ListDueAsync(alice, Start, 10, Token));
        Assert.Empty(await Store.Spool.ListDueAsync(default, Start, 10, Token));
        Assert.Equal([remote], await Store.Outbound.ListDueAsync(Queue, Start, 10, Token));
        Assert.Equal([new QueueDue(Queue, Start)], await Store.Outbound.ListQueuesAsync(null, 10, Token));
    }

    [Fact]
    public async Task A_list_finds_remote_rows_by_recipient_and_domain()
    {
        var body = Store.Body("text");
        SpoolRow[] rows =
        [
            To("Bob@Remote.test"), To("carol@remote.test"), To("bob@more.remote.test"), To("bob@bücher.example"),
        ];
        await Store.CommitAsync([body, .. rows.Select(Insert)]);

        Assert.Equal([rows[0]], await ListAsync(new SpoolFilter(Recipient: "bob@remote.TEST")));
        Assert.Equal(rows[..2], await ListAsync(new SpoolFilter(Domain: "remote.test")));
        Assert.Equal([rows[3]], await ListAsync(new SpoolFilter(Domain: "xn--bcher-kva.example")));
        Assert.Equal(rows[1..3], await Store.Spool.ListAsync(new SpoolFilter(), rows[0].Id, 2, Token));

        SpoolRow To(string recipient)
        {
            var row = Row(Queue, body);
            return row with { Envelope = row.Envelope with { Recipient = recipient } };
        }

        async Task<IEnumerable<SpoolRow>> ListAsync(SpoolFilter filter) =>
            await Store.Spool.ListAsync(filter, default, 10, Token);
    }

    [Fact]
    public async Task Queues_come_in_order_page_by_page_with_the_time_of_their_first_row()
    {
        var body = Store.Body("text");
        var operations = new List<StoreOperation> { body };
        var expected = new List<QueueDue>();
        for (var domain = 0; domain < 20; domain++)
        {
            for (var tenant = 0; tenant < 3; tenant++)
            {
                var queue = new QueueKey($"d{domain}.test", new TenantId(tenant));
                var first = Start + TimeSpan.FromMinutes(domain);
                operations.Add(Insert(Row(queue, body) with { NextAttempt = first + TimeSpan.FromSeconds(1) }));
                operations.Add(Insert(Row(queue, body) with { NextAttempt = first }));

                // These are due earlier, but they are held.
                operations.Add(Insert(Row(queue, body, SpoolMarks.HeldByLimit) with { NextAttempt = Start }));
                operations.Add(Insert(Row(queue, body, SpoolMarks.HeldByOperator) with { NextAttempt = Start }));
                expected.Add(new QueueDue(queue, first));
            }
        }

        operations.Add(Insert(Row(new QueueKey("given-up.test", default), body) with { NextAttempt = null }));
        operations.Add(Insert(Row(new QueueKey("held.test", default), body, SpoolMarks.HeldByOperator)));
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync([.. operations]));
        expected.Sort((left, right) =>
            left.Queue.Shard != right.Queue.Shard ? left.Queue.Shard.CompareTo(right.Queue.Shard)
            : left.Queue.Domain != right.Queue.Domain
                ? string.CompareOrdinal(left.Queue.Domain, right.Queue.Domain)
            : left.Queue.Tenant.Value.CompareTo(right.Queue.Tenant.Value));

        foreach (var limit in new[] { 1, 7, 60, 100 })
        {
            var found = new List<QueueDue>();
            ImmutableArray<QueueDue> page;
            do
            {
                page = await Store.Outbound.ListQueuesAsync(
                    found.Count == 0 ? null : found[^1].Queue, limit, Token);
                Assert.InRange(page.Length, 0, limit);
                found.AddRange(page);
            }
            while (page.Length == limit);
            Assert.Equal(expected, found);
        }
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task The_cost_of_listing_queues_does_not_depend_on_their_length()
    {
        var body = Store.Body("text");
        await Store.CommitAsync(body, Insert(Row(Queue, body)));
        await AddAsync(Enumerable.Range(0, 9999).Select(at => new QueueKey($"d{at}.test", new TenantId(at % 3))));

        var found = new List<QueueDue>();
        while (await Store.Outbound.ListQueuesAsync(found.Count == 0 ? null : found[^1].Queue, 500, Token)
            is { Length: > 0 } page)
        {
            found.AddRange(page);
        }

        Assert.Equal(10_000, found.Select(due => due.Queue).Distinct().Count());
        Assert.Equal(10_000, found.Count);

        // Use the store's queries for the first 100 queues, and for the first 10 due rows of one queue.
        var first = found[0].Queue;
        object[] firstPage = [-1L, "", 0L, 100L];
        object[] nextPage = [(long)first.Shard, first.Domain, first.Tenant.Value + 1, 100L];
        object[] due = [(long)first.Shard, first.Domain, first.Tenant.Value, long.MaxValue, 10L];
        var before = await Engine.CostAsync(OutboundSql.ListQueues, firstPage);
        await AddAsync(Enumerable.Repeat(first, 5000));
        var after = await Engine.CostAsync(OutboundSql.ListQueues, firstPage);

        Assert.InRange(after, 1, before);
        Assert.InRange(after, 1, 100 * 200);
        Assert.InRange(await Engine.CostAsync(OutboundSql.ListQueues, nextPage), 1, 100 * 200);
        Assert.InRange(await Engine.CostAsync(OutboundSql.ListDue, due), 1, 1000);
        Assert.InRange(await Engine.CostAsync(OutboundSql.ListDueRetries, due), 1, 1000);

        async Task AddAsync(IEnumerable<QueueKey> queues)
        {
            foreach (var some in queues.Chunk(1000))
            {
                Assert.Equal(
                    CommitOutcome.Committed,
                    await Store.CommitAsync([.. some.Select(queue => Insert(Row(queue, body)))]));
            }
        }
    }

    [Fact]
    public async Task Late_and_held_rows_are_found_without_a_full_scan()
    {
        var body = Store.Body("text");
        await Store.CommitAsync(body, Insert(Row(Queue, body)));
        for (var at = 0; at < 5; at++)
        {
            // Add rows whose delay was already reported, and rows that are not late yet.
            await Store.CommitAsync([.. Enumerable.Range(0, 500).SelectMany(_ => (StoreOperation[])[
                Insert(Row(Queue, body, SpoolMarks.DelayTold) with { Queued = Start - TimeSpan.FromHours(9) }),
                Insert(Row(Queue, body))])]);
        }

        var late = Row(Queue, body) with { Queued = Start - TimeSpan.FromHours(5) };
        var held = Row(Queue, body, SpoolMarks.HeldByLimit);
        await Store.CommitAsync(Insert(late), Insert(held));

        Assert.Equal([late], await Store.Outbound.ListLateAsync(Queue.Domain, Start, SpoolMarks.DelayTold, 10, Token));
        Assert.Equal([held], await Store.Outbound.ListMarkedAsync(SpoolMarks.HeldByLimit, null, default, 10, Token));
        Assert.InRange(
            await Engine.CostAsync(
                OutboundSql.ListUntold, Queue.Domain, Start.ToUnixTimeMilliseconds(), (long)SpoolMarks.DelayTold, 10L),
            1, 1000);
        Assert.InRange(
            await Engine.CostAsync(OutboundSql.ListHeld, (long)SpoolMarks.HeldByLimit, 0L, "", 10L), 1, 1000);
    }

    [Fact]
    public async Task A_body_lives_until_the_last_row_that_refers_to_it_is_taken()
    {
        var alice = await Store.AddUserAsync();
        var body = Store.Body("text");
        var remote = Row(Queue, body);
        var local = Row(Queue, body) with { Remote = null, Mailbox = alice };
        await Store.CommitAsync(body, Insert(remote), Insert(local));

        await Store.CommitAsync(Take(local));
        await AssertSweptAsync(0, body);

        // When the message is forwarded, a new row replaces this one.
        var forwarded = Row(new QueueKey("onward.test", Queue.Tenant), body);
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(Take(remote), Insert(forwarded)));
        await AssertSweptAsync(0, body);

        // A bounce has its own body.
        var report = Store.Body("report");
        var reported = Row(new QueueKey("sender.test", default), report);
        Assert.Equal(
            CommitOutcome.Committed, await Store.CommitAsync(report, Insert(reported), Take(forwarded)));
        await AssertSweptAsync(1, report);
        Assert.False(await Store.Bodies.ExistsAsync(body.Body, Token));

        await Store.CommitAsync(Take(reported));
        Time.Move(TimeSpan.FromHours(25));
        Assert.Equal(1, await Engine.SweepAsync(Store));
        Assert.Equal(0, Store.Spool.Count);
    }

    [Fact]
    public async Task One_write_batch_can_remove_a_row_and_deliver_another_message()
    {
        var alice = await Store.AddUserAsync();
        var (sent, other) = (Store.Body("sent"), Store.Body("other"));
        var row = Row(Queue, sent);
        var keeper = Row(Queue, other);
        await Store.CommitAsync(sent, other, Insert(row), Insert(keeper));

        Assert.Equal(
            CommitOutcome.Refused,
            await Store.CommitAsync(Take(row), StoreSteps.Message(alice, 1, Store.Body("never inserted"))));
        Assert.Equal(
            CommitOutcome.Committed, await Store.CommitAsync(Take(row), StoreSteps.Message(alice, 1, other)));
        await Store.CommitAsync(Take(keeper));

        await AssertSweptAsync(1, other);
        Assert.False(await Store.Bodies.ExistsAsync(sent.Body, Token));
    }

    [Fact]
    public async Task Due_rows_are_listed_oldest_first_without_held_or_failed_ones()
    {
        var body = Store.Body("text");
        var late = Row(Queue, body) with { NextAttempt = Start + TimeSpan.FromMinutes(2) };
        var early = Row(Queue, body) with { NextAttempt = Start + TimeSpan.FromMinutes(1) };
        var same = Row(Queue, body) with { NextAttempt = Start + TimeSpan.FromMinutes(1) };
        await Store.CommitAsync(
            body, Insert(late), Insert(early), Insert(same),
            Insert(Row(Queue, body, SpoolMarks.HeldByLimit)), Insert(Row(Queue, body) with { NextAttempt = null }),
            Insert(Row(Queue with { Tenant = new(8) }, body)), Insert(Row(new("other.test", Queue.Tenant), body)));

        Assert.Equal([early, same, late], await ListAsync(DateTimeOffset.MaxValue, 10));
        Assert.Equal([early], await ListAsync(DateTimeOffset.MaxValue, 1));
        Assert.Equal([early, same], await ListAsync(early.NextAttempt.Value, 10));
        Assert.Empty(await ListAsync(Start, 10));

        async Task<IEnumerable<SpoolRow>> ListAsync(DateTimeOffset until, int limit) =>
            await Store.Outbound.ListDueAsync(Queue, until, limit, Token);
    }

    [Fact]
    public async Task Only_the_specified_marks_change_and_a_missing_row_is_ignored()
    {
        var body = Store.Body("text");
        var row = Row(Queue, body, SpoolMarks.HeldByLimit | SpoolMarks.RequiresTls);
        await Store.CommitAsync(body, Insert(row));
        Assert.Empty(await Store.Outbound.ListQueuesAsync(null, 10, Token));

        Assert.Equal(
            CommitOutcome.Committed,
            await Store.CommitAsync(
                Mark(row.Id, SpoolMarks.HeldByOperator), Mark(row.Id, SpoolMarks.DelayTold),
                Mark(row.Id, SpoolMarks.None) with { Removed = SpoolMarks.HeldByLimit | SpoolMarks.HeldByOperator },
                Mark(new SpoolId(4711), SpoolMarks.DelayTold)));

        var marked = row with { Remote = new(Queue, SpoolMarks.DelayTold | SpoolMarks.RequiresTls) };
        Assert.Equal(marked, await Store.Spool.FindAsync(row.Id, Token));
        Assert.Equal([marked], await Store.Outbound.ListDueAsync(Queue, Start, 10, Token));
    }

    [Fact]
    public async Task Late_rows_of_a_domain_are_those_of_all_tenants_without_the_mark()
    {
        var body = Store.Body("text");
        var first = Row(Queue, body) with { Queued = Start - TimeSpan.FromHours(2) };
        var second = Row(Queue with { Tenant = default }, body) with { Queued = Start - TimeSpan.FromHours(3) };
        var told = Row(Queue, body, SpoolMarks.DelayTold) with { Queued = Start - TimeSpan.FromHours(4) };
        await Store.CommitAsync(
            body, Insert(first), Insert(second), Insert(told), Insert(Row(Queue, body)),
            Insert(Row(Queue, body, SpoolMarks.HeldByOperator) with { Queued = first.Queued }),
            Insert(Row(Queue, body) with { Queued = first.Queued, NextAttempt = null }),
            Insert(Row(new("other.test", default), body) with { Queued = first.Queued }));

        Assert.Equal([first, second], await ListAsync(Start, SpoolMarks.DelayTold, 10));
        Assert.Equal([second], await ListAsync(Start, SpoolMarks.DelayTold, 1));
        Assert.Equal([second], await ListAsync(first.Queued, SpoolMarks.DelayTold, 10));
        Assert.Equal([first, second, told], await ListAsync(Start, SpoolMarks.RequiresTls, 10));
        Assert.Equal([first, second, told], await ListAsync(Start, SpoolMarks.None, 10));

        async Task<IEnumerable<SpoolRow>> ListAsync(DateTimeOffset before, SpoolMarks without, int limit) =>
            await Store.Outbound.ListLateAsync(Queue.Domain, before, without, limit, Token);
    }

    [Theory]
    [InlineData(SpoolMarks.None)]
    [InlineData(SpoolMarks.DelayTold)]
    public async Task A_forward_that_waits_for_a_held_mailbox_is_late_only_after_it_was_due(SpoolMarks without)
    {
        var body = Store.Body("text");
        var waiting = Row(Queue, body) with
        {
            Queued = Start.AddDays(-2), NextAttempt = Start.AddDays(3),
            LastError = "the forwarding mailbox is being moved from another server (queue entry 1)",
        };
        var deferred = Row(Queue, body) with { Queued = Start.AddDays(-1), NextAttempt = Start.AddDays(3) };
        await Store.CommitAsync(body, Insert(waiting), Insert(deferred));

        Assert.Equal([deferred], await ListAsync(Start));
        Assert.Equal([waiting, deferred], await ListAsync(Start.AddDays(4)));

        async Task<IEnumerable<SpoolRow>> ListAsync(DateTimeOffset before) =>
            await Store.Outbound.ListLateAsync(Queue.Domain, before, without, 10, Token);
    }

    [Fact]
    public async Task A_policy_replaces_its_predecessor_and_the_oldest_is_evicted_at_the_limit()
    {
        var renewed = new StoredStsPolicy("a.test", "2", "new", Start.AddDays(2));
        StoredStsPolicy[] policies =
        [
            new("a.test", "1", "old", Start), new("b.test", "1", "b", Start.AddDays(1)), renewed,
            new("c.test", "1", "c", Start.AddDays(3)),
        ];
        foreach (var policy in policies)
        {
            await Store.StsPolicies.SaveAsync(policy, policiesMax: 2, Token);
        }

        Assert.Equal(renewed, await Store.StsPolicies.FindAsync("a.test", Token));
        Assert.Null(await Store.StsPolicies.FindAsync("b.test", Token));
        Assert.Equal(policies[^1], await Store.StsPolicies.FindAsync("c.test", Token));
    }

    [Fact]
    public async Task Copies_of_a_message_are_found_at_all_domains_the_failed_ones_first()
    {
        var (body, other) = (Store.Body("text"), Store.Body("other"));
        var later = Row(Queue, body) with { NextAttempt = Start.AddHours(1) };
        var due = Row(new QueueKey("second.test", default), body) with { NextAttempt = Start };
        var failed = Row(Queue, body, SpoolMarks.Failed) with { NextAttempt = Start.AddHours(2) };
        await Store.CommitAsync(other, Insert(Row(Queue, other)));
        await Store.CommitAsync(
            body, Insert(later), Insert(due), Insert(failed), Insert(Row(Queue, body, SpoolMarks.HeldByOperator)));

        Assert.Equal([failed, due, later], (await Store.Outbound.ListCopiesAsync(body.Body, 9, Token)).ToList());
        Assert.Equal(failed, Assert.Single(await Store.Outbound.ListCopiesAsync(body.Body, 1, Token)));
    }

    [Fact]
    public async Task Marked_rows_are_found_by_mark_and_by_user()
    {
        var body = Store.Body("text");
        var limited = Row(Queue, body, SpoolMarks.HeldByLimit | SpoolMarks.RequiresTls);
        var held = By(Row(Queue, body, SpoolMarks.HeldByOperator), "bob@example.test");
        var told = By(Row(Queue, body, SpoolMarks.DelayTold), "bob@example.test");
        var nobodys = By(Row(Queue, body, SpoolMarks.HeldByLimit), null);
        await Store.CommitAsync(
            body, Insert(Row(Queue, body)), Insert(limited), Insert(held), Insert(told), Insert(nobodys));

        const SpoolMarks Held = SpoolMarks.HeldByLimit | SpoolMarks.HeldByOperator;
        Assert.Equal([limited, held, nobodys], await ListAsync(Held, null));
        Assert.Equal([held, nobodys], await ListAsync(Held, null, limited.Id));
        Assert.Equal([limited], await ListAsync(Held, null, limit: 1));
        Assert.Equal([limited, nobodys], await ListAsync(SpoolMarks.HeldByLimit, null));
        Assert.Equal([held], await ListAsync(Held, "bob@example.test"));
        Assert.Equal([held, told], await ListAsync(Held | SpoolMarks.DelayTold, "bob@example.test"));
        Assert.Equal([limited], await ListAsync(SpoolMarks.RequiresTls, null));
        Assert.Equal([limited, held, nobodys], await FilterAsync(new(IsHeld: true)));
        Assert.Equal([held, told], await FilterAsync(new(User: "bob@example.test")));
        Assert.Equal([held], await FilterAsync(new(User: "bob@example.test", IsHeld: true)));
        Assert.Empty(await FilterAsync(new(Domain: "other.test", IsHeld: true)));

        async Task<IEnumerable<SpoolRow>> FilterAsync(SpoolFilter filter) =>
            await Store.Spool.ListAsync(filter, default, 10, Token);

        static SpoolRow By(SpoolRow row, string? user) =>
            row with { Envelope = row.Envelope with { AuthenticatedUser = user } };

        async Task<IEnumerable<SpoolRow>> ListAsync(
            SpoolMarks marks, string? user, SpoolId after = default, int limit = 10) =>
            await Store.Outbound.ListMarkedAsync(marks, user, after, limit, Token);
    }

    [Fact]
    public async Task A_domain_failure_replaces_the_previous_one_and_is_cleared_once()
    {
        var failure = new DomainTrouble(
            "remote.test", 1, Start, Start + TimeSpan.FromMinutes(5), "mx.remote.test", "450 \0 later");
        var worse = failure with { Failures = 2, NextAttempt = Start + TimeSpan.FromHours(1), Host = "" };
        var other = failure with { Domain = "[IPv6:2001:db8::1]", Answer = "no answer" };
        await Store.CommitAsync(new StoreOperation.NoteTrouble(failure), new StoreOperation.NoteTrouble(other));
        Assert.Equal(
            failure with { Answer = "450 \uFFFD later" },
            await Store.Outbound.FindTroubleAsync("remote.test", Token));

        Assert.Equal(
            CommitOutcome.Committed,
            await Store.CommitAsync(
                new StoreOperation.ClearTrouble("remote.test"),
                new StoreOperation.NoteTrouble(worse with { Answer = "again" }),
                new StoreOperation.ClearTrouble("never.test")));
        worse = worse with { Answer = "again" };
        await CrashAsync();

        Assert.Equal([other, worse], await Store.Outbound.ListTroublesAsync(null, 10, Token));
        Assert.Equal([other], await Store.Outbound.ListTroublesAsync(null, 1, Token));
        Assert.Equal([worse], await Store.Outbound.ListTroublesAsync(other.Domain, 10, Token));
        await Store.CommitAsync(new StoreOperation.ClearTrouble("remote.test"));
        Assert.Null(await Store.Outbound.FindTroubleAsync("remote.test", Token));
    }

    [Fact]
    public async Task A_retry_goes_before_mail_that_was_accepted_after_it_became_due()
    {
        var body = Store.Body("text");
        SpoolRow[] rows = [New(-1), New(1), New(2), New(3), Row(Queue, body)];
        await Store.CommitAsync([body, .. rows.Select(Insert)]);

        Assert.Equal(
            [rows[0], rows[4], rows[1]], await Store.Outbound.ListDueAsync(Queue, Start.AddHours(1), 3, Token));

        SpoolRow New(int minute) =>
            Row(Queue, body) with { Queued = Start.AddMinutes(minute), NextAttempt = DateTimeOffset.UnixEpoch };
    }

    private static StoreOperation Insert(SpoolRow row) => new StoreOperation.InsertSpool(row);

    private static StoreOperation.TakeSpooled Take(SpoolRow row) => new(row.Id);

    private static StoreOperation.MarkSpooled Mark(SpoolId id, SpoolMarks marks) => new(id, marks);

    /// <summary>Asserts that a sweep one day later deletes the given number of bodies but keeps this one.</summary>
    private async Task AssertSweptAsync(int gone, StoreOperation.InsertBody kept)
    {
        Time.Move(TimeSpan.FromHours(25));
        Assert.Equal(gone, await Engine.SweepAsync(Store));
        Assert.True(await Store.Bodies.ExistsAsync(kept.Body, Token));
    }

    private SpoolRow Row(QueueKey queue, StoreOperation.InsertBody body, SpoolMarks marks = SpoolMarks.None) =>
        Store.Remote(queue, body, marks);
}
