using System.Text;
using System.Text.Json;
using MailCluster.Integration.Support;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Security;
using Xunit;
using static MailCluster.Integration.Migration.Doors.DoorSite;

namespace MailCluster.Integration.Migration.Doors;

/// <summary>Tests the sessions that a node passes on to a real Dovecot.</summary>
[Trait("Group", "sieve")]
public sealed class PassedSessionTests(DoorSite site) : IClassFixture<DoorSite>
{
    private const string Message = "Subject: old\n\nat the old server\n";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private Node Node => site.Running;

    [Fact]
    public void Imap_passes_the_password_the_address_and_pipelined_commands()
    {
        string ann = site.AddMovingUser();
        site.Old.Deliver(ann, "new/1.a.b", Message);
        using Dialogue imap = Dialogue.Connect(Listener(Node, "imaps"), tls: true);
        string greeting = imap.Expect("* OK");

        imap.Send($"a LOGIN {ann} {Dovecot.Password}\r\nb SELECT INBOX\r\nc FETCH 1 BODY[TEXT]\r\nd LOGOUT\r\n");

        string loggedIn = imap.Expect("a OK [CAPABILITY IMAP4rev1 ");
        Assert.Contains("at the old server", ReadTo(imap, "d"));
        imap.ExpectEnd();
        Assert.Contains("rip=::1,", site.WaitForLogin("imap", ann), StringComparison.Ordinal);

        // Dovecot 2.3 has neither IMAP4rev2 nor OBJECTID, and only it has SNIPPET.
        Assert.DoesNotContain("IMAP4rev2", greeting, StringComparison.Ordinal);
        Assert.DoesNotContain("SCRAM", greeting, StringComparison.Ordinal);
        Assert.DoesNotContain("OBJECTID", loggedIn, StringComparison.Ordinal);
        Assert.Contains("SNIPPET", loggedIn, StringComparison.Ordinal);
        Assert.Contains("IMAP4rev2", site.LogIn(Node.User(1), Node.Password(1)), StringComparison.Ordinal);
    }

    [Fact]
    public void MailKit_compresses_its_session_with_a_server_that_needs_starttls_and_is_verified_by_name()
    {
        string ann = site.AddMovingUser("--imap", $"imap://{site.StartTlsImap}", "--tls-name", CertificateName);
        site.Old.Deliver(ann, "new/1.a.b", Message);
        using ImapClient client = new()
        {
            CheckCertificateRevocation = false,
            ServerCertificateValidationCallback = (_, certificate, _, _) => certificate is not null,
        };
        client.Connect("::1", Listener(Node, "imaps").Port, SecureSocketOptions.SslOnConnect, Token);
        client.Authenticate(ann, Dovecot.Password, Token);

        client.Compress(Token);

        client.Inbox!.Open(FolderAccess.ReadOnly, Token);
        Assert.Equal("old", client.Inbox.GetMessage(0, Token).Subject);
    }

    [Fact]
    public void The_proxy_protocol_carries_the_address()
    {
        string ann = site.AddMovingUser(
            "--imap", $"imaps://{site.ProxyImap}", "--pin", site.Pin, "--client-address", "proxy");

        Assert.StartsWith("a OK", site.LogIn(ann), StringComparison.Ordinal);

        Assert.Contains("rip=::1,", site.WaitForLogin("imap", ann), StringComparison.Ordinal);
    }

    [Fact]
    public void Pop3_reads_and_deletes_at_the_old_server_and_announces_only_what_that_has()
    {
        string ann = site.AddMovingUser();
        site.Old.Deliver(ann, "new/1.a.b", Message);
        using Dialogue pop3 = Dialogue.Connect(Listener(Node, "pop3"));
        pop3.Expect("+OK");
        pop3.Ask("CAPA", "+OK");
        string[] capabilities = Encoding.ASCII.GetString(pop3.ReadMultiline()).Split("\r\n");
        pop3.Ask($"USER {ann}", "+OK");

        pop3.Send($"PASS {Dovecot.Password}\r\nRETR 1\r\nDELE 1\r\nQUIT\r\n");

        pop3.Expect("+OK");
        pop3.Expect("+OK");
        Assert.Contains("at the old server", Encoding.ASCII.GetString(pop3.ReadMultiline()), StringComparison.Ordinal);
        pop3.Expect("+OK");
        pop3.Expect("+OK");
        pop3.ExpectEnd();
        Assert.Empty(Directory.GetFiles(site.Old.Maildir(ann), "1.a.b*", SearchOption.AllDirectories));
        Assert.Contains("rip=::1,", site.WaitForLogin("pop3", ann), StringComparison.Ordinal);
        Assert.Superset(new HashSet<string> { "UIDL", "TOP", "USER", "AUTH-RESP-CODE" }, capabilities.ToHashSet());
        Assert.DoesNotContain("UTF8 USER", capabilities);
    }

