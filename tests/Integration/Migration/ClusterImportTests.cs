using System.Globalization;
using System.Text;
using System.Text.Json;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Migration;

/// <summary>Mail can be imported through any node, whichever node owns the mailbox.</summary>
[Collection(nameof(SharedCluster))]
[Trait("Group", "cluster")]
public sealed class ClusterImportTests(SharedCluster shared) : IDisposable
{
    private const int Nodes = SharedCluster.Nodes;
    private const int Users = 4;

    private readonly Workplace _workplace = new();

    public void Dispose() => _workplace.Dispose();

    [Fact]
    public void An_import_on_any_node_keeps_ids_order_and_bytes_without_duplicates()
    {
        const int Messages = 150;
        NodeCluster cluster = shared.Cluster;
        string mbox = Mbox(Messages);

        // The imports go through the owner of the mailbox and through each other node in turn.
        foreach (int user in shared.TakeUsers(Users))
        {
            int via = cluster.HomeOf(user) + user;
            string text = Import(cluster, 1 + (via % Nodes), user, mbox);
            Assert.Contains($"{Messages} messages", text, StringComparison.Ordinal);
            for (int node = 1; node <= Nodes; node++)
            {
                List<StoredMessage> there = cluster[node].Mailbox(user);
                Assert.Equal(Enumerable.Range(1, Messages).Select(IdOf), there.Select(message => message.Uidl));
                Assert.Equal(
                    Enumerable.Range(1, Messages).Select(number => TextOf(number).ReplaceLineEndings("\r\n")),
                    there.Select(message => message.Text));
            }

            Assert.Contains(
                $" 0 messages (0 bytes) were imported, {Messages} were there already",
                Import(cluster, 1 + ((via + 1) % Nodes), user, mbox), StringComparison.Ordinal);
        }

        string metrics = string.Concat(Enumerable.Range(1, Nodes)
            .Select(node => Tool.Run("curl", "-sS", $"{cluster[node].Http}metrics")));
        Assert.Contains("kind=\"import_message\",result=\"answered\"", metrics, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "drill")]
    public void Folders_keep_their_UIDs_whichever_node_owns_the_mailbox()
    {
        const int Messages = 60;
        NodeCluster cluster = shared.Cluster;
        string maildir = Maildir(Messages);
        foreach (int user in shared.TakeUsers(Users))
        {
            foreach (int expected in new[] { Messages, 0 })
            {
                using JsonDocument report = JsonDocument.Parse(cluster.Admin(
                    1 + ((user + expected) % Nodes), "import", "maildir", maildir, "--mailbox", Node.User(user),
                    "--json"));
                Assert.Equal(
                    [("INBOX", expected, true), ("Sent/2024", expected, true)],
                    report.RootElement.GetProperty("folders").EnumerateArray().Select(folder => (
                        folder.GetProperty("name").GetString()!, folder.GetProperty("imported").GetInt32(),
                        folder.GetProperty("keepsUids").GetBoolean())));
            }

            Assert.Equal(
                Enumerable.Range(1, Messages).Select(number => TextOf(number).ReplaceLineEndings("\r\n")),
                cluster[1].Mailbox(user).Select(message => message.Text));
        }
    }

    [Fact]
    [Trait("Tier", "drill")]
    public async Task Killing_the_owner_during_an_import_leaves_every_message_once()
    {
        const int Messages = 1200;
        using NodeCluster cluster = NodeCluster.Start(Nodes, Users, lease: Lease.Short);
        string mbox = Mbox(Messages);
        Task<string>[] imports =
        [
            .. Enumerable.Range(1, Users).Select(user =>
                Task.Run(() => Import(cluster, 1, user, mbox), TestContext.Current.CancellationToken)),
        ];
        Until.True(
            () => Enumerable.Range(1, Users).All(user => imports[user - 1].IsCompleted || Count(cluster, user) >= 20),
            "all have begun");

        // The imports do not share the CPUs evenly, so some may have finished.
        Assert.True(imports.Count(import => !import.IsCompleted) >= Users / 2, "the imports were too fast");
        cluster.Kill(2);
        await Task.WhenAll(imports);

        for (int user = 1; user <= Users; user++)
        {
            string[] ids = [.. Uidls(cluster, user)];
            Assert.Equal(Enumerable.Range(1, Messages).Select(IdOf).Order(), ids.Order());
        }
    }

    private static string IdOf(int number) => string.Create(CultureInfo.InvariantCulture, $"id-{number:D5}");

    /// <summary>Some messages exceed one request between nodes, and some exceed one stored piece.</summary>
    private static string TextOf(int number)
    {
        int length = number % 50 == 7 ? 45_000 : number % 75 == 11 ? 300_000 : 200;
        StringBuilder text = new($"Subject: {number}\nX-UIDL: {IdOf(number)}\n\n");
        for (int line = 0; text.Length < length; line++)
        {
            text.Append(CultureInfo.InvariantCulture, $"{line} {new string('x', 60)}\n");
        }

        return text.ToString();
    }

    private static string Import(NodeCluster cluster, int via, int user, string mbox) => cluster.Admin(
        via, "import", "mbox", mbox, "--uidl-from", "x-uidl", "--mailbox", Node.User(user));

    private static int Count(NodeCluster cluster, int user) =>
        Maildrop.Count(cluster[1].Pop3, Node.User(user), Node.Password(user));

    private static IEnumerable<string> Uidls(NodeCluster cluster, int user)
    {
        using Dialogue dialogue = Dialogue.Pop3(cluster[1].Pop3, Node.User(user), Node.Password(user));
        dialogue.Ask("UIDL", "+OK");
        return [.. Encoding.Latin1.GetString(dialogue.ReadMultiline())
            .Split("\r\n", StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(' ')[1])];
    }

    /// <summary>Creates a Maildir that has the same messages in INBOX and in one other folder.</summary>
    private string Maildir(int messages)
    {
        foreach ((string folder, int validity) in new[] { ("", 1719400000), (".Sent.2024", 1719400001) })
        {
            string path = Path.Combine(_workplace.File("Maildir"), folder);
            Directory.CreateDirectory(Path.Combine(path, "cur"));
            Directory.CreateDirectory(Path.Combine(path, "new"));
            StringBuilder list = new($"3 V{validity} N{messages + 1}\n");
            for (int number = 1; number <= messages; number++)
            {
                File.WriteAllText(Path.Combine(path, "cur", $"{number}.M1.host:2,S"), TextOf(number));
                list.Append(CultureInfo.InvariantCulture, $"{number} :{number}.M1.host\n");
            }

            File.WriteAllText(Path.Combine(path, "dovecot-uidlist"), list.ToString());
        }

        return _workplace.File("Maildir");
    }

    private string Mbox(int messages)
    {
        StringBuilder mbox = new();
        for (int number = 1; number <= messages; number++)
        {
            mbox.Append("From a@b.test Fri Jul  8 12:08:34 2011\n").Append(TextOf(number)).Append('\n');
        }

        return _workplace.Write("mbox", mbox.ToString());
    }
}
