using System.Diagnostics;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Pop3;

/// <summary>
/// Tests POP3 connection and login limits, at each limit and one above it, across listeners and protocols.
/// </summary>
[Collection(nameof(Alone))]
[Trait("Group", "quick")]
public sealed class Pop3LimitTests
{
    [Fact]
    public void The_connection_limit_of_the_node_covers_all_listeners()
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 1 };
        settings.Pop3["MaxConnections"] = 2;
        using Node node = Node.Start(settings);
        using Dialogue first = Dialogue.Connect(node.Pop3);
        first.Expect("+OK");
        Dialogue second = Dialogue.Connect(node.Pop3s, tls: true);
        second.Expect("+OK");
        using (Dialogue third = Dialogue.Connect(node.Endpoint("pop3", ipv6: true)))
        {
            third.Expect("-ERR [SYS/TEMP] Too many connections");
            third.ExpectEnd();
        }

        second.Ask("QUIT", "+OK");
        second.Dispose();
        Until.True(() => IsServed(node), "a place is free again");
    }

    [Fact]
    public void The_connection_limit_per_source_covers_all_listeners()
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 1 };
        settings.Pop3["MaxConnectionFromSingleIP"] = 2;
        foreach (JsonNode? binding in settings.Pop3["Bindings"]!.AsArray())
        {
            binding!["Tls"] = "None";
            binding["ProxyProtocolFrom"] = new JsonArray("127.0.0.0/8");
        }

        using Node node = Node.Start(settings);
        using Dialogue first = From(node, "pop3", "192.0.2.1");
        first.Expect("+OK");
        using Dialogue second = From(node, "pop3s", "192.0.2.1");
        second.Expect("+OK");
        foreach (string binding in (string[])["pop3", "pop3s"])
        {
            using Dialogue third = From(node, binding, "192.0.2.1");
            third.Expect("-ERR [SYS/TEMP] Too many connections");
            third.ExpectEnd();
            using Dialogue other = From(node, binding, "192.0.2.2");
            other.Expect("+OK");
        }
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-2449")]
    public void The_session_limit_per_user_frees_slots_on_any_disconnect()
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 2 };
        settings.Pop3["MaxConnectionsPerUser"] = 2;

        // The first session must not time out before the third login, which takes seconds on a busy machine.
        settings.Pop3["AuthenticatedConnectionTimeout"] = "00:00:10";
        using Node node = Node.Start(settings);
        Action<Dialogue>[] endings =
        [
            dialogue => dialogue.Ask("QUIT", "+OK"), dialogue => dialogue.Reset(), dialogue => dialogue.Dispose(),
            dialogue => dialogue.Expect("-ERR Inactivity"),
        ];
        foreach (Action<Dialogue> end in endings)
        {
            using Dialogue first = Dialogue.Pop3(node.Pop3, Node.User(1), Node.Password(1));
            Dialogue second = Dialogue.Pop3(node.Pop3s, Node.User(1), Node.Password(1), tls: true);
            using (Dialogue third = Dialogue.Connect(node.Pop3))
            {
                third.Expect("+OK");
                third.Ask($"USER {Node.User(1)}", "+OK");
                third.Ask($"PASS {Node.Password(1)}", "-ERR [IN-USE]");
                // The connection stays open, and another user is counted separately.
                third.Ask($"USER {Node.User(2)}", "+OK");
                third.Ask($"PASS {Node.Password(2)}", "+OK");
            }

            end(second);
            Until.True(() => MayLogIn(node, 1), "a session is free again");
            second.Dispose();
        }
    }

    [Fact]
    public void Password_guessing_is_delayed_then_blocked_while_known_clients_log_in()
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 2 };
        settings.Root["Accounts"] = new JsonObject
        {
            ["MaxLogonFailuresPerSource"] = 7, ["MaxLogonDelay"] = "00:00:00.5",
        };
        using Node node = Node.Start(settings);
        Assert.True(MayLogIn(node, 1));
        long start = Stopwatch.GetTimestamp();
        for (int failures = 0; failures < 7; failures++)
        {
            using Dialogue guess = Dialogue.Connect(node.Pop3);
            guess.Expect("+OK");
            guess.Ask($"USER {(failures % 2 == 0 ? Node.User(2) : "nobody@example.test")}", "+OK");
            guess.Ask("PASS wrong", "-ERR [AUTH]");
        }

        Assert.True(Stopwatch.GetElapsedTime(start) >= TimeSpan.FromMilliseconds(250), "The seventh had to wait.");
        foreach (string user in (string[])[Node.User(2), "nobody@example.test"])
        {
            // The login is refused even for the user whose password this is.
            using Dialogue stopped = Dialogue.Connect(node.Pop3);
            stopped.Expect("+OK");
            stopped.Ask($"USER {user}", "+OK");
            stopped.Ask($"PASS {Node.Password(2)}", "-ERR [SYS/TEMP] Login is not possible now");
            stopped.Ask("CAPA", "+OK");
            using Dialogue submission = Dialogue.Smtp(node.Endpoint("submissions"), tls: true);
            string plain = Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{user}\0{Node.Password(2)}"));
            submission.Ask($"AUTH PLAIN {plain}", "454 4.7.0");
        }

        Assert.True(MayLogIn(node, 1));
    }

    private static bool IsServed(Node node)
    {
        using Dialogue dialogue = Dialogue.Connect(node.Pop3);
        return dialogue.ReadReply().StartsWith("+OK", StringComparison.Ordinal);
    }

    private static bool MayLogIn(Node node, int user)
    {
        using Dialogue dialogue = Dialogue.Connect(node.Pop3);
        dialogue.Expect("+OK");
        dialogue.Ask($"USER {Node.User(user)}", "+OK");
        bool isIn = dialogue.Ask($"PASS {Node.Password(user)}").StartsWith("+OK", StringComparison.Ordinal);
        dialogue.Ask("QUIT", "+OK");
        return isIn;
    }

    private static Dialogue From(Node node, string binding, string address)
    {
        Dialogue dialogue = Dialogue.Connect(node.Endpoint(binding));
        dialogue.Send($"PROXY TCP4 {address} 192.0.2.110 1 110\r\n");
        return dialogue;
    }
}