    [Fact]
    public void ManageSieve_stores_a_script_at_the_old_server()
    {
        string ann = site.AddMovingUser();
        site.Old.Deliver(ann, "new/1.a.b", Message);
        using Dialogue sieve = Dialogue.Connect(Listener(Node, "sieve"));
        ReadTo(sieve, "OK");
        sieve.Ask("STARTTLS", "OK");
        sieve.UpgradeToTls();
        List<string> capabilities = ReadTo(sieve, "OK");

        sieve.Ask($"AUTHENTICATE \"PLAIN\" \"{Plain(ann, "wrong")}\"", "NO \"Authentication failed");
        sieve.Ask($"AUTHENTICATE \"PLAIN\" \"{Plain(ann, Dovecot.Password)}\"", "OK");
        sieve.Ask("PUTSCRIPT \"rules\" {5+}\r\nkeep;", "OK");

        Assert.Equal("keep;", File.ReadAllText(Path.Combine(site.Old.Maildir(ann), "sieve", "rules.sieve")));
        Assert.Contains("rip=::1,", site.WaitForLogin("managesieve", ann), StringComparison.Ordinal);
        Assert.Contains(capabilities, line => line.Contains("fileinto", StringComparison.Ordinal));
        Assert.DoesNotContain(capabilities, line => line.Contains("UNAUTHENTICATE", StringComparison.Ordinal));
    }

    [Fact]
    public void Sessions_top_and_the_metrics_show_a_passed_session_and_an_administrator_ends_it()
    {
        string ann = site.AddMovingUser();
        site.Old.Deliver(ann, "new/1.a.b", $"Subject: large\n\n{new string('x', 70)}\n".PadRight(100_000, '\n'));
        using Dialogue imap = site.OpenImap(ann);
        imap.Send("b SELECT INBOX\r\nc FETCH 1 BODY[]\r\n");
        ReadTo(imap, "c");

        JsonElement session = JsonElement.Parse(Node.Admin("user", "sessions", ann, "--json")).GetProperty("items")[0];
        JsonElement top = JsonElement.Parse(Node.Admin("top", "--limit", "100", "--json"));

        Assert.True(session.GetProperty("passed").GetBoolean());
        JsonElement row = top.GetProperty("users").EnumerateArray()
            .Single(one => one.GetProperty("user").ValueEquals(ann));
        Assert.InRange(row.GetProperty("bytesSent").GetInt64(), 100_000, 300_000);
        Assert.True(site.Metric("mailcluster_door_sessions{protocol=\"imap\"}") >= 1);
        Node.Admin("user", "end-sessions", ann);
        imap.ExpectEnd();
    }

    [Fact]
    public void The_limit_of_sessions_counts_users_and_unknown_names()
    {
        string ann = site.AddMovingUser();
        foreach (string name in (string[])[ann, ann.Replace("ann", "stranger", StringComparison.Ordinal)])
        {
            List<Dialogue> open = [.. Enumerable.Range(0, SessionsPerUserMax).Select(_ => site.OpenImap(name))];

            Assert.StartsWith("a NO [LIMIT]", site.LogIn(name), StringComparison.Ordinal);

            open.ForEach(imap => imap.Dispose());
        }

        Until.True(() => site.DoorOf(ann).GetProperty("passedSessions").GetInt32() == 0, "all connections are closed");
    }

