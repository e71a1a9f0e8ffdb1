using MailCluster.Admin.Mailboxes.Repair;
using MailCluster.Shared;
using MailCluster.Testing;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Net.Pop3;
using MailKit.Search;
using Xunit;

namespace MailCluster.Frontend.Tests.Mailboxes;

public sealed class SqliteServedNoticeTests(SqliteLossNode node)
    : ServedNoticeSuite(node), IClassFixture<SqliteLossNode>;

public sealed class PostgresServedNoticeTests(PostgresLossNode node)
    : ServedNoticeSuite(node), IClassFixture<PostgresLossNode>;

/// <summary>Removed messages are not kept here.</summary>
[Trait("Tier", "full")]
public sealed class SqliteErasedNoticeTests(SqliteErasingLossNode node)
    : ServedNoticeSuite(node), IClassFixture<SqliteErasingLossNode>;

public sealed class PostgresErasedNoticeTests(PostgresErasingLossNode node)
    : ServedNoticeSuite(node), IClassFixture<PostgresErasingLossNode>;

/// <summary>Each test begins with one flagged message in Ann's INBOX, whose body is an object.</summary>
public abstract class ServedNoticeSuite(LossNode node) : IAsyncLifetime
{
    private const string Lost = "This message is lost";

    private string _domain = "";
    private long _body;
    private List<string> _original = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Ann => $"ann@{_domain}";

    private string Bob => $"bob@{_domain}";

    public async ValueTask InitializeAsync()
    {
        _domain = await node.AddTenantAsync();
        await node.AppendAsync(Ann, "INBOX", [LossNode.Large("mail")], MessageFlags.Flagged, ["label"]);
        await node.AppendAsync(Ann, "Work", []);
        _body = await node.NewestBodyAsync(_domain);
        _original = await node.DescribeAsync(Ann);
    }

