using MailCluster.Frontend.Tests.Cli;
using MailCluster.Frontend.Tests.Support;
using MailKit;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

[Collection(nameof(SqliteNode))]
public sealed class SqliteSourceTests(SqliteNode node) : SourceSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresSourceTests(PostgresNode node) : SourceSuite(node);

/// <summary>Sources that change their name, cannot be read, or belong to somebody else.</summary>
public abstract class SourceSuite(ManagedNode node) : MaildirPasses(node)
{
    [Fact]
    public async Task Another_copy_of_the_source_keeps_twins_and_deletes_only_what_it_certainly_had()
    {
        Write(Root, 1, "aabcd");
        Write($"{Root}/.Vault", 2, "v");
        await PassAsync(Root);

        // This copy has other file names, lacks a folder, and was made before d arrived.
        var copy = Write($"{Top}/copy", 1, "aa-c", "copy");
        var dry = await PassAsync(copy, "--mirror", "--dry-run");
        var report = await PassAsync(copy, "--mirror");

        Assert.All([dry, report], static each => Assert.Equal("0 3 1", Counts(each)));
        Assert.Equal("INBOX=4 Vault=1", await SizesAsync(Ann));
        Assert.Contains("Vault: 1 messages", report["warnings"]!.ToString(), StringComparison.Ordinal);
        Write(copy, 1, "aa-cda", "copy");
        Assert.Equal("1 1 0", Counts(await PassAsync(copy, "--mirror")));
    }

    [Theory]
    [InlineData("old")]
    [InlineData("other")]
    public async Task Other_mail_with_the_same_UIDs_headers_sizes_and_dates_is_added(string names)
    {
        await PassAsync(Write(Root, 1, "abc"));
        var other = Write($"{Top}/other", 1, "xy-", names);

        Assert.Equal("2 0 0", Counts(await PassAsync(other, "--mirror", "--yes")));

        Assert.Equal("0 0 0", Counts(await PassAsync(Root, "--mirror", "--yes")));
        Assert.Equal("0 0 0", Counts(await PassAsync(other, "--mirror", "--yes")));
    }

    [Fact]
    public async Task A_message_that_two_sources_have_stays_when_one_deletes_it()
    {
        await PassAsync(Write(Root, 1, "abc"));
        Assert.Equal("2 1 0", Counts(await PassAsync(Write($"{Top}/other", 2, "xya", "other"))));

        Assert.Equal("0 0 1", Counts(await PassAsync(Write(Root, 1, "--c"), "--mirror")));
    }

    [Fact]
    public async Task Mail_that_was_deleted_or_flagged_here_stays_so_when_the_source_gets_new_UIDs_and_names()
    {
        await PassAsync(Write(Root, 1, "abc"));
        await ChangeAsync(Ann);
        var before = await Node.DescribeAsync(Ann);

        await PassAsync(Write($"{Top}/copy", 2, "cba", "copy"), "--mirror");

        Assert.Equal(before, await Node.DescribeAsync(Ann));
    }

    [Theory]
    [InlineData("maildir")]
    [InlineData("mbox")]
    public async Task An_export_brings_only_the_deleted_mail_back_into_its_own_mailbox(string format)
    {
        await Node.AppendAsync(Ann, "INBOX", ["gone", "flag", "move", "twin", "twin", "From here"]);
        await Node.OkAsync($"export mailbox {Ann} {Top} --format {format}");
        await ChangeAsync(Ann);
        var before = await Node.DescribeAsync(Ann, withUids: true);

        await Node.OkAsync($"import export {Top}");
        await Node.OkAsync($"import export {Top}");

        Assert.Equal("Archive=1 INBOX=5", await SizesAsync(Ann));
        Assert.Empty(before.Except(await Node.DescribeAsync(Ann, withUids: true)));
    }