    [Theory]
    [InlineData("a NO [UNAVAILABLE] Your provider has locked", "user", "lock", "--message", "Unpaid")]
    [InlineData("a NO [CONTACTADMIN]", "user", "switches", "--imap", "off")]
    [InlineData("a NO [AUTHENTICATIONFAILED]", "user", "suspend")]
    [InlineData("a NO [AUTHENTICATIONFAILED]", "user", "remove", "--yes")]
    public void A_restriction_here_ends_the_session_and_refuses_the_next(string reply, params string[] command)
    {
        string ann = site.AddMovingUser();
        using Dialogue imap = site.OpenImap(ann);

        Node.Admin([.. command, ann]);

        imap.ExpectEnd();
        Assert.StartsWith(reply, site.LogIn(ann), StringComparison.Ordinal);
    }

    [Fact]
    public void A_hold_lets_a_running_append_finish_and_the_next_login_waits_for_the_new_mailbox()
    {
        const string Series = "mailcluster_door_octets_bytes_total{from=\"client\"}";
        string ann = site.AddMovingUser([.. site.Servers, "--keep-passwords"]);
        site.Old.Deliver(ann, "new/1.a.b", Message);
        using Dialogue writer = site.OpenImap(ann);
        double before = site.Metric(Series);
        writer.Send("b APPEND INBOX {18+}\r\nSubject: ");
        Until.True(() => site.Metric(Series) > before, "APPEND has begun");
        using Dialogue idle = site.OpenImap(ann);

        Node.Admin("move", "hold", ann);

        idle.ExpectEnd();
        Assert.NotEqual(0, site.DoorOf(ann).GetProperty("passedSessions").GetInt32());
        writer.Send("new\r\n\r\nxx\r\n");
        writer.Expect("b OK [APPENDUID");
        writer.SendLine("c CREATE Late");
        writer.ExpectEnd();
        Until.True(() => site.DoorOf(ann).GetProperty("passedSessions").GetInt32() == 0, "Dovecot has closed");
        Assert.False(Directory.Exists(Path.Combine(site.Old.Maildir(ann), ".Late")));

        using Dialogue waiting = BeginLogin(Node, ann);
        Node.Admin("move", "finish", ann);
        Assert.Contains("OBJECTID", waiting.Expect("a OK"), StringComparison.Ordinal);
    }

    [Fact]
    public void The_node_stops_reading_from_the_old_server_while_the_client_does_not_read()
    {
        const int Fetches = 64;
        const string Series = "mailcluster_door_octets_bytes_total{from=\"server\"}";
        string ann = site.AddMovingUser();
        string body = string.Concat(Enumerable.Repeat($"{new string('x', 62)}\r\n", 16 * 1024));
        site.Old.Deliver(ann, "new/1.a.b", $"Subject: a megabyte\r\n\r\n{body}");
        using Dialogue imap = site.OpenImap(ann);
        double before = site.Metric(Series);

        imap.Send($"b SELECT INBOX\r\n{string.Concat(Enumerable.Repeat("c FETCH 1 BODY[]\r\n", Fetches))}d LOGOUT\r\n");

        List<double> readings = [];
        Until.True(
            () =>
            {
                readings.Add(site.Metric(Series) - before);
                return readings is [.., > 100_000, _, _, _, _] && readings[^5] == readings[^1];
            },
            "the copying has stopped");

        // Nearly all of that is in the kernel's buffers of the client's connection.
        Assert.InRange(readings[^1], 0, 16 << 20);
        long received = 0;
        byte[] buffer = new byte[1 << 16];
        for (int count; (count = imap.Read(buffer)) > 0;)
        {
            received += count;
        }

        Assert.InRange(received, (long)Fetches * body.Length, long.MaxValue);
    }

    [Fact]
    public void A_drain_closes_an_idle_session_without_inserting_a_reply()
    {
        using Workplace workplace = new();
        using Node node = Node.Start(site.Settings(workplace));
        (Dialogue imap, _) = TryImap(node, site.AddMovingUser(node, site.Servers));
        using (imap)
        {
            imap.Ask("b IDLE", "+");

            node.Terminate();

            imap.ExpectEnd();
            Assert.Equal(0, node.WaitForExit());
            Assert.Contains("; 0 connections were closed before", node.LogUpToNow(), StringComparison.Ordinal);
        }
    }
}
