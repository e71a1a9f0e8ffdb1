using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Integration.Mailboxes.ObjectStorage;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ColdMail;

/// <summary>"restore-backup" repairs unreadable messages in place, and names those that it cannot read.</summary>
[Trait("Group", "objects")]
public sealed class RestoreRepairTests : IDisposable
{
    private readonly PackingNode _host = new();
    private readonly string _backup;
    private readonly string _copy;

    public RestoreRepairTests()
    {
        _backup = _host.Workplace.File("mail.db");
        _copy = _host.Workplace.File("copy");
        _host.Settings.Root["Restore"] = new JsonObject { ["BucketCopy"] = new JsonObject { ["Directory"] = _copy } };
    }

    private Node Node => _host.Node;

    public void Dispose() => _host.Dispose();

    [Fact]
    public void An_older_copy_of_the_bucket_is_reported_and_its_mail_keeps_its_unique_ids()
    {
        string[] mail = [PackedMail.Small("old"), PackedMail.Large("large"), PackedMail.Small("later")];
        _host.Start();
        _host.Deliver(mail[0], 1);
        _host.Deliver(mail[1], 1);
        _host.WaitUntilPacked(2);
        Node.Admin("backup", _backup);
        CopyBucket();
        _host.Restart();
        _host.Deliver(mail[2], 1);
        _host.WaitUntilPacked(3);
        string[] ids = UniqueIds(1);
        _host.Stop();
        Directory.Delete(_host.Folder, recursive: true);
        Directory.Move(_copy, _host.Folder);
        _host.Start();
        Node.WaitForLog("older than the database");

        JsonElement result = Restore(1, exitCode: 1);

        Assert.Equal((0, 2, 1), Counts(result));
        Assert.Contains("INBOX, UID 3, received", result.GetProperty("problems")[0].GetString());
        Assert.Equal(ids, UniqueIds(1));
        using Dialogue pop3 = _host.OpenMaildrop(1);
        pop3.Ask("DELE 3", "+OK");
        pop3.Ask("QUIT", "+OK");
        PackedMail.AssertHas(Node, 1, mail[..2]);

        _host.Restart();
        Assert.Equal("1", Bucket.Metric(Node, "outdated"));
        Assert.Contains("older than the database", Node.Admin("store", "status"), StringComparison.Ordinal);
        Assert.Contains("older than the database", _host.RunOffline("doctor").Output, StringComparison.Ordinal);
        AdminCommand.Try(Node, "store", "audit");
        Assert.Equal("0", Bucket.Metric(Node, "outdated"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Shared_and_large_messages_are_repaired_from_the_rows_of_a_backup(bool isSealed)
    {
        string[] mail = [PackedMail.Small("shared"), PackedMail.Large("shared"), PackedMail.Large("own")];
        BackUpAndPack(isSealed, mail.Length, () =>
        {
            _host.Deliver(mail[0], 1, 2);
            _host.Deliver(mail[1], 1, 2);
            _host.Deliver(mail[2], 1);
        });
        string[] ids = UniqueIds(1);
        LoseObjects();
        string rows = _host.Query("SELECT id, hex(head) FROM body UNION ALL SELECT body, '' FROM body_fault");

        Assert.Equal((0, 3, 0), Counts(Restore(1, exitCode: 0, "--dry-run")));
        Assert.Equal(rows, _host.Query("SELECT id, hex(head) FROM body UNION ALL SELECT body, '' FROM body_fault"));
        Assert.Equal((0, 3, 0), Counts(Restore(1, exitCode: 0)));

        Assert.Equal((0, 0, 0), Counts(Restore(1, exitCode: 0)));
        Assert.Equal(ids, UniqueIds(1));
        _host.Restart();
        _host.WaitUntilPacked(mail.Length);
        PackedMail.AssertHas(Node, 1, mail);
        PackedMail.AssertHas(Node, 2, mail[..2]);
        Node.Admin("store", "audit");
    }

    [Fact]
    public void Messages_of_the_same_date_and_size_each_get_their_own_content()
    {
        string[] mail = [PackedMail.Small("one"), PackedMail.Small("two"), PackedMail.Small("six")];
        BackUpAndPack(isSealed: false, mail.Length, () => AppendWithOneDate(mail));
        using (Dialogue pop3 = _host.OpenMaildrop(1))
        {
            pop3.Ask("DELE 1", "+OK");
            pop3.Ask("QUIT", "+OK");
        }

        LoseObjects();

        Assert.Equal((1, 2, 0), Counts(Restore(1, exitCode: 0)));
        PackedMail.AssertHas(Node, 1, mail[1], mail[2], mail[0]);
    }

    [Fact]
    public void A_backup_of_another_store_neither_repairs_nor_doubles_a_message_with_its_id_date_and_size()
    {
        using (PackingNode other = new())
        {
            other.Settings.Root.Remove("Store");
            other.Start();
            using ImapDialogue imap = other.OpenInbox(1);
            imap.Append("INBOX \"01-Jan-2020 10:00:00 +0000\"", Encoding.Latin1.GetBytes(PackedMail.Small("two")));
            other.Node.Admin("backup", _backup);
        }

        // The stores of tests are copies of one empty store, so they share their history.
        Tool.Run("sqlite3", _backup, "UPDATE history SET id = 'other'");
        _host.Start();
        AppendWithOneDate(PackedMail.Small("one"));
        _host.WaitUntilPacked(1);
        LoseObjects();

        JsonElement result = Restore(1, exitCode: 1);

        Assert.Equal((0, 0, 1), Counts(result));
        Assert.Equal(1, result.GetProperty("notRestored").GetInt64());
        Assert.Single(UniqueIds(1));
    }

    [Fact]
    public void Lost_objects_are_named_without_doubling_and_then_taken_from_a_copy_of_the_bucket()
    {
        string[] mail = [PackedMail.Large("deleted"), PackedMail.Small("small"), PackedMail.Large("large")];
        _host.Start();
        Array.ForEach(mail, message => _host.Deliver(message, 1));
        _host.WaitUntilPacked(mail.Length);
        Node.Admin("backup", _backup);
        ToolResult early = AdminCommand.Try(
            Node, "mailbox", "restore-backup", Node.User(1), "--file", _backup, "--use-bucket-copy");
        Assert.Contains("The copy of the bucket cannot be used", early.Output, StringComparison.Ordinal);
        CopyBucket();
        using (Dialogue pop3 = _host.OpenMaildrop(1))
        {
            pop3.Ask("DELE 1", "+OK");
            pop3.Ask("QUIT", "+OK");
        }

        string[] ids = UniqueIds(1);
        LoseObjects();

        JsonElement without = Restore(1, exitCode: 1);
        Assert.Equal((0, 0, 2), Counts(without));
        Assert.Equal(3, without.GetProperty("problems").GetArrayLength());
        Assert.Equal(ids, UniqueIds(1));

        Assert.Equal((1, 2, 0), Counts(Restore(1, exitCode: 0, "--use-bucket-copy")));
        Assert.Equal(ids, UniqueIds(1)[..2]);
        PackedMail.AssertHas(Node, 1, mail[1], mail[2], mail[0]);
    }

    [Fact]
    public void Only_messages_whose_notice_was_served_get_new_ids_and_a_deleted_one_returns_once()
    {
        string[] mail = [PackedMail.Small("deleted"), PackedMail.Small("read"), PackedMail.Small("untouched")];
        BackUpAndPack(isSealed: true, mail.Length, () => Array.ForEach(mail, message => _host.Deliver(message, 1)));
        string[] ids = UniqueIds(1);
        LoseObjects();
        AdminCommand.Try(Node, "store", "audit", "--confirm-losses");
        using (Dialogue pop3 = _host.OpenMaildrop(1))
        {
            foreach (string command in (string[])["RETR 1", "RETR 2"])
            {
                pop3.Ask(command, "+OK");
                Assert.Contains("Subject: This message is lost", ReadLines(pop3));
            }

            pop3.Ask("DELE 1", "+OK");
            pop3.Ask("QUIT", "+OK");
        }

        JsonElement result = Restore(1, exitCode: 0);

        Assert.Equal((1, 3, 0), Counts(result));
        Assert.Equal(2, result.GetProperty("renewed").GetInt64());
        Assert.Equal((0, 0, 0), Counts(Restore(1, exitCode: 0)));
        Assert.Equal([ids[2]], UniqueIds(1).Intersect(ids));
        PackedMail.AssertHas(Node, 1, mail[2], mail[0], mail[1]);
    }

    private static List<string> ReadLines(Dialogue pop3)
    {
        List<string> lines = [];
        while (pop3.ReadLine() is not "." and var line)
        {
            lines.Add(line);
        }

        return lines;
    }

    private static (long Restored, long Repaired, long Unreadable) Counts(JsonElement result) => (
        result.GetProperty("restored").GetInt64(), result.GetProperty("repaired").GetInt64(),
        result.GetProperty("unreadable").GetInt64());

    private JsonElement Restore(int user, int exitCode, params string[] options)
    {
        ToolResult result = AdminCommand.Try(
            Node, ["mailbox", "restore-backup", Node.User(user), "--file", _backup, "--json", .. options]);
        Assert.True(result.ExitCode == exitCode, result.Output);
        return JsonElement.Parse(result.Output.Split('\n').First(line => line.StartsWith('{')));
    }

    /// <summary>Makes the backup while all mail is still in the database.</summary>
    private void BackUpAndPack(bool isSealed, int bodies, Action deliver)
    {
        _host.Objects["ReadOnly"] = true;
        _host.Settings.Root["Store"]!["SealBodies"] = isSealed;
        _host.Start();
        deliver();
        Node.Admin("backup", _backup);
        _host.Objects["ReadOnly"] = false;
        _host.Restart();
        _host.WaitUntilPacked(bodies);
    }

    private void AppendWithOneDate(params string[] mail)
    {
        using ImapDialogue imap = _host.OpenInbox(1);
        foreach (string message in mail)
        {
            imap.Append("INBOX \"01-Jan-2020 10:00:00 +0000\"", Encoding.Latin1.GetBytes(message));
        }
    }

    private string[] UniqueIds(int user)
    {
        using Dialogue pop3 = _host.OpenMaildrop(user);
        pop3.Ask("UIDL", "+OK");
        string[] ids = [.. ReadLines(pop3).Select(line => line.Split(' ')[1])];
        pop3.Ask("QUIT", "+OK");
        return ids;
    }

    private void CopyBucket() => Tool.Run("cp", "-r", _host.Folder, _copy);

    /// <summary>Leaves only the owner marker. The restart empties the node's memory.</summary>
    private void LoseObjects()
    {
        _host.Stop();
        Array.ForEach(Directory.GetDirectories(_host.Folder), folder => Directory.Delete(folder, recursive: true));
        _host.Start();
    }
}
