using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Objects;

/// <summary>The previous release cannot read a packed body, so nothing is packed while it can run (I17).</summary>
[Trait("Group", "objects")]
public sealed class PackUpgradeTests
{
    [Fact]
    public void The_mail_of_the_previous_release_is_packed_only_after_the_upgrade_is_finished()
    {
        using PackingNode host = new();
        StoredDataTests.Unpack("0.8.0", "sealed", host.Workplace.Folder);
        host.Settings.SeedUsers = 0;
        host.Start();
        host.Node.Admin("store", "claim", "--force");
        string before = Read(host.Node);

        Until.True(
            () => host.Node.Admin("jobs").Split('\n').Any(IsIdlePackingJob), "the packing job has run",
            state: () => host.Node.Admin("jobs"));
        Assert.Equal("upgrading", host.Status.GetProperty("state").GetString());
        Assert.Contains("upgrade finish", host.Node.Admin("store", "status"), StringComparison.Ordinal);
        Assert.Empty(host.PackFiles);

        host.Node.Admin("upgrade", "finish");
        const string Unpacked = """
            SELECT count(*) FROM message m LEFT JOIN body_tail t ON t.body = m.body
            WHERE coalesce(t.source, m.body) NOT IN (SELECT body FROM packed_body)
            """;
        Until.True(() => host.Query(Unpacked) == "0", "all mail is packed", state: host.Node.LogForFailure);

        Assert.NotEmpty(host.PackFiles);
        Assert.Equal(before, Read(host.Node));
    }

    private static bool IsIdlePackingJob(string line) =>
        line.Contains("mail-packing", StringComparison.Ordinal) && line.Contains("idle", StringComparison.Ordinal);

    /// <summary>Reads all mail with Python's poplib and imaplib.</summary>
    private static string Read(Node node)
    {
        string script = Path.Combine(AppContext.BaseDirectory, "Stored", "make.py");
        return Tool.Run("python3", script, "--read", node.Pop3.ToString(), node.Endpoint("imaps").ToString());
    }
}
