using MailCluster.Actors.Storage;
using MailCluster.Storage.ColdMail;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ColdMail;

public sealed class PackPassTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_large_mailbox_or_a_failing_one_lets_the_others_have_their_turn()
    {
        var work = new ScriptedWork();
        var pass = new PackPass(work, TimeSpan.Zero, TimeProvider.System);

        await Assert.ThrowsAsync<ObjectStoreException>(() => RunAsync(pass));
        await Assert.ThrowsAsync<ObjectStoreException>(() => RunAsync(pass));

        Assert.Equal([1, .. Enumerable.Repeat(2L, 16), 3, 2, 2, 2, 2], work.Done);
        Assert.Equal(new(null, null, "Refused."), pass.State);

        await RunAsync(pass);
        Assert.True(pass.State is { Completed: not null, Problem: null });
    }

    [Fact]
    public async Task After_a_pass_with_a_failure_the_job_keeps_failing_without_work_until_its_retry()
    {
        var work = new ScriptedWork();
        var pass = new PackPass(work, TimeSpan.FromHours(1), TimeProvider.System);

        for (var run = 0; run < 4; run++)
        {
            await Assert.ThrowsAsync<ObjectStoreException>(() => RunAsync(pass));
        }

        Assert.Equal(22, work.Done.Count);
    }

    [Fact]
    public async Task An_outage_skips_no_mailbox()
    {
        var work = new ScriptedWork { IsReady = false };
        var pass = new PackPass(work, TimeSpan.Zero, TimeProvider.System);
        await Assert.ThrowsAsync<StoreUnavailableException>(() => RunAsync(pass));

        work.IsReady = true;
        await Assert.ThrowsAsync<ObjectStoreException>(() => RunAsync(pass));

        Assert.Equal([1], work.Done);
    }

    private static Task RunAsync(PackPass pass) => JobPasses.FinishAsync((_, stop) => pass.StepAsync(stop), Token);

    /// <summary>The first mailbox fails once, and the second has twenty packs.</summary>
    private sealed class ScriptedWork : IPackWork
    {
        public List<long> Done { get; } = [];

        public bool IsReady { get; set; } = true;

        public void RequireReady()
        {
            if (!IsReady)
            {
                throw new StoreUnavailableException("Down.");
            }
        }

        public Task<PackTaskPage> ListAsync(long after, CancellationToken cancellationToken) =>
            Task.FromResult(new PackTaskPage([new(1, 1), new(2, 2), new(3, 3)], null));

        public Task<bool> RunAsync(PackTask task, CancellationToken cancellationToken)
        {
            Done.Add(task.Id);
            if (Done.Count == 1)
            {
                throw new ObjectStoreException(ObjectFault.Unavailable, "Refused.");
            }

            return Task.FromResult(task.Id == 2 && Done.Count(static id => id == 2) < 20);
        }
    }
}
