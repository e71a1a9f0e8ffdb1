using System.Net;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;
using static MailCluster.Integration.Migration.WorkingClients;

namespace MailCluster.Integration.Migration;

/// <summary>Moves a domain from Postfix and Dovecot to three nodes with the commands of docs/moving.md.</summary>
[Collection(nameof(Serial))]
[Trait("Group", "imports")]
public sealed class DoorMoveTests(ITestOutputHelper output) : IDisposable
{
    private const string Heading = "Move from Postfix and Dovecot";

    /// <summary>The balancers prefer this node for IMAP and submission, until it is drained.</summary>
    private const int Drained = 2;

    private static readonly int[] Users = [Ann, Bob, Cat];

    private readonly Workplace _old = new();
    private readonly OtherHosts _hosts = new();
    private string? _tlsDirectory;

    private string Certificate => $"{_tlsDirectory}/cert.pem";

    public void Dispose()
    {
        _hosts.Dispose();
        _old.Dispose();
    }

    [Fact]
    [Trait("Tier", "drill")]
    public void Clients_keep_working_through_a_whole_move_behind_the_door_while_a_node_is_drained()
    {
        Tool.Require("mbsync", "mpop");
        string users = _old.Write("users", LoginsOf(Node.Password));
        string transport = _old.Write("transport", "");
        using Dovecot dovecot = new(
            _old, hasImap: true,
            settings: $"login_trusted_networks = 127.0.0.1\npassdb {{\n  driver = passwd-file\n  args = {users}\n}}");
        IPEndPoint oldSmtp = _hosts.AddHost("old.test");
        using PostfixHost postfix = StartPostfix(oldSmtp, transport);
        using NodeCluster cluster = NodeCluster.Start(3, users: 0, Configure, isLoopback: true);
        Node node = cluster[1];
        using Balancer imaps = Balance(cluster, "imaps", Drained, 3);
        using Balancer pop3 = Balance(cluster, "pop3", 3);
        using Balancer submissions = Balance(cluster, "submissions", Drained, 1);
        using Balancer mx = Balance(cluster, "gateway", 3);
        Array.ForEach(Users, user => dovecot.Save(Node.User(user), "Subject: old\n\ntext\n"));
        dovecot.Admin("mailbox create", Node.User(Ann), "Work");
        PublicNames oldNames = new(dovecot.Imap, dovecot.Pop3, oldSmtp, oldSmtp);
        using WorkingClients clients = new(_old, oldNames, _old.File("cert.pem"));
        clients.ReadAll();

        // Bob has changed his password at the old server since the list was copied for the import.
        string copy = _old.Write("copy", LoginsOf(user => user == Bob ? "an earlier password" : Node.Password(user)));
        Dictionary<string, string> examples = ExamplesFor(dovecot, oldSmtp, copy);
        ManualSteps manual = new("moving.md", Heading, examples);
        Array.ForEach(["import users", "relay set", "relay trust", "move start"], step => manual.Run(node, step));
        examples["/etc/dovecot/users"] = users;
        manual.Run(node, "door set", "--pin", dovecot.Fingerprint);
        clients.Resolve(new(imaps.Endpoint, pop3.Endpoint, submissions.Endpoint, mx.Endpoint), Certificate);
        clients.Start();
        clients.WaitForWork();
        manual.Run(node, "move run");
        clients.WaitForWork();

        output.WriteLine(manual.Run(node, "move switch"));
        clients.WaitForWork();
        SendToOldServer(oldSmtp, "stranded");
        Redirect(clients, node, postfix, transport, Node.User(Ann));
        SendToOldServer(oldSmtp, "redirected");
        manual.Run(node, "move run");

        // Bob's session passes through this node.
        node.Admin("cluster", "drain", NodeCluster.NameOf(Drained));
        imaps.Remove(cluster[Drained].Endpoint("imaps"));
        submissions.Remove(cluster[Drained].Endpoint("submissions"));
        string switched = manual.Run(node, "move switch");
        output.WriteLine(switched);
        Assert.Contains($"{Node.User(Bob)} gets the password", switched, StringComparison.Ordinal);
        Assert.Contains("2 of 2 moving users now work here", switched, StringComparison.Ordinal);
        Assert.Equal(0, cluster[Drained].WaitForExit());
        clients.WaitForWork();

        Redirect(clients, node, postfix, transport, "example.test");
        Array.ForEach(["move run", "door remove", "relay remove"], step => manual.Run(node, step));
        manual.AssertDone();
        clients.WaitForWork();
        clients.Stop();
        output.WriteLine($"{clients.Sent.Count} messages were sent. The clients retried after:\n{clients.Failures}");

        cluster.WaitUntilDelivered();
        clients.ReadAll();
        AssertNothingIsLostOrDoubled(clients, node);
        AssertNothingWasDownloadedAgain(clients, node);
    }

