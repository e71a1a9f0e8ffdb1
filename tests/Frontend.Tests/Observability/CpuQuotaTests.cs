using MailCluster.Frontend.Observability;
using Xunit;

namespace MailCluster.Frontend.Tests.Observability;

public sealed class CpuQuotaTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("mailcluster-cpu-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("50000 100000", "max 100000", 0.5)]
    [InlineData("max 100000", "150000 100000", 1.5)]
    [InlineData("max 100000", "max 100000", 4)]
    [InlineData("800000 100000", "max 100000", 4)]
    public void The_lowest_quota_of_version_2_applies(string own, string parent, double cores)
    {
        Write("proc/self/cgroup", "0::/pod/node");
        Write("proc/self/mountinfo", "30 25 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw");
        Write("sys/fs/cgroup/pod/node/cpu.max", own);
        Write("sys/fs/cgroup/pod/cpu.max", parent);

        Assert.Equal(cores, CpuQuota.ReadCores(4, _root));
    }

    [Theory]
    [InlineData("25000", 0.25)]
    [InlineData("-1", 4)]
    public void The_quota_of_version_1_is_read_from_two_files(string quota, double cores)
    {
        Write("proc/self/cgroup", "3:cpu,cpuacct:/node\n0::/");
        Write("proc/self/mountinfo", "30 25 0:26 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu,cpuacct");
        Write("sys/fs/cgroup/cpu/node/cpu.cfs_quota_us", quota);
        Write("sys/fs/cgroup/cpu/node/cpu.cfs_period_us", "100000");

        Assert.Equal(cores, CpuQuota.ReadCores(4, _root));
    }

    [Fact]
    public void A_system_without_control_groups_has_all_its_cores() => Assert.Equal(4, CpuQuota.ReadCores(4, _root));

    private void Write(string path, string text)
    {
        var file = Path.Combine(_root, path);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, text + "\n");
    }
}
