using System.Text;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ObjectStorage;

/// <summary>Tests a single node whose large bodies are in a real S3 server.</summary>
[Trait("Group", "objects")]
public sealed class ObjectStoreTests : IDisposable
{
    private readonly Bucket _bucket = new();
    private readonly Workplace _workplace = new();
    private readonly NodeSettings _settings;

    public ObjectStoreTests()
    {
        _settings = new(_workplace) { SeedUsers = 2 };
        _bucket.Configure(_settings);
        ImapNode.Configure(_settings);
    }

    [Fact]
    public void An_outage_refuses_no_mail_and_gives_readers_temporary_errors()
    {
        using OtherHosts hosts = new();
        hosts.Connect(_settings);
        Receiver remote = hosts.Add("remote.test");
        using Node node = Node.Start(_settings);
        string[] mail = [Bucket.Message("first", 600_000), Bucket.Message("small", 9), Bucket.Message("put", 90_000)];
        node.Deliver(1, mail[0]);
        node.Deliver(1, mail[1]);
        using ImapDialogue imap = new(node.Endpoint("imaps"), 1);
        imap.Append("INBOX", Encoding.ASCII.GetBytes(mail[2]));
        imap.Ask("SELECT INBOX");
        imap.Ask("FETCH 3 BODYSTRUCTURE");
        Assert.Equal("1", Bucket.Metric(node, "writable"));

        _bucket.Server.Kill();
        string during = Bucket.Message("during", 300_000);
        node.Deliver(2, during);
        node.Mailbox(2).Single().AssertIs(Encoding.ASCII.GetBytes(during));
        Submission.Send(node, 1, mail[0], "bob@remote.test");
        Assert.EndsWith(mail[0][^100_000..], remote.Single().Text, StringComparison.Ordinal);
        Assert.Equal(("0", "2"), (Bucket.Metric(node, "writable"), Bucket.Metric(node, "fallbacks_total")));
        Assert.Contains("Connection refused", node.Admin("store", "status"), StringComparison.Ordinal);
        AssertOnlyBodiesAreOutOfReach(node, imap);
        Assert.NotEqual(
            0, AdminCommand.Try(node, "export", "mailbox", Node.User(1), _workplace.File("export")).ExitCode);

        _bucket.Server.Start();
        Until.True(() => Bucket.Metric(node, "moved_total") == "2", "both bodies are moved", state: node.LogForFailure);
        node.Mailbox(2).Single().AssertIs(Encoding.ASCII.GetBytes(during));
        Assert.All(
            node.Mailbox(1).Zip(mail), pair => Assert.EndsWith(pair.Second, pair.First.Text, StringComparison.Ordinal));
        Assert.Contains(mail[0], string.Join("\r\n", imap.Ask("FETCH 1:3 BODY.PEEK[]")), StringComparison.Ordinal);
        Assert.Contains("Intact: 5. Missing: 0. Damaged: 0.", node.Admin("store", "audit"), StringComparison.Ordinal);
    }

    [Fact]
    public void Outbound_mail_waits_in_the_queue_while_its_object_is_out_of_reach()
    {
        using OtherHosts hosts = new();
        hosts.Connect(_settings);
        using ManualResetEventSlim accepts = new();
        Receiver remote = hosts.Add("remote.test", command => ValueTask.FromResult(
            command.StartsWith("RCPT", StringComparison.Ordinal) && !accepts.IsSet ? "450 4.2.0 Not now" : null));
        using Node node = Node.Start(_settings);
        string mail = Bucket.Message("outbound", 300_000);
        Submission.Send(node, 1, mail, "bob@remote.test");
        Until.True(() => LastError().Length > 0, "the first attempt has failed");

        _bucket.Server.Kill();
        accepts.Set();
        node.Admin("queue", "retry", "--all");
        Until.True(
            () => LastError().Contains("could not read", StringComparison.Ordinal), "it is deferred", state: LastError);
        Assert.Empty(remote.Taken);

        _bucket.Server.Start();
        node.Admin("queue", "retry", "--all");
        Assert.EndsWith(mail[^300_000..], remote.Single().Text, StringComparison.Ordinal);

        string LastError() => Bucket.Json(node, "queue", "list")[0].GetProperty("lastError").GetString() ?? "";
    }

