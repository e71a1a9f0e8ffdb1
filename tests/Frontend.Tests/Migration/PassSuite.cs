using System.Text.Json.Nodes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Import;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailKit;
using Xunit;
using static System.FormattableString;

namespace MailCluster.Frontend.Tests.Migration;

[Collection(nameof(SqliteNode))]
public sealed class SqlitePassTests(SqliteNode node) : PassSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresPassTests(PostgresNode node) : PassSuite(node);

/// <summary>Imports a Maildir several times while both sides change. Message n is n times 10 bytes larger.</summary>
public abstract class PassSuite(ManagedNode node) : IAsyncLifetime
{
    private const uint Validity = 1_719_400_000;

    private readonly string _root = node.NewPath();
    private string _user = "";
    private MailboxId _mailbox;

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private OpenFolders Folders => node.Service<OpenFolders>();

    public async ValueTask InitializeAsync()
    {
        var domain = await node.AddTenantAsync();
        _user = $"ann@{domain}";
        _mailbox = (await node.Running.Node.Store.Directory.FindAccountAsync("ann", domain, Cancelled))!.Id.Mailbox;
    }

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Flags_moves_renames_and_subscriptions_follow_without_a_second_upload()
    {
        Write("", 0, "1=1", "2=2", "3=3");
        Write(".Bills", 1);
        Write(".Work", 2, "7=4");
        Write(".Work.Old", 3, "1=5");
        File.WriteAllText($"{_root}/subscriptions", "V\t2\n\nBills\nWork\tOld\n");
        await PassAsync();
        Assert.Equal(["Bills", "Work/Old"], await SubscribedAsync());
        Write("", 0, "1=1:RS");
        Write(".Bills", 1, "1=2:F");
        Directory.Move($"{_root}/.Work", $"{_root}/.Office");
        Directory.Move($"{_root}/.Work.Old", $"{_root}/.Office.Old");
        File.WriteAllText($"{_root}/subscriptions", "Office\nOffice.Old\n");

        var report = await PassAsync();

        Assert.Equal((0, 1, 1), (Count(report, "imported"), Count(report, "flagged"), Count(report, "moved")));
        Assert.Equal(
            ["Bills 1: 1=2:Flagged", "INBOX 0: 1=1:Seen, Answered 3=3", "Office 2: 7=4", "Office/Old 3: 1=5"],
            await DescribeAsync());
        Assert.Equal(["Office", "Office/Old"], await SubscribedAsync());
    }

    [Fact]
    public async Task A_renamed_folder_is_not_doubled_if_the_listing_of_another_is_incomplete()
    {
        Write("", 0);
        Write(".Work", 2, "7=4");
        await PassAsync();
        Directory.Move($"{_root}/.Work", $"{_root}/.Office");
        Directory.CreateDirectory($"{_root}/.Incomplete/new");

        await PassAsync();

        Assert.Equal(["Office 2: 7=4"], await DescribeAsync());
    }

    [Fact]
    public void A_file_that_is_renamed_after_the_listing_keeps_its_size_and_date()
    {
        Write("", 0, "1=1");
        var (source, date) = (new MaildirSource(_root, null), File.GetLastWriteTimeUtc($"{_root}/cur/1.old:2,"));
        File.Move($"{_root}/cur/1.old:2,", $"{_root}/cur/1.old:2,S");

        var message = source.Read().Single();

        Assert.Equal((Text(1).Length, date), ((int)message.Octets, message.Origin.InternalDate.UtcDateTime));
    }

    [Fact]
    public async Task Mail_that_arrived_or_was_changed_here_is_never_touched()
    {
        Write("", 0, "1=1", "2=2", "3=3", "4=4", "5=5", "6=6");
        Write(".Bills", 1);
        Write(".Work", 2);
        await PassAsync();
        using (var client = await node.LogInAsync(_user))
        {
            var inbox = client.Inbox!;
            await inbox.OpenAsync(FolderAccess.ReadWrite, Cancelled);
            await inbox.AddFlagsAsync([new UniqueId(1), new(2), new(3)], MessageFlags.Flagged, true, Cancelled);
            var work = await client.GetFolderAsync("Work", Cancelled);
            await inbox.MoveToAsync([new UniqueId(4), new(5)], work, Cancelled);
            await inbox.AddFlagsAsync(new UniqueId(6), MessageFlags.Deleted, true, Cancelled);
            await inbox.ExpungeAsync(Cancelled);
            await work.RenameAsync(work.ParentFolder!, "Mine", Cancelled);
        }

        await DeliverAsync(9);
        var before = await DescribeAsync();
        Write("", 0, "1=1:S");
        Write(".Bills", 1, "1=2", "2=4", "3=6");
        Directory.Move($"{_root}/.Work", $"{_root}/.Office");

        var report = await PassAsync("--mirror", "--yes");

        Assert.Equal(before, await DescribeAsync());
        Assert.Equal(4, Count(report, "changedOnBothSides"));
    }

