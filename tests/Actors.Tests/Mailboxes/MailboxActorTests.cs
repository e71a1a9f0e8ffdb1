using System.Collections.Immutable;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Smtp;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using static MailCluster.Actors.Tests.Mailboxes.MailboxRun;

namespace MailCluster.Actors.Tests.Mailboxes;

public sealed class MailboxActorTests
{
    [Fact]
    public void A_message_is_shown_after_its_commit_and_not_before()
    {
        using var run = new MailboxRun();
        run.Scheduler.Run(async () =>
        {
            Assert.Empty((await run.OpenAsync(Alice))!.Messages);
            run.Store.IsHeld = true;
            var verdict = run.DeliverAsync(Alice);
            await run.WaitAsync(TimeSpan.FromSeconds(1));
            Assert.False(verdict.IsCompleted);
            Assert.Empty((await run.OpenAsync(Alice))!.Messages);

            run.Store.Resume();
            Assert.Equal(AcceptVerdict.Committed, await verdict);
            var message = Assert.Single((await run.OpenAsync(Alice))!.Messages);
            Assert.Equal((run.LastBody, 100u, 103u), (message.Body, message.Octets, message.WireOctets));
        });
    }

    [Fact]
    public void Each_generation_has_one_immutable_snapshot()
    {
        using var run = new MailboxRun();
        run.Scheduler.Run(async () =>
        {
            await run.DeliverAsync(Alice);
            var first = await run.OpenAsync(Alice);
            Assert.Same(first, await run.OpenAsync(Alice));

            await run.DeliverAsync(Alice);
            await run.DeleteAsync(Alice, first!.Messages[0].Number);
            var second = await run.OpenAsync(Alice);
            Assert.Single(first.Messages);
            Assert.Single(second!.Messages);
            Assert.NotEqual(first.Messages[0], second.Messages[0]);
            Assert.True(second.Generation > first.Generation);
        });
    }

    /// <summary>
    /// Otherwise messages would have a keyword bit without a name, and the next keyword would reuse that bit.
    /// </summary>
    [Fact]
    public void A_keyword_whose_first_write_failed_is_stored_with_the_next_message()
    {
        using var run = new MailboxRun();
        run.Scheduler.Run(async () =>
        {
            (run.Store.Failure, run.Store.CommitsToFail) = (CommitOutcome.LaneFull, 1);
            Assert.Equal(ChangeOutcome.Unavailable, (await AppendAsync()).Outcome);
            await run.WaitAsync(TimeSpan.FromSeconds(10));
            Assert.Equal(ChangeOutcome.Done, (await AppendAsync()).Outcome);
            Assert.Equal(["$Work"], run.Store.Keywords);
        });

        async Task<MailboxChanged> AppendAsync()
        {
            var body = run.Store.NextId();
            return await run.Region.ChangeAsync(
                Alice,
                new MailboxChange.Put(
                    FolderId.Inbox, [new PutMessage(body, 100, 100, default, 1000, default, ["$Work"])]),
                [new StoreOperation.InsertBody(body, new byte[100], 100, 0)], TimeSpan.FromSeconds(5));
        }
    }

    [Fact]
    public void A_keyword_whose_first_delivery_failed_is_stored_with_the_next_delivery()
    {
        using var run = new MailboxRun();
        run.Scheduler.Run(async () =>
        {
            run.Store.Failure = CommitOutcome.LaneFull;
            run.Store.CommitsToFail = 1;
            Assert.Equal(CommitOutcome.LaneFull, await DeliverAsync());
            await run.WaitAsync(TimeSpan.FromSeconds(10));
            Assert.Equal(CommitOutcome.Committed, await DeliverAsync());
            Assert.Equal(["$Work"], run.Store.Keywords);
        });

        async Task<CommitOutcome> DeliverAsync()
        {
            var body = run.Store.NextId();
            var command = new MailboxCommand.Deliver(body, 100, 100, default)
            {
                Filings = new Dictionary<MailboxId, ImmutableArray<FiledCopy>>
                {
                    [Alice] = [new(FolderId.Inbox, default, ["$Work"])],
                },
            };
            var direct = new DirectDelivery(
                run.Region, copies: null, new(), run.Scheduler.Time, new(new QuietMeters()), NullLogger.Instance);
            var end = await direct.DeliverAsync(
                new(body, new byte[100], 100, 0), command, [Alice], TimeSpan.FromSeconds(5), parent: default);
            return end.Outcome;
        }
    }

    [Fact]
    public void Generations_rise_over_passivation()
    {
        using var run = new MailboxRun();
        run.Scheduler.Run(async () =>
        {
            await run.DeliverAsync(Alice);
            var before = await run.OpenAsync(Alice);
            await run.WaitAsync(TimeSpan.FromMinutes(10));
            Assert.Equal(0, run.Region.Count);
            var after = await run.OpenAsync(Alice);
            Assert.Equal(before!.Generation, after!.Generation);
            Assert.Equal(before.Messages, after.Messages);
            await run.DeliverAsync(Alice);
            Assert.True((await run.OpenAsync(Alice))!.Generation > before.Generation);
        });
    }

