using MailCluster.Admin.Commands;
using MailCluster.Frontend.Tests.Cli;
using Xunit;

namespace MailCluster.Frontend.Tests.Sharing;

public sealed class ShareCommandTests(RunningNode node) : IClassFixture<RunningNode>
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_converted_user_has_no_credentials_and_gets_none_until_it_is_reverted()
    {
        var (ann, bob) = await AddUsersAsync("convert.test");
        await OutputAsync("app-password", "add", ann, "phone");

        await OutputAsync("shared-mailbox", "convert", ann);
        await OutputAsync("shared-mailbox", "add-member", ann, bob, "--rights", "read,send");
        await OutputAsync("shared-mailbox", "set", ann, "--copy-sent", "on");

        var stored = (await node.Node.Store.Directory.FindAccountAsync("ann", "convert.test", Cancelled))!;
        Assert.True(stored is { IsShared: true, Keys: null, AppPasswords: [], CopiesSent: true });
        await AssertRefusedAsync("has no password", "user", "passwd", ann, "--password", "long enough");
        await AssertRefusedAsync("has no password", "app-password", "add", ann, "phone");
        await AssertRefusedAsync("is a shared mailbox", "share", "add", bob, ann, "--folder", "INBOX");
        Assert.Contains($"{ann}\tshared mailbox", (await OutputAsync("user", "list", "convert.test")).Split('\n'));
        Assert.Equal($"{ann}\t-\t0 bytes\n", await OutputAsync("shared-mailbox", "list", "convert.test"));
        Assert.Contains($"{bob}\tread, send", (await OutputAsync("shared-mailbox", "show", ann)).Split('\n'));
        Assert.Equal($"{ann}\tmailbox\t-\tread, send\t{ann}*{bob}\n", await ReceivedAsync(bob));

        await OutputAsync("shared-mailbox", "revert", ann);
        await OutputAsync("user", "passwd", ann, "--password", "long enough");
        await AssertRefusedAsync("is a user", "shared-mailbox", "add-member", ann, bob);
        await OutputAsync("shared-mailbox", "convert", ann);
        Assert.Equal("", await ReceivedAsync(bob));
    }

    [Fact]
    public async Task A_master_login_or_a_role_is_refused_for_a_holder_that_cannot_have_it()
    {
        var (ann, bob) = await AddUsersAsync("roles.test");
        await OutputAsync("shared-mailbox", "convert", ann);
        await OutputAsync("master-login", "grant", bob);

        await AssertRefusedAsync("is a shared mailbox", "master-login", "grant", ann);
        await AssertRefusedAsync("has no tenant", "token", "add", "a", "--role=host-admin", "--tenant=roles.test");
        await AssertRefusedAsync("Name the tenant", "token", "add", "b", "--role=tenant-admin");

        Assert.Equal($"{bob}\n", await OutputAsync("master-login", "list", "roles.test"));
    }

    [Fact]
    public async Task A_new_shared_mailbox_needs_a_free_address_and_counts_as_a_user()
    {
        var (ann, _) = await AddUsersAsync("full.test");
        await OutputAsync("shared-mailbox", "add", "info@full.test");
        await OutputAsync("tenant", "set", "full.test", "--max-users", "3");

        await AssertRefusedAsync("is in use", "shared-mailbox", "add", ann);
        await AssertRefusedAsync("user limit", "shared-mailbox", "add", "more@full.test");
        await AssertRefusedAsync("is not shared with", "shared-mailbox", "remove-member", "info@full.test", ann);
        Assert.Equal(
            ExitCode.Usage,
            (await CommandRun.ToAsync(node, "shared-mailbox", "add-member", "info@full.test", ann, "--rights", "all"))
            .Code);
    }

    [Fact]
    public async Task Subfolders_are_shared_and_taken_back_together()
    {
        var (ann, bob) = await AddUsersAsync("tree.test");
        using var client = node.Client();
        using var folders = new StringContent(
            """{"folders":[{"name":"A/B/C"},{"name":"AB"}]}""", null, "application/json");
        (await client.PostAsync($"/admin/v1/mailboxes/{ann}/folders", folders, Cancelled)).EnsureSuccessStatusCode();

        await OutputAsync("share", "add", ann, bob.ToUpperInvariant(), "--folder", "A", "--subfolders");
        await OutputAsync("share", "add", ann, bob, "--folder", "inbox", "--rights", "lrs");
        await OutputAsync("share", "remove", ann, bob, "--folder", "A/B", "--subfolders");

        Assert.Equal(
            $"folder\tA\t{bob}\tread\nfolder\tINBOX\t{bob}\tlrs\n", await OutputAsync("share", "list", ann));
    }

    [Fact]
    public async Task A_collection_is_found_by_its_display_name_and_a_default_one_before_it_was_changed()
    {
        var (ann, bob) = await AddUsersAsync("dav.test");
        await OutputAsync("calendar", "add", ann, "Team days");

        await OutputAsync("share", "add", ann, "anyone", "--calendar", "team days", "--level", "busy");
        await OutputAsync("share", "add", ann, bob, "--contacts", "default", "--level", "write");

        Assert.Equal(
            $"{ann}\tcalendar\tteam-days\tbusy\t-\n{ann}\tcontacts\tdefault\twrite\t-\n", await ReceivedAsync(bob));
    }

    [Fact]
    public async Task Bad_input_is_refused_and_a_user_of_another_tenant_looks_like_a_missing_one()
    {
        var (ann, bob) = await AddUsersAsync("bad.test");
        var (outsider, _) = await AddUsersAsync("other.test");

        foreach (var grantee in (string[])[outsider, "nobody@other.test", "$none", "bob"])
        {
            await AssertRefusedAsync(
                $"The tenant has no user or group {grantee}.", "share", "add", ann, grantee, "--folder", "INBOX");
        }

        await AssertRefusedAsync("other than", "share", "add", ann, ann, "--folder", "INBOX");
        await AssertRefusedAsync("no folder None", "share", "add", ann, bob, "--folder", "None");
        await AssertRefusedAsync("no calendar None", "share", "add", ann, bob, "--calendar", "None");
        await AssertRefusedAsync("lrswipkxtea", "share", "add", ann, bob, "--folder", "INBOX", "--level", "edit");
        await AssertRefusedAsync("lrswipkxtea", "share", "add", ann, bob, "--folder", "INBOX", "--rights", "lz");
        await AssertRefusedAsync("read or write", "share", "add", ann, bob, "--contacts", "default", "--level", "busy");
        await AssertRefusedAsync("is not shared with", "share", "remove", ann, bob, "--folder", "INBOX");
        Assert.Equal(ExitCode.Usage, (await CommandRun.ToAsync(node, "share", "add", ann, bob)).Code);
        Assert.Equal("", await OutputAsync("share", "list", ann));
    }

    private async Task<(string Ann, string Bob)> AddUsersAsync(string domain)
    {
        await OutputAsync("domain", "add", domain);
        await OutputAsync("user", "add", $"ann@{domain}", "--password", "long enough");
        await OutputAsync("user", "add", $"bob@{domain}", "--password", "long enough");
        return ($"ann@{domain}", $"bob@{domain}");
    }

    private Task<string> ReceivedAsync(string user) => OutputAsync("share", "list", user, "--received");

    private async Task<string> OutputAsync(params string[] arguments)
    {
        var run = await CommandRun.ToAsync(node, arguments);
        Assert.True(run.Code == 0, run.Error);
        return run.Output;
    }

    private async Task AssertRefusedAsync(string reason, params string[] arguments)
    {
        var run = await CommandRun.ToAsync(node, arguments);
        Assert.Equal(ExitCode.Refused, run.Code);
        Assert.Contains(reason, run.Error, StringComparison.Ordinal);
    }
}