    private static void AssertNothingIsLostOrDoubled(WorkingClients clients, Node node)
    {
        foreach (int user in Users)
        {
            IEnumerable<string> appended = user == Bob ? clients.AppendedByBob.Keys : [];
            string[] expected = ["old", "stranded", "redirected", .. clients.Sent, .. appended];
            string[] found = SubjectsOf(Read(node, user, "INBOX"));
            Assert.Distinct(found);
            Assert.Equal(expected.Order(StringComparer.Ordinal), found.Except(clients.Unanswered));
        }

        IReadOnlyList<ImapMessage> drafts = Read(node, Ann, "Work");
        Assert.Equal(clients.AddedByAnn.Order(StringComparer.Ordinal), SubjectsOf(drafts));
        Assert.Equal(clients.AddedByAnn.SkipLast(1).Order(StringComparer.Ordinal), FlaggedOf(drafts));
        Assert.Subset(
            FlaggedOf(Read(node, Bob, "INBOX")).ToHashSet(),
            clients.AppendedByBob.Where(each => each.Value).Select(each => each.Key).ToHashSet());
    }

    private static void AssertNothingWasDownloadedAgain(WorkingClients clients, Node node)
    {
        // A second download would get another file name.
        Assert.Equal(clients.FilesOfAnn, [.. clients.CurrentFilesOfAnn()]);
        Assert.Equal(SubjectsOf(Read(node, Ann, "INBOX")), clients.SubjectsOfAnn("INBOX"));
        Assert.Equal(SubjectsOf(Read(node, Ann, "Work")), clients.SubjectsOfAnn("Work"));
        Assert.Equal(
            SubjectsOf(Read(node, Bob, "INBOX")),
            clients.SeenByBob.Select(each => each.Subject).Order(StringComparer.Ordinal));
        Assert.Equal(SubjectsOf(Read(node, Cat, "INBOX")), clients.FetchedByCat());
    }

    private static IReadOnlyList<ImapMessage> Read(Node node, int user, string folder) =>
        ImapMailbox.Read(node.Endpoint("imaps"), Node.User(user), Node.Password(user))[folder].Messages;

    private static string[] SubjectsOf(IEnumerable<ImapMessage> messages) =>
        [.. messages.Select(message => message.Subject).Order(StringComparer.Ordinal)];

    private static string[] FlaggedOf(IEnumerable<ImapMessage> messages) =>
        SubjectsOf(messages.Where(message => message.Flags.Contains("Flagged", StringComparison.Ordinal)));

    private static string LoginsOf(Func<int, string> password) =>
        string.Concat(Users.Select(user => $"{Node.User(user)}:{{PLAIN}}{password(user)}\n"));

    private static Balancer Balance(NodeCluster cluster, string listener, params int[] nodes) =>
        new(nodes.Select(node => cluster[node].Endpoint(listener)));

    /// <summary>This sender still uses the old MX record.</summary>
    private static void SendToOldServer(IPEndPoint oldSmtp, string subject)
    {
        using Dialogue smtp = Dialogue.Smtp(oldSmtp);
        Sending.Envelope(smtp, "x@far.test", "", [.. Users.Select(Node.User)]);
        smtp.Ask("DATA", "354");
        smtp.Ask($"From: x@far.test\r\nSubject: {subject}\r\n\r\ntext\r\n.", "250");
    }

    /// <summary>
    /// No mail is sent meanwhile, because Postfix defers a message for a minute if a reload interrupts its delivery.
    /// </summary>
    private static void Redirect(WorkingClients clients, Node node, PostfixHost postfix, string transport, string name)
    {
        lock (clients.Sending)
        {
            Until.True(
                () => node.Admin("relay", "show", "example.test").Contains("messages: 0.", StringComparison.Ordinal),
                "the relayed mail has left");
            Until.True(() => postfix.IsQueueEmpty, "Postfix has delivered its queue", state: postfix.LogForFailure);
            File.WriteAllText(transport, $"{name} smtp:[127.0.0.1]:{node.Smtp.Port}\n");
            postfix.Reload();
        }
    }

    private Dictionary<string, string> ExamplesFor(Dovecot dovecot, IPEndPoint oldSmtp, string users) => new()
    {
        ["/etc/dovecot/users"] = users, ["/var/vmail"] = _old.File("mail"), ["192.0.2.1"] = "127.0.0.1",
        ["old.example.com:993"] = dovecot.Imap.ToString(), ["old.example.com:110"] = dovecot.Pop3.ToString(),
        ["old.example.com"] = oldSmtp.ToString(), ["ann@"] = "user0001@", ["example.com"] = "example.test",
    };

    private PostfixHost StartPostfix(IPEndPoint at, string transport) => new(
        at, "example.test", $"inline:{{ {string.Join(", ", Users.Select(Node.User).Select(to => $"{to}={to}/"))} }}",
        $"virtual_mailbox_base = {_old.File("mail")}", "virtual_uid_maps = static:65534",
        "virtual_gid_maps = static:65534", $"transport_maps = texthash:{transport}");

    /// <summary>Nodes behind one address share one certificate, which the first node creates at startup.</summary>
    private void Configure(NodeSettings settings)
    {
        ImapNode.Configure(settings);
        _hosts.Connect(settings);
        settings.HasOwnProcess = (string)settings.Root["Node"]!["Name"]! == NodeCluster.NameOf(Drained);
        if (_tlsDirectory is null)
        {
            _tlsDirectory = Path.Combine(settings.Workplace.DataDirectory, "tls");
            return;
        }

        JsonObject files = new() { ["CertificateFile"] = Certificate, ["KeyFile"] = $"{_tlsDirectory}/key.pem" };
        settings.Root["Tls"] = new JsonObject { ["Certificates"] = new JsonArray(files) };
    }
}