    [Fact]
    public async Task A_message_with_the_same_name_and_size_but_other_content_is_not_taken_for_a_moved_one()
    {
        Write("", 0, "1=1");
        await PassAsync();
        Write("", 0);
        Write(".Bills", 1, "1=1");
        var file = Directory.GetFiles($"{_root}/.Bills/cur")[0];
        File.WriteAllText(file, File.ReadAllText(file).Replace('x', 'y'));

        await PassAsync();

        Assert.Equal(["Bills 1: 1=1", "INBOX 0: 1=1"], await DescribeAsync());
    }

    [Fact]
    public async Task Early_mail_is_numbered_above_the_source_until_a_client_opens_the_folder()
    {
        await DeliverAsync(9);
        var early = (await LoadAsync(FolderId.Inbox))[0].Number;
        Write("", 0, "1=1", "5=2");
        await PassAsync();
        await DeliverAsync(8);
        Write("", 0, "1=1", "5=2", "6=3");

        await PassAsync();

        Assert.Equal(["INBOX 0: 1=1 5=2 6=3 own=9 own=8"], await DescribeAsync());
        Assert.Equal(
            [Invariant($"{early.Value}")],
            await node.SqlAsync(
                "SELECT foreign_unique_id FROM message WHERE mailbox = $1 AND octets = $2", _mailbox.Value,
                Text(9).Length));
        await DeliverAsync(7);
        _ = await node.DescribeAsync(_user);
        Write("", 0, "1=1", "5=2", "6=3", "7=4");
        Assert.Equal(1, Count(await PassAsync(), "withNewUid"));
        Assert.Equal(["INBOX 0: 1=1 5=2 6=3 own=9 own=8 own=7 own=4"], await DescribeAsync());
    }

    [Fact]
    public async Task Mail_that_Dovecot_indexes_after_a_pass_gets_its_POP3_id_unless_the_user_works_here()
    {
        Write("", 0, "1=1");
        File.WriteAllText($"{_root}/new/2.old", Text(2));
        await node.OkAsync($"move start {_user}");
        await PassAsync("--uidl-from", "dovecot");
        File.Delete($"{_root}/new/2.old");
        Write("", 0, "1=1", "2=2", "3=3");
        File.WriteAllText($"{_root}/new/4.old", Text(4));

        await PassAsync("--uidl-from", "dovecot");

        Assert.Equal(["INBOX 0: 1=1 2=2 3=3 own=4"], await DescribeAsync());
        Assert.Equal(0, Count(await PassAsync("--uidl-from", "dovecot"), "moved"));
        await node.OkAsync($"move finish {_user}");
        File.AppendAllText($"{_root}/dovecot-uidlist", "4 :4.old\n");
        await PassAsync("--uidl-from", "dovecot");
        Assert.Equal(
            Enumerable.Range(1, 3).Select(static uid => Invariant($"{uid:x8}{Validity:x8}")),
            await node.SqlAsync(
                "SELECT foreign_unique_id FROM message WHERE mailbox = $1 AND foreign_unique_id LIKE '0%' ORDER BY uid",
                _mailbox.Value));
    }

    [Fact]
    public async Task An_empty_folder_keeps_its_UIDVALIDITY_and_UIDNEXT()
    {
        Write("", 0);
        Write(".Empty", 1);
        File.WriteAllText($"{_root}/.Empty/dovecot-uidlist", "3 V14 N41\n");

        await PassAsync();

        var empty = (await Folders.ListAsync(_mailbox, false, Cancelled))!.Find("Empty")!;
        Assert.Equal((14u, 41u), (empty.UidValidity.Value, empty.UidNext.Value));
    }

    [Fact]
    public async Task A_mirror_deletes_only_what_this_source_had_and_a_dry_run_only_counts()
    {
        var other = node.NewPath();
        Write("", 0, "1=7");
        Directory.Move(_root, other);
        Write("", 5, "1=1", "2=2");
        Write(".Gone", 1, "1=3");
        await PassAsync();
        await node.OkAsync($"import maildir {other} --mailbox {_user}");
        Write("", 5, "1=1");
        Directory.Delete($"{_root}/.Gone", recursive: true);
        await PassAsync();

        var dry = await PassAsync("--mirror", "--dry-run");

        Assert.Equal((2, "Gone"), (Count(dry, "deleted"), (string?)dry["deletedFolders"]![0]));
        Assert.Equal(["Gone 1: 1=3", "INBOX 5: 1=1 2=2 own=7"], await DescribeAsync());
        Assert.Equal(2, Count(await PassAsync("--mirror"), "deleted"));
        Assert.Equal(["INBOX 5: 1=1 own=7"], await DescribeAsync());
        Assert.Null((await Folders.ListAsync(_mailbox, false, Cancelled))!.Find("Gone"));
    }

