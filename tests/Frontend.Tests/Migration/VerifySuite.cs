using System.IO.Compression;
using System.Text.Json.Nodes;
using MailCluster.Frontend.Tests.Support;
using MailKit;
using Xunit;
using static System.FormattableString;

namespace MailCluster.Frontend.Tests.Migration;

[Collection(nameof(SqliteNode))]
public sealed class SqliteVerifyTests(SqliteNode node) : VerifySuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresVerifyTests(PostgresNode node) : VerifySuite(node);

/// <summary>Moves a Maildir, plants differences on either side, and requires that exactly those are reported.</summary>
public abstract class VerifySuite(ManagedNode node) : IAsyncLifetime
{
    /// <summary>The time that <see cref="Write"/> gives to each file, which is 1735689600.</summary>
    private static readonly DateTime Delivered = DateTime.UnixEpoch.AddYears(55);

    private readonly string _all = node.NewPath();
    private readonly string _cache = node.NewPath();
    private string _domain = "";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private string Ann => $"ann@{_domain}";

    private string Root => $"{_all}/ann/Maildir";

    private string Source => $"--maildir {_all}/%n/Maildir --cache {_cache}";

    public async ValueTask InitializeAsync()
    {
        _domain = await node.AddTenantAsync();
        Folder("", 0, "one", "two", "twin", "twin", "five");
        Folder(".Work", 1, "plan", "bill");
        Write("subscriptions", "V\t2\n\nWork\n");
    }

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData("--finish")]
    [InlineData("--finish --mirror --content")]
    public async Task An_ordinary_move_of_a_working_user_has_no_unexplained_difference(string last)
    {
        await node.AppendAsync(Ann, "Sent", ["written here"]);
        Folder(".Gesendet", 2, "answer");
        Folder(@".B&APw-ro.a\2eb", 3, "twin");
        Write("new/6.old,W=1", "From x Fri Jul  8 12:08:34 2011\nSubject: no line end\n\nlast");
        Write("cur/7.old;2,PSa", $"Subject: {new string('x', 9000)}\r\n\r\n{new string('y', 200_000)}\r\n");
        Write("cur/8.old:2,", "no header at all\n");
        Write("dovecot-keywords", "0 $Label1\n");
        Write("tmp/9.old", "Subject: incomplete");
        Script("rules", "keep;\n", isActive: true);
        using (var packed = new GZipStream(File.Create($"{Root}/cur/10.old:2,S"), CompressionLevel.Fastest))
        {
            packed.Write("Subject: packed\n\ntext\n"u8);
        }

        await HoldAndRunAsync();
        Assert.Empty(await VerifyAsync("--content"));
        File.Delete($"{Root}/cur/3.old:2,");
        File.Move($"{Root}/cur/1.old:2,", $"{Root}/cur/1.old:2,RS");
        File.Move($"{Root}/cur/2.old:2,", $"{Root}/.Work/cur/3.old:2,");
        Directory.Move($"{Root}/.Work", $"{Root}/.Office");

        Assert.Contains("is finished", await node.OkAsync($"move run {Ann} {Source} {last}"), StringComparison.Ordinal);
        await node.AppendAsync(Ann, "Office", ["arrived here"]);
        Assert.Contains(
            "explained: messages Office: 1 are only here. They arrived here.",
            await node.OkAsync($"move verify {Ann} {Source}"), StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(_cache));
    }

    [Fact]
    public async Task Each_kind_of_difference_in_the_messages_is_reported()
    {
        await HoldAndRunAsync();
        Write("cur/1.old:2,", Text("one") + "more\n");
        Write("cur/2.old:2,", Text("owt"));
        Write("cur/5.old:2,", Text("five").Replace("text", "txet", StringComparison.Ordinal));
        Write("cur/6.old:2,S", Text("twin"));
        Write("cur/7.old:2,", "");
        File.Move($"{Root}/cur/3.old:2,", $"{Root}/cur/3.old:2,F");
        File.Move($"{Root}/.Work/cur/1.old:2,", $"{Root}/new/8.old");
        File.Delete($"{Root}/.Work/cur/2.old:2,");

        var found = await VerifyAsync();

        Assert.Equal(
            [
                "different flags INBOX, cur/3.old:2,F", "different message INBOX, cur/1.old:2,",
                "different message INBOX, cur/2.old:2,", "different message INBOX, new/8.old",
                "missing message INBOX, cur/6.old:2,S", "unreadable message INBOX, cur/7.old:2,",
            ],
            found);
        Assert.Equal(
            ["different message INBOX, cur/5.old:2,", "extra message Work, UID 2"],
            (await VerifyAsync("--content", "--mirror")).Except(found));
    }

    [Fact]
    public async Task Each_kind_of_difference_beside_the_messages_is_reported()
    {
        Script("rules", "keep;\n", isActive: false);
        Script("away", "keep;\n", isActive: false);
        Folder(".Old", 2);
        await HoldAndRunAsync();
        Script("rules", "discard;\n", isActive: false);
        Script("away", "keep;\n", isActive: true);
        Script("fresh", "keep;\n", isActive: false);
        Folder(".Work/.Nested", 3);
        Directory.Move($"{Root}/.Old", $"{Root}/.Renamed");
        Write("subscriptions", "");
        Write("saved/2019", $"From x Fri Jul  8 12:08:34 2011\n{Text("mbox")}");
        Write("cur/inner/9.old:2,S", Text("misplaced"));
        Write("dovecot-attributes", "priv/g1/comment\nnote\npriv/g1/vendor/vendor.dovecot/pvt/x\n1\n");
        File.CreateSymbolicLink($"{Root}/.Contracts", $"{_all}/unmounted");
        File.CreateSymbolicLink($"{Root}/.Loop", ".Loop");
        File.CreateSymbolicLink($"{Root}/.Alias", ".Work");
        File.CreateSymbolicLink($"{Root}/up", "..");

        Assert.Equal(
            [
                "different folder Renamed", "different script away", "different script rules",
                "different subscription Work", "missing file cur/inner/9.old:2,S", "missing file saved/2019",
                "missing folder Work/Nested", "missing metadata Work /private/comment", "missing script fresh",
                "unreadable link .Contracts", "unreadable link .Loop",
            ],
            await VerifyAsync());
    }

    [Fact]
    public async Task An_empty_mount_point_an_unusual_active_link_and_removed_metadata_are_reported()
    {
        Script("rules", "keep;\n", isActive: false);
        File.CreateSymbolicLink($"{Root}/../.sieve", "sieve/rules.sieve");
        File.CreateSymbolicLink($"{Root}/.Contracts", Directory.CreateDirectory($"{_all}/disk").FullName);
        Directory.CreateDirectory($"{Root}/.Alias");
        File.CreateSymbolicLink($"{Root}/.Alias/cur", "../.Work/cur");
        Write("dovecot-attributes", "priv/g1/comment\nstays\nshared/g1/comment\ngoes\n");
        await HoldAndRunAsync();
        Write("dovecot-attributes", "priv/g1/comment\nstays\n");

        Assert.Equal(
            ["different script rules", "extra metadata Work /shared/comment", "unreadable link .Contracts"],
            await VerifyAsync());
    }

    [Fact]
    public async Task A_mailbox_with_one_message_doubled_and_one_lost_is_switched_only_on_request()
    {
        await node.OkAsync($"move run {Ann} {Source}");
        using (var client = await node.LogInAsync(Ann))
        {
            var inbox = client.Inbox!;
            await inbox.OpenAsync(FolderAccess.ReadWrite, Cancelled);
            await inbox.CopyToAsync(new UniqueId(1), inbox, Cancelled);
            await inbox.AddFlagsAsync(new UniqueId(2), MessageFlags.Deleted, true, Cancelled);
            await inbox.ExpungeAsync(Cancelled);
        }

        await node.OkAsync($"move hold {Ann} --force");
        var refused = await node.RunAsync($"move run {Ann} {Source} --finish");

        Assert.Equal(1, refused.Code);
        Assert.Contains("missing: message INBOX, cur/2.old", refused.Output, StringComparison.Ordinal);
        Assert.Contains("doubled: message INBOX, UID", refused.Output, StringComparison.Ordinal);
        Assert.Contains("\theld\t", await node.OkAsync($"move status {Ann}"), StringComparison.Ordinal);
        Write("cur/7.old:2,", "");
        Assert.Equal(3, (int)(await FinishAsync("--accept-differences"))["unexplained"]!);
    }

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 16)]
    public async Task The_last_pass_reads_only_new_messages_unless_the_cache_is_damaged(bool isDamaged, int read)
    {
        await HoldAndRunAsync();
        Write("new/6.old", Text("late"));
        File.Move($"{Root}/cur/1.old:2,", $"{Root}/cur/1.old:2,S");
        Array.ForEach(isDamaged ? Directory.GetFiles(_cache) : [], static file => File.WriteAllText(file, "a b c\n"));

        Assert.Equal(read, (int)(await FinishAsync())["messagesRead"]!);
    }

    [Fact]
    public async Task A_user_who_exists_on_one_side_only_is_reported()
    {
        await HoldAndRunAsync();
        Directory.CreateDirectory($"{_all}/forgotten/Maildir/cur");
        Directory.CreateDirectory($"{_all}/lost+found");

        Assert.Equal(
            [$"missing user forgotten@{_domain}", $"unreadable mailbox bob@{_domain}"],
            await VerifyAsync("--tenant", _domain));
        await node.OkAsync($"move hold bob@{_domain}");
        await node.OkAsync($"move finish bob@{_domain}");
        await node.RefusedAsync("users or their domains differ", $"move run {_domain} {Source} --finish");
        await node.OkAsync($"move run {_domain} {Source} --finish --accept-differences");
    }

    [Theory]
    [InlineData(-86_400)]
    [InlineData(1)]
    public async Task Other_arrival_dates_are_reported_and_corrected_also_for_moved_and_linked_files(int seconds)
    {
        await HoldAndRunAsync();
        var date = DateTimeOffset.UnixEpoch.AddYears(55).AddSeconds(seconds);
        File.SetLastWriteTimeUtc($"{Root}/cur/4.old:2,", date.UtcDateTime);
        Assert.Equal(["different arrival date INBOX, cur/4.old:2,"], await VerifyAsync());
        File.Move($"{Root}/cur/2.old:2,", $"{Root}/.Work/cur/3.old:2,");
        File.SetLastWriteTimeUtc($"{Root}/.Work/cur/3.old:2,", date.UtcDateTime);
        File.Move($"{Root}/cur/1.old:2,", $"{Root}/../kept");
        File.CreateSymbolicLink($"{Root}/cur/1.old:2,", "../../kept");

        await FinishAsync();

        var shown = await node.DescribeAsync(Ann);
        var text = Invariant($" {date.ToUnixTimeSeconds()} ");
        Assert.Equal((7, 2), (shown.Count, shown.Count(line => line.Contains(text, StringComparison.Ordinal))));
    }

    [Fact]
    public async Task An_open_mailbox_and_a_dry_run_keep_their_dates()
    {
        await node.OkAsync($"move run {Ann} {Source}");
        File.SetLastWriteTimeUtc($"{Root}/cur/1.old:2,", DateTime.UnixEpoch.AddYears(50));

        await node.OkAsync($"move run {Ann} {Source}");
        await node.OkAsync($"move hold {Ann}");
        TenantMove.Has("1 messages would be given the arr", await node.OkAsync($"move run {Ann} {Source} --dry-run"));

        Assert.Equal(["different arrival date INBOX, cur/1.old:2,"], await VerifyAsync());
    }

    [Theory]
    [InlineData("finish")]
    [InlineData("cancel")]
    public async Task Wrong_dates_in_an_open_mailbox_are_reported_and_corrected_by_the_steps_in_the_manual(string opens)
    {
        SetAllTimes(Delivered.AddYears(1), TimeSpan.Zero);
        await HoldAndRunAsync();
        await node.OkAsync($"move {opens} {Ann}");
        using (var client = await node.LogInAsync(Ann))
        {
            await client.Inbox!.OpenAsync(FolderAccess.ReadWrite, Cancelled);
            await client.Inbox.AddFlagsAsync(new UniqueId(1), MessageFlags.Flagged, true, Cancelled);
        }

        SetAllTimes(Delivered, TimeSpan.Zero);
        Directory.Move(_all, $"{_all}.original");
        var original = $"--maildir {_all}.original/%n/Maildir --cache {_cache}";

        var before = await node.RunAsync($"move verify {Ann} {original}");
        await node.OkAsync($"move hold {Ann} --force");
        await node.OkAsync($"move run {Ann} {original}");
        await node.OkAsync($"move {opens} {Ann}");

        var shown = await node.DescribeAsync(Ann);
        Assert.All(shown, static line => TenantMove.Has(" 1735689600 ", line));
        Assert.Single(shown, static line => line.Contains("Flagged", StringComparison.Ordinal));
        Assert.Equal(1, before.Code);
        TenantMove.Has("\"Wrong dates and ids\" in docs/import.md", before.Error);
    }

    [Fact]
    public async Task A_wrong_date_alone_is_answered_with_a_plain_pass_only_while_the_mailbox_is_closed()
    {
        await HoldAndRunAsync();
        File.SetLastWriteTimeUtc($"{Root}/cur/1.old:2,", Delivered.AddDays(-1));

        var held = await node.RunAsync($"move verify {Ann} {Source}");
        await node.OkAsync($"move finish {Ann}");
        var finished = await node.RunAsync($"move verify {Ann} {Source}");

        Assert.Equal((1, 1), (held.Code, finished.Code));
        TenantMove.Has("Unexplained differences: 1. If the source has changed", held.Error);
        Assert.DoesNotContain("Wrong dates and ids", held.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("If the source has changed", finished.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_copy_without_file_times_neither_replaces_the_true_dates_nor_stops_the_move()
    {
        Write("cur/1735689600.old:2,", Text("new year"));
        await HoldAndRunAsync();
        File.SetLastWriteTimeUtc($"{Root}/cur/1735689600.old:2,", DateTime.UnixEpoch.AddYears(56));

        Assert.Empty(await VerifyAsync());
        TenantMove.Has("copied without their times", (await FinishAsync()).ToString());

        Assert.All(await node.DescribeAsync(Ann), static line => TenantMove.Has(" 1735689600 ", line));
    }

    [Theory]
    [InlineData("1735689600.old", 3600)]
    [InlineData("1735689600.old", 5)]
    [InlineData("unnamed", 3600)]
    [InlineData("unnamed", 40_000_000)]
    public async Task A_Maildir_that_was_copied_as_a_whole_neither_fails_nor_replaces_the_true_dates(
        string name, int secondsLater)
    {
        Write($"cur/{name}:2,", Text("recent"));
        await HoldAndRunAsync();
        SetAllTimes(Delivered.AddSeconds(secondsLater), TimeSpan.FromSeconds(1));

        var found = await VerifyAsync();
        var pass = await node.OkAsync($"move run {Ann} {Source}");
        await FinishAsync();

        Assert.All(await node.DescribeAsync(Ann), static line => TenantMove.Has(" 1735689600 ", line));
        Assert.Empty(found);
        TenantMove.Has("copied without their times", pass);
    }

    [Theory]
    [InlineData(56, 1)]
    [InlineData(10, 3600)]
    public async Task Dates_from_a_copy_whose_files_have_one_time_are_reported_and_corrected(
        int yearOfCopy, int secondsApart)
    {
        SetAllTimes(DateTime.UnixEpoch.AddYears(yearOfCopy), TimeSpan.Zero);
        await HoldAndRunAsync();
        SetAllTimes(Delivered, TimeSpan.FromSeconds(secondsApart));

        Assert.Equal(7, (await VerifyAsync()).Length);
        await FinishAsync();

        Assert.All(await node.DescribeAsync(Ann), static line => TenantMove.Has(" 1735", line));
    }

    [Fact]
    public async Task A_later_time_of_one_file_is_reported_while_the_others_keep_theirs()
    {
        Write("cur/1735689600.old:2,", Text("recent"));
        await HoldAndRunAsync();
        File.SetLastWriteTimeUtc($"{Root}/cur/1735689600.old:2,", Delivered.AddHours(1));

        Assert.Equal(["different arrival date INBOX, cur/1735689600.old:2,"], await VerifyAsync());
    }

    [Fact]
    public async Task A_time_that_the_name_of_the_file_confirms_is_reported_and_corrected_also_in_a_copy()
    {
        Write("cur/1735693200.old:2,", Text("recent"));
        await HoldAndRunAsync();
        SetAllTimes(Delivered.AddHours(1), TimeSpan.Zero);

        Assert.Equal(["different arrival date INBOX, cur/1735693200.old:2,"], await VerifyAsync());
        await FinishAsync();

        Assert.Single(await node.DescribeAsync(Ann), line => line.Contains(" 1735693200 ", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_date_that_the_name_of_the_file_does_not_confirm_is_reported()
    {
        Write("cur/1600000000.old:2,", Text("older"));
        await HoldAndRunAsync();
        File.SetLastWriteTimeUtc($"{Root}/cur/1600000000.old:2,", DateTime.UnixEpoch.AddYears(56));

        Assert.Equal(["different arrival date INBOX, cur/1600000000.old:2,"], await VerifyAsync());
    }

    [Theory]
    [InlineData("%f")]
    [InlineData("%v.%u")]
    [InlineData("%u")]
    [InlineData("%08Xv%08Xu")]
    [InlineData("%v%06u")]
    public async Task POP3_ids_are_neither_compared_nor_replaced_without_their_format(string format)
    {
        await node.OkAsync($"move hold {Ann} --force");
        await node.OkAsync($"move run {Ann} {Source} --uidl-format {format}");

        TenantMove.Has("--uidl-format", await node.OkAsync($"move verify {Ann} {Source}"));
        Assert.Equal(5, (await VerifyAsync("--uidl-format", "%08Xu%08Xv")).Length);
        await FinishAsync();

        var verified = await node.OkAsync($"move verify {Ann} {Source} --uidl-format {format}");
        Assert.DoesNotContain("unique-id", verified, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Other_POP3_ids_are_reported_and_corrected_with_their_format()
    {
        await HoldAndRunAsync();
        Assert.Equal(5, (await VerifyAsync("--uidl-format", "%v.%u")).Length);

        await node.OkAsync($"move run {Ann} {Source} --uidl-format %v.%u");

        Assert.Empty(await VerifyAsync("--uidl-format", "%v.%u"));
        await FinishAsync("--uidl-format", "%08Xu%08Xv");
    }

    [Theory]
    [InlineData("", "3 V1719400009 N6\n1 :1.old\n")]
    [InlineData("--uidl-format %f", "3 V1719400000 N6\n1 Psaved :1.old\n")]
    public async Task A_POP3_id_is_compared_without_the_option_if_it_is_saved_or_has_the_default_format(
        string options, string list)
    {
        await node.OkAsync($"move hold {Ann} --force");
        await node.OkAsync($"move run {Ann} {Source} {options}".TrimEnd());
        Write("dovecot-uidlist", list + "2 :2.old\n3 :3.old\n4 :4.old\n5 :5.old\n");

        Assert.Contains("different unique-id INBOX, cur/1.old:2,", await VerifyAsync());
        Assert.Equal(0, (int)(await FinishAsync())["unexplained"]!);
    }

    [Fact]
    public async Task POP3_ids_that_no_pass_was_asked_to_keep_are_compared_only_on_request()
    {
        File.AppendAllText($"{Root}/dovecot-uidlist", "1 Psaved :1.old\n");
        await node.OkAsync($"import maildir {Root} --mailbox {Ann}");

        Assert.Empty(await VerifyAsync());
        Assert.Equal(5, (await VerifyAsync("--uidl-format", "%08Xu%08Xv")).Length);
    }

    [Fact]
    public async Task Differences_that_the_node_cannot_correct_are_explained_and_the_mailbox_opens()
    {
        await HoldAndRunAsync();
        File.SetLastWriteTimeUtc($"{Root}/cur/4.old:2,", DateTime.UnixEpoch.AddYears(50));
        File.AppendAllText($"{Root}/dovecot-uidlist", "1 Psaved :1.old\n");
        Write(".Work/mailcluster-folder", "name Work\nuse \\Sent\n");
        Assert.Equal(3, (await VerifyAsync()).Length);
        await using var upgrading = await UpgradingNode.StartAsync(node.Running);

        Write(".Work/dovecot-uidlist", "3 V1719400001 N90\n1 :1.old\n2 :2.old\n");
        var verified = await upgrading.RunAsync($"move verify {Ann} {Source}");
        var finished = await upgrading.RunAsync($"move run {Ann} {Source} --finish");

        TenantMove.Has("Unexplained differences: 1.", verified.Error);
        TenantMove.Has("different: UIDNEXT Work", verified.Output);
        Assert.True(finished.Code == 0, finished.Output + finished.Error);
        Assert.All(
            (string[])["arrival date", "unique-id", "special use"],
            item => Assert.Matches($"explained: {item} .*{UpgradingNode.Refusal}", finished.Output));
        Assert.Contains("\tfinished\t", await node.OkAsync($"move status {Ann}"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_POP3_id_that_the_source_has_twice_is_given_once()
    {
        await HoldAndRunAsync();
        File.AppendAllText($"{Root}/dovecot-uidlist", "1 Psame :1.old\n2 Psame :2.old\n");

        await node.OkAsync($"move run {Ann} {Source}");

        var found = (await FinishAsync())["differences"]!.AsArray();
        Assert.Single(found, each => (string?)each!["item"] == "unique-id");
    }

    [Theory]
    [InlineData("3 V1719400009 N3\n1 :2.old\n2 :1.old\n", "different UIDVALIDITY Work")]
    [InlineData("3 V1719400001 N3\n1 :2.old\n2 :1.old\n", "different UID Work, cur/1.old:2,")]
    [InlineData("3 V1719400001 N8\n2 :2.old\n7 :1.old\n", "different UID Work, cur/1.old:2,")]
    [InlineData("3 V1719400001 N90\n1 :1.old\n2 :2.old\n", "different UIDNEXT Work")]
    public async Task Other_UIDs_are_reported_and_corrected(string list, string difference)
    {
        await HoldAndRunAsync();
        Write(".Work/dovecot-uidlist", list);

        Assert.Contains(difference, await VerifyAsync());
        await FinishAsync();
    }

    [Fact]
    public async Task An_inbox_that_was_first_copied_without_its_UID_list_gets_all_ids()
    {
        File.Move($"{Root}/dovecot-uidlist", $"{_all}/list");
        await HoldAndRunAsync();
        File.Move($"{_all}/list", $"{Root}/dovecot-uidlist");

        Assert.Equal(6, (await VerifyAsync()).Length);
        await FinishAsync();
    }

    [Fact]
    public async Task Other_rights_are_reported_unless_the_grantee_does_not_exist()
    {
        Write("dovecot-acl", "user=bob lr\n");
        await HoldAndRunAsync();
        Write("dovecot-acl", "");
        Write(".Work/dovecot-acl", "user=bob lr\nuser=gone lr\n");

        Assert.Equal(
            [$"different rights INBOX, bob@{_domain}", $"different rights Work, bob@{_domain}"], await VerifyAsync());
        await FinishAsync();
    }

    [Theory]
    [InlineData("user=bob lr\n-user=gone r\n")]
    [InlineData("user=bob lrw\n-user=bob w\n")]
    [InlineData("# note\r\n\"user=bob\" l :read\r\nowner lrwa\r\n")]
    [InlineData("anyone lrs\nuser=bob lr\n")]
    public async Task Other_rights_are_not_explained_if_they_exceed_those_of_the_source(string acl)
    {
        Write("dovecot-acl", "user=bob lrw\n");
        await HoldAndRunAsync();
        Write("dovecot-acl", acl);

        Assert.Contains($"different rights INBOX, bob@{_domain}", await VerifyAsync());
        await FinishAsync();
    }

    [Fact]
    public async Task Rights_are_not_compared_with_an_invalid_list()
    {
        Write("dovecot-acl", "user=bob lr\n");
        await HoldAndRunAsync();
        Write("dovecot-acl", "user=bob lr\nnonsense\n");

        Assert.Empty(await VerifyAsync());
        TenantMove.Has("the invalid line", (await FinishAsync()).ToString());
    }

    [Theory]
    [InlineData("user=robert lr\n", "lr", true)]
    [InlineData("group=staff lrs\n", "lr", true)]
    [InlineData("anyone lr\n-user=gone r\n", "lr", true)]
    [InlineData("user=robert lr\n", "lrw", false)]
    [InlineData("anyone lr\n", "lr", false)]
    [InlineData("anyone lr\n-user=bob r\n", "lr", false)]
    public async Task A_share_may_stand_in_for_an_entry_that_could_not_be_imported(
        string acl, string rights, bool isExplained)
    {
        Write("dovecot-acl", acl);
        await HoldAndRunAsync();

        await node.OkAsync($"share add {Ann} bob@{_domain} --folder INBOX --rights {rights}");

        Assert.Equal(isExplained ? [] : [$"different rights INBOX, bob@{_domain}"], await VerifyAsync());
    }

    [Fact]
    public async Task A_share_that_was_given_here_does_not_stop_the_last_pass_unless_the_source_denies_it()
    {
        Write("dovecot-acl", "-user=bob r\n");
        await HoldAndRunAsync();
        await node.OkAsync($"share add {Ann} bob@{_domain} --folder INBOX");
        await node.RefusedAsync("Unexplained differences: 1.", $"move run {Ann} {Source} --finish");

        Write("dovecot-acl", "");

        TenantMove.Has("They were given here", (await FinishAsync()).ToString());
    }

    [Theory]
    [InlineData("user=bob lr\n", "remove", "")]
    [InlineData("user=bob lr\n", "add", "--rights lrw")]
    [InlineData("user=bob lrw\n", "add", "--rights lr")]
    [InlineData("user=bob lr\n-anyone r\n", "add", "--rights lrw")]
    public async Task An_imported_share_that_was_changed_here_is_reported_but_does_not_stop_the_last_pass(
        string acl, string verb, string options)
    {
        Write("dovecot-acl", acl);
        await HoldAndRunAsync();
        await node.OkAsync($"share {verb} {Ann} bob@{_domain} --folder INBOX {options}".TrimEnd());
        var shares = await node.OkAsync($"share list {Ann}");

        var verified = await node.RunAsync($"move verify {Ann} {Source}");
        TenantMove.Has("They were changed here", (await FinishAsync()).ToString());

        Assert.Equal(1, verified.Code);
        TenantMove.Has("Unexplained differences: 1. No pass undoes", verified.Error);
        Assert.Equal(shares, await node.OkAsync($"share list {Ann}"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("owner lrwa\n")]
    [InlineData("user=carl lr\n")]
    public async Task A_share_that_was_given_here_is_reported_with_a_remedy_that_works(string acl)
    {
        await node.OkAsync($"user add carl@{_domain}");
        Write("dovecot-acl", acl);
        await HoldAndRunAsync();

        await node.OkAsync($"share add {Ann} bob@{_domain} --folder INBOX");

        await node.RefusedAsync("Unexplained differences: 1. No pass undoes", $"move verify {Ann} {Source}");
        await node.OkAsync($"share remove {Ann} bob@{_domain} --folder INBOX");
        Assert.Empty(await VerifyAsync());
    }

    [Theory]
    [InlineData("", "user=bob lr\n")]
    [InlineData("user=bob lr\n", "user=bob lrw\n")]
    [InlineData("user=bob lr\n", "")]
    public async Task Rights_that_changed_at_the_source_are_reported_also_against_a_copy_of_it(
        string before, string after)
    {
        Write("dovecot-acl", before);
        await HoldAndRunAsync();
        Write("dovecot-acl", after);
        Directory.Move(_all, $"{_all}.copy");

        var run = await node.RunAsync($"move verify {Ann} --maildir {_all}.copy/%n/Maildir --cache {_cache}");

        TenantMove.Has($"different: rights INBOX, bob@{_domain}", run.Output);
        TenantMove.Has("Unexplained differences: 1. If the source has changed", run.Error);
    }

    [Fact]
    public async Task A_right_that_the_node_refused_to_import_stops_the_last_pass()
    {
        Write("dovecot-acl", "user=bob lr\n");
        await node.OkAsync($"move hold {Ann} --force");
        await using var refusing = await UpgradingNode.StartAsync(node.Running);
        refusing.RefusesShares = true;

        var run = await refusing.RunAsync($"move run {Ann} {Source} --finish");

        Assert.Equal(1, run.Code);
        TenantMove.Has($"different: rights INBOX, bob@{_domain}", run.Output);
    }

    [Theory]
    [InlineData("-user=bob r\n", "remove", "")]
    [InlineData("user=bob lrw\n-user=bob w\n", "add", "--rights lr")]
    public async Task A_right_that_was_given_here_and_that_the_source_denies_is_reported_with_its_remedy(
        string acl, string verb, string options)
    {
        Write("dovecot-acl", acl);
        await HoldAndRunAsync();
        await node.OkAsync($"share add {Ann} bob@{_domain} --folder INBOX --rights lrw");

        await node.RefusedAsync("Unexplained differences: 1.", $"move run {Ann} {Source} --finish");
        var run = await node.RunAsync($"move verify {Ann} {Source}");

        TenantMove.Has("\"share remove\"", run.Error);
        Assert.DoesNotContain("move run", run.Error, StringComparison.Ordinal);
        await node.OkAsync($"share {verb} {Ann} bob@{_domain} --folder INBOX {options}".TrimEnd());
        Assert.Empty(await VerifyAsync());
    }

    [Fact]
    public async Task A_special_use_that_the_source_declares_later_is_reported_and_corrected()
    {
        await HoldAndRunAsync();
        Write(".Work/mailcluster-folder", "name Work\nuse \\Sent\n");

        Assert.Equal(["different special use Work"], await VerifyAsync());
        await FinishAsync();

        using var client = await node.LogInAsync(Ann);
        Assert.Equal("Work", client.GetFolder(SpecialFolder.Sent)!.Name);
    }

    private static string Text(string subject) => $"Message-ID: <same@old.test>\nSubject: {subject}\n\ntext\n";

    private async Task HoldAndRunAsync()
    {
        await node.OkAsync($"move hold {Ann} --force");
        await node.OkAsync($"move run {Ann} {Source}");
    }

    private async Task<JsonNode> FinishAsync(params string[] options)
    {
        var run = await node.RunAsync($"move run {Ann} {Source} --finish --json", options);
        var mailbox = JsonNode.Parse(run.Output)![0]!;
        Assert.Equal((0, "finished"), (run.Code, (string?)mailbox["state"]));
        return mailbox["verification"]!;
    }

    /// <summary>Returns the unexplained differences.</summary>
    private async Task<string[]> VerifyAsync(params string[] options)
    {
        var run = await node.RunAsync($"move verify {Ann} {Source} --json", options);
        var result = JsonNode.Parse(run.Output)!;
        string[] found =
        [
            .. result["mailboxes"]!.AsArray().Select(static each => each!["verification"]).Append(result["users"])
                .SelectMany(static each => each!["differences"]!.AsArray())
                .Where(static each => each!["explanation"] is null)
                .Select(static each => $"{each!["kind"]} {each["item"]} {each["name"]}").Order(StringComparer.Ordinal),
        ];
        Assert.Equal((Math.Sign(found.Length), found.Length), (run.Code, (int)result["unexplained"]!));
        return found;
    }

    private void Write(string name, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName($"{Root}/{name}")!);
        File.WriteAllText($"{Root}/{name}", text);
        File.SetLastWriteTimeUtc($"{Root}/{name}", DateTime.UnixEpoch.AddYears(55));
    }

    /// <summary>Gives the messages' files new times, one after the other.</summary>
    private void SetAllTimes(DateTime first, TimeSpan step)
    {
        foreach (var (index, file) in Directory.GetFiles(Root, "*:2,*", SearchOption.AllDirectories).Index())
        {
            File.SetLastWriteTimeUtc(file, first + (step * index));
        }
    }

    private void Script(string name, string text, bool isActive)
    {
        Write($"../sieve/{name}.sieve", text);
        if (isActive)
        {
            File.CreateSymbolicLink($"{Root}/../.dovecot.sieve", $"sieve/{name}.sieve");
        }
    }

    private void Folder(string name, int number, params string[] subjects)
    {
        Directory.CreateDirectory($"{Root}/{name}/cur");
        Directory.CreateDirectory($"{Root}/{name}/new");
        var list = Invariant($"3 V{1_719_400_000 + number} N{subjects.Length + 1} Gg{number}\n");
        for (var uid = 1; uid <= subjects.Length; uid++)
        {
            Write(Invariant($"{name}/cur/{uid}.old:2,"), Text(subjects[uid - 1]));
            list += Invariant($"{uid} :{uid}.old\n");
        }

        Write($"{name}/dovecot-uidlist", list);
    }
}
