using MailCluster.Cluster;
using MailCluster.Shared.Cluster;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Frontend.Tests.Cluster;

public sealed class IncarnationFileTests : IDisposable
{
    private static readonly NodePeer Previous = new(new NodeId(2), new Incarnation(7));

    private readonly string _directory = Directory.CreateTempSubdirectory("mailcluster-incarnation-").FullName;

    public IncarnationFileTests()
    {
        using var file = Open()!;
        file.Save("one", new(Previous.Id, new Incarnation(123_456)));
        file.Save("one", Previous);
    }

    private string FilePath => Path.Combine(_directory, IncarnationFile.Name);

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void The_next_holder_of_the_lock_proves_only_the_end_of_the_recorded_incarnation()
    {
        using var file = Open()!;
        var own = new NodePeer(Previous.Id, new Incarnation(8));
        file.Save("one", own);

        Assert.True(file.HasEnded("one", Previous));
        Assert.False(file.HasEnded("two", Previous));
        Assert.False(file.HasEnded("one", own));
        Assert.Null(Open());
    }

    [Fact]
    public void A_copy_proves_nothing()
    {
        File.Move(FilePath, FilePath + ".original");
        File.Copy(FilePath + ".original", FilePath);

        using var file = Open()!;
        Assert.False(file.HasEnded("one", Previous));
    }

    [Fact]
    public void A_file_from_another_boot_proves_nothing()
    {
        var boot = File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim();
        var record = File.ReadAllText(FilePath).Replace(boot, Guid.NewGuid().ToString(), StringComparison.Ordinal);
        File.WriteAllText(FilePath, record);

        using var file = Open()!;
        Assert.False(file.HasEnded("one", Previous));
    }

    private IncarnationFile? Open() => IncarnationFile.TryOpen(_directory, NullLogger.Instance);
}