    [Fact]
    public async Task A_move_back_brings_the_changes_of_the_time_away()
    {
        await Node.AppendAsync(Ann, "INBOX", ["gone", "flag", "move", "twin"]);
        await Node.AppendAsync(Ann, "Work", ["work"]);
        using (var client = await Node.LogInAsync(Ann))
        {
            await client.Inbox!.OpenAsync(FolderAccess.ReadWrite, Cancelled);
            await client.Inbox.CopyToAsync(3, client.Inbox, Cancelled);
            await client.Inbox.AddFlagsAsync(3, MessageFlags.Seen, true, Cancelled);
        }

        await Node.OkAsync($"import maildir {await ExportAsync(Ann)} --mailbox {Bob}");
        await ChangeAsync(Bob);
        await Node.AppendAsync(Bob, "INBOX", ["news"]);
        using (var client = await Node.LogInAsync(Bob))
        {
            var work = await client.GetFolderAsync("Work", Cancelled);
            await work.RenameAsync(work.ParentFolder!, "Office", Cancelled);
        }

        await Node.OkAsync($"move hold {Ann} --force");
        var away = await ExportAsync(Bob);
        Assert.Equal("1 5 1", Counts(await PassAsync(away, "--mirror")));
        Assert.Equal("0 0 0", Counts(await PassAsync(away, "--mirror")));

        await Node.OkAsync($"move finish {Ann}");
        Assert.Equal(await Node.DescribeAsync(Bob), await Node.DescribeAsync(Ann));
    }

    [Theory]
    [InlineData("dangling link")]
    [InlineData("empty mount point")]
    [InlineData("empty parent")]
    [InlineData("dangling new")]
    [InlineData("moved and truncated")]
    public async Task A_mirror_deletes_nothing_that_it_cannot_read(string fault)
    {
        var (disk, isNested) = ($"{Top}/disk/deals", fault == "empty parent");
        Write(Root, 1, "abc");
        Write(isNested ? $"{disk}/2019" : disk, 2, "de");
        Directory.CreateSymbolicLink(isNested ? $"{Root}/Deals" : $"{Root}/.Deals", disk);
        Assert.Equal("5 0 0", Counts(await PassAsync(Root)));
        var before = await SizesAsync(Ann);
        Directory.Move(disk, $"{disk}.away");
        if (fault == "moved and truncated")
        {
            Write(disk, 2, "d");
            File.WriteAllText($"{Write($"{Root}/.Deals2", 3, "e")}/cur/1.old:2,", "");
        }
        else if (fault == "dangling new")
        {
            Directory.CreateDirectory($"{disk}/cur");
            Directory.CreateSymbolicLink($"{disk}/new", $"{Top}/nowhere");
        }
        else if (fault != "dangling link")
        {
            Directory.CreateDirectory(disk);
        }

        var run = await Node.RunAsync($"import maildir {Root} --mailbox {Ann} --mirror --yes");

        Assert.Equal((1, before), (run.Code, await SizesAsync(Ann)));
        Assert.Matches("Skipped .*Deals", run.Output);
    }

    [Theory]
    [InlineData("LIST", "() \"/\" Middle", "(\\Noselect) \"/\" Middle")]
    [InlineData("EXAMINE Middle", "2 EXISTS", "0 EXISTS")]
    public async Task A_mirror_keeps_a_folder_that_an_IMAP_server_cannot_show(string command, string was, string now)
    {
        using var server = new ChangingImapServer(static (_, _) => null);
        Assert.Equal(0, (await ImapAsync(server, Ann)).Code);
        server.Rewrite = (_, line, text) => line.StartsWith(command, StringComparison.Ordinal)
            ? text.Replace(was, now, StringComparison.Ordinal) : text;

        var run = await ImapAsync(server, Ann, "--mirror", "--yes");

        Assert.Equal((1, "INBOX=2 Middle=2 Other=2"), (run.Code, await SizesAsync(Ann)));
    }

