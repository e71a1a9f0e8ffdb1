using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;
using static MailCluster.Integration.Migration.Doors.DoorSite;

namespace MailCluster.Integration.Migration.Doors;

/// <summary>Tests which logins a door passes on to a real Dovecot, and the client's reply if that fails.</summary>
[Trait("Group", "sieve")]
public sealed class DoorLoginTests(DoorSite site) : IClassFixture<DoorSite>
{
    private const string Accepted = "a OK";
    private const string WrongPassword = "a NO [AUTHENTICATIONFAILED]";
    private const string Unavailable = "a NO [UNAVAILABLE]";

    private Node Node => site.Running;

    [Fact]
    public void Only_the_old_server_judges_the_password_and_a_difference_is_recorded()
    {
        string ann = site.AddMovingUser();
        Assert.Equal("unknown", PasswordOf(ann));

        AssertReply(WrongPassword, ann, StalePassword);
        AssertReply(Accepted, ann);

        Assert.Equal("differs", PasswordOf(ann));
        Node.Admin("move", "finish", ann);
        AssertReply(WrongPassword, ann);
        AssertReply(Accepted, ann, StalePassword);
    }

    [Fact]
    public void A_kept_password_works_after_the_move_and_is_in_the_audit_log()
    {
        string ann = site.AddMovingUser([.. site.Servers, "--keep-passwords"]);
        AssertReply(WrongPassword, ann, "a guess");
        Assert.Equal("unknown", PasswordOf(ann));

        AssertReply(Accepted, ann);
        AssertReply(Accepted, ann);

        Assert.Equal("kept", PasswordOf(ann));
        Assert.Single(
            Node.Admin("audit", "--tenant", DomainOf(ann)).Split('\n'),
            line => line.Contains("user.password", StringComparison.Ordinal));
        Node.Admin("move", "finish", ann);
        Assert.Contains("OBJECTID", site.LogIn(ann), StringComparison.Ordinal);
        AssertReply(WrongPassword, ann, StalePassword);
    }

    [Fact]
    public void Submission_stays_here_and_checks_the_password_there_also_during_a_hold()
    {
        string ann = site.AddMovingUser();
        Assert.StartsWith("535", Submit(ann, StalePassword), StringComparison.Ordinal);
        Assert.StartsWith("535", Submit($"stranger@{DomainOf(ann)}", Dovecot.Password), StringComparison.Ordinal);

        Assert.StartsWith("250", Submit(ann, Dovecot.Password), StringComparison.Ordinal);
        Node.Admin("move", "hold", ann);
        Assert.StartsWith("250", Submit(ann, Dovecot.Password), StringComparison.Ordinal);

        Until.True(() => Node.Mailbox(1).Count == 2, "both messages are delivered here");
    }

    [Fact]
    public void A_user_who_may_use_only_pop3_at_the_old_server_can_send()
    {
        string domain = DomainOf(site.AddMovingUser());
        using Workplace files = new();
        string users = files.Write("users", $"poponly@{domain}:{{PLAIN}}not used::::::\n");
        Node.Admin("import", "users", users, "--start-move");
        AssertReply(WrongPassword, $"poponly@{domain}", Pop3Password);

        using Dialogue smtp = Dialogue.Smtp(Node.Endpoint("submissions"), tls: true);

        smtp.Ask($"AUTH PLAIN {Plain($"poponly@{domain}", Pop3Password)}", "235");
    }

    [Fact]
    public void Submission_fails_temporarily_while_pop3_could_not_be_asked_and_the_guess_still_counts()
    {
        string ann = site.AddMovingUser(
            "--imap", $"imaps://{site.Old.Imap}", "--pop3", $"pop3://{FreePort.OnLoopback()}", "--pin", site.Pin,
            "--force");

        Assert.StartsWith("454", Submit(ann, Pop3Password), StringComparison.Ordinal);

        Node.WaitForLog(
            line => line.Contains(ann, StringComparison.Ordinal)
                && line.Contains("refused by the old server", StringComparison.Ordinal),
            "the failed login is recorded");
    }

    [Fact]
    public void A_removed_user_does_not_pass_under_a_login_name()
    {
        string ann = site.AddMovingUser();
        Node.Admin("login-name", "add", "web12p3", ann);
        Node.Admin("login-name", "default-domain", DomainOf(ann));
        AssertReply(Accepted, "web12p3");

        Node.Admin("user", "remove", ann, "--yes");

        AssertReply(WrongPassword, "web12p3");
        AssertReply(Accepted, "web12p4");
    }

    [Fact]
    public void A_trial_restore_does_not_open_the_mailbox_at_the_old_server()
    {
        using Workplace workplace = new();
        NodeSettings settings = site.Settings(workplace);
        settings.Root["Restore"] = new JsonObject { ["Trial"] = true };
        using Node node = Node.Start(settings);
        string ann = site.AddMovingUser(node, site.Servers);

        (Dialogue imap, string reply) = TryImap(node, ann);

        imap.Dispose();
        Assert.StartsWith(Unavailable, reply, StringComparison.Ordinal);
        Assert.Empty(site.Logins(ann));
    }

