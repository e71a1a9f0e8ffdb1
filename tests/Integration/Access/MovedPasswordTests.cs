using System.Diagnostics;
using System.Net;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Access;

/// <summary>Tests imported passwords with real mail clients. msmtp chooses SCRAM as soon as it is offered.</summary>
[Trait("Group", "quick")]
public sealed class MovedPasswordTests : IDisposable
{
    private const string Ann = "ann@moved.test";
    private const string Bob = "bob@moved.test";

    private readonly Workplace _workplace = new();

    public void Dispose() => _workplace.Dispose();

    [Fact]
    public void Old_passwords_work_and_give_way_to_scram_and_an_app_password_works_until_it_is_revoked()
    {
        Tool.Require("curl", "msmtp");
        using Node node = Node.Start(new NodeSettings(_workplace) { SeedUsers = 1 });
        AssertOffersScram(node, isOffered: true);
        string users = _workplace.Write("users", """
            ann:{SSHA512}DrpJYgYkdgmvE7ZhFeQZqY11AP1+Q/iq3h/EGNek3oW8iSFMMnY6ZAakDjCiJC2yuUN24bHk0O2Vlt+BsofVVmFiY2Q=::::::
            bob:$6$saltstring$svn8UoSVapNtMuq1ukKS4tPQd8iKwSMHWjl/O817G3uBnIFNjnQJuesI68u4OTLiBFdcbYEdFCoEOfaS35inz1::::::

            """);

        node.Admin("import", "users", users, "--domain", "moved.test");
        AssertOffersScram(node, isOffered: false);
        AssertSends(node, Ann, "ann's own", isTaken: true);
        AssertSends(node, Ann, "wrong", isTaken: false);
        AssertOffersScram(node, isOffered: false);
        AssertReads(node, Bob, "Hello world!", isTaken: true);

        // Both users have logged in with a plaintext password, so all users now have SCRAM credentials.
        AssertOffersScram(node, isOffered: true);
        Assert.DoesNotContain(
            "until the next login", node.Admin("user", "list", "moved.test"), StringComparison.Ordinal);
        AssertSends(node, Ann, "ann's own", isTaken: true);
        AssertSends(node, Ann, "wrong", isTaken: false);

        string phone = node.Admin("app-password", "add", Ann, "phone").Trim().Split(' ')[^1];
        AssertSends(node, Ann, phone, isTaken: true);
        AssertReads(node, Ann, phone, isTaken: true);
        AssertSends(node, Ann, "ann's own", isTaken: true);
        Until.True(
            () => !node.Admin("app-password", "list", Ann).Contains("never", StringComparison.Ordinal),
            "the last use is kept");

        node.Admin("app-password", "revoke", Ann, "phone");
        AssertSends(node, Ann, phone, isTaken: false);
        AssertReads(node, Ann, phone, isTaken: false);
        AssertReads(node, Ann, "ann's own", isTaken: true);
    }

    /// <summary>Checks SMTP and POP3. A change reaches the listeners shortly after the command has exited.</summary>
    private static void AssertOffersScram(Node node, bool isOffered) => Until.True(
        () =>
        {
            using Dialogue smtp = Dialogue.Connect(node.Endpoint("submissions"), tls: true);
            smtp.Expect("220");
            string ehlo = smtp.Ask("EHLO client.example.test", "250");
            using Dialogue pop3 = Dialogue.Connect(node.Pop3s, tls: true);
            pop3.Expect("+OK");
            pop3.Ask("CAPA", "+OK");
            string mechanisms = System.Text.Encoding.ASCII.GetString(pop3.ReadMultiline());
            Assert.Contains("PLAIN", ehlo, StringComparison.Ordinal);
            Assert.Contains("PLAIN", mechanisms, StringComparison.Ordinal);
            return ehlo.Contains("SCRAM", StringComparison.Ordinal) == isOffered
                && mechanisms.Contains("SCRAM", StringComparison.Ordinal) == isOffered;
        },
        isOffered ? "SCRAM is offered" : "SCRAM is not offered");

    /// <summary>With "auth on", msmtp uses the strongest mechanism offered.</summary>
    private void AssertSends(Node node, string user, string password, bool isTaken)
    {
        IPEndPoint to = node.Endpoint("submissions");
        string configuration = _workplace.Write("msmtprc", $"""
            account default
            host {to.Address}
            port {to.Port}
            auth on
            user {user}
            password "{password}"
            tls on
            tls_starttls off
            tls_certcheck off
            from {user}

            """);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(configuration, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        ToolResult sent = Tool.Try(
            new ProcessStartInfo("msmtp", ["-C", configuration, Ann]), "Subject: moved\n\nhello\n");
        Assert.True(sent.ExitCode == 0 == isTaken, $"{user}: {sent.Output}");
    }

    private static void AssertReads(Node node, string user, string password, bool isTaken)
    {
        ToolResult read = Tool.Try(
            "curl", null, "-sSk", $"pop3s://{node.Pop3s}/", "--login-options", "AUTH=PLAIN", "-u", $"{user}:{password}");
        Assert.True(read.ExitCode == 0 == isTaken, $"{user}: {read.Output}");
    }
}
