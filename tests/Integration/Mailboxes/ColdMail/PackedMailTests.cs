using System.Text.Json;
using MailCluster.Integration.Mailboxes.ObjectStorage;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ColdMail;

/// <summary>Sharing, exports and the maintenance of the store work with packed mail.</summary>
[Trait("Group", "objects")]
public sealed class PackedMailTests : IDisposable
{
    private readonly PackingNode _host = new();
    private readonly string[] _mail = [PackedMail.Small("small"), PackedMail.Large("large")];

    public PackedMailTests()
    {
        _host.Start();
        Array.ForEach(_mail, message => _host.Deliver(message, 1, 2));
        _host.WaitUntilPacked(_mail.Length);
    }

    private Node Node => _host.Node;

    public void Dispose() => _host.Dispose();

    [Fact]
    public async Task A_shared_body_stays_until_its_last_copy_is_erased()
    {
        string owner = _host.Query("SELECT a.folded FROM pack p JOIN account a ON a.id = p.packed_for");
        int first = Node.User(1).StartsWith(owner, StringComparison.Ordinal) ? 1 : 2;
        int second = 3 - first;
        using (ImapDialogue imap = _host.OpenInbox(second))
        {
            imap.Ask("CREATE copies");
            imap.Ask("COPY 1:2 copies");
            imap.Ask(@"STORE 1:2 +FLAGS (\Deleted)");
            imap.Ask("EXPUNGE");
        }

        Node.Admin("user", "remove", Node.User(first), "--for-good");
        await _host.EraseRemovedMailAsync();

        Assert.Equal("2", _host.Query("SELECT count(*) FROM body_tail"));
        using (ImapDialogue imap = _host.OpenInbox(second))
        {
            imap.Ask("EXAMINE copies");
            string fetched = string.Join("\r\n", imap.Ask("FETCH 1:2 BODY.PEEK[]"));
            Assert.All(_mail, message => Assert.Contains(message, fetched, StringComparison.Ordinal));
        }

        Node.Admin("user", "remove", Node.User(second), "--for-good");
        await _host.EraseRemovedMailAsync();

        Assert.Equal(0, _host.Count("packs"));
        Assert.Equal(0, _host.Count("bodies"));

        // All packs are released, including any that was replaced earlier, and so is the object of the large body.
        int released = _host.PackFiles.Length + 1;
        Assert.Equal(released, Bucket.Json(Node, "store", "status").GetProperty("awaitingDeletion").GetInt64());
    }

    [Fact]
    public void An_export_of_packed_mail_is_imported_whole_and_packed_again()
    {
        string export = _host.Workplace.File("export");
        Node.Admin("export", "mailbox", Node.User(1), export);
        string maildir = _host.Workplace.File(Node.User(3));
        Directory.Move(Path.Combine(export, "mail", "example.test", "user0001"), maildir);

        string[] import = ["import", "maildir", maildir, "--mailbox", Node.User(3), "--uidl-from", "dovecot"];
        Node.Admin(import);
        _host.WaitUntilPacked(2 * _mail.Length);
        Node.Admin(import);

        Node.Admin("move", "verify", Node.User(3), "--maildir", _host.Workplace.File("%u"));
        Assert.Equal(Node.Mailbox(1).Select(found => found.Text), Node.Mailbox(3).Select(found => found.Text));
    }

    [Fact]
    public void Packed_mail_moves_to_the_database_and_is_packed_again_later()
    {
        ToolResult refused = AdminCommand.Try(Node, "store", "move", "--to", "database");
        Assert.Contains("The moved mail would be packed again", refused.Output, StringComparison.Ordinal);
        Assert.Equal(0, Bucket.Json(Node, "store", "move", "--to", "objects").GetProperty("bodies").GetInt64());

        _host.Objects["ReadOnly"] = true;
        _host.Restart();
        Assert.Equal("paused", _host.Status.GetProperty("state").GetString());
        Node.Admin("store", "move", "--to", "database");
        Assert.Equal(0, _host.Count("packs"));
        _host.Unmount();
        PackedMail.AssertHas(Node, 1, _mail);

        _host.Mount();
        _host.Objects["ReadOnly"] = false;
        _host.Restart();
        _host.WaitUntilPacked(_mail.Length);
        PackedMail.AssertHas(Node, 2, _mail);
        Assert.Contains("Intact: 2. Missing: 0. Damaged: 0.", Node.Admin("store", "audit"), StringComparison.Ordinal);
    }

    [Fact]
    public void The_audit_releases_an_orphaned_pack_and_keeps_the_pack_in_use()
    {
        _host.Objects["BackupRetention"] = "00:00:00";
        _host.Restart();
        string pack = _host.FindPackInUse();

        // This name ends in the id of the pack in use, like that of a pack from before a restore.
        string orphan = Path.Combine(Path.GetDirectoryName(pack)!, "0" + Path.GetFileName(pack));
        File.Copy(pack, orphan);
        Assert.Contains("Intact: 2.", Node.Admin("store", "audit", "--quick"), StringComparison.Ordinal);
        JsonElement findings = Bucket.Json(Node, "store", "audit", "--delete-orphans").GetProperty("findings");
        JsonElement finding = Assert.Single(findings.EnumerateArray());
        Assert.EndsWith(finding.GetProperty("name").GetString()!, orphan, StringComparison.Ordinal);

        _host.Restart();
        Until.True(() => !File.Exists(orphan), "the orphan is deleted", state: Node.LogForFailure);
        Assert.True(File.Exists(pack));
        PackedMail.AssertHas(Node, 1, _mail);
    }

    [Fact]
    public void Rotating_the_master_key_changes_no_pack_and_packing_goes_on()
    {
        string[] packs = _host.PackFiles;
        _host.Stop();
        ToolResult rotated = _host.RunOffline("master-key", "rotate");
        Assert.True(rotated.ExitCode == 0, rotated.Output);
        _host.Start();
        Assert.Equal(packs, _host.PackFiles);
        PackedMail.AssertHas(Node, 1, _mail);

        // The new pack takes over the bodies of the small one before it.
        _host.Deliver(PackedMail.Small("later"), 1, 2);
        _host.WaitUntilPacked(_mail.Length + 1);
        PackedMail.AssertHas(Node, 2, [.. _mail, PackedMail.Small("later")]);
        Assert.Contains("Intact: 3. Missing: 0. Damaged: 0.", Node.Admin("store", "audit"), StringComparison.Ordinal);
    }
}