    [Fact]
    public void An_app_password_from_here_is_never_sent_to_the_old_server()
    {
        string ann = site.AddMovingUser();
        string phone = Node.Admin("app-password", "add", ann, "phone").Trim().Split(' ')[^1];

        AssertReply(Unavailable, ann, phone);
        AssertReply(Accepted, ann);
    }

    [Fact]
    public void An_unknown_name_is_passed_on_only_in_a_domain_with_a_door()
    {
        string domain = DomainOf(site.AddMovingUser());
        Node.Admin("alias", "add", $"info@{domain}", $"ann@{domain}");

        AssertReply(Accepted, $"stranger@{domain}");
        AssertReply(WrongPassword, "stranger@example.test");
        AssertReply(WrongPassword, "stranger@elsewhere.test");
        AssertReply(WrongPassword, $"info@{domain}");
        AssertReply(WrongPassword, $"ann*master@{domain}");
        AssertReply(Unavailable, $"ann@{domain}*master@{domain}");

        Node.Admin("door", "remove", domain, "--force");
        AssertReply(WrongPassword, $"stranger@{domain}");
    }

    [Fact]
    public void A_name_that_becomes_a_moving_user_reconnects_to_the_old_server_and_others_keep_their_state()
    {
        string ann = site.AddMovingUser();
        string bob = $"bob@{DomainOf(ann)}";
        Node.Admin("move", "finish", ann);
        using Workplace files = new();
        string users = files.Write("users", $"{ann}:{{PLAIN}}not used::::::\n{bob}:{{PLAIN}}not used::::::\n");
        using Dialogue imap = site.OpenImap(bob);

        Node.Admin("import", "users", users, "--skip-existing", "--start-move");

        imap.ExpectEnd();
        Assert.Contains("SNIPPET", site.LogIn(bob), StringComparison.Ordinal);
        Assert.Contains("OBJECTID", site.LogIn(ann, StalePassword), StringComparison.Ordinal);
    }

    [Fact]
    public void A_door_is_not_removed_by_mistake_while_users_need_it()
    {
        string ann = site.AddMovingUser();
        using Dialogue imap = site.OpenImap(ann);

        ToolResult refused = AdminCommand.Try(Node, "door", "remove", DomainOf(ann));

        Assert.Contains("could no longer log in: 1", refused.Output, StringComparison.Ordinal);
        Node.Admin("door", "remove", "--tenant", DomainOf(ann), "--force");
        imap.ExpectEnd();
        AssertReply(Unavailable, ann, StalePassword);
    }

    [Fact]
    public void Greetings_change_only_while_there_is_a_door_and_wrong_passwords_count_but_outages_do_not()
    {
        using Workplace workplace = new();
        NodeSettings settings = site.Settings(workplace);
        settings.Root["Accounts"] =
            JsonNode.Parse("""{ "MaxLogonFailuresPerSource": 2, "MaxLogonDelay": "00:00:00" }""");

        // The command "doctor" takes the node's port from the configuration.
        settings.Root["Http"]!["Endpoint"] = FreePort.OnLoopback().ToString();
        using Node node = Node.Start(settings);
        string usual = Greeting();
        string ann = site.AddMovingUser(node, site.Servers);
        Assert.NotEqual(usual, Greeting());

        for (int attempt = 0; attempt < 4; attempt++)
        {
            Assert.StartsWith(Unavailable, Reply($"broken@{DomainOf(ann)}", "any"), StringComparison.Ordinal);
        }

        Assert.StartsWith(WrongPassword, Reply(ann, "first guess"), StringComparison.Ordinal);
        int logged = CountRefusals();
        BeginLogin(node, ann, "second guess").Dispose();
        Until.True(() => CountRefusals() > logged, "the guess of a client that has not waited for its reply counts");
        Assert.StartsWith(Unavailable, Reply(ann, Dovecot.Password), StringComparison.Ordinal);
        Assert.Empty(site.Logins(ann));
        string doctor = Tool.Try(Programs.MailCluster, null, "doctor", "--config", node.Configuration).Output;
        Assert.Equal(3, doctor.Split("The old server is ready for logins").Length - 1);
        node.Admin("domain", "remove", DomainOf(ann), "--with-users", "--yes");
        Until.True(() => Greeting() == usual, "the greeting is the usual one again");

        int CountRefusals() => node.LogUpToNow().Split("refused by the old server").Length - 1;

        string Greeting()
        {
            using Dialogue imap = Dialogue.Connect(Listener(node, "imaps"), tls: true);
            return imap.ReadLine();
        }

        string Reply(string user, string password)
        {
            (Dialogue imap, string reply) = TryImap(node, user, password);
            imap.Dispose();
            return reply;
        }
    }

