using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.Mailboxes.ObjectStorage;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Shared;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ColdMail;

/// <summary>Tests which mail is packed, and how packs are rewritten and released.</summary>
public abstract class PackingSuite(SealingEngine sealing) : PackedStoreSuite(sealing)
{
    [Fact]
    public async Task Cold_bodies_of_every_form_leave_only_their_key_in_the_database()
    {
        await Sealing.ConfigureAsync(Store, Time, Sealing.Options with { ReadOnly = true }, sealsAll: false);
        Mail[] plain = [.. await DeliverAsync(2), .. await DeliverAsync(1, 300_000)];
        await Sealing.ConfigureAsync(Store, Time, Sealing.Options with { ReadOnly = true }, sealsAll: true);
        var framesInDatabase = await DeliverAsync(1, 300_000);
        await RestartAsync();
        Mail[] others =
        [
            .. await DeliverAsync(1, 0), .. await DeliverAsync(1, BodyLayout.HeadOctetsMax),
            .. await DeliverAsync(1, 300_000),
        ];

        await AgeAndPackAsync();
        await Engine.SweepAsync(Store);

        var totals = await TotalsAsync();
        Assert.Equal((1, 7), (totals.Packs, totals.Bodies));
        Assert.Equal(["0"], await Engine.QueryAsync(
            "SELECT (SELECT count(*) FROM body WHERE length(head) > 128) + (SELECT count(*) FROM body_chunk) "
            + "+ (SELECT count(*) FROM sealed_frame)"));
        var pack = await Objects.ReadPackAsync((await PlaceAsync(plain[0]))!.Name, 0, (int)totals.Octets, Token);
        Assert.Equal(-1, pack.Span.IndexOf("confidential"u8));
        await CrashAsync();
        await AssertReadsAsync([.. plain, .. framesInDatabase, .. others]);
    }

    [Fact]
    public async Task A_pack_holds_the_cold_mail_of_one_mailbox_in_the_order_of_arrival()
    {
        await RestartAsync();
        var first = await DeliverAsync(3);
        var ofBob = await DeliverAsync(2, user: "bob");
        var second = await DeliverAsync(3);
        Time.Move(Age);
        var recent = await DeliverAsync(1);
        Time.Move(Age / 2);

        await PackAsync();

        var places = await Task.WhenAll(first.Concat(second).Select(PlaceAsync));
        var name = Assert.Single(places.Select(static place => place!.Name).Distinct());
        Assert.Equal(places.OrderBy(static place => place!.Start), places);
        Assert.NotEqual(name, (await PlaceAsync(ofBob[0]))!.Name);
        Assert.Null(await PlaceAsync(recent[0]));
    }

    [Fact]
    public async Task A_mailbox_collects_cold_mail_for_a_quarter_of_the_age()
    {
        await RestartAsync();
        await DeliverAsync(1);

        Time.Move(Age * 1.2);
        await PackAsync();
        Assert.Equal(0, (await TotalsAsync()).Bodies);

        Time.Move(Age * 0.1);
        await PackAsync();
        Assert.Equal(1, (await TotalsAsync()).Bodies);
    }

    [Fact]
    public async Task Imported_mail_is_cold_at_once_and_a_date_in_the_future_blocks_nothing_for_ever()
    {
        await RestartAsync();
        await DeliverAsync(2, date: Time.GetUtcNow().AddYears(-3));
        await DeliverAsync(1, date: Time.GetUtcNow().AddYears(70));
        await DeliverAsync(1);

        await PackAsync();
        Assert.Equal(2, (await TotalsAsync()).Bodies);

        await AgeAndPackAsync();
        Assert.Equal(4, (await TotalsAsync()).Bodies);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(300)]
    public async Task Old_mail_behind_recent_mail_is_packed_at_once_and_the_recent_mail_when_it_is_old(int recentCount)
    {
        await RestartAsync();
        var recent = await DeliverAsync(recentCount, 100);
        var archive = await DeliverAsync(70, date: Time.GetUtcNow().AddYears(-3));

        await PackAsync();

        Assert.Equal(70, (await TotalsAsync()).Bodies);
        Assert.Equal(["0"], await Engine.QueryAsync("SELECT CAST(number AS text) FROM pack_position"));

        Time.Move(TimeSpan.FromHours(1));
        var appended = await DeliverAsync(1, date: Time.GetUtcNow().AddYears(-1));
        await PackAsync();
        Assert.Equal(71, (await TotalsAsync()).Bodies);

        await AgeAndPackAsync();
        Assert.Equal(71 + recentCount, (await TotalsAsync()).Bodies);
        await AssertReadsAsync([recent[0], .. archive, .. appended]);
    }

