using System.Diagnostics;
using System.Net;
using System.Text;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration;

/// <summary>Calls sendmail as cron, PHP and Symfony do, and reads the mail at a real node.</summary>
[Trait("Group", "browsers")]
public sealed class SendmailTests : IDisposable
{
    private readonly Workplace _workplace = new();
    private readonly IPEndPoint _server = FreePort.OnLoopback();

    public SendmailTests()
    {
        WriteSettings(_server);
        Sendmail(0, "", "-q");
    }

    private string Incoming => _workplace.File("queue/incoming");

    public void Dispose() => _workplace.Dispose();

    [Fact]
    public void Mail_of_cron_php_and_an_smtp_dialogue_waits_for_the_node_and_arrives_once()
    {
        Tool.Require("php");
        Sendmail(
            0, "From: root (Cron Daemon)\nTo: root\nSubject: cron\n\n.\nafter the dot\n",
            "-FCronDaemon", "-i", "-B8BITMIME", "-oem", "root");
        ToolResult php = Tool.Try(Start("php", "-d", $"sendmail_path={Programs.MailCluster} sendmail -t -i", "-r", $"""
            exit(mail('Bo <{Node.User(2)}>', 'php', "Gr\xfc\xdfe\r\n", "Bcc: {Node.User(3)}", '-fshop@example.test')
                ? 0 : 1);
            """), null);
        string dialogue = Sendmail(
            0, $"EHLO a\r\nDATA\r\nMAIL FROM:<>\r\nRCPT TO:<{Node.User(4)}>\r\nDATA\r\nSubject: bs\r\n\r\n..dot\r\n.\r\n"
                + $"MAIL FROM:<a>\r\nRCPT TO:<{Node.User(4)}>\r\nDATA\r\nSubject: cut off\r\n", "-bs");
        Sendmail(0, "only a body\n.\nnot this\n", "-F", "Jörg", "-fjoerg", "--", Node.User(5));
        string output = $"10%\r20%\n{new string('x', 2000)}\n\0\n";
        Sendmail(0, $"Content-Type: text/plain\nContent-Transfer-Encoding: 8bit\n\n{output}", "-f<>", Node.User(6));
        Assert.Contains("is deferred", Sendmail(75, "", "-q"), StringComparison.Ordinal);

        using Node node = StartNode();
        Sendmail(0, "", "-q");

        string[] mail = [.. Enumerable.Range(1, 6).Select(user => Assert.Single(node.Mailbox(user)).Text)];
        Assert.True(php.ExitCode == 0, php.Output);
        Assert.Matches("(?s)from uid .*From: [^\r]*root@example.test.*Date: .*\r\n\r\n[.]\r\nafter the dot\r\n$",
            mail[0]);
        Assert.Matches("(?s)Return-Path: <shop@example.test>.*From: shop@example.test.*\r\n\r\nGr..e\r\n", mail[1]);
        Assert.DoesNotContain("Bcc", mail[2], StringComparison.Ordinal);
        Assert.Matches("(?s)^220 .*503 .*354 .*250 2.0.0 Queued.*354 .*554 ", dialogue);
        Assert.Matches("(?s)Return-Path: <>.*\r\n\r\n[.]dot\r\n$", mail[3]);
        Assert.Matches("(?s)From: =[?][^\r]* <joerg@example.test>.*\r\n\r\nonly a body\r\n$", mail[4]);
        Assert.Equal(
            output.Replace("\n", "\r\n", StringComparison.Ordinal),
            Encoding.ASCII.GetString(Convert.FromBase64String(mail[5].Split("\r\n\r\n")[1])));
        Assert.Empty(Sendmail(0, "", "-bp"));
    }

    [Fact]
    public void The_added_date_has_the_offset_of_a_western_half_hour_zone()
    {
        ProcessStartInfo start = Start(Programs.MailCluster, "sendmail", "root");
        start.Environment["TZ"] = "Pacific/Marquesas";

        ToolResult result = Tool.Try(start, "Subject: zone\n\nbody\n");

        Assert.True(result.ExitCode == 0, result.Output);
        Assert.Matches("\nDate: [^\r]* -0930\r\n", File.ReadAllText(Assert.Single(Directory.GetFiles(Incoming))));
    }

    [Fact]
    public void A_wrong_listener_a_stray_file_and_an_unwritable_status_neither_lose_nor_repeat_mail()
    {
        using Node node = StartNode();
        Sendmail(0, "Subject: once\n\nbody\n", "root");
        string message = Path.GetFileName(Assert.Single(Directory.GetFiles(Incoming)));
        string status = _workplace.File($"queue/status/{message}.replies");
        File.CreateSymbolicLink(status, _workplace.Write("private", "not\tfor the service\n"));

        WriteSettings(node.Endpoint("submission"));
        Assert.Contains("requires a login or TLS", Sendmail(75, "", "-q"), StringComparison.Ordinal);
        Assert.Single(Directory.GetFiles(Incoming));
        Assert.DoesNotContain("for the service", File.ReadAllText(status), StringComparison.Ordinal);

        // This name has no room for a suffix, and the directory makes each write of a status fail.
        File.SetLastWriteTimeUtc(_workplace.Write("queue/incoming/" + new string('0', 255), ""), DateTime.UnixEpoch);
        Directory.CreateDirectory(_workplace.File("queue/status/new"));
        WriteSettings(_server);
        Sendmail(0, "", "-q");

        Assert.Single(node.Mailbox(1));
        Assert.Empty(Directory.GetFiles(Incoming));
    }

