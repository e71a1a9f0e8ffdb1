using Xunit;

namespace MailCluster.Actors.Tests.Outbound;

public sealed class TrialQueueTests
{
    [Fact]
    public void A_trial_restore_leaves_mail_in_the_queue_until_the_trial_ends()
    {
        using var run = new OutboundRun { IsTrial = true };
        run.Scheduler.Run(() => run.SendAsync("bob@far.test"));
        run.Scheduler.Advance(TimeSpan.FromMinutes(10));
        Assert.Empty(run.Hosts.Transfers);
        Assert.Equal(0, Assert.Single(run.Store.Spool.Rows).Value.Attempts);

        run.IsTrial = false;
        run.Scheduler.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal(1, run.Hosts.Taken("bob@far.test"));
    }
}
