using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using MailKit.Net.Imap;
using Xunit;
using static System.FormattableString;

namespace MailCluster.Integration.Migration;

/// <summary>The parts of "move switch" that need a real Dovecot behind the door, or a real signal.</summary>
[Trait("Group", "imports")]
public sealed class SwitchTests : IDisposable
{
    private static readonly string Ann = Node.User(1);

    private readonly Workplace _old = new();
    private readonly Workplace _new = new();
    private readonly IPEndPoint _pop3s = FreePort.OnLoopback();
    private readonly Dovecot _dovecot;
    private readonly Node _node;

    public SwitchTests()
    {
        string users = _old.Write("users", $"{Ann}:{{PLAIN}}{Node.Password(1)}\n");
        _dovecot = new(_old, hasImap: true, settings: $$"""
            passdb {
              driver = passwd-file
              args = {{users}}
            }
            service pop3-login {
              inet_listener pop3s {
                port = {{_pop3s.Port}}
              }
            }
            """);
        File.WriteAllText(MasterFile, Dovecot.Password);
        _dovecot.Save(Ann, "Subject: old\n\ntext\n");
        NodeSettings settings = new(_new) { SeedUsers = 0 };
        ImapNode.Configure(settings);
        _node = Node.Start(settings);
        _node.Admin("import", "users", _old.Write("copy", $"{Ann}:{{PLAIN}}an earlier password\n"));
        _node.Admin("move", "start", Ann);
        SetDoor();
    }

    private string MasterFile => _old.File("master");

    private string[] Switch => ["move", "switch", Ann, "--cache", _new.File("cache"), "--late-after", "0"];

    private string[] SwitchFromMaildir =>
        [.. Switch, "--maildir", $"{_old.File("mail")}/%u", "--users", _old.File("users")];

    private string State => (string)JsonNode.Parse(_node.Admin("move", "status", Ann, "--json"))![0]!["state"]!;

    public void Dispose()
    {
        _node.Dispose();
        _dovecot.Dispose();
        _new.Dispose();
        _old.Dispose();
    }

    [Fact]
    public void Without_a_list_a_user_switches_over_imap_once_the_door_has_kept_the_password()
    {
        string[] overImap =
        [
            .. Switch, "--imap", _dovecot.Imap.ToString(), "--pop3-from", _pop3s.ToString(), "--insecure",
            "--password-file", MasterFile,
        ];
        AssertRefused("No list and no login through the door has confirmed the password", overImap);
        ImapFolderContent before = ReadInbox();
        AssertRefused("The old server has accepted a password that does not work here", overImap);
        SetDoor("--keep-passwords");
        ReadInbox();

        _node.Admin(overImap);

        Assert.Equal("finished", State);
        ImapFolderContent after = ReadInbox();
        Assert.Equal(before.UidValidity, after.UidValidity);
        Assert.Equal(before.Messages, after.Messages);
        Assert.Equal(Maildrop.Read(_dovecot.Pop3, Ann, Node.Password(1))[0].Uidl, _node.Mailbox(1)[0].Uidl);
    }

    [Fact]
    public void The_last_pass_waits_for_a_session_that_the_old_server_does_not_close()
    {
        using ImapClient client = ImapNode.Open(_node.Endpoint("imaps"), 1);
        string master = File.ReadAllText(_old.File("dovecot-run/master.pid")).Trim();
        string[] servingTls = Tool.Run("pgrep", "-P", master, "imap-login").Trim().Split('\n');
        Tool.Run("kill", ["-STOP", .. servingTls]);
        try
        {
            string output = _node.Admin(SwitchFromMaildir);

            // A node gives up on the old server after five seconds.
            Assert.Matches(@"it was closed for ([5-9]|\d\d+)\.\d s", output);
        }
        finally
        {
            Tool.Run("kill", ["-CONT", .. servingTls]);
        }
    }

    [Fact]
    public void A_hold_is_undone_after_its_limit_or_a_signal_and_is_completed_after_a_kill()
    {
        Assert.Equal((1, "moving"), (SignalDuringLastPass("-TERM"), State));
        SignalDuringLastPass("-KILL");
        Assert.Equal("held", State);
        using (TcpListener silent = StartSilentServer())
        {
            AssertRefused("after 1 s (--max-hold)", [.. SwitchFrom(silent), "--max-hold", "1"]);
        }

        _node.Admin("move", "hold", Ann);
        _node.Admin(SwitchFromMaildir);

        Assert.Equal("finished", State);
        Assert.Equal("old", Assert.Single(ReadInbox().Messages).Subject);
    }

    private static TcpListener StartSilentServer()
    {
        TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        return listener;
    }

    private string[] SwitchFrom(TcpListener imap) =>
        [.. Switch, "--imap", $"{imap.LocalEndpoint}", "--password-file", MasterFile, "--users", _old.File("users")];

    /// <summary>A user who is held already gets no earlier pass, so the first connection is that of the last.</summary>
    private int SignalDuringLastPass(string signal)
    {
        using TcpListener silent = StartSilentServer();
        _node.Admin("move", "hold", Ann);
        ProcessStartInfo start = AdminCommand.Start(_node, SwitchFrom(silent));
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        using Process command = Process.Start(start)!;
        Until.True(() => silent.Pending() || command.HasExited, "the last pass has begun");
        Tool.Run("kill", signal, Invariant($"{command.Id}"));
        Until.True(() => command.HasExited, "the command has ended");
        return command.ExitCode;
    }

    private void AssertRefused(string reason, string[] command)
    {
        ToolResult result = AdminCommand.Try(_node, command);
        Assert.True(result.Output.Contains(reason, StringComparison.Ordinal), result.Output);
        Assert.Equal((1, "moving"), (result.ExitCode, State));
    }

    private void SetDoor(params string[] options) => _node.Admin(
    [
        "door", "set", "example.test", "--imap", $"imaps://{_dovecot.Imap}", "--pin", _dovecot.Fingerprint, .. options,
    ]);

    private ImapFolderContent ReadInbox() => ImapMailbox.Read(_node.Endpoint("imaps"), Ann, Node.Password(1))["INBOX"];
}