    [Fact]
    public async Task Imported_mail_that_is_not_cold_yet_is_packed_by_its_own_age()
    {
        await RestartAsync();
        await DeliverAsync(1);
        await DeliverAsync(2, date: Time.GetUtcNow() - (Age * 0.9));
        await DeliverAsync(4, date: Time.GetUtcNow() - (Age * 0.5));
        List<long> packed = [];

        for (var pass = 0; pass < 5; pass++)
        {
            await PackAsync();
            packed.Add((await TotalsAsync()).Bodies);
            Time.Move(Age * 0.2);
        }

        Assert.Equal([0, 0, 2, 2, 6], packed);
    }

    [Fact]
    public async Task Mail_is_packed_when_an_import_has_corrected_its_date()
    {
        await RestartAsync();
        var mail = await DeliverAsync(3);
        await PackAsync();

        var date = Time.GetUtcNow().AddYears(-3).ToUnixTimeMilliseconds();
        var correction = new StoreOperation.CorrectMessages(
            await MailboxAsync(), FolderId.Inbox, [new(new(mail[1].Number), date, null)], new(100));
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(correction));
        await PackAsync();

        Assert.NotNull(await PlaceAsync(mail[1]));
        Assert.Equal(1, (await TotalsAsync()).Bodies);
    }

    [Fact]
    public async Task Old_mail_behind_recent_mail_is_packed_again_after_a_move_back_under_the_previous_release()
    {
        await RestartAsync();
        await DeliverAsync(1);
        await DeliverAsync(2, date: Time.GetUtcNow().AddYears(-3));
        await PackAsync();
        Assert.Equal(2, (await TotalsAsync()).Bodies);

        await RestartAsync();
        var walk = new BodyWalk(Storage, Time);
        for (long? after = 0; after is not null;)
        {
            after = (await walk.MoveAsync(toObjects: false, after.Value, long.MaxValue, Token)).Next;
        }

        // 0.9.0 saves a position in the new round, and leaves the other columns as they are.
        await Engine.QueryAsync("UPDATE pack_position SET round = (SELECT pack_round FROM body_store), number = 0");
        Assert.Equal(0, (await TotalsAsync()).Bodies);
        await PackAsync();

        Assert.Equal(2, (await TotalsAsync()).Bodies);
    }

    [Fact]
    public async Task A_pass_does_not_read_the_recent_mail_that_an_earlier_pass_has_seen()
    {
        await RestartAsync();
        var recent = await DeliverAsync(1000, 100, date: Time.GetUtcNow().AddDays(-1));
        await PackAsync();
        await DeliverAsync(100, 100);
        await PackAsync();
        await Engine.QueryAsync("ANALYZE");

        var survey = PackPositions.Survey.Replace("= ANY ($3)", "= $3", StringComparison.Ordinal);
        Assert.InRange(await Engine.CostAsync(survey, 0L, 0L, (await MailboxAsync()).Value), 1, 300);

        // The packer would find this message only by reading it again.
        await Engine.QueryAsync($"UPDATE message SET internal_date = 0 WHERE number = {recent[500].Number}");
        await Engine.QueryAsync($"UPDATE pack_position SET scan_oldest = {PackScan.NoDate}");
        await DeliverAsync(1, date: Time.GetUtcNow().AddYears(-3));
        await PackAsync();
        Assert.Equal(1, (await TotalsAsync()).Bodies);
        Assert.Null(await PlaceAsync(recent[500]));
    }

    [Fact]
    public async Task Moving_packed_mail_does_not_end_the_collecting_of_cold_mail()
    {
        await RestartAsync();
        var old = (await DeliverAsync(1))[0];
        await AgeAndPackAsync();
        await DeliverAsync(1);
        Time.Move(Age * 1.1);
        var copy = Arrival(await MailboxAsync(), new(old.Id, default, old.Octets.Length, 0));
        copy = copy with { InternalDate = Time.GetUtcNow().AddYears(-1) };
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(copy));

        await PackAsync();

        Assert.Equal(1, (await TotalsAsync()).Bodies);
    }

    [Fact]
    public async Task A_small_pack_is_continued_and_a_full_one_is_not()
    {
        await RestartAsync();
        var first = await DeliverAsync(2);
        await AgeAndPackAsync();
        var second = await DeliverAsync(100, 60_000);
        await AgeAndPackAsync();

        Assert.Equal((await PlaceAsync(first[0]))!.Name, (await PlaceAsync(second[0]))!.Name);
        var full = await PlaceAsync(first[0]);
        Assert.InRange(full!.PackOctets, PackLimits.Default.Octets, PackLimits.Default.Octets + 60_000);

        var third = await DeliverAsync(1);
        await AgeAndPackAsync();
        Assert.Equal(full, await PlaceAsync(first[0]));
        Assert.Equal(2, (await TotalsAsync()).Packs);
        await AssertReadsAsync([.. first, .. second, .. third]);
    }

    [Fact]
    public async Task A_shared_body_is_packed_once_and_outlives_the_message_for_which_it_was_packed()
    {
        await RestartAsync();
        var shared = (await DeliverAsync(1))[0];
        byte[] expected = [.. "X: y\r\n"u8, .. shared.Octets];
        var copy = new StoreOperation.InsertCopyBody(
            Store.Bodies.NextId(), shared.Id, expected[..6], 6, expected.Length);
        var message = Arrival(await MailboxAsync("bob"), new(copy.Body, default, expected.Length, 0));
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(copy, message));
        var ofBob = new Mail(copy.Body, expected, message.Number.Value);

        await AgeAndPackAsync();
        await DeleteAsync([shared]);

        Assert.Equal(1, (await TotalsAsync()).Bodies);
        await AssertReadsAsync(ofBob);

        await DeleteAsync([ofBob], "bob");
        await Engine.SweepAsync(Store);
        Assert.Equal(new(0, 0, 0, 0), await TotalsAsync());
    }

    [Fact]
    public async Task A_body_that_a_mailbox_has_many_times_is_in_its_pack_once()
    {
        await RestartAsync();
        var mail = (await DeliverAsync(1))[0];
        var mailbox = await MailboxAsync();
        var body = new StoreOperation.InsertBody(mail.Id, default, mail.Octets.Length, 0);
        var copies = Enumerable.Range(0, 100).Select(_ => Arrival(mailbox, body));
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync([.. copies]));

        await AgeAndPackAsync();
        await DeleteAsync([mail]);

        var octets = (await PlaceAsync(mail))!.Octets;
        Assert.Equal(new(1, octets, octets, 1), await TotalsAsync());
        await AssertReadsAsync(mail);
    }

    [Fact]
    public async Task An_erased_user_leaves_nothing_in_the_bucket_after_the_backup_retention()
    {
        await RestartAsync();
        await DeliverAsync(70);
        await DeliverAsync(1, 300_000);
        await AgeAndPackAsync();

        // This store keeps no removed users, so the removal erases.
        Assert.Equal(2, (await ListAsync()).Count);
        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);
        Time.Move(TimeSpan.FromHours(25));
        await Engine.SweepAsync(Store);
        Time.Move(Sealing.Options.BackupRetention + TimeSpan.FromHours(1));
        await Storage.MaintainAsync(Token);

        Assert.Empty(await ListAsync());
        Assert.Equal(["0"], await Engine.QueryAsync(
            "SELECT (SELECT count(*) FROM pack) + (SELECT count(*) FROM packed_body) "
            + "+ (SELECT count(*) FROM pack_position)"));
    }

    [Fact]
    public async Task Sparse_packs_are_joined_and_the_old_ones_are_deleted_after_the_backup_retention()
    {
        await RestartAsync();
        var mail = await DeliverAsync(200, 60_000);
        await AgeAndPackAsync();
        var before = await ListAsync();
        Assert.Equal(3, before.Count);

        await DeleteAsync(mail.Where(static (_, index) => index % 10 == 1));
        await RewriteAsync();
        Assert.Equal(before, await ListAsync());

        await DeleteAsync(mail.Where(static (_, index) => index % 10 > 1));
        await RewriteAsync();
        var totals = await TotalsAsync();
        Assert.Equal(new(1, totals.Octets, totals.Octets, 20), totals);
        Assert.Empty((await Storage.Bucket!.Collector.FindOrphansAsync(null, Token)).Orphans);

        Time.Move(Sealing.Options.BackupRetention - TimeSpan.FromHours(1));
        await Storage.MaintainAsync(Token);
        Assert.Equal(4, (await ListAsync()).Count);

        Time.Move(TimeSpan.FromHours(2));
        await Storage.MaintainAsync(Token);
        Assert.Equal(totals.Octets, Assert.Single(await ListAsync()).Octets);
        await AssertReadsAsync(mail.Where(static (_, index) => index % 10 == 0));
    }

    [Fact]
    public async Task Sparse_packs_are_found_without_reading_the_others()
    {
        await Engine.QueryAsync("""
            WITH RECURSIVE n (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < 5000)
            INSERT INTO pack SELECT id, 'name', 1, id, 100, CASE WHEN id = 4000 THEN 49 ELSE 50 END, 1 FROM n
            """);
        await Engine.QueryAsync("ANALYZE pack");

        Assert.InRange(await Engine.CostAsync(PackRows.Sparse, 0L, 1000L), 1, 100);
    }

    [Fact]
    public async Task A_deleted_body_cannot_be_read_although_its_pack_is_cached()
    {
        await RestartAsync();
        var mail = await DeliverAsync(8);
        await AgeAndPackAsync();
        await AssertReadsAsync(mail);

        await DeleteAsync(mail[..1]);

        await Assert.ThrowsAsync<StoreUnavailableException>(() => AssertReadsAsync(mail[0]));
        Assert.Equal(["7"], await Engine.QueryAsync("SELECT count(*) FROM body"));
    }

    [Fact]
    public async Task An_outage_leaves_all_rows_whole_and_packing_continues_afterwards()
    {
        await RestartAsync();
        var mail = await DeliverAsync(3);

        await Sealing.DuringOutageAsync(async () =>
        {
            await Assert.ThrowsAsync<ObjectStoreException>(AgeAndPackAsync);
            await AssertReadsAsync(mail);
        });

        await PackAsync();
        Assert.Equal(3, (await TotalsAsync()).Bodies);
    }

    [Fact]
    public async Task A_damaged_row_is_left_out_and_does_not_stop_its_mailbox()
    {
        await RestartAsync();
        var mail = await DeliverAsync(3);
        await Engine.QueryAsync($"UPDATE body SET head = substr(head, 1, 200) WHERE id = {mail[1].Id.Value}");

        await AgeAndPackAsync();

        Assert.Equal(2, (await TotalsAsync()).Bodies);
        Assert.Contains($"{mail[1].Id.Value:X} cannot be read, so it is not packed", Sealing.Log.ToString());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Packed_mail_moves_back_to_the_database_while_it_is_read_and_is_packed_again(bool sealsAll)
    {
        await RestartAsync();
        Mail[] mail = [.. await DeliverAsync(5), .. await DeliverAsync(1, 300_000)];
        await AgeAndPackAsync();
        await RestartAsync(sealsAll: sealsAll);
        var walk = new BodyWalk(Storage, Time);
        Assert.Equal(0, (await walk.MoveAsync(toObjects: true, 0, long.MaxValue, Token)).Bodies);

        var moving = MoveBackAsync();
        do
        {
            await AssertReadsAsync(mail);
        }
        while (!moving.IsCompleted);

        await moving;
        Assert.Equal(new(0, 0, 0, 0), await TotalsAsync());
        await Sealing.ConfigureAsync(Store, Time, null, sealsAll);
        await AssertReadsAsync(mail);

        await RestartAsync();
        await PackAsync();
        Assert.Equal(6, (await TotalsAsync()).Bodies);
        await AssertReadsAsync(mail);

        async Task MoveBackAsync()
        {
            for (long? after = 0; after is not null;)
            {
                after = (await walk.MoveAsync(toObjects: false, after.Value, long.MaxValue, Token)).Next;
            }
        }
    }
}