    [Fact]
    public void Two_sessions_that_remove_the_same_message_both_succeed_and_it_goes_once()
    {
        using var run = new MailboxRun();
        run.Scheduler.Run(async () =>
        {
            await run.DeliverAsync(Alice);
            await run.DeliverAsync(Alice);
            await run.DeliverAsync(Alice);
            var numbers = (await run.OpenAsync(Alice))!.Messages.Select(message => message.Number).ToArray();
            var removals = new[]
            {
                run.DeleteAsync(Alice, numbers[0], numbers[1]),
                run.DeleteAsync(Alice, numbers[1], numbers[0]),
                run.DeleteAsync(Alice, numbers[0]),
            };
            Assert.All(await Task.WhenAll(removals), Assert.True);
            Assert.Equal([numbers[2].Value], Numbers(await run.OpenAsync(Alice)));
            Assert.True(await run.DeleteAsync(Alice, numbers[0]));
            Assert.Empty(run.Store.Refusals);
            Assert.Equal(2, run.Store.Removed(Alice).Count);
        });
    }

    /// <summary>A session can find a message in the database before the commit's reply reaches the owner.</summary>
    [Fact]
    public void The_removal_of_a_message_whose_commit_is_unanswered_succeeds_at_the_second_attempt()
    {
        using var run = new MailboxRun();
        run.Scheduler.Run(async () =>
        {
            Assert.Empty((await run.OpenAsync(Alice))!.Messages);
            run.Store.IsHeld = true;
            var number = MessageNumber.After(default, run.Scheduler.Time.GetUtcNow());
            var delivery = run.DeliverAsync(Alice);
            await run.WaitAsync(TimeSpan.FromSeconds(0.5));
            var first = ExpungeAsync(number);
            await run.WaitAsync(TimeSpan.FromSeconds(0.5));
            Assert.False(first.IsCompleted);

            run.Store.Resume();
            Assert.Equal(ChangeOutcome.Conflict, (await first).Outcome);
            Assert.Equal(ChangeOutcome.Done, (await ExpungeAsync(number)).Outcome);
            Assert.Equal(AcceptVerdict.Committed, await delivery);
        });

        Task<MailboxChanged> ExpungeAsync(MessageNumber number) => run.Region.ChangeAsync(
            Alice, new MailboxChange.Remove(FolderId.Inbox, [number], 100), [], TimeSpan.FromSeconds(5)).AsTask();
    }

    /// <summary>Otherwise EXPUNGE finds the message again and uses up its attempts during one commit.</summary>
    [Fact]
    public void A_second_expunge_reports_the_conflict_after_the_message_is_removed()
    {
        using var run = new MailboxRun();
        run.Scheduler.Run(async () =>
        {
            await run.DeliverAsync(Alice);
            var number = (await run.OpenAsync(Alice))!.Messages[0].Number;
            run.Store.IsHeld = true;
            var first = ExpungeAsync(number);
            var second = ExpungeAsync(number);
            await run.WaitAsync(TimeSpan.FromSeconds(1));
            Assert.False(second.IsCompleted);

            run.Store.Resume();
            Assert.Equal(ChangeOutcome.Conflict, (await second).Outcome);
            Assert.Empty(run.Store.Rows(Alice));
            Assert.Equal(ChangeOutcome.Done, (await first).Outcome);
        });

        Task<MailboxChanged> ExpungeAsync(MessageNumber number) => run.Region.ChangeAsync(
            Alice, new MailboxChange.Remove(FolderId.Inbox, [number], 100), [], TimeSpan.FromSeconds(5)).AsTask();
    }

    [Fact]
    public void A_removal_that_did_not_commit_is_not_reported_as_done_by_anybody()
    {
        using var run = new MailboxRun();
        run.Scheduler.Run(async () =>
        {
            await run.DeliverAsync(Alice);
            var number = (await run.OpenAsync(Alice))!.Messages[0].Number;
            run.Store.IsHeld = true;
            var first = run.DeleteAsync(Alice, number);
            var second = run.DeleteAsync(Alice, number);
            await run.WaitAsync(TimeSpan.FromMilliseconds(10));
            run.Store.CommitsToFail = 1;
            run.Store.Resume();
            Assert.False(await first);
            var failed = await Assert.ThrowsAsync<AskFailedException>(() => second);
            Assert.Equal(AskFailure.Failed, failed.Why);

            Assert.Single((await run.OpenAsync(Alice))!.Messages);
            Assert.True(await run.DeleteAsync(Alice, number));
            Assert.Empty((await run.OpenAsync(Alice))!.Messages);
        });
    }

