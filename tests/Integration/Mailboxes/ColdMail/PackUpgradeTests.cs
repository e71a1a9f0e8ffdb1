using MailCluster.Integration.Maintenance.Upgrades;
using MailCluster.Integration.Support;
using MailCluster.Storage.Upgrades;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ColdMail;

/// <summary>The previous release reads packs, so packing goes on during an upgrade (I17).</summary>
[Trait("Group", "upgrades")]
public sealed class PackUpgradeTests
{
    [Fact]
    public void Mail_is_packed_before_the_upgrade_is_finished_and_the_previous_release_reads_it()
    {
        Assert.SkipUnless(File.Exists(Programs.Previous), "tests/Integration/build-old.sh builds the previous release");
        using PackingNode host = new();
        StoredDataTests.Unpack(Release.Previous.Name, "sealed", host.Workplace.Folder);
        host.Settings.SeedUsers = 0;
        host.Start();
        string before = Read(host.Node);
        host.Node.Admin("store", "claim", "--force");

        const string Unpacked = """
            SELECT count(*) FROM message m LEFT JOIN body_tail t ON t.body = m.body
            WHERE m.removed IS NULL AND coalesce(t.source, m.body) NOT IN (SELECT body FROM packed_body)
            """;
        Until.True(() => host.Query(Unpacked) == "0", "all mail is packed", state: host.Node.LogForFailure);

        Assert.NotEmpty(host.PackFiles);
        Assert.False(UpgradeWitness.IsFinished(host.Node));

        host.Settings.Program = Programs.Previous;
        host.Restart();
        Assert.Equal(before, Read(host.Node));
    }

    /// <summary>Reads all mail with Python's poplib and imaplib.</summary>
    private static string Read(Node node)
    {
        string script = Path.Combine(AppContext.BaseDirectory, "Stored", "make.py");
        return Tool.Run("python3", script, "--read", node.Pop3.ToString(), node.Endpoint("imaps").ToString());
    }
}