    [Fact]
    [Trait("Tier", "drill")]
    public void A_backup_restores_with_the_bucket_and_a_trial_restore_only_reads_it()
    {
        string[] mail = [Bucket.Message("object", 300_000), Bucket.Message("row", 9), Bucket.Message("rows", 300_000)];
        string backup = _workplace.File("mail.db");
        using (Node node = Node.Start(_settings))
        {
            node.Deliver(1, mail[0]);
            node.Deliver(1, mail[1]);
            _bucket.Server.Kill();
            node.Deliver(1, mail[2]);
            Assert.Contains("objects in http", node.Admin("backup", backup), StringComparison.Ordinal);
            _bucket.Server.Start();

            // The backup does not know this object, so the restored copy finds it orphaned.
            Until.True(() => Bucket.Metric(node, "moved_total") == "1", "the body is moved", state: node.LogForFailure);
            node.Admin("user", "remove", Node.User(1));
            node.Admin("mailbox", "restore-backup", Node.User(1), "--file", backup);
            AssertHas(node, mail);
            Assert.Equal(0, node.Stop());
        }

        using Workplace elsewhere = new();
        NodeSettings trial = new(elsewhere) { SeedUsers = 0 };
        _bucket.Configure(trial);
        Assert.Contains("store claim", Offline(trial, "restore", backup).Output, StringComparison.Ordinal);
        Assert.Equal(0, Offline(trial, "master-key", "rotate").ExitCode);
        using (Node copy = Node.Start(trial))
        {
            AssertHas(copy, mail);
            copy.WaitForLog("restored or moved copy");
            string metrics = Tool.Run("curl", "-sS", $"{copy.Http}metrics");
            Assert.Contains("\nmailcluster_objects_unclaimed 1", metrics, StringComparison.Ordinal);
            Assert.Equal(1, AdminCommand.Try(copy, "store", "audit", "--delete-orphans").ExitCode);
            Assert.Contains("add --force", AdminCommand.Try(copy, "store", "claim").Output, StringComparison.Ordinal);
            Assert.True(Bucket.Json(copy, "store", "claim", "--force").GetProperty("writable").GetBoolean());
            Assert.Contains("orphaned", copy.Admin("store", "audit", "--delete-orphans"), StringComparison.Ordinal);
            Assert.Equal(0, copy.Stop());
        }

        // This puts back the key from before the rotation.
        _bucket.Configure(trial);
        File.Delete(elsewhere.File("ready"));
        Assert.Contains("is the wrong one", Node.Refused(trial).Output, StringComparison.Ordinal);
        Assert.Contains("--lose-mail", Offline(trial, "master-key", "discard", "-y").Output, StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _workplace.Dispose();
        _bucket.Dispose();
    }

    private static ToolResult Offline(NodeSettings settings, params string[] words) =>
        Tool.Try(Programs.MailCluster, null, [.. words, "--config", settings.WriteConfiguration()]);

    private static void AssertHas(Node node, string[] mail)
    {
        List<StoredMessage> found = node.Mailbox(1);
        Assert.Equal(mail.Length, found.Count);
        Assert.All(found.Zip(mail), pair => pair.First.AssertIs(Encoding.ASCII.GetBytes(pair.Second)));
    }

    /// <summary>Messages 1 and 3 are objects, and the structure of message 3 is cached.</summary>
    private static void AssertOnlyBodiesAreOutOfReach(Node node, ImapDialogue imap)
    {
        using Dialogue pop3 = Dialogue.Pop3(node.Pop3, Node.User(1), Node.Password(1));
        pop3.Ask("RETR 1", "-ERR [SYS/TEMP]");
        pop3.Ask("TOP 1 5000", "-ERR [SYS/TEMP]");
        pop3.Ask("TOP 1 3", "+OK");
        Assert.EndsWith(
            "See the attachment.\r\n", Encoding.ASCII.GetString(pop3.ReadMultiline()), StringComparison.Ordinal);

        List<string> headers = imap.Ask("FETCH 1:3 (FLAGS RFC822.SIZE ENVELOPE BODY.PEEK[HEADER])");
        Assert.Equal(3, headers.Count(line => line.StartsWith("Subject: ", StringComparison.Ordinal)));
        Assert.DoesNotContain("--b", headers);
        Assert.Contains("See the attachment.)", imap.Ask("FETCH 3 BODY.PEEK[1]"));
        foreach ((string command, int responses) in ((string, int)[])
        [
            ("FETCH 1:3 BODY.PEEK[]", 1), ("FETCH 1:3 (ENVELOPE BODY.PEEK[TEXT])", 1), ("FETCH 3 BODY.PEEK[2]", 0),
            ("FETCH 3 (BODY.PEEK[1] BODY.PEEK[2])", 1), ("FETCH 3 BINARY.PEEK[2]", 0), ("SEARCH BODY absent", 0),
        ])
        {
            List<string> lines = [];
            string tag = imap.Send(command) + " ";
            while (lines is not [.., var last] || !last.StartsWith(tag, StringComparison.Ordinal))
            {
                lines.Add(imap.ReadLine());
            }

            Assert.Contains(" NO [UNAVAILABLE]", lines[^1], StringComparison.Ordinal);
            Assert.Equal(responses, lines.Count(line => line.Contains(" FETCH (", StringComparison.Ordinal)));
            Assert.True(responses == 0 || lines[^2].EndsWith(')'), command);
        }
    }
}