    [Theory]
    [InlineData("is not the pinned one", "--pin", "00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff")]
    [InlineData("is not for 127.0.0.1")]
    [InlineData("is not for other.test", "--tls-name", "other.test")]
    public void A_server_with_another_certificate_gets_no_password(string problem, params string[] options)
    {
        // The node has just accepted that certificate for its own name.
        site.AddMovingUser("--imap", $"imaps://{site.Old.Imap}", "--tls-name", CertificateName);
        string[] door = ["--imap", $"imaps://{site.Old.Imap}", .. options];
        ToolResult refused = AdminCommand.Try(Node, ["door", "set", "example.test", .. door]);
        string ann = site.AddMovingUser([.. door, "--force"]);

        AssertReply(Unavailable, ann);

        Assert.Equal(1, refused.ExitCode);
        Assert.Contains(problem, refused.Output, StringComparison.Ordinal);
        Assert.Equal(1, AdminCommand.Try(Node, "door", "check", DomainOf(ann)).ExitCode);
        Assert.Empty(site.Logins(ann));
    }

    [Fact]
    public void A_certificate_for_the_right_name_needs_a_trusted_authority()
    {
        using Workplace workplace = new();
        NodeSettings settings = site.Settings(workplace);
        settings.Root["Outbound"]!.AsObject().Remove("AuthorityFile");
        using Node node = Node.Start(settings);

        ToolResult refused = AdminCommand.Try(
            node, "door", "set", "example.test", "--imap", $"imaps://{site.Old.Imap}", "--tls-name", CertificateName);

        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("is not from a trusted CA", refused.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_door_that_leads_to_this_node_is_refused()
    {
        using Workplace workplace = new();
        using Node node = Node.Start(site.Settings(workplace));

        ToolResult refused = AdminCommand.Try(node, ["door", "set", "example.test", .. DoorTo(node), "--force"]);

        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("logins would loop", refused.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_loop_through_another_cluster_ends_with_a_temporary_failure()
    {
        using Workplace workplace = new();
        using Node other = Node.Start(site.Settings(workplace));
        string ann = site.AddMovingUser(DoorTo(other));
        other.Admin("domain", "add", DomainOf(ann));
        other.Admin(["door", "set", DomainOf(ann), .. DoorTo(Node)]);
        double before = site.Metric("mailcluster_door_logins_total{protocol=\"imap\",result=\"busy\"}");

        AssertReply(Unavailable, ann);

        Assert.Equal(before + 1, site.Metric("mailcluster_door_logins_total{protocol=\"imap\",result=\"busy\"}"));
        Assert.Equal(0, site.DoorOf(ann).GetProperty("passedSessions").GetInt32());
    }

    [Fact]
    public void A_hanging_server_gets_few_connections_and_delays_no_other_domain()
    {
        string healthy = site.AddMovingUser();
        int port = FreePort.Reserve();
        string ann = site.AddMovingUser(
            "--imap", $"imaps://127.0.0.1:{port}", "--pin", site.Pin, "--max-connections", "2", "--force");
        AssertReply(Unavailable, ann);
        Node.WaitForLog($"Cannot pass logins on to imaps://127.0.0.1:{port}");
        using TcpListener hanging = new(IPAddress.Loopback, port);
        hanging.Start();
        List<Dialogue> waiting = [.. Enumerable.Range(0, 2).Select(_ => BeginLogin(Node, ann))];
        Until.True(() => site.DoorOf(ann).GetProperty("passedSessions").GetInt32() == 2, "two logins are waiting");

        AssertReply(Unavailable, ann);
        AssertReply(Accepted, healthy);

        Assert.DoesNotContain(waiting, imap => imap.HasInput);
        hanging.Stop();
        foreach (Dialogue imap in waiting)
        {
            imap.Expect(Unavailable);
            imap.Dispose();
        }
    }

    private static string[] DoorTo(Node node)
    {
        using Dialogue imap = Dialogue.Connect(Listener(node, "imaps"), tls: true);
        string pin = imap.ServerCertificate.GetCertHashString(HashAlgorithmName.SHA256);
        return ["--imap", $"imaps://{Listener(node, "imaps")}", "--pin", pin];
    }

    private static string DomainOf(string address) => address.Split('@')[1];

    private string? PasswordOf(string user) => site.DoorOf(user).GetProperty("password").GetString();

    private void AssertReply(string start, string user, string password = Dovecot.Password) =>
        Assert.StartsWith(start, site.LogIn(user, password), StringComparison.Ordinal);

    /// <summary>Returns the reply to a refused login, or else the one to the message.</summary>
    private string Submit(string user, string password)
    {
        using Dialogue smtp = Dialogue.Smtp(Node.Endpoint("submissions"), tls: true);
        string reply = smtp.Ask($"AUTH PLAIN {Plain(user, password)}");
        if (!reply.StartsWith("235", StringComparison.Ordinal))
        {
            return reply;
        }

        smtp.Ask($"MAIL FROM:<{user}>", "250");
        smtp.Ask($"RCPT TO:<{Node.User(1)}>", "250");
        smtp.Ask("DATA", "354");
        return smtp.Ask($"From: {user}\r\nSubject: sent\r\n\r\ntext\r\n.");
    }
}
