using MailCluster.Storage;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Actors.Tests.Storage;

public sealed class CommitPaceTests
{
    private readonly SeededScheduler _clock = new(1);

    [Theory]
    [InlineData(1, 9, 0)]
    [InlineData(2, 9, 0)]
    [InlineData(3, 1, 1)]
    [InlineData(3, 9, 4)]
    public void Only_a_busy_node_pauses_and_no_longer_than_its_commit_took(int units, int took, int pause)
    {
        var pace = new CommitPace(_clock.Time);
        pace.Begin();
        _clock.Advance(TimeSpan.FromMilliseconds(took));
        pace.End(units);

        Assert.Equal(TimeSpan.FromMilliseconds(pause), pace.Delay(1, 1024));
    }

    [Fact]
    public void A_running_commit_is_waited_for_unless_it_is_slow_or_a_batch_is_full()
    {
        var pace = new CommitPace(_clock.Time);
        pace.Begin();

        Assert.Equal(CommitPace.OvertakeAfter, pace.Delay(CommitPace.FullUnits - 1, CommitPace.FullOctets - 1));
        Assert.Equal(TimeSpan.Zero, pace.Delay(CommitPace.FullUnits, 1024));
        Assert.Equal(TimeSpan.Zero, pace.Delay(1, CommitPace.FullOctets));
        _clock.Advance(CommitPace.OvertakeAfter);
        Assert.Equal(TimeSpan.Zero, pace.Delay(1, 1024));
    }
}