    public async ValueTask DisposeAsync()
    {
        // The audits of later tests then have nothing else to read.
        await node.RunAsync($"user remove {Ann} --for-good");
        await node.RunAsync($"user remove {Bob} --for-good");
        await node.SweepAsync();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task A_message_whose_notice_nobody_has_fetched_keeps_its_uid()
    {
        await node.LoseAsync(_body);
        using (var imap = await node.LogInAsync(Ann))
        {
            var inbox = await OpenAsync(imap, "INBOX");
            Assert.Empty(await inbox.SearchAsync(SearchQuery.BodyContains("so on"), Token));
            Assert.Single(await inbox.SortAsync(SearchQuery.All, [OrderBy.Subject], Token));
            await node.OkAsync($"export mailbox {Ann} {node.NewPath()}");
        }

        await RepairAsync();

        Assert.Equal(["INBOX 1"], await UidsAsync(Ann));
    }

    [Fact]
    public async Task A_message_whose_notice_was_fetched_gets_new_ids_once()
    {
        using var jmap = await node.JmapAsync(Ann);
        var emails = await EmailIdsAsync(jmap);
        var uniqueIds = await UniqueIdsAsync();
        await node.LoseAsync(_body);
        using var imap = await node.LogInAsync(Ann);
        var inbox = await ReadNoticeAsync(imap, "INBOX");
        await node.RenewAsync();
        Assert.Equal(["INBOX 1"], await UidsAsync(Ann));

        await RepairAsync();
        await node.RenewAsync();

        await imap.NoOpAsync(Token);
        Assert.Equal(2u, Assert.Single(await inbox.SearchAsync(SearchQuery.All, Token)).Id);
        Assert.Equal(_original, await node.DescribeAsync(Ann));
        Assert.Single((await UniqueIdsAsync()).Except(uniqueIds));
        Assert.NotEqual(emails[0], Assert.Single(await EmailIdsAsync(jmap)));
        await node.SweepAsync();
        Assert.False(await node.HasBodyAsync(_body));
        Assert.Equal(_original, await node.DescribeAsync(Ann));
    }

    [Fact]
    public async Task Simultaneous_renewals_replace_a_message_once()
    {
        await node.LoseAsync(_body);
        await RetrieveNoticeAsync(deletes: true);
        await node.MendAsync(_body);
        var mailbox = await AnnsMailboxAsync();

        await Task.WhenAll(Enumerable.Range(0, 4).Select(
            _ => Task.Run(() => node.Service<MessageRenewal>().RenewAsync(mailbox, Token), Token)));

        Assert.Equal(["INBOX 2"], await UidsAsync(Ann));
    }

    [Fact]
    public async Task A_record_that_outlives_its_renewal_brings_nothing_back()
    {
        await node.LoseAsync(_body);
        await RetrieveNoticeAsync(deletes: false);
        await node.SqlAsync("CREATE TABLE saved_notice AS SELECT * FROM served_notice");
        await RepairAsync();
        using (var imap = await node.LogInAsync(Ann))
        {
            await ExpungeAsync(await OpenAsync(imap, "INBOX"));
        }

        await node.SqlAsync("INSERT INTO served_notice SELECT * FROM saved_notice");
        await node.SqlAsync("DROP TABLE saved_notice");
        await node.RenewAsync();

        Assert.Empty(await UidsAsync(Ann));
    }

    [Fact]
    public async Task No_notice_is_sent_if_it_cannot_be_recorded()
    {
        await node.LoseAsync(_body);
        using var pop3 = await node.Pop3Async(Ann);
        using var imap = await node.LogInAsync(Ann);
        var inbox = await OpenAsync(imap, "INBOX");
        await node.SqlAsync("ALTER TABLE served_notice RENAME COLUMN traits TO hidden");
        try
        {
            var refusal = await Assert.ThrowsAsync<Pop3CommandException>(() => pop3.GetMessageAsync(0, Token));
            Assert.Contains("SYS/TEMP", refusal.StatusText, StringComparison.Ordinal);
            await Assert.ThrowsAsync<ImapCommandException>(() => inbox.GetMessageAsync(0, Token));
        }
        finally
        {
            await node.SqlAsync("ALTER TABLE served_notice RENAME COLUMN hidden TO traits");
        }
    }

    [Fact]
    public async Task Only_the_served_copy_and_later_copies_of_it_get_new_uids()
    {
        await node.AppendAsync(Ann, "Earlier", []);
        using var imap = await node.LogInAsync(Ann);
        await (await OpenAsync(imap, "INBOX")).CopyToAsync(0, await imap.GetFolderAsync("Earlier", Token), Token);
        await node.LoseAsync(_body);
        var inbox = await ReadNoticeAsync(imap, "INBOX");
        await inbox.CopyToAsync(0, await imap.GetFolderAsync("Work", Token), Token);

        await RepairAsync();

        Assert.Equal(["Earlier 1", "INBOX 2", "Work 2"], await UidsAsync(Ann));
    }

    [Fact]
    public async Task A_moved_notice_is_replaced_in_its_new_folder_and_loses_the_deleted_flag()
    {
        await node.LoseAsync(_body);
        using var imap = await node.LogInAsync(Ann);
        var inbox = await ReadNoticeAsync(imap, "INBOX");
        await inbox.MoveToAsync(0, await imap.GetFolderAsync("Work", Token), Token);
        await (await OpenAsync(imap, "Work")).AddFlagsAsync(0, MessageFlags.Deleted, silent: true, Token);

        await RepairAsync();

        Assert.Equal(["Work 2"], await UidsAsync(Ann));
        Assert.Equal([$"Work{_original[0]["INBOX".Length..]}"], await node.DescribeAsync(Ann));
    }

    [Fact]
    public async Task A_member_who_reads_and_moves_a_notice_out_of_a_shared_folder_gets_the_message()
    {
        await node.OkAsync($"share add {Ann} {Bob} --folder INBOX --rights lrswite");
        await node.LoseAsync(_body);
        using var imap = await node.LogInAsync(Bob);
        var shared = await ReadNoticeAsync(imap, await SharedInboxAsync(imap));
        await shared.MoveToAsync(0, imap.Inbox!, Token);

        await RepairAsync();

        Assert.Empty(await UidsAsync(Ann));
        Assert.Equal(["INBOX 2"], await UidsAsync(Bob));
    }

    [Fact]
    public async Task Another_user_of_the_body_neither_gets_a_new_uid_nor_stops_the_return()
    {
        await node.OkAsync($"share add {Ann} {Bob} --folder INBOX --rights lr");
        await node.AppendAsync(Bob, "Work", []);
        using var imap = await node.LogInAsync(Bob);
        await (await OpenAsync(imap, await SharedInboxAsync(imap))).CopyToAsync(0, imap.Inbox!, Token);
        await node.LoseAsync(_body);
        await RetrieveNoticeAsync(deletes: true);
        await (await OpenAsync(imap, "INBOX")).MoveToAsync(0, await imap.GetFolderAsync("Work", Token), Token);

        await RepairAsync();

        Assert.Equal(["INBOX 2"], await UidsAsync(Ann));
        Assert.Equal(["Work 1"], await UidsAsync(Bob));
    }

    [Fact]
    public async Task A_notice_that_pop3_has_deleted_returns_as_the_message_after_the_removed_mail_is_erased()
    {
        await node.LoseAsync(_body);
        await RetrieveNoticeAsync(deletes: true);
        await node.RenewAsync();
        await node.SweepAsync();

        await RepairAsync();
        await node.RenewAsync();

        Assert.Equal(_original, await node.DescribeAsync(Ann));
    }

    [Fact]
    public async Task A_notice_that_was_read_again_in_another_folder_and_expunged_returns_once_to_the_first()
    {
        await node.LoseAsync(_body);
        using var imap = await node.LogInAsync(Ann);
        var inbox = await ReadNoticeAsync(imap, "INBOX");
        await inbox.MoveToAsync(0, await imap.GetFolderAsync("Work", Token), Token);
        await ExpungeAsync(await ReadNoticeAsync(imap, "Work"));

        await RepairAsync();
        await node.OkAsync($"mailbox restore {Ann} --since 1h");

        Assert.Equal(_original, await node.DescribeAsync(Ann));
    }

    [Fact]
    public async Task A_deleted_folder_returns_with_its_repaired_message()
    {
        using var imap = await node.LogInAsync(Ann);
        await (await OpenAsync(imap, "INBOX")).MoveToAsync(0, await imap.GetFolderAsync("Work", Token), Token);
        await node.LoseAsync(_body);
        var work = await ReadNoticeAsync(imap, "Work");
        await work.CloseAsync(expunge: false, Token);
        await work.DeleteAsync(Token);
        await node.SweepAsync();

        await RepairAsync();

        Assert.Equal([$"Work{_original[0]["INBOX".Length..]}"], await node.DescribeAsync(Ann));
    }

    [Fact]
    public async Task An_email_that_jmap_has_read_and_destroyed_returns_under_a_new_id()
    {
        await node.LoseAsync(_body);
        using var jmap = await node.JmapAsync(Ann);
        var ids = await EmailIdsAsync(jmap);
        var got = await jmap.CallAsync("Email/get", new { ids });
        Assert.Equal(Lost, (string?)got["list"]![0]!["subject"]);
        await jmap.CallAsync("Email/set", new { destroy = ids });
        await node.SweepAsync();

        await RepairAsync();

        Assert.NotEqual(ids[0], Assert.Single(await EmailIdsAsync(jmap)));
        Assert.Equal(_original, await node.DescribeAsync(Ann));
    }

    [Fact]
    public async Task A_notice_that_was_restored_from_the_removed_mail_is_not_doubled()
    {
        await node.LoseAsync(_body);
        await RetrieveNoticeAsync(deletes: true);
        await node.OkAsync($"mailbox restore {Ann} --since 1h");

        await RepairAsync();

        Assert.Equal([node.KeepsRemoved ? "INBOX 3" : "INBOX 2"], await UidsAsync(Ann));
    }

    [Theory]
    [InlineData("mail", 1)]
    [InlineData("else", 2)]
    public async Task A_deleted_notice_does_not_return_if_the_same_text_has_come_back(string text, int expected)
    {
        await node.LoseAsync(_body);
        await RetrieveNoticeAsync(deletes: true);
        await node.AppendAsync(Ann, "INBOX", [LossNode.Large(text)]);

        await RepairAsync();

        Assert.Equal(expected, (await UidsAsync(Ann)).Count);
    }

    [Fact]
    public async Task The_retention_begins_when_the_notice_is_deleted_and_its_end_erases_the_body()
    {
        await node.LoseAsync(_body);
        await RetrieveNoticeAsync(deletes: false);
        await node.RenewAsync(keptDays: 0);
        await node.RenewAsync(keptDays: 0);
        using (var imap = await node.LogInAsync(Ann))
        {
            await ExpungeAsync(await OpenAsync(imap, "INBOX"));
        }

        await node.RenewAsync();
        await node.RenewAsync();
        await node.SweepAsync();
        Assert.True(await node.HasBodyAsync(_body));

        await node.RenewAsync(keptDays: 0);
        await node.SweepAsync();

        Assert.False(await node.HasBodyAsync(_body));
    }

    [Theory]
    [InlineData("user remove ann@{0} --for-good")]
    [InlineData("tenant terminate {0} --for-good")]
    public async Task Erasing_the_user_erases_the_message_of_a_deleted_notice(string command)
    {
        await node.LoseAsync(_body);
        await RetrieveNoticeAsync(deletes: true);
        await node.SweepAsync();

        await node.OkAsync(command.Replace("{0}", _domain, StringComparison.Ordinal));
        await node.SweepAsync();

        Assert.False(await node.HasBodyAsync(_body));
    }

    [Fact]
    public async Task A_mailbox_that_is_held_for_a_move_is_not_changed()
    {
        await node.LoseAsync(_body);
        await RetrieveNoticeAsync(deletes: false);
        await node.OkAsync($"move hold {Ann}");

        await RepairAsync();

        Assert.Equal(_body, await node.NewestBodyAsync(_domain));
    }

    [Fact]
    public async Task The_job_leaves_a_mailbox_to_the_restore_that_holds_it()
    {
        await node.LoseAsync(_body);
        await RetrieveNoticeAsync(deletes: false);
        var mailbox = await AnnsMailboxAsync();
        await node.Service<MessageRenewal>().HoldAsync(mailbox, Token);

        await RepairAsync();
        Assert.Equal(["INBOX 1"], await UidsAsync(Ann));
        await node.Service<MessageRenewal>().RenewAsync(mailbox, Token);

        Assert.Equal(["INBOX 2"], await UidsAsync(Ann));
    }

    [Fact]
    public async Task A_repaired_message_does_not_expire_while_a_restore_holds_its_mailbox()
    {
        await node.LoseAsync(_body);
        await RetrieveNoticeAsync(deletes: true);
        await node.RenewAsync();
        var mailbox = await AnnsMailboxAsync();
        await node.Service<MessageRenewal>().HoldAsync(mailbox, Token);
        await node.MendAsync(_body);

        await node.RenewAsync(keptDays: 0);
        await node.Service<MessageRenewal>().ReleaseAsync(mailbox, Token);
        await node.RenewAsync();

        Assert.Equal(_original, await node.DescribeAsync(Ann));
    }

    [Fact]
    public async Task The_audit_names_the_user_who_has_deleted_a_notice()
    {
        await node.LoseAsync(_body);
        await RetrieveNoticeAsync(deletes: true);
        await node.SweepAsync();

        var audit = await node.RunAsync("store audit --restart");

        Assert.Contains(Ann, audit.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Identical_deleted_notices_of_two_folders_both_return()
    {
        await node.AppendAsync(Ann, "Work", [LossNode.Large("mail")]);
        var twin = await node.NewestBodyAsync(_domain);
        var expected = await node.DescribeAsync(Ann);
        await node.LoseAsync(_body);
        await node.LoseAsync(twin);
        using var imap = await node.LogInAsync(Ann);
        await ExpungeAsync(await ReadNoticeAsync(imap, "INBOX"));
        await ExpungeAsync(await ReadNoticeAsync(imap, "Work"));

        await node.MendAsync(twin);
        await RepairAsync();

        Assert.Equal(expected, await node.DescribeAsync(Ann));
    }

    private static async Task<IMailFolder> OpenAsync(ImapClient imap, string name)
    {
        var folder = await imap.GetFolderAsync(name, Token);
        await folder.OpenAsync(FolderAccess.ReadWrite, Token);
        return folder;
    }

    private static async Task<IMailFolder> ReadNoticeAsync(ImapClient imap, string name)
    {
        var folder = await OpenAsync(imap, name);
        using var notice = await folder.GetMessageAsync(0, Token);
        Assert.Equal(Lost, notice.Subject);
        return folder;
    }

    private static async Task ExpungeAsync(IMailFolder folder)
    {
        await folder.AddFlagsAsync(0, MessageFlags.Deleted, silent: true, Token);
        await folder.ExpungeAsync(Token);
    }

    private static async Task<string> SharedInboxAsync(ImapClient imap)
    {
        var folders = await imap.GetFoldersAsync(imap.OtherNamespaces[0], cancellationToken: Token);
        return folders.Single(folder => !folder.Attributes.HasFlag(FolderAttributes.NoSelect)
            && !folder.Attributes.HasFlag(FolderAttributes.NonExistent)).FullName;
    }

    private static async Task<string[]> EmailIdsAsync(JmapClient jmap) =>
        JmapClient.Texts((await jmap.CallAsync("Email/query"))["ids"]);

    private async Task RepairAsync()
    {
        await node.MendAsync(_body);
        await node.RenewAsync();
    }

    private async Task RetrieveNoticeAsync(bool deletes)
    {
        using var pop3 = await node.Pop3Async(Ann);
        using var notice = await pop3.GetMessageAsync(0, Token);
        Assert.Equal(Lost, notice.Subject);
        if (deletes)
        {
            await pop3.DeleteMessageAsync(0, Token);
        }

        await pop3.DisconnectAsync(quit: true, Token);
    }

    private async Task<IList<string>> UniqueIdsAsync()
    {
        using var pop3 = await node.Pop3Async(Ann);
        var ids = await pop3.GetMessageUidsAsync(Token);
        await pop3.DisconnectAsync(quit: true, Token);
        return ids;
    }

    private async Task<MailboxId> AnnsMailboxAsync()
    {
        var account = await node.Running.Node.Store.Directory.FindAccountAsync("ann", _domain, Token);
        return account!.Id.Mailbox;
    }

    /// <summary>Lists the folder and the UID of each of the user's own messages, without reading them.</summary>
    private async Task<List<string>> UidsAsync(string address)
    {
        using var imap = await node.LogInAsync(address);
        List<string> lines = [];
        var folders = await imap.GetFoldersAsync(imap.PersonalNamespaces[0], cancellationToken: Token);
        foreach (var folder in folders.Where(static folder => !folder.FullName.Contains('/', StringComparison.Ordinal)))
        {
            if (!folder.Attributes.HasFlag(FolderAttributes.NoSelect) && folder.Exists)
            {
                await folder.OpenAsync(FolderAccess.ReadOnly, Token);
                var uids = await folder.SearchAsync(SearchQuery.All, Token);
                lines.AddRange(uids.Select(uid => $"{folder.FullName} {uid}"));
            }
        }

        lines.Sort(StringComparer.Ordinal);
        return lines;
    }
}