    [Fact]
    public async Task A_mirror_stops_at_an_incomplete_listing_and_before_a_large_deletion()
    {
        Write("", 0, "1=20");
        Write(".Work", 1, [.. Enumerable.Range(1, 11).Select(number => Invariant($"{number}={number}"))]);
        await PassAsync();
        var before = await DescribeAsync();
        Directory.Delete($"{_root}/.Work/cur", recursive: true);

        var incomplete = await node.RunAsync($"import maildir {_root} --mailbox {_user} --mirror --yes");
        Write(".Work", 1);
        var large = await node.RunAsync($"import maildir {_root} --mailbox {_user} --mirror");

        Assert.Equal((1, 1), (incomplete.Code, large.Code));
        Assert.Contains("could not be read completely", incomplete.Output, StringComparison.Ordinal);
        Assert.Contains("11 of 12 messages", large.Output, StringComparison.Ordinal);
        Assert.Equal(before, await DescribeAsync());
        Assert.Equal(11, Count(await PassAsync("--mirror", "--yes"), "deleted"));
    }

    [Fact]
    public async Task A_dry_run_of_a_move_only_counts_and_options_that_cannot_work_are_refused()
    {
        var all = Directory.CreateDirectory(node.NewPath()).FullName;
        Directory.CreateSymbolicLink($"{all}/ann", _root);
        var move = $"move run {_user} --maildir {all}/%n";
        Write("", 0, "1=1");
        await node.OkAsync(move);
        Write("", 0, "2=2");

        var dry = await node.RunAsync($"{move} --mirror --dry-run --json");

        var pass = JsonNode.Parse(dry.Output)![0]!["passes"]![0]!;
        Assert.Equal((0, 1, 1), (dry.Code, Count(pass, "imported"), Count(pass, "deleted")));
        Assert.Equal(64, (await node.RunAsync($"{move} --dry-run --finish")).Code);
        Assert.Equal(64, (await node.RunAsync($"{move} --password-file {all}/password")).Code);
        Assert.Contains(
            "use 1 to 6", (await node.RunAsync($"move run {_user} --cluster none --parallel 7")).Error,
            StringComparison.Ordinal);
        Assert.Equal(["INBOX 0: 1=1"], await DescribeAsync());
    }

    [Fact]
    public async Task A_mirror_is_refused_once_the_move_is_finished()
    {
        Write("", 0, "1=1", "2=2");
        await node.OkAsync($"move start {_user}");
        await PassAsync("--mirror");
        await node.OkAsync($"move finish {_user}");
        Write("", 0, "1=1", "3=3");

        await node.RefusedAsync("is finished", $"import maildir {_root} --mailbox {_user} --mirror --yes");

        await PassAsync();
        Assert.Equal(["INBOX 0: 1=1 2=2 3=3"], await DescribeAsync());
    }

