using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Imap;

/// <summary>Tests the features that IMAP shares with other protocols, over sockets: PROXY, limits and timers.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "quick")]
public sealed class ImapEdgeTests
{
    [Fact]
    public void Limits_count_the_client_behind_a_proxy_and_bad_input_hangs_nothing()
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace);
        ImapNode.Configure(settings);
        JsonNode imap = settings.Root["Imap"]!;
        imap["Bindings"]![0]!["ProxyProtocolFrom"] = new JsonArray("127.0.0.0/8");
        imap["LoginType"] = "PlainTextLogin";
        imap["MaxConnectionFromSingleIP"] = 1;
        imap["MaxConnectionsPerUser"] = 1;
        imap["PreAuthenticatedConnectionTimeout"] = "00:00:05";
        using Node node = Node.Start(settings);
        string login = $"a LOGIN {Node.User(1)} {Node.Password(1)}";

        using Dialogue first = From("192.0.2.1", "* OK");
        first.Ask(login, "a OK");
        using Dialogue sameSource = From("192.0.2.1", "* BYE [LIMIT]");
        using Dialogue sameUser = From("192.0.2.2", "* OK");
        sameUser.Ask(login, "a NO");

        first.SendLine("s SELECT INBOX");
        string selected;
        do
        {
            selected = first.ReadLine();
        }
        while (selected.StartsWith('*'));
        Assert.StartsWith("s OK", selected, StringComparison.Ordinal);
        first.Ask($"b UID FETCH {string.Join(',', Enumerable.Range(1, 1_000_000))} FLAGS", "b BAD Line too long");
        first.Ask("c NOOP", "c OK");

        using Dialogue silent = From("192.0.2.3", "* OK");
        silent.Ask("a LOGIN {5}", "+");
        silent.Expect("* BYE");
        silent.ExpectEnd();

        Dialogue From(string source, string greeting)
        {
            Dialogue dialogue = Dialogue.Connect(node.Endpoint("imap"));
            dialogue.Ask($"PROXY TCP4 {source} 192.0.2.9 50000 143", greeting);
            return dialogue;
        }
    }
}