    [Theory]
    [InlineData("Microsoft Exchange Server 2010", 1, "INBOX=1 Middle=2 Other=2")]
    [InlineData("Microsoft Exchange Server <admin@old.test>", 0, "INBOX=2 Middle=2 Other=2")]
    public async Task A_notice_of_Exchange_is_skipped_but_mail_about_one_is_not(string from, int code, string sizes)
    {
        var notice = $"From: {from}\r\nSubject: Retrieval using the IMAP4 protocol failed for the following\r\n"
            + " message: 2\r\n\r\nThe server couldn't retrieve the following message:\r\n";
        using var server = new ChangingImapServer(static (_, _) => null)
        {
            Rewrite = (folder, line, text) =>
                folder == "INBOX" && line.StartsWith("UID FETCH 2 ", StringComparison.Ordinal)
                    ? $"* 2 FETCH (UID 2 BODY[] {{{notice.Length}}}\r\n{notice})\r\n" : text,
        };

        Assert.Equal((code, sizes), ((await ImapAsync(server, Ann)).Code, await SizesAsync(Ann)));
    }

    [Fact]
    public async Task One_Maildir_goes_into_two_mailboxes_only_on_request()
    {
        var (other, source) = ($"ann@{await Node.AddTenantAsync()}", $"--maildir {Top}/vmail/%n");
        Directory.CreateSymbolicLink($"{Top}/link", Write(Root, 1, "a"));

        await Node.RefusedAsync("neither gets it", $"move run {Ann} {other} {source}");
        Assert.Equal("", await SizesAsync(Ann));
        await Node.OkAsync($"move run {Ann} {source}");
        await Node.RefusedAsync($"imported into {Ann}", $"move run {other} {source}");
        await Node.RefusedAsync($"imported into {Ann}", $"import maildir {Root} --mailbox {other}");
        await Node.RefusedAsync($"imported into {Ann}", $"import maildir {Top}/link --mailbox {Bob}");

        Assert.Equal("", await SizesAsync(other) + await SizesAsync(Bob));
        await Node.OkAsync($"move run {Ann} {other} {source} --allow-same-source");
        Assert.Equal("INBOX=1", await SizesAsync(other));
    }

    [Fact]
    public async Task One_IMAP_account_is_refused_for_a_second_mailbox_also_through_a_master_user()
    {
        using var server = new ChangingImapServer(static (_, _) => null);
        await ImapAsync(server, Ann, "--user", "info");

        var run = await ImapAsync(server, Bob, "--user", "Info*admin");

        Assert.Contains($"imported into {Ann}", run.Error, StringComparison.Ordinal);
        Assert.Equal("", await SizesAsync(Bob));
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("/.Stolen", "")]
    [InlineData("/.Stolen", "/.Sent")]
    [InlineData("/.Own/cur", "/cur")]
    [InlineData("/cur/9.old:2,", "/cur/1.old:2,")]
    public async Task A_link_into_the_Maildir_of_another_user_is_refused(string link, string target)
    {
        var victim = Write($"{Top}/vmail/bob", 1, "a");
        Write($"{victim}/.Sent", 2, "b");
        if (link.Length > 0)
        {
            Directory.CreateDirectory($"{Write(Root, 3, "")}/.Own");
        }

        File.CreateSymbolicLink(Root + link, victim + target);

        await Node.RefusedAsync("leads into another", $"move run {Ann} {Bob} --maildir {Top}/vmail/%n");
        Assert.Equal(("", "INBOX=1 Sent=1"), (await SizesAsync(Ann), await SizesAsync(Bob)));
    }

    [Fact]
    public async Task Links_within_a_Maildir_double_nothing()
    {
        Write($"{Write(Root, 1, "a")}/.Work", 2, "b");
        Directory.CreateSymbolicLink($"{Root}/.Alias", ".Work");
        Directory.CreateSymbolicLink($"{Root}/loop", ".");
        Directory.CreateSymbolicLink($"{Root}/up", "..");

        await PassAsync(Root);

        Assert.Equal("INBOX=1 Work=1", await SizesAsync(Ann));
    }