    [Fact]
    public async Task Whatever_is_dropped_or_altered_gets_a_warning()
    {
        Write("", 0, "1=1");
        Write(".Damaged", 1, "1=2");
        File.AppendAllText($"{_root}/.Damaged/dovecot-uidlist", "\0\0\0\n");
        Write(".Unread", 2, "1=3");
        Directory.Delete($"{_root}/.Unread/new");
        Directory.Move($"{_root}/.Unread/cur", $"{_root}/.Unread/new");
        Write(@".a\2fb", 3, "1=4");
        Write(".a_b", 4, "1=5");
        Write("cur/inner", 5, "1=6");
        Directory.CreateDirectory($"{_root}/.Other/dbox-Mails");
        File.WriteAllText($"{_root}/dovecot-acl", "user=nobody lr\n");

        var report = await PassAsync();

        Assert.Equal(5, Count(report, "imported"));
        var warnings = string.Join('\n', report["warnings"]!.AsArray().Select(static each => (string?)each));
        Assert.All(
            (string[])
            [
                "Line 3 of dovecot-uidlist", "Unread: the directory \"cur\" is missing", "\"a/b\" has characters",
                "a_b: several folders", "inner is a directory", ".Other was left out", "dovecot-acl",
            ],
            expected => Assert.Contains(expected, warnings, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_withdrawn_right_follows_a_renamed_folder_and_a_link_to_a_shared_folder_is_left_out()
    {
        var (domain, foreign) = (_user.Split('@')[1], node.NewPath());
        await node.OkAsync($"shared-mailbox convert {_user}");
        await node.OkAsync($"shared-mailbox add team@{domain}");
        await node.OkAsync($"group add sales --tenant {domain}");
        Write("", 0, "1=1");
        Write(".Plans", 1, "1=2");
        Write(foreign, 2, "1=3");
        File.WriteAllText($"{foreign}/dovecot-shared", "");
        Directory.CreateSymbolicLink($"{_root}/.Linked", foreign);
        File.WriteAllText($"{_root}/.Plans/dovecot-acl", "user=bob lr\r\ngroup=Sales lr\r\nuser=team lr\r\n");

        Assert.Equal(2, Count(await PassAsync(), "imported"));
        Assert.Equal(
            $"folder\tPlans\t$sales\tread\nfolder\tPlans\tbob@{domain}\tread\n",
            await node.OkAsync($"share list {_user}"));
        Directory.Move($"{_root}/.Plans", $"{_root}/.Done");
        File.WriteAllText($"{_root}/.Done/dovecot-acl", "group=Sales lrs\n");
        await PassAsync();

        Assert.Equal("folder\tDone\t$sales\tlrs\n", await node.OkAsync($"share list {_user}"));
    }

    private static int Count(JsonNode report, string name) => report[name]!.GetValue<int>();

    private static string Text(int number) => $"Subject: s\r\n\r\n{new string('x', (number * 10) - 6)}\r\n";

    /// <summary>Replaces a folder's messages. Each is given as UID=number, with optional flags after a colon.</summary>
    private void Write(string folder, uint validity, params string[] messages)
    {
        var path = Path.Combine(_root, folder);
        Directory.CreateDirectory($"{path}/new");
        Array.ForEach(Directory.CreateDirectory($"{path}/cur").GetFiles(), static file => file.Delete());
        var list = Invariant($"3 V{Validity + validity} N1\n");
        foreach (var parts in messages.Select(static message => $"{message}:".Split('=', ':')))
        {
            File.WriteAllText($"{path}/cur/{parts[1]}.old:2,{parts[2]}", Text(int.Parse(parts[1], null)));
            list += $"{parts[0]} :{parts[1]}.old\n";
        }

        File.WriteAllText($"{path}/dovecot-uidlist", list);
    }

    private async Task<JsonNode> PassAsync(params string[] options) =>
        JsonNode.Parse(await node.OkAsync($"import maildir {_root} --mailbox {_user} --json", options))!;

    /// <summary>An upload without a folder takes the path of a delivery.</summary>
    private async Task DeliverAsync(int number)
    {
        using var part = new StringContent(Text(number));
        part.Headers.Add("Idempotency-Key", Invariant($"{number}"));
        part.Headers.Add("Internal-Date", "2026-01-01T00:00:00Z");
        using var content = new MultipartContent("mixed", "b") { part };
        using var client = node.Running.Client();
        using var answer = await client.PostAsync($"/admin/v1/mailboxes/{_user}/messages", content, Cancelled);
        Assert.Contains("stored", await answer.Content.ReadAsStringAsync(Cancelled), StringComparison.Ordinal);
    }

    private async Task<FolderView> LoadAsync(FolderId folder) =>
        (await node.Running.Node.Store.Folders.LoadAsync(_mailbox, folder, Cancelled))!;

    private async Task<IEnumerable<string>> SubscribedAsync()
    {
        var all = (await Folders.ListAsync(_mailbox, false, Cancelled))!;
        return all.Subscribed.Where(name => name != FolderName.Inbox && all.Find(name)?.SpecialUse is null);
    }

    /// <summary>Reads the folders that have messages from the store, which does not count as opening them.</summary>
    private async Task<List<string>> DescribeAsync()
    {
        List<string> lines = [];
        foreach (var row in (await Folders.ListAsync(_mailbox, true, Cancelled))!.Folders
            .Where(static row => row.Counts!.Messages > 0).OrderBy(static row => row.Name, StringComparer.Ordinal))
        {
            FolderMessage[] messages = [.. (await LoadAsync(row.Id)).Messages()];
            Assert.Equal(messages, messages.OrderBy(static message => message.Number));
            Assert.Equal(messages.Length, row.Counts!.Messages);
            lines.Add(Invariant($"{row.Name} {row.UidValidity.Value - Validity}: ") + string.Join(' ', messages.Select(
                static message => (message.Uid.Value < ForeignUid.OwnFrom ? Invariant($"{message.Uid.Value}") : "own")
                    + Invariant($"={(message.Octets / 10) - 1}")
                    + (message.Flags == MessageAttributes.None ? "" : $":{message.Flags}"))));
        }

        return lines;
    }
}
