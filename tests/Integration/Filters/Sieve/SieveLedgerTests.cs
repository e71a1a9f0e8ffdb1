using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using MailKit;
using MailKit.Net.Imap;
using Xunit;

namespace MailCluster.Integration.Filters.Sieve;

/// <summary>The actions of scripts happen exactly once while nodes are killed (invariant I2).</summary>
[Collection(nameof(Alone))]
[Trait("Group", "sieve")]
[Trait("Tier", "drill")]
public sealed partial class SieveLedgerTests(ITestOutputHelper output)
{
    private const int Users = 8;
    private const int Archive = Users + 1;

    /// <summary>This script runs on the node that receives a message, and needs no second commit.</summary>
    private const string Filing =
        """
        require ["copy", "duplicate", "editheader", "fileinto", "imap4flags", "mailbox", "regex"];
        if header :regex "X-Ledger" "[02468]$" { fileinto :create :flags "Even" "Even"; }
        else { fileinto :create :flags "Odd" "Odd"; }
        keep;
        """;

    /// <summary>This one runs in the spool. A mark that outlived a failed commit would discard the message.</summary>
    private const string Forwarding =
        """
        if duplicate :header "X-Ledger" { fileinto :create "Twice"; stop; }
        addheader "X-Filtered" "yes";
        redirect :copy "user0009@example.test";
        """;

    private int Seed { get; } = TestSeed.Get();

    [Fact]
    public void Every_message_is_in_its_folders_and_redirected_exactly_once()
    {
        output.WriteLine($"MAILCLUSTER_SEED={Seed}");
        using Workplace workplace = new();
        using NodeCluster cluster = NodeCluster.Start(
            3, Archive, ImapNode.Configure, isLoopback: true, lease: Lease.Short);

        // Every node has looked for scripts before there are any, so it depends on the notice of the change.
        for (int node = 1; node <= cluster.Count; node++)
        {
            cluster[node].Deliver(Archive, "Subject: first\r\n\r\ntext\r\n");
        }

        string[] scripts =
        [
            workplace.Write("a.sieve", Filing),
                workplace.Write("b.sieve", Filing.Insert(Filing.IndexOf('\n'), Forwarding)),
        ];
        Parallel.For(
            1, Users + 1, user => cluster.Admin(1, "sieve", "put", Node.User(user), scripts[user % 2], "--activate"));
        Ledger ledger = new();
        Senders senders = new((client, attempt) => cluster.Any(client + attempt), ledger, Users, Seed)
        {
            Pause = cluster.PaceClient,
        };
        senders.Start();
        foreach (int node in (int[])[1, 2])
        {
            Await(ledger);
            cluster.Kill(node);
            Await(ledger);
            cluster.StartNode(node);
        }

        senders.Stop();
        cluster.WaitUntilDelivered();

        output.WriteLine($"{ledger.Acknowledged} messages were acknowledged, and {senders.Failed} failed.");
        ledger.AssertKept(cluster[3], Users);
        Assert.Equal(
            Enumerable.Range(1, Users).SelectMany(user => AssertFiled(cluster[3], user)).Order(),
            cluster[3].Mailbox(Archive).Skip(cluster.Count)
                .Select(
                    message => $"{DeliveredTo().Match(message.Text).Groups[1]} {Ledger.IdOf(message.Text)}").Order());
    }

    private static void Await(Ledger ledger)
    {
        int enough = ledger.Acknowledged + 200;
        Until.True(() => ledger.Acknowledged >= enough, "200 more messages are acknowledged");
    }

    /// <returns>The copies that the user has to have redirected.</returns>
    private static IEnumerable<string> AssertFiled(Node node, int user)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        using ImapClient client = ImapNode.Open(node.Endpoint("imaps"), user);
        Dictionary<string, string[]> folders = client.GetFolders(client.PersonalNamespaces[0], false, token)
            .ToDictionary(folder => folder.FullName, folder =>
            {
                folder.Open(FolderAccess.ReadOnly, token);
                return folder.Fetch(0, -1, MessageSummaryItems.Envelope | MessageSummaryItems.Flags, token)
                    .Select(message => $"{message.Envelope!.Subject}{string.Concat(message.Keywords)}").ToArray();
            });
        string[] kept = folders["INBOX"];
        Assert.NotEmpty(kept);
        Assert.Equal(kept.Where(id => id[^1] % 2 == 0).Select(id => id + "Even"), folders["Even"]);
        Assert.Equal(kept.Where(id => id[^1] % 2 == 1).Select(id => id + "Odd"), folders["Odd"]);
        Assert.Equal(2 * kept.Length, folders.Values.Sum(ids => ids.Length));
        return user % 2 == 1 ? kept.Select(id => $"{Node.User(user)} {id}") : [];
    }

    [GeneratedRegex(@"^Delivered-To: (\S+)\r\nX-Filtered: yes\r$", RegexOptions.Multiline)]
    private static partial Regex DeliveredTo();
}