    [Fact]
    public async Task Scripts_follow_the_source_unless_they_were_changed_here_or_cannot_be_found()
    {
        var home = Path.Combine(Write(Root, 1, "a"), "home");
        Directory.CreateDirectory($"{home}/sieve");
        File.WriteAllText($"{home}/sieve/one.sieve", "discard;");
        File.WriteAllText($"{home}/sieve/two.sieve", "stop;");
        File.CreateSymbolicLink($"{home}/.dovecot.sieve", "sieve/one.sieve");
        await PassAsync(Root);
        File.WriteAllText($"{home}/sieve/one.sieve", "keep;");
        await PassAsync(Root);
        Directory.Move(home, $"{Top}/unmounted");
        await PassAsync(Root, "--mirror");
        Assert.Equal("keep;", await Node.OkAsync($"sieve get {Ann}"));

        Directory.Move($"{Top}/unmounted", home);
        await Node.OkAsync($"sieve put {Ann} --name two {home}/sieve/one.sieve");
        File.WriteAllText($"{home}/sieve/two.sieve", "discard;");
        File.Delete($"{home}/.dovecot.sieve");
        File.Delete($"{home}/sieve/one.sieve");
        var output = await Node.OkAsync($"import maildir {Root} --mailbox {Ann} --mirror");

        Assert.Contains("Warning: the Sieve script two", output, StringComparison.Ordinal);
        Assert.Matches("^two\toff[^\n]*\n$", await Node.OkAsync($"sieve list {Ann}"));
        Assert.Equal("keep;", await Node.OkAsync($"sieve get {Ann} two"));
    }

    [Fact]
    public async Task Metadata_follows_the_source_and_what_cannot_come_is_named()
    {
        File.Delete($"{Write($"{Write(Root, 1, "a")}/.Work", 2, "b")}/dovecot-uidlist");
        File.WriteAllText($"{Root}/dovecot-attributes", "priv/1/comment\nold\nshared/1/comment\ngone\n");
        await PassAsync(Root);
        File.WriteAllText($"{Root}/dovecot-attributes", "priv/1/comment\na\u0001tb\npriv/2/colour\nred\n");

        var warnings = (await PassAsync(Root))["warnings"]!.ToString();

        Assert.Matches("(?s)/private/colour.*Work: there is no dovecot-uidlist", warnings);
        using var client = await Node.LogInAsync(Ann);
        Assert.Equal("a\tb", await client.Inbox!.GetMetadataAsync(MetadataTag.PrivateComment, Cancelled));
        Assert.Null(await client.Inbox.GetMetadataAsync(MetadataTag.SharedComment, Cancelled));
    }

    private async Task<CommandRun> ImapAsync(ChangingImapServer server, string user, params string[] options)
    {
        File.WriteAllText($"{Directory.CreateDirectory(Top).FullName}/password", "secret");
        var serving = server.ServeAsync(Cancelled);
        var run = await Node.RunAsync(
            $"import imap --from {server.Endpoint} --insecure --password-file {Top}/password --mailbox {user}",
            options);
        await serving;
        return run;
    }

    private async Task<string> ExportAsync(string user)
    {
        var path = Node.NewPath();
        await Node.OkAsync($"export mailbox {user} {path}");
        return Path.GetDirectoryName(Directory.GetFiles(path, "subscriptions", SearchOption.AllDirectories)[0])!;
    }

    /// <summary>Deletes the first message of the inbox, flags the second and archives the third.</summary>
    private async Task ChangeAsync(string user)
    {
        using var client = await Node.LogInAsync(user);
        var inbox = client.Inbox!;
        await inbox.OpenAsync(FolderAccess.ReadWrite, Cancelled);
        await inbox.AddFlagsAsync(0, MessageFlags.Deleted, true, Cancelled);
        await inbox.AddFlagsAsync(1, MessageFlags.Flagged, true, Cancelled);
        await inbox.MoveToAsync(2, await client.GetFolderAsync("Archive", Cancelled), Cancelled);
        await inbox.ExpungeAsync(Cancelled);
    }
}
