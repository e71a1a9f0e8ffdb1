using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ColdMail;

/// <summary>A backup of the database finds its packs in the object store.</summary>
[Trait("Group", "objects")]
public sealed class PackRestoreTests : IDisposable
{
    private readonly PackingNode _host = new();
    private readonly PackingNode _copy = new();
    private readonly string[] _mail = [PackedMail.Large("large"), PackedMail.Small("shared"), PackedMail.Small("kept")];
    private readonly string _backup;

    public PackRestoreTests()
    {
        _backup = _host.Workplace.File("mail.db");
        _host.Start();
        _host.Deliver(_mail[0], 1);
        _host.WaitUntilPacked(1);
        _host.Deliver(_mail[1], 1, 2);
        _host.Deliver(_mail[2], 1);
        _host.WaitUntilPacked(_mail.Length);
        _host.Node.Admin("backup", _backup);
    }

    public void Dispose()
    {
        _copy.Dispose();
        _host.Dispose();
    }

    [Fact]
    public async Task A_mailbox_is_restored_from_a_backup_whose_pack_was_rewritten_and_released()
    {
        _host.Node.Admin("mailbox", "restore-backup", Node.User(1), "--file", _backup);
        PackedMail.AssertHas(_host.Node, 1, _mail);

        string[] before = _host.Query("SELECT name FROM pack").Split('\n');
        using (Dialogue pop3 = _host.OpenMaildrop(1))
        {
            pop3.Ask("DELE 1", "+OK");
            pop3.Ask("DELE 2", "+OK");
            pop3.Ask("QUIT", "+OK");
        }

        await _host.EraseRemovedMailAsync();
        Until.True(() => _host.Count("bytes") == _host.Count("liveBytes"), "the sparse pack is rewritten");
        Assert.NotEmpty(before.Except(_host.Query("SELECT name FROM pack").Split('\n')));
        PackedMail.AssertHas(_host.Node, 1, _mail[2]);

        _host.Unmount();
        ToolResult failed = AdminCommand.Try(_host.Node, "mailbox", "restore-backup", Node.User(1), "--file", _backup);
        Assert.True(failed.ExitCode != 0, failed.Output);
        _host.Mount();
        _host.Node.Admin("mailbox", "restore-backup", Node.User(1), "--file", _backup);

        PackedMail.AssertHas(_host.Node, 1, _mail[2], _mail[0], _mail[1]);
        _host.WaitUntilPacked(_mail.Length + 1);
        Assert.Contains("Missing: 0. Damaged: 0.", _host.Node.Admin("store", "audit"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_restored_store_reads_its_packs_and_writes_none_in_a_trial_or_before_the_claim()
    {
        // The original replaces the backup's pack with a larger one.
        _host.Deliver(PackedMail.Small("later"), 1);
        _host.WaitUntilPacked(_mail.Length + 1);
        _host.Stop();
        string[] packs = _host.PackFiles;
        _copy.Settings.SeedUsers = 0;
        _copy.Settings.Root["Store"] = _host.Settings.Root["Store"]!.DeepClone();
        ToolResult restored = _copy.RunOffline("restore", _backup);
        Assert.True(restored.ExitCode == 0, restored.Output);

        _copy.Settings.Root["Restore"] = new JsonObject { ["Trial"] = true };
        _copy.Start();
        _copy.Deliver(PackedMail.Small("trial"), 1);
        PackedMail.AssertHas(_copy.Node, 1, [.. _mail, PackedMail.Small("trial")]);
        Assert.Matches(@"mail-packing.*paused", _copy.Node.Admin("jobs"));
        Assert.Matches(@"pack-rewriting.*paused", _copy.Node.Admin("jobs"));

        _copy.Settings.Root.Remove("Restore");
        _copy.Restart();
        Until.True(
            () => _copy.Node.Admin("jobs").Split('\n').Any(IsFailingPackingJob), "the packing job is refused",
            state: () => _copy.Node.Admin("jobs"));
        Assert.Equal("paused", _copy.Status.GetProperty("state").GetString());
        Assert.Equal(packs, _host.PackFiles);

        _copy.Node.Admin("store", "claim", "--force");
        _copy.WaitUntilPacked(_mail.Length + 1);
        PackedMail.AssertHas(_copy.Node, 1, [.. _mail, PackedMail.Small("trial")]);
        string audit = _copy.Node.Admin("store", "audit", "--delete-orphans");
        Assert.Contains("Intact: 4. Missing: 0. Damaged: 0.", audit, StringComparison.Ordinal);
        Assert.Contains("orphaned", audit, StringComparison.Ordinal);
    }

    private static bool IsFailingPackingJob(string line) =>
        line.Contains("mail-packing", StringComparison.Ordinal) && line.Contains("failing", StringComparison.Ordinal);
}