    [Fact]
    public void Message_numbers_increase_across_failed_commits()
    {
        using var run = new MailboxRun();
        run.Scheduler.Run(async () =>
        {
            await run.DeliverAsync(Alice);
            run.Store.CommitsToFail = 1;
            Assert.Equal(AcceptVerdict.Unavailable, await run.DeliverAsync(Alice));
            Assert.Equal(AcceptVerdict.Committed, await run.DeliverAsync(Alice));
            run.Store.PlacesToRefuse = 1;
            Assert.Equal(AcceptVerdict.Unavailable, await run.DeliverAsync(Alice));
            Assert.Equal(AcceptVerdict.Committed, await run.DeliverAsync(Alice));
            var given = run.Store.Given(Alice);
            Assert.Equal(3, given.Count);
            Assert.Equal(given.Order().Distinct(), given);
            Assert.Equal(given, Numbers(await run.OpenAsync(Alice)));
        });
    }

    [Fact]
    public void A_restarted_actor_sees_all_writes_of_the_failed_instance()
    {
        using var run = new MailboxRun();
        run.Scheduler.Run(async () =>
        {
            await run.DeliverAsync(Alice);
            run.Store.IsHeld = true;
            var inTheLane = run.DeliverAsync(Alice);
            await run.WaitAsync(TimeSpan.FromMilliseconds(10));
            run.Store.TurnsToBreak = 1;
            Assert.False(await run.DeleteOrFailAsync(Alice));
            var opened = run.OpenAsync(Alice);
            await run.WaitAsync(TimeSpan.FromSeconds(1));
            Assert.False(opened.IsCompleted);

            run.Store.Resume();
            Assert.Equal(AcceptVerdict.Committed, await inTheLane);
            Assert.Equal(2, (await opened)!.Messages.Length);
            Assert.Equal(AcceptVerdict.Committed, await run.DeliverAsync(Alice));
            Assert.Empty(run.Store.Refusals);
        });
    }

    [Fact]
    public void A_mailbox_with_a_queued_write_is_not_passivated()
    {
        using var run = new MailboxRun();
        run.Scheduler.Run(async () =>
        {
            run.Store.IsHeld = true;
            var verdict = run.DeliverAsync(Alice);
            await run.WaitAsync(TimeSpan.FromHours(1));
            Assert.Equal(1, run.Region.Count);
            run.Store.Resume();
            Assert.Equal(AcceptVerdict.Committed, await verdict);
            await run.WaitAsync(TimeSpan.FromHours(1));
            Assert.Equal(0, run.Region.Count);
            Assert.Single((await run.OpenAsync(Alice))!.Messages);
        });
    }

    [Fact]
    public void A_mailbox_that_cannot_be_loaded_fails_its_asks_and_is_tried_again()
    {
        using var run = new MailboxRun();
        run.Scheduler.Run(async () =>
        {
            run.Store.LoadsToFail = 1;
            await Assert.ThrowsAsync<AskFailedException>(() => run.OpenAsync(Alice));
            await Assert.ThrowsAsync<AskFailedException>(() => run.OpenAsync(Alice));
            Assert.Equal(1, run.Store.Loads);
            await run.WaitAsync(TimeSpan.FromSeconds(1));
            Assert.Equal(AcceptVerdict.Committed, await run.DeliverAsync(Alice));
            Assert.Equal(2, run.Store.Loads);
        });
    }

    [Fact]
    public void Open_remove_and_show_fail_for_a_missing_mailbox()
    {
        using var run = new MailboxRun();
        run.Scheduler.Run(async () =>
        {
            var nobody = new MailboxId(4711);
            Assert.Null(await run.OpenAsync(nobody));
            Assert.False(await run.DeleteAsync(nobody, new MessageNumber(1)));
            Assert.Null(await run.Maildrops.ShowAsync(nobody, CancellationToken.None));
            Assert.Equal(AcceptVerdict.Unavailable, await run.DeliverAsync(nobody));
        });
    }

    [Fact]
    public void Totals_follow_arrivals_and_removals()
    {
        using var run = new MailboxRun();
        run.Scheduler.Run(async () =>
        {
            await run.DeliverAsync(Alice);
            await run.DeliverAsync(Alice);
            var totals = await run.Maildrops.ShowAsync(Alice, CancellationToken.None);
            Assert.Equal(new MaildropTotals(2, 200), totals);
            await run.DeleteAsync(Alice, (await run.OpenAsync(Alice))!.Messages[0].Number);
            totals = await run.Maildrops.ShowAsync(Alice, CancellationToken.None);
            Assert.Equal(new MaildropTotals(1, 100), totals);
        });
    }

    [Fact]
    public void Requests_above_the_stash_limit_are_refused_during_a_load()
    {
        using var run = new MailboxRun(options: new MailboxOptions { StashCapacity = 2 });
        run.Scheduler.Run(async () =>
        {
            var asks = Enumerable.Range(0, 5).Select(_ => run.OpenAsync(Alice)).ToArray();
            await Task.WhenAll(asks.Select(ask => ask.ContinueWith(
                _ => { },
                CancellationToken.None,
                TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default)));
            Assert.Equal(2, asks.Count(ask => ask.IsCompletedSuccessfully));
            Assert.Equal(3, asks.Count(ask => ask.Exception?.InnerException is AskFailedException
            {
                Why: AskFailure.MailboxFull,
            }));
        });
    }
}