    [Fact]
    public void The_service_delivers_at_once_and_keeps_a_refused_recipient_for_a_retry()
    {
        string secret =
            _workplace.Write("secret", $"MailCluster sendmail 1\n<>\n{Node.User(1)}\n\nSubject: linked\n\n");
        File.CreateSymbolicLink(Path.Combine(Incoming, new string('0', 44)), secret);
        Tool.Run("mkfifo", Path.Combine(Incoming, new string('1', 44)));
        Directory.CreateDirectory(Path.Combine(Incoming, new string('0', 43) + "2"));
        using Node node = StartNode();
        ProcessStartInfo start = Start(Programs.MailCluster, "sendmail", "-q1h");
        start.RedirectStandardError = true;
        using Process service = Process.Start(start)!;
        try
        {
            Until.True(() => Directory.GetFiles(Incoming).Length == 0, "the files that are no messages are removed");
            Sendmail(0, "Subject: two\n\nbody\n", Node.User(1), "late@example.test");
            Until.True(() => Directory.GetFiles(_workplace.File("queue/refused")).Length == 1, "the message was tried");
        }
        finally
        {
            service.Kill();
            service.WaitForExit();
        }

        Assert.Matches("^[^\n]*late@example.test\t550 [^\n]*\n$", Sendmail(0, "", "-bp"));
        node.Admin("user", "add", "late@example.test", "--password", "a long password");
        Sendmail(0, "", "-q");

        Assert.Collection(
            node.Mailbox(1), copy => Assert.Contains("Subject: two", copy.Text, StringComparison.Ordinal),
            bounce => Assert.Contains("rfc822;late@example.test", bounce.Text, StringComparison.Ordinal));
        Assert.Single(Maildrop.Read(node.Pop3, "late@example.test", "a long password"));
    }

    [Fact]
    public void Another_user_can_add_mail_but_cannot_list_read_change_or_remove_queued_mail()
    {
        Tool.RequireRoot();
        Tool.Require("setpriv");
        Tool.Run("chmod", "755", _workplace.Folder, _workplace.File("queue"));
        Sendmail(0, "Subject: private\n\nbody\n", "root");
        string file = Assert.Single(Directory.GetFiles(Incoming));

        Assert.Equal(0, AsNobody($"echo mail >{Incoming}/new"));
        Assert.All(
            [$"ls {Incoming}", $"cat {file}", $"echo >>{file}", $"rm -f {file}", $"mv {Incoming}/new {file}"],
            command => Assert.NotEqual(0, AsNobody(command)));

        static int AsNobody(string command) => Tool.Try(
            "setpriv", null, "--reuid", "65534", "--regid", "65534", "--clear-groups", "sh", "-c", command).ExitCode;
    }

    [Fact]
    public void Failures_have_the_exit_codes_of_sysexits_and_queue_nothing()
    {
        Sendmail(64, "", "-Z", "root");
        Sendmail(64, "");
        Sendmail(65, "Subject: nobody\n\nbody\n", "-ti");
        Sendmail(65, "body\n", "a@b@<c");
        Sendmail(65, new string('x', 5000), "root");
        Assert.Empty(Directory.GetFiles(Incoming));
        ToolResult locked = Tool.Try(
            Start("flock", _workplace.File("queue/status"), Programs.MailCluster, "sendmail", "-q"), "");
        Assert.Equal((75, "Another process is delivering the queue."), (locked.ExitCode, locked.Output.Trim()));
        Directory.Delete(Incoming);
        Sendmail(75, "body\n", "root");
        _workplace.Write("sendmail.json", """{ "Sever": "127.0.0.1:1" }""");
        Assert.Contains("Sever", Sendmail(78, "", "root"), StringComparison.Ordinal);
    }

    private void WriteSettings(IPEndPoint server) => _workplace.Write("sendmail.json", $$"""
        { "Server": "{{server}}", "Queue": "{{_workplace.File("queue")}}", "Domain": "example.test",
          "Aliases": { "root": "{{Node.User(1)}}" }, "MaxMessageSize": 4096 } // a comment
        """);

    private Node StartNode()
    {
        NodeSettings settings = new(_workplace) { SeedUsers = 6 };
        settings.Gateway["Endpoint"] = _server.ToString();
        return Node.Start(settings);
    }

    private ProcessStartInfo Start(string program, params string[] arguments) =>
        new(program, arguments)
        {
            Environment = { ["MAILCLUSTER_SENDMAIL_CONFIG"] = _workplace.File("sendmail.json") },
        };

    private string Sendmail(int exitCode, string input, params string[] arguments)
    {
        ToolResult result = Tool.Try(Start(Programs.MailCluster, ["sendmail", .. arguments]), input);
        Assert.True(result.ExitCode == exitCode, $"{string.Join(' ', arguments)}: {result.ExitCode}\n{result.Output}");
        return result.Output;
    }
}
