using System.Net;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Tests.Cli;
using Xunit;

namespace MailCluster.Frontend.Tests.Accounts;

/// <summary>A remove command lists what it would delete, and deletes it only when asked to.</summary>
public sealed class RemovalTests(RunningNode node) : IClassFixture<RunningNode>
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("alias.test", "aliases (info@alias.test)", "alias", "add", "info@alias.test", "a@b.test")]
    [InlineData("key.test", "DKIM keys (", "domain", "key", "add", "key.test")]
    [InlineData("user.test", "users (ann@user.test)", "user", "add", "ann@user.test")]
    [InlineData("mail.test", "mail for the postmaster (1 message)")]
    public async Task A_domain_that_is_not_empty_is_removed_only_on_request(
        string domain, string contents, params string[] fill)
    {
        await DoneAsync("domain", "add", domain);
        await (fill.Length > 0 ? DoneAsync(fill) : TestMail.SendAsync(node, $"postmaster@{domain}", "Subject: x"));
        using var client = node.Client();

        using var answer = await client.DeleteAsync($"/admin/v1/domains/{domain}", Cancelled);
        var refused = await CommandRun.ToAsync(node, "domain", "remove", domain);
        var dryRun = await CommandRun.ToAsync(node, "domain", "remove", domain, "--dry-run");

        Assert.Equal(HttpStatusCode.Conflict, answer.StatusCode);
        Assert.Contains(contents, await answer.Content.ReadAsStringAsync(Cancelled), StringComparison.Ordinal);
        Assert.Equal(ExitCode.Refused, refused.Code);
        Assert.Contains(contents, refused.Error, StringComparison.Ordinal);
        Assert.Equal(refused, dryRun);
        await DoneAsync("domain", "remove", domain, "--with-users");
    }

    [Fact]
    public async Task The_aliases_and_keys_that_go_with_a_domain_are_listed()
    {
        await DoneAsync("domain", "add", "all.test");
        await DoneAsync("alias", "add", "info@all.test", "a@b.test", "c@d.test");
        await DoneAsync("domain", "key", "add", "all.test");

        var dryRun = await DoneAsync("domain", "remove", "all.test", "--with-users", "--dry-run");
        var asked = await CommandRun.AsPersonAsync(
            "y\n", CommandRun.To(node, "domain", "remove", "all.test", "--with-users"));

        Assert.StartsWith("Would remove the alias info@all.test", dryRun.Error, StringComparison.Ordinal);
        Assert.Contains("1 alias, 2 DKIM keys? [y/N]", asked.Output, StringComparison.Ordinal);
        Assert.Matches(
            @"^Removed the alias info@all.test -> a@b.test, c@d.test\n(Removed the DKIM key \S+\.all\.test\n){2}$",
            asked.Error);
    }

    [Fact]
    public async Task A_tenant_with_domains_is_refused_with_their_names()
    {
        for (var number = 10; number <= 20; number++)
        {
            await DoneAsync("domain", "add", $"d{number}.test", "--tenant", "Many");
        }

        var refused = await CommandRun.ToAsync(node, "tenant", "remove", "Many");

        Assert.Matches(@"first: d10.test, .*, d19.test and more\.\n$", refused.Error);
    }

    [Fact]
    public async Task Removing_a_user_says_that_the_forwarding_ends()
    {
        await DoneAsync("domain", "add", "forward.test");
        await DoneAsync("user", "add", "ann@forward.test");
        await DoneAsync("user", "forward", "ann@forward.test", "a@b.test");

        var removed = await DoneAsync("user", "remove", "ann@forward.test");

        Assert.Equal("Mail for ann@forward.test is no longer forwarded to a@b.test.\n", removed.Error);
        await DoneAsync("user", "remove", "ann@forward.test", "--for-good");
    }

    private async Task<CommandRun> DoneAsync(params string[] words)
    {
        var run = await CommandRun.ToAsync(node, words);
        Assert.True(run.Code == ExitCode.Done, run.Error);
        return run;
    }
}
