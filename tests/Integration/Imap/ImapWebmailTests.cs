using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.Imap;

/// <summary>Tests a webmail client, which opens a new connection for every page.</summary>
[Trait("Group", "browsers")]
public sealed class ImapWebmailTests(ImapNode fixture) : IClassFixture<ImapNode>
{
    [Fact]
    public async Task Roundcube_in_a_browser_reads_searches_moves_and_sends()
    {
        int user = fixture.NextUser();
        Node node = fixture.Running;
        node.Deliver(user, "From: a@elsewhere.test\r\nSubject: first\r\n\r\nabout apples\r\n");
        node.Deliver(user, "From: a@elsewhere.test\r\nSubject: second\r\n\r\nabout pears\r\n");
        using Workplace workplace = new();
        using RoundcubeServer server = new(workplace, fixture.Imaps, node.Endpoint("submission"));
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        Roundcube roundcube = await Roundcube.LogInAsync(browser, server.Address, user);

        Assert.Equal(["second", "first"], await roundcube.ListAsync("INBOX"));
        Assert.Equal(["second"], await roundcube.SearchAsync("PEARS"));
        Assert.Equal("about pears", (await roundcube.ReadAsync("second")).Trim());

        await roundcube.MoveAsync("Archive");
        Assert.Equal(["second"], await roundcube.ListAsync("Archive"));
        Assert.Equal(["first"], await roundcube.ListAsync("INBOX"));

        await roundcube.SendAsync(Node.User(user), "Grüße", "Schöne Grüße");
        Assert.Equal(["Grüße"], await roundcube.ListAsync("Sent"));
        Until.True(() => node.Mailbox(user).Count == 2, "it is delivered");
        Assert.Equal(["Grüße", "first"], await roundcube.ListAsync("INBOX"));
        Assert.Equal("Schöne Grüße", (await roundcube.ReadAsync("Grüße")).Trim());
    }
}
