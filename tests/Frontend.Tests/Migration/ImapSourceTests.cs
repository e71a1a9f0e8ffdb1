using MailCluster.Import;
using MailCluster.Import.Imap;
using MailKit.Security;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

public sealed class ImapSourceTests
{
    [Theory]
    [InlineData("mail.old.test", "mail.old.test", 993, SecureSocketOptions.SslOnConnect)]
    [InlineData("mail.old.test:143", "mail.old.test", 143, SecureSocketOptions.StartTls)]
    [InlineData("127.0.0.1:10993", "127.0.0.1", 10993, SecureSocketOptions.SslOnConnect)]
    [InlineData("[::1]:143", "::1", 143, SecureSocketOptions.StartTls)]
    [InlineData("::1", "::1", 993, SecureSocketOptions.SslOnConnect)]
    public void TLS_is_used_on_every_port(
        string text, string host, int port, SecureSocketOptions security)
    {
        var server = ImapServer.Parse(text, true)!;

        Assert.Equal((host, port, security), (server.Host, server.Port, server.Security));
    }

    [Theory]
    [InlineData("")]
    [InlineData("mail.old.test:")]
    [InlineData("mail.old.test:0")]
    [InlineData("mail.old.test:65536")]
    [InlineData("imaps://mail.old.test")]
    [InlineData("a b")]
    public void An_invalid_server_address_is_refused(string text) => Assert.Null(ImapServer.Parse(text, true));

    [Fact]
    public async Task A_repeated_listing_of_public_folders_keeps_no_name_of_the_first_attempt()
    {
        var token = TestContext.Current.CancellationToken;
        var counts = 0;
        using var server = new ChangingImapServer((_, command) =>
            command.StartsWith("STATUS", StringComparison.Ordinal) && ++counts == 1
                ? "NO Suggested Backoff Time: 1 milliseconds"
                : null);
        server.Rewrite = static (_, command, text) => command switch
        {
            "CAPABILITY" => "* CAPABILITY IMAP4rev1 NAMESPACE\r\n",
            "NAMESPACE" => "* NAMESPACE ((\"\" \"/\")) NIL ((\"Public/\" \"/\"))\r\n",
            _ when command.EndsWith("\"Public/*\"", StringComparison.Ordinal) =>
                "* LIST (\\Noselect) \"/\" Public/Teams\r\n* LIST () \"/\" Public/Teams/Sales\r\n",
            _ => text,
        };
        var serving = ServeTwiceAsync();
        var address = ImapServer.Parse(server.Endpoint, isChecked: false)!;

        using (var account = new ImapAccount(address, new(address, "ann", "secret", null), new(), TimeProvider.System))
        {
            account.IsPublic = true;
            var folder = Assert.Single(await account.ListAsync(static _ => { }, token));

            Assert.Equal(2, counts);
            Assert.Equal([new UnreadName("Teams", IsParent: true)], folder.Messages.UnreadNames);
        }

        await serving;

        // The import closes its connection while it waits.
        async Task ServeTwiceAsync()
        {
            await server.ServeAsync(token);
            await server.ServeAsync(token);
        }
    }

    [Fact]
    public void A_list_names_users_their_mailboxes_and_perhaps_their_passwords() =>
        Assert.Equal(
            [
                new ImapUser("ann*admin", null, "ann@new.test"), new ImapUser("bob", "a,\"b", "bob@new.test"),
                new ImapUser("eve@new.test", null, "eve@new.test"),
            ],
            ImapAccountList.Read(
                "Mailbox,User,Password\r\nann@new.test,ann*admin,\r\n\r\nbob@new.test,bob,\"a,\"\"b\"\r\n,eve@new.test\r\n"));

    [Theory]
    [InlineData("", "lists no accounts")]
    [InlineData("user,mailbox\n", "lists no accounts")]
    [InlineData("ann,ann@new.test\n", "first line")]
    [InlineData("user,mailbox\nann,\n", "Row 2")]
    [InlineData("user,mailbox\n,ann@new.test\n", "Row 2")]
    public void A_list_with_a_fault_is_refused_with_the_reason(string text, string reason) =>
        Assert.Contains(
            reason, Assert.Throws<SourceFault>(() => ImapAccountList.Read(text)).Message, StringComparison.Ordinal);
}
