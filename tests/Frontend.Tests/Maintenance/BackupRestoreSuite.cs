using System.Formats.Tar;
using System.IO.Compression;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Admin.Access.AppPasswords;
using MailCluster.Admin.Access.SecondFactors;
using MailCluster.Admin.Accounts.AutoReplies;
using MailCluster.Admin.Accounts.Forwarding;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Maintenance.Restores;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Maintenance;
using MailKit;
using Xunit;

namespace MailCluster.Frontend.Tests.Maintenance;

[Collection(nameof(SqliteNode))]
public sealed class SqliteBackupRestoreTests(SqliteNode node) : BackupRestoreSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresBackupRestoreTests(PostgresNode node) : BackupRestoreSuite(node);

public abstract class BackupRestoreSuite(ManagedNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_mailbox_gets_back_only_what_it_lacks_under_new_uids_also_after_a_rename()
    {
        var d = await node.AddTenantAsync();
        await node.AppendAsync($"ann@{d}", "INBOX", ["lost", "kept", "move", "copy"], MessageFlags.Seen);
        await node.AppendAsync(
            $"ann@{d}", "Gone", [string.Concat(Enumerable.Repeat("long\r\n", 60_000))], keywords: ["Paid"]);
        await node.AppendAsync($"ann@{d}", "Bills", ["bill"]);
        using var client = await node.LogInAsync($"ann@{d}");
        var (inbox, bills) = (client.Inbox!, await client.GetFolderAsync("Bills", Cancelled));
        await inbox.OpenAsync(FolderAccess.ReadWrite, Cancelled);
        await inbox.CopyToAsync(3, bills, Cancelled);
        var backup = await node.BackUpAsync();
        await inbox.MoveToAsync(2, bills, Cancelled);
        await bills.RenameAsync(client.GetFolder(client.PersonalNamespaces[0]), "Invoices", Cancelled);
        await node.AppendAsync($"ann@{d}", "INBOX", ["newer"]);
        var expected = await node.DescribeAsync($"ann@{d}");
        await inbox.StoreAsync([0, 2], new StoreFlagsRequest(StoreAction.Add, MessageFlags.Deleted), Cancelled);
        await inbox.ExpungeAsync(Cancelled);
        await (await client.GetFolderAsync("Gone", Cancelled)).DeleteAsync(Cancelled);
        await node.OkAsync($"user rename ann@{d} lee@{d}");

        Assert.Contains(
            "3 messages were restored, and 4 were still there",
            await node.OkAsync($"mailbox restore-backup ann@{d}", backup), StringComparison.Ordinal);
        Assert.Contains(
            "0 messages were restored, and 7 were still there",
            await node.OkAsync($"mailbox restore-backup ann@{d} --backup {ManagedNode.BackupName}"),
            StringComparison.Ordinal);

        Assert.Equal(expected, await node.DescribeAsync($"lee@{d}"));
        Assert.Equal(
            ["2", "5", "6", "7"],
            (await node.DescribeAsync($"lee@{d}", withUids: true))
                .Where(line => line.StartsWith("INBOX", StringComparison.Ordinal))
            .Select(line => line.Split(':')[^1]).Order());
    }

    [Fact]
    public async Task A_restore_of_one_folder_includes_its_subfolders_and_nothing_else()
    {
        var d = await node.AddTenantAsync();
        string[] names = ["Work", "Work/2026", "Workshop"];
        foreach (var name in names)
        {
            await node.AppendAsync($"ann@{d}", name, [$"in {name}"]);
        }

        var before = await node.DescribeAsync($"ann@{d}");
        var backup = await node.BackUpAsync();
        using var client = await node.LogInAsync($"ann@{d}");
        foreach (var name in Enumerable.Reverse(names))
        {
            await (await client.GetFolderAsync(name, Cancelled)).DeleteAsync(Cancelled);
        }

        await node.RefusedAsync("has no folder Wor ", $"mailbox restore-backup ann@{d} --folder Wor", backup);
        Assert.Contains(
            "2 messages were restored", await node.OkAsync($"mailbox restore-backup ann@{d} --folder Work", backup),
            StringComparison.Ordinal);
        using var later = await node.LogInAsync($"ann@{d}");
        await Assert.ThrowsAsync<FolderNotFoundException>(() => later.GetFolderAsync("Workshop", Cancelled));
        await node.OkAsync($"tenant restore-backup {d} --folder Workshop --backup {ManagedNode.BackupName}");
        Assert.Equal(before, await node.DescribeAsync($"ann@{d}"));
    }

    [Fact]
    public async Task A_restore_of_one_folder_tells_a_twin_in_another_folder_from_a_moved_message()
    {
        var d = await node.AddTenantAsync();
        await node.AppendAsync($"ann@{d}", "INBOX", ["twin", "move"]);
        await node.AppendAsync($"ann@{d}", "Work", ["twin"]);
        var backup = await node.BackUpAsync();
        using var client = await node.LogInAsync($"ann@{d}");
        var inbox = client.Inbox!;
        await inbox.OpenAsync(FolderAccess.ReadWrite, Cancelled);
        await inbox.MoveToAsync(1, await client.GetFolderAsync("Work", Cancelled), Cancelled);
        var expected = await node.DescribeAsync($"ann@{d}");
        await inbox.AddFlagsAsync(0, MessageFlags.Deleted, silent: true, Cancelled);
        await inbox.ExpungeAsync(Cancelled);

        await node.OkAsync($"mailbox restore-backup ann@{d} --folder INBOX", backup);

        Assert.Equal(expected, await node.DescribeAsync($"ann@{d}"));
    }

    [Fact]
    public async Task A_message_that_the_backup_has_only_in_part_is_named_and_the_next_is_restored()
    {
        var d = await node.AddTenantAsync();
        await node.AppendAsync($"ann@{d}", "INBOX", [string.Concat(Enumerable.Repeat("long\r\n", 60_000)), "next"]);
        var store = node.Running.Node.Store;
        var ann = await store.Directory.FindAccountAsync("ann", d, Cancelled);
        var inbox = await store.Folders.LoadAsync(ann!.Id.Mailbox, FolderId.Inbox, Cancelled);
        var body = inbox!.Messages().First().Body.Value;
        await node.SqlAsync(FormattableString.Invariant($"UPDATE body SET head = substr(head, 2) WHERE id = {body}"));
        var backup = await node.BackUpAsync();
        await node.OkAsync($"user remove ann@{d} --for-good");

        await node.RefusedAsync("1 messages of the backup could not be restored", $"tenant restore-backup {d}", backup);

        Assert.Single(await node.DescribeAsync($"ann@{d}"));
        await node.RefusedAsync("Restore.BucketCopy", $"tenant restore-backup {d} --use-bucket-copy", backup);
    }

    [Fact]
    public async Task A_message_that_is_erased_during_the_restore_counts_as_missing()
    {
        var bodies = node.Running.Node.Store.Bodies;
        var erased = default(FolderMessage) with { Uid = new(1), Body = bodies.NextId(), Octets = 4 };
        var present = new PresentMessages(bodies, headOctets: 4);
        present.Add(Imap.StoredMessages.View(erased));

        Assert.Null(await present.MatchAsync(0, 4, "mail"u8.ToArray(), FolderId.Inbox, [], Cancelled));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task An_erased_tenant_comes_back_with_settings_and_a_domain_of_another_tenant_is_left_out()
    {
        var (d, taken, other) = (await node.AddTenantAsync(), node.NewName(), await node.AddTenantAsync());
        await node.OkAsync($"tenant set {d} --max-users 7");
        await node.OkAsync($"domain add {taken} --tenant {d}");
        await node.OkAsync($"user add cy@{taken} --password", ManagedNode.Password);
        await node.AppendAsync($"cy@{taken}", "INBOX", ["secret"]);
        await node.AppendAsync($"ann@{d}", "Work", ["first", "other"], MessageFlags.Flagged, ["Paid"]);
        await node.OkAsync($"alias add info@{d} ann@{d}");
        await node.OkAsync($"sender block bulk.test --tenant {d}");
        await node.OkAsync($"sender allow news@shop.test --user ann@{d}");
        await node.OkAsync($"quarantine set {d} --keep-for 7d");
        await node.OkAsync($"relay set {d} 127.0.0.1:2");
        await node.OkAsync($"user suspend bob@{d}");
        await node.Service<ForwardingOperations>()
            .SetAsync(Caller.Host, $"ann@{d}", new([$"bob@{d}"], true), Cancelled);
        await node.Service<ReplyOperations>().SetAsync(Caller.Host, $"ann@{d}", new("Away."), Cancelled);
        var phone =
            await node.Service<AppPasswordOperations>().AddAsync(Caller.Host, $"ann@{d}", new("phone"), Cancelled);
        var (before, uids) = (await DescribeAsync(d), await node.DescribeAsync($"ann@{d}", withUids: true));
        await node.BackUpAsync();
        await node.OkAsync($"domain remove {d} --with-users");
        await node.OkAsync($"domain remove {taken} --with-users");
        await node.OkAsync($"tenant remove {d}");
        await node.OkAsync($"domain add {taken} --tenant {other}");
        await node.OkAsync($"user add cy@{taken} --password", ManagedNode.Password);

        await node.RefusedAsync(
            $"{taken} was left out: the domain belongs to another tenant",
            $"tenant restore-backup {d} --backup {ManagedNode.BackupName}");

        Assert.Equal(before, await DescribeAsync(d));
        Assert.Empty(uids.Intersect(await node.DescribeAsync($"ann@{d}", withUids: true)));
        Assert.Empty(await node.DescribeAsync($"cy@{taken}"));
        (await node.LogInAsync($"ann@{d}", phone.Value!.Password)).Dispose();
        Assert.Contains($"{d}\t{ManagedNode.BackupName}\tdone\t3 of 3\t2", await node.OkAsync("restores"),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_new_user_with_an_old_address_gets_the_old_mail_only_if_the_mailbox_is_named(bool isRemoved)
    {
        var d = await node.AddTenantAsync();
        await node.AppendAsync($"ann@{d}", "INBOX", ["private"]);
        var backup = await node.BackUpAsync();
        await node.OkAsync($"user remove ann@{d} --for-good");
        await node.OkAsync($"user add ann@{d} --password", ManagedNode.Password);
        if (isRemoved)
        {
            await node.OkAsync($"user remove ann@{d}");
        }

        await node.RefusedAsync(
            $"ann@{d} was left out: the address was given to a new user", $"tenant restore-backup {d}", backup);

        Assert.Contains(
            "and 0 were still there", await node.OkAsync($"mailbox restore-backup ann@{d}", backup),
            StringComparison.Ordinal);
        Assert.Single(await node.DescribeAsync($"ann@{d}"));
    }

    [Fact]
    public async Task A_repeated_restore_recognizes_the_users_that_it_added_and_a_claimed_domain_stays_one()
    {
        var d = await node.AddTenantAsync();
        await node.AppendAsync($"ann@{d}", "INBOX", ["mail"]);
        await node.SqlAsync("UPDATE domain SET was_claimed = 1 WHERE name = $1", d);
        var backup = await node.BackUpAsync();
        await node.OkAsync($"user remove ann@{d} --for-good");
        await node.OkAsync($"domain remove {d} --with-users");
        await node.OkAsync($"tenant remove {d}");
        await node.OkAsync($"tenant restore-backup {d}", backup);

        Assert.Contains(
            "0 messages were restored", await node.OkAsync($"tenant restore-backup {d}", backup),
            StringComparison.Ordinal);

        Assert.Single(await node.DescribeAsync($"ann@{d}"));
        Assert.Contains(d, await node.SqlAsync("SELECT name FROM domain WHERE was_claimed = 1"));
    }

    [Fact]
    public async Task Restored_aliases_and_forwarding_follow_later_renames()
    {
        var (d, renamed) = (await node.AddTenantAsync(), node.NewName());
        await node.OkAsync($"alias add info@{d} ann@{d} bob@{d} x@far.test");
        await node.Service<ForwardingOperations>()
            .SetAsync(Caller.Host, $"ann@{d}", new([$"bob@{d}"], true), Cancelled);
        var backup = await node.BackUpAsync();
        await node.OkAsync($"alias remove info@{d}");
        await node.OkAsync($"user remove ann@{d} --for-good");
        await node.OkAsync($"user rename bob@{d} rob@{d} --no-alias");
        await node.OkAsync($"domain rename {d} {renamed} --no-alias");

        await node.OkAsync($"tenant restore-backup {d}", backup);

        var directory = node.Running.Node.Store.Directory;
        Assert.Equal(
            [$"ann@{renamed}", $"rob@{renamed}", "x@far.test"],
            (await directory.FindAliasAsync("info", renamed, Cancelled))!.Targets.ToArray());
        Assert.Equal(
            [$"ann@{renamed}", $"rob@{renamed}"],
            (await directory.FindAliasAsync("ann", renamed, Cancelled))!.Targets.ToArray());
    }

    [Fact]
    public async Task A_restored_tenant_cannot_lift_what_the_host_had_imposed()
    {
        var d = await node.AddTenantAsync();
        var factors = node.Service<SecondFactorOperations>();
        await node.OkAsync($"user suspend bob@{d}");
        await factors.RequireAsync(Caller.Host, d, isRequired: true, Cancelled);
        var backup = await node.BackUpAsync();
        await node.OkAsync($"domain remove {d} --with-users");
        await node.OkAsync($"tenant remove {d}");

        await node.OkAsync($"tenant restore-backup {d}", backup);

        var caller = new Caller(
            Role.TenantAdministrator, (await node.Running.Node.Store.Tenants.FindAsync(d, Cancelled))!.Id, "test");
        Assert.Equal(
            RefusalKind.Forbidden,
            (await node.Service<UserOperations>().SuspendAsync(caller, $"bob@{d}", false, Cancelled))?.Kind);
        Assert.Equal(RefusalKind.Forbidden, (await factors.RequireAsync(caller, d, false, Cancelled))?.Kind);
    }

    [Theory]
    [InlineData("0.3.0")]
    [InlineData("0.4.0")]
    [InlineData("0.6.0")]
    [InlineData("0.7.0")]
    public async Task A_backup_of_a_released_version_is_read_and_not_changed(string version)
    {
        var (stored, path) =
            (Path.Combine(RepositoryRoot.Find(), "tests", "Integration", "Stored", version), node.NewPath());
        await using (var archive = new GZipStream(
            File.OpenRead(Path.Combine(stored, "sqlite.tar.gz")), CompressionMode.Decompress))
        {
            await TarFile.ExtractToDirectoryAsync(archive, Directory.CreateDirectory(path).FullName, false, Cancelled);
        }

        var file = Path.Combine(path, "mailcluster.db");
        var bytes = File.ReadAllBytes(file);
        var saved =
            JsonNode.Parse(File.ReadAllText(Path.Combine(stored, "expected.json")))!["sqlite"]!["alice@example.test"]!;

        await node.OkAsync("mailbox restore-backup alice@example.test --file", file);

        (await node.LogInAsync("alice@example.test", (string)saved["password"]!)).Dispose();
        var store = node.Running.Node.Store;
        var alice = await store.Directory.FindAccountAsync("alice", "example.test", Cancelled);
        List<string> digests = [];
        foreach (var message in (await store.Folders.LoadAsync(
            alice!.Id.Mailbox, FolderId.Inbox, Cancelled))!.Messages())
        {
            var content = new byte[message.Octets];
            await store.Bodies.ReadAsync(message.Body, 0, content, Cancelled);

            // The saved digests are of the lines that POP3 returns, joined by LF.
            var lines = Encoding.Latin1.GetString(content).Replace("\r\n", "\n", StringComparison.Ordinal)[..^1];
            digests.Add(Convert.ToHexStringLower(SHA256.HashData(Encoding.Latin1.GetBytes(lines))));
        }

        Assert.Equal(saved["messages"]!.AsArray().Select(message => (string)message!["sha256"]!), digests);
        Assert.Equal(bytes, File.ReadAllBytes(file));
        await node.OkAsync("user remove alice@example.test --for-good");
    }

    [Fact]
    public async Task A_request_can_name_only_a_configured_backup_and_bad_input_changes_nothing()
    {
        var d = await node.AddTenantAsync();
        var backup = await node.BackUpAsync();
        var text = Path.Combine(Directory.CreateDirectory(node.NewPath()).FullName, "notes.txt");
        File.WriteAllText(text, new string('x', 5000));

        foreach (var name in (string[])[backup[1], $"./{ManagedNode.BackupName}", "work", text])
        {
            await node.RefusedAsync("No such backup", $"tenant restore-backup {d} --backup", name);
        }

        await node.RefusedAsync("not a MailCluster database", $"tenant restore-backup {d} --file", text);
        await node.RefusedAsync("There is no file", $"tenant restore-backup {d} --file", node.NewPath());
        await node.RefusedAsync("The backup has no mailbox", $"mailbox restore-backup cy@{d}", backup);
        using var client = node.Running.Client();
        using var garbage =
            await client.PostAsync("/admin/v1/restores/upload", new StringContent("garbage"), Cancelled);
        Assert.Equal(HttpStatusCode.BadRequest, garbage.StatusCode);

        var jobs = node.Service<RestoreJobStore>();
        var report = JsonSerializer.Serialize(
            new RestoreView(0, RestoreView.Running, "", "", default, 0), RestoreJson.Default.RestoreView);
        var running = await jobs.TryBeginAsync(report, Cancelled);
        await node.RefusedAsync(
            "Another restore is running", $"tenant restore-backup {d} --backup {ManagedNode.BackupName}");
        await node.SqlAsync("UPDATE restore_job SET updated = 0");
        await node.OkAsync($"tenant restore-backup {d}", backup);
        Assert.False(await jobs.UpdateAsync(running!.Value, isRunning: true, report));
    }

    private async Task<string[]> DescribeAsync(string d) =>
    [
        await node.OkAsync($"user list {d}"), await node.OkAsync($"alias list {d}"),
        await node.OkAsync($"sender list --tenant {d}"), await node.OkAsync($"sender list --user ann@{d}"),
        await node.OkAsync($"quarantine set {d}"), await node.OkAsync($"relay show {d}"),
        $"{(await node.Running.Node.Store.Tenants.FindAsync(d, Cancelled))!.Terms}",
        $"{(await node.Service<ReplyOperations>().FindAsync(Caller.Host, $"ann@{d}", Cancelled)).Value}",
        .. await node.DescribeAsync($"ann@{d}"),
    ];
}
