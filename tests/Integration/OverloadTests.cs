using System.Text;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration;

/// <summary>Gives the real program more work than its CPU or its disk can do at once.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "load")]
public sealed class OverloadTests
{
    [Fact]
    public void A_new_node_with_default_settings_serves_a_burst_that_has_waited()
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 2, HasOwnProcess = true };
        settings.BackPressure.Remove("MaxTurnDelay");
        settings.BackPressure.Remove("MaxCommitDelay");
        using Node node = Node.Start(settings);
        List<Dialogue> users = [];
        List<Dialogue> senders = [];
        try
        {
            node.Pause();
            for (int client = 0; client < 300; client++)
            {
                users.Add(Dialogue.Connect(node.Pop3));
                users[^1].Send($"USER {Node.User(1)}\r\nPASS {Node.Password(1)}\r\n");
                senders.Add(Dialogue.Connect(node.Smtp));
            }

            node.Resume();
            senders.ForEach(sender => sender.Expect("220"));
            for (int reply = 0; reply < 3; reply++)
            {
                users.ForEach(user => user.Expect("+OK"));
            }
        }
        finally
        {
            node.Resume();
            users.ForEach(user => user.Dispose());
            senders.ForEach(sender => sender.Dispose());
        }
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-15")]
    public void A_slow_store_sheds_only_new_gateway_clients()
    {
        Tool.Require("strace");
        using Workplace workplace = new();
        NodeSettings settings = new(workplace)
        {
            SeedUsers = 2,
            Wrapper =
            [
                "strace", "-f", "--seccomp-bpf", "-o", "/dev/null", "-e", "trace=fdatasync,fsync",
                "-e", "inject=fdatasync,fsync:delay_enter=300000",
            ],
        };
        settings.BackPressure["MaxCommitDelay"] = "00:00:00.1";
        using Node node = Node.Start(settings);
        using Dialogue outsider = Dialogue.Smtp(node.Smtp);
        using Dialogue user = Dialogue.Smtp(node.Endpoint("submissions"), tls: true);
        user.Ask($"AUTH PLAIN {Plain(1)}", "235");

        int delivered = 0;
        string greeting = "";
        Until.True(
            () =>
            {
                Send(user, Node.User(1));
                delivered++;
                using Dialogue newcomer = Dialogue.Connect(node.Smtp);
                greeting = newcomer.ReadReply();
                return greeting.StartsWith("421 4.3.2", StringComparison.Ordinal);
            },
            "a new gateway client is turned away");

        // Open sessions continue, and local users can still connect.
        Send(outsider, "sender@elsewhere.test");
        delivered++;
        using Dialogue other = Dialogue.Smtp(node.Endpoint("submissions"), tls: true);
        other.Ask($"AUTH PLAIN {Plain(2)}", "235");
        Send(other, Node.User(2));
        delivered++;
        using Dialogue plain = Dialogue.Smtp(node.Endpoint("submission"));
        Assert.Equal(delivered, node.Mailbox(2).Count);
        node.WaitForLog("BackPressure:MaxCommitDelay");
        Assert.Contains(
            "mailcluster_edge_connections_shed_total{protocol=\"smtp\",who=\"stranger\",why=\"commit\"}",
            Metrics(node), StringComparison.Ordinal);

        // Once the backlog is gone, unauthenticated clients are admitted again.
        Until.True(
            () =>
            {
                using Dialogue newcomer = Dialogue.Connect(node.Smtp);
                return newcomer.ReadReply().StartsWith("220", StringComparison.Ordinal);
            },
            "a new gateway client is greeted");
    }

    private static string Metrics(Node node)
    {
        using HttpClient client = new();
        return client.GetStringAsync(new Uri(node.Http, "metrics")).GetAwaiter().GetResult();
    }

    private static void Send(Dialogue dialogue, string sender)
    {
        dialogue.Ask($"MAIL FROM:<{sender}>", "250");
        dialogue.Ask($"RCPT TO:<{Node.User(2)}>", "250");
        dialogue.Ask("DATA", "354");
        dialogue.Send("Subject: slow\r\n\r\nbody\r\n");
        dialogue.Ask(".", "250");
    }

    private static string Plain(int user) =>
        Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{Node.User(user)}\0{Node.Password(user)}"));
}
