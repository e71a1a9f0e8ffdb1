using System.Net;
using System.Net.Mail;
using System.Runtime.InteropServices;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Access;

/// <summary>GSSAPI (RFC 4752) with real tickets of a real KDC.</summary>
[Trait("Group", "quick")]
[Trait("Tier", "full")]
public sealed partial class KerberosTests(KerberosNode fixture) : IClassFixture<KerberosNode>
{
    private Node Node => fixture.Running;

    [Fact]
    [Trait("Requirement", "EX07-RFC-4120")]
    [Trait("Requirement", "EX07-RFC-1731")]
    [Trait("Requirement", "EX07-RFC-1734")]
    [Trait("Requirement", "STANXPOP3-E0002")]
    public void A_ticket_sends_a_message_and_fetches_it()
    {
        CurlLogin user = As("user0001");

        ToolResult sent = user.Send(Node.User(1), Node.User(1), "by-ticket");

        Assert.True(sent.ExitCode == 0, sent.Output);
        Assert.Contains("> AUTH GSSAPI\n< 334 \n", sent.Output.ReplaceLineEndings("\n"), StringComparison.Ordinal);
        Assert.Contains("< 235 2.7.0 ", sent.Output, StringComparison.Ordinal);
        ToolResult fetched = user.Fetch(1);
        Assert.True(fetched.ExitCode == 0, fetched.Output);
        Assert.Contains("> AUTH GSSAPI\n< + \n", fetched.Output.ReplaceLineEndings("\n"), StringComparison.Ordinal);
        Assert.Contains("Subject: by-ticket", fetched.Output, StringComparison.Ordinal);
        Assert.Contains("ESMTPA", fetched.Output, StringComparison.Ordinal);
        fetched = user.FetchByImap(1);
        Assert.True(fetched.ExitCode == 0, fetched.Output);
        Assert.Contains("AUTHENTICATE GSSAPI", fetched.Output, StringComparison.Ordinal);
        Assert.Contains("Subject: by-ticket", fetched.Output, StringComparison.Ordinal);
    }

    /// <summary>
    /// This client wraps its tokens in SPNEGO (RFC 4178) and requests a ticket for the service "SMTPSVC".
    /// </summary>
    [Fact]
    [Trait("Requirement", "SUPP-02")]
    [Trait("Requirement", "EX07-RFC-4120")]
    public void System_Net_Mail_sends_with_a_ticket()
    {
        foreach ((string name, string value) in Login("user0002"))
        {
            Assert.Equal(0, SetEnvironment(name, value, 1)); // for this process's GSSAPI library
        }

        IPEndPoint submission = Node.Endpoint("submission");
        using SmtpClient client = new(submission.Address.ToString(), submission.Port)
        {
            Credentials = CredentialCache.DefaultNetworkCredentials,
            TargetName = $"SMTPSVC/{Kdc.ServerHost}",
        };

        client.Send(Node.User(2), Node.User(2), "by System.Net.Mail", "hello");

        Assert.Contains(
            Maildrop.Read(Node.Pop3s, Node.User(2), Node.Password(2), tls: true),
            letter => letter.Text.Contains("by System.Net.Mail", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("stranger")]
    [InlineData("user0001/admin")]
    [Trait("Requirement", "EX07-RFC-4120")]
    public void A_principal_without_a_mailbox_is_refused(string principal)
    {
        CurlLogin user = As(principal);

        ToolResult sent = user.Send(Node.User(1), Node.User(1), "refused");

        Assert.Equal(CurlLogin.LoginDenied, sent.ExitCode);
        Assert.Contains("< 535 5.7.8 ", sent.Output, StringComparison.Ordinal);
        Assert.Contains("< -ERR [AUTH] ", user.Fetch(1).Output, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-4120")]
    public void A_suspended_user_is_refused_until_that_is_undone()
    {
        CurlLogin user = As("user0003");
        Suspend();
        try
        {
            Assert.Contains(
                "< 535 5.7.8 ", user.Send(Node.User(3), Node.User(1), "no").Output, StringComparison.Ordinal);
        }
        finally
        {
            Suspend("--undo");
        }

        Assert.Equal(0, user.Send(Node.User(3), Node.User(2), "again").ExitCode);
    }

    /// <summary>RFC 4752 §3.1, with a client that also requests mutual authentication.</summary>
    [Theory]
    [InlineData("user0002@EXAMPLE.TEST", true)]
    [InlineData("user0002", true)]
    [InlineData("user0002@example.test", true)]
    [InlineData("user0001@EXAMPLE.TEST", false)]
    [Trait("Requirement", "EX07-RFC-4120")]
    public void An_authorization_identity_of_another_user_is_refused(string authorizationIdentity, bool isAllowed)
    {
        Tool.Require("gsasl");

        ToolResult result = Tool.Try(
            Kdc.With(
                Login("user0002"), "gsasl", "--smtp", "--no-starttls", $"--connect={Node.Endpoint("plain")}",
                "--mechanism=GSSAPI", "--service=smtp", $"--hostname={Kdc.ServerHost}",
                $"--authorization-id={authorizationIdentity}"),
            null);

        Assert.Contains(isAllowed ? "235 2.7.0 " : "535 5.7.8 ", result.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_member_names_a_shared_mailbox_as_the_authorization_identity()
    {
        Tool.Require("gsasl");
        Node.Admin("shared-mailbox", "add", "info@example.test");
        Node.Admin("shared-mailbox", "add-member", "info@example.test", Node.User(2));

        Assert.Contains("235 2.7.0 ", LogIn("user0002"), StringComparison.Ordinal);
        Assert.Contains("535 5.7.8 ", LogIn("user0001"), StringComparison.Ordinal);

        string LogIn(string user) => Tool.Try(
            Kdc.With(
                Login(user), "gsasl", "--smtp", "--no-starttls", $"--connect={Node.Endpoint("plain")}",
                "--mechanism=GSSAPI", "--service=smtp", $"--hostname={Kdc.ServerHost}",
                "--authorization-id=info@example.test"),
            null).Output;
    }

    private CurlLogin As(string user) =>
        new(fixture.Workplace, Node, "GSSAPI", $"{user}@{Kdc.Realm}:", Login(user));

    private Dictionary<string, string> Login(string user) => fixture.Kdc.Login(user, "ticket");

    [LibraryImport("libc", EntryPoint = "setenv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int SetEnvironment(string name, string value, int overwrite);

    private void Suspend(params string[] more) => Node.Admin(["user", "suspend", Node.User(3), .. more]);
}
