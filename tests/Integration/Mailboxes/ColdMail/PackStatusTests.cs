using MailCluster.Integration.Mailboxes.ObjectStorage;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ColdMail;

[Trait("Group", "objects")]
public sealed class PackStatusTests
{
    [Fact]
    public void The_status_shows_the_packs_and_doctor_reports_a_node_that_cannot_read_them()
    {
        using OtherHosts hosts = new();
        using PackingNode host = new();
        hosts.Connect(host.Settings, isOn: false);
        host.Start();
        Assert.DoesNotContain("Packs", ReadStatus(), StringComparison.Ordinal);

        // These bodies have no objects of their own.
        host.Deliver(PackedMail.Small("first"), 1);
        host.Deliver(PackedMail.Small("second"), 1);
        host.WaitUntilPacked(2);
        Until.True(() => ReadStatus().Contains("idle, up to date at", StringComparison.Ordinal), "a pass has ended");

        Assert.Matches(@"Packed bodies\s+2\nPacks\s+1 with 0\.0 MiB, 100 % in use", ReadStatus());
        Assert.Equal(new FileInfo(host.FindPackInUse()).Length, host.Count("bytes"));
        Assert.Equal(host.Count("bytes"), host.Count("liveBytes"));
        Assert.Contains("no other database owns it", host.RunOffline("doctor").Output, StringComparison.Ordinal);

        host.Stop();
        host.Settings.Root["Store"]!.AsObject().Remove("Objects");
        Assert.Contains("but none is configured", host.RunOffline("doctor").Output, StringComparison.Ordinal);

        string ReadStatus() => host.Node.Admin("store", "status");
    }

    [Fact]
    public void A_bucket_that_accepts_its_marker_but_no_pack_shows_in_the_status_and_the_metric()
    {
        using PackingNode host = new();
        host.Start();
        string obstacle = Path.Combine(host.Folder, host.Query("SELECT id FROM history ORDER BY number LIMIT 1"));
        File.WriteAllText(obstacle, "This is not a directory.");

        host.Deliver(PackedMail.Small("first"), 1);
        Until.True(() => Bucket.Metric(host.Node, "packing_failing") == "1", "packing fails");
        Assert.Contains("Last failure", host.Node.Admin("store", "status"), StringComparison.Ordinal);

        File.Delete(obstacle);
        host.WaitUntilPacked(1);
        Until.True(() => Bucket.Metric(host.Node, "packing_failing") == "0", "a pass ends without a failure");
        Assert.DoesNotContain("Last failure", host.Node.Admin("store", "status"), StringComparison.Ordinal);
    }
}
