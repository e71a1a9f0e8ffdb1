using MailCluster.Actors.Runtime;
using Xunit;

namespace MailCluster.Frontend.Tests.Cluster;

public sealed class AlignedTimerTests
{
    [Theory]
    [InlineData(1000, 100, 100)]
    [InlineData(1003, 100, 97)]
    [InlineData(1003, 200, 197)]
    [InlineData(1095, 100, 105)]
    public void The_next_run_is_at_a_multiple_of_the_interval(long now, int interval, int expected) => Assert.Equal(
        TimeSpan.FromMilliseconds(expected), AlignedTimer.UntilNext(now, TimeSpan.FromMilliseconds(interval)));
}
