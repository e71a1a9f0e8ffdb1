using MailCluster.Actors.Jobs;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Frontend.Tests.Support;
using MailKit;
using MailKit.Net.Imap;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using Annotation = MailCluster.Shared.Imap.Annotation;

namespace MailCluster.Frontend.Tests.Terms;

[Collection(nameof(SqliteNode))]
public sealed class SqliteFolderFeatureTests(SqliteNode node) : FolderSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresFolderFeatureTests(PostgresNode node) : FolderSuite(node);

/// <summary>Tests the allowance for Trash, the expiry of Trash and Junk, and the storage of METADATA.</summary>
public abstract class FolderSuite(ManagedNode node)
{
    private static readonly string s_large = string.Join("\r\n", Enumerable.Repeat(new string('x', 70), 1100));

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("quota set ann@{0} --storage 100K")]
    [InlineData("tenant set {0} --total-storage 100K")]
    public async Task A_full_mailbox_copies_only_to_Trash_and_only_up_to_twice_its_quota(string limit)
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync(limit.Replace("{0}", d, StringComparison.Ordinal));
        await node.AppendAsync($"ann@{d}", "Work", [s_large]);
        using var client = await node.LogInAsync($"ann@{d}");
        var (work, trash) = (await client.GetFolderAsync("Work", Cancelled), client.GetFolder(SpecialFolder.Trash)!);
        await work.OpenAsync(FolderAccess.ReadWrite, Cancelled);

        await IsFullAsync(() => work.CopyToAsync(0, client.Inbox, Cancelled));
        await IsFullAsync(() => node.AppendAsync($"ann@{d}", "Trash", [s_large]));
        await work.CopyToAsync(0, trash, Cancelled);
        await IsFullAsync(() => work.CopyToAsync(0, trash, Cancelled));

        await work.AddFlagsAsync(0, MessageFlags.Deleted, silent: true, Cancelled);
        await work.ExpungeAsync(Cancelled);
        Assert.Equal(["Trash"], (await FoldersAsync(d)).Except(["INBOX"]));

        static async Task IsFullAsync(Func<Task> command) => Assert.Equal(
            "The mailbox is full", (await Assert.ThrowsAsync<ImapCommandException>(command)).ResponseText);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Expiry_counts_from_the_move_and_spares_other_folders_and_tenants()
    {
        var (d, other) = (await node.AddTenantAsync(), await node.AddTenantAsync());
        await node.OkAsync($"tenant expiry {d} --trash 30d --junk 1w");
        await node.AppendAsync($"ann@{d}", "Work", ["kept", "moved"]);
        await node.AppendAsync($"ann@{d}", "Trash", ["early"]);
        await node.AppendAsync($"bob@{d}", "Junk", ["junk"]);
        await node.AppendAsync($"ann@{other}", "Trash", ["other"]);
        var beforeMove = TimeProvider.System.GetUtcNow();
        using var client = await node.LogInAsync($"ann@{d}");
        var (work, trash) = (await client.GetFolderAsync("Work", Cancelled), client.GetFolder(SpecialFolder.Trash)!);
        await work.OpenAsync(FolderAccess.ReadWrite, Cancelled);
        await work.MoveToAsync(1, trash, Cancelled);
        await trash.OpenAsync(FolderAccess.ReadWrite, Cancelled);

        await ExpireAsync(beforeMove.AddDays(6));
        Assert.Equal(["Trash", "Trash", "Work", "Junk"], await FoldersAsync(d));
        await ExpireAsync(beforeMove.AddDays(7));
        Assert.Equal(["Trash", "Trash", "Work"], await FoldersAsync(d));
        await ExpireAsync(beforeMove.AddDays(30));
        await client.NoOpAsync(Cancelled);
        Assert.Equal("move", (await trash.GetMessageAsync(0, Cancelled)).Subject);

        Assert.Contains(
            "Junk: messages are removed after 7 days", await node.OkAsync($"tenant expiry {d} --trash none"),
            StringComparison.Ordinal);
        await node.OkAsync($"mailbox restore ann@{d} --since 1h");
        await ExpireAsync(beforeMove.AddDays(400));
        Assert.Equal(["Trash", "Trash", "Work"], await FoldersAsync(d));
        Assert.Equal(["Trash"], await FoldersAsync(other));
        await node.RefusedAsync("1 to 3650 days", $"tenant expiry {d} --junk 0");
        await node.RefusedAsync("1 to 3650 days", $"tenant expiry {d} --junk 12h");
    }

    [Fact]
    public async Task Changing_the_expiry_of_Junk_keeps_a_simultaneous_change_for_Trash()
    {
        var d = await node.AddTenantAsync();
        for (var days = 1; days <= 20; days++)
        {
            await node.OkAsync($"tenant expiry {d} --trash 30");

            await Task.WhenAll(
                node.OkAsync($"tenant expiry {d} --trash none"), node.OkAsync($"tenant expiry {d} --junk {days}"));

            var shown = await node.OkAsync($"tenant expiry {d}");
            Assert.Contains("Trash: messages are kept", shown, StringComparison.Ordinal);
            Assert.Contains($"Junk: messages are removed after {days} day", shown, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Expiry_empties_a_large_folder_behind_many_domains_and_users()
    {
        var d = await node.AddTenantAsync();
        for (var n = 0; n < 17; n++)
        {
            await node.OkAsync($"domain add {n}.{d} --tenant {d}");
        }

        var keys = (await node.Running.Node.Store.Directory.FindAccountAsync("ann", d, Cancelled))!.Keys!;
        await node.Running.Node.Store.Directory.AddAccountsAsync(
            $"16.{d}", [.. Enumerable.Range(0, 300).Select(n => ($"u{n}", keys))], Cancelled);
        await node.AppendAsync($"u99@16.{d}", "Trash", ["mail"]);
        using var client = await node.LogInAsync($"u99@16.{d}");
        var trash = client.GetFolder(SpecialFolder.Trash)!;
        await trash.OpenAsync(FolderAccess.ReadWrite, Cancelled);
        for (var round = 0; round < 9; round++)
        {
            await trash.CopyToAsync([.. Enumerable.Range(0, 1 << round)], trash, Cancelled);
            await client.NoOpAsync(Cancelled);
        }

        Assert.Equal(512, trash.Count);
        await node.OkAsync($"tenant expiry {d} --trash 1");

        await ExpireAsync(TimeProvider.System.GetUtcNow().AddDays(2));

        Assert.Empty(await node.DescribeAsync($"u99@16.{d}"));
    }

    [Fact]
    public async Task Metadata_follows_its_folder_and_is_deleted_with_it()
    {
        var d = await node.AddTenantAsync();
        await node.AppendAsync($"ann@{d}", "Work/Old", []);
        using var client = await node.LogInAsync($"ann@{d}");
        var (root, tag) = (client.GetFolder(client.PersonalNamespaces[0]), MetadataTag.PrivateComment);
        await (await client.GetFolderAsync("Work/Old", Cancelled)).SetMetadataAsync([new(tag, "Büro")], Cancelled);
        await client.Inbox.SetMetadataAsync([new(tag, "inbox")], Cancelled);

        await (await client.GetFolderAsync("Work", Cancelled)).RenameAsync(root, "Job", Cancelled);

        using var again = await node.LogInAsync($"ann@{d}");
        using var bob = await node.LogInAsync($"bob@{d}");
        var renamed = await again.GetFolderAsync("Job/Old", Cancelled);
        Assert.Equal("Büro", await renamed.GetMetadataAsync(tag, Cancelled));
        Assert.Null(await bob.Inbox.GetMetadataAsync(tag, Cancelled));
        await renamed.DeleteAsync(Cancelled);
        await node.AppendAsync($"ann@{d}", "Job/Old", []);
        Assert.Null(await (await client.GetFolderAsync("Job/Old", Cancelled)).GetMetadataAsync(tag, Cancelled));
        Assert.Equal("inbox", await again.Inbox.GetMetadataAsync(tag, Cancelled));
        Assert.Equal(
            "\\Trash",
            await again.GetFolder(SpecialFolder.Trash)!.GetMetadataAsync(MetadataTag.PrivateSpecialUse, Cancelled));
    }

    [Fact]
    public async Task Metadata_beyond_a_limit_is_refused_as_a_whole()
    {
        var d = await node.AddTenantAsync();
        using var client = await node.LogInAsync($"ann@{d}");
        var largest = new string('x', Annotation.ValueOctetsMax);

        await RefusedAsync("too large", Entries("a", 1, largest + "x"));
        await client.Inbox.SetMetadataAsync(Entries("a", 8, largest), Cancelled);
        await client.SetMetadataAsync(Entries("a", 8, largest), Cancelled);
        await RefusedAsync("limit", [.. Entries("b", 1, ""), .. Entries("c", 1, "x")]);
        await client.Inbox.SetMetadataAsync(Entries("d", Annotation.CountMax - 16, ""), Cancelled);
        await RefusedAsync("limit", Entries("e", 1, ""));

        await client.Inbox.SetMetadataAsync([.. Entries("a", 1, null), .. Entries("e", 1, largest)], Cancelled);
        Assert.Null(await client.Inbox.GetMetadataAsync(new MetadataTag("/private/b/0"), Cancelled));

        static MetadataCollection Entries(string name, int count, string? value) =>
            [.. Enumerable.Range(0, count).Select(n => new Metadata(new($"/private/{name}/{n}"), value!))];

        async Task RefusedAsync(string text, MetadataCollection entries) => Assert.Contains(
            text,
            (await Assert.ThrowsAsync<ImapCommandException>(() => client.Inbox.SetMetadataAsync(entries, Cancelled)))
                .ResponseText,
            StringComparison.Ordinal);
    }

    private async Task<string[]> FoldersAsync(string d) =>
    [
        .. (await node.DescribeAsync($"ann@{d}")).Concat(await node.DescribeAsync($"bob@{d}"))
            .Select(line => line.Split(' ')[0]),
    ];

    private async Task ExpireAsync(DateTimeOffset now)
    {
        var job = new FolderExpiry(
            node.Service<IFolderExpirySearch>(), node.Service<OpenFolders>(), node.Service<QuotaMetrics>(),
            new FixedTime(now), NullLoggerFactory.Instance).CreateJob();
        for (var (step, count) = (JobStep.More(), 0); step.IsMore; count++)
        {
            Assert.InRange(count, 0, 1000);
            step = await job.Batch(step.Position, Cancelled);
        }
    }

    private sealed class FixedTime(DateTimeOffset now) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => now;
    }
}
