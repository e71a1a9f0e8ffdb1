using MailCluster.Actors.Sieve;
using Xunit;

namespace MailCluster.Frontend.Tests.Filters.Sieve;

public sealed class HeavyWorkTests
{
    [Fact]
    public async Task Tenants_and_their_mailboxes_take_turns_and_a_failure_frees_its_slot()
    {
        var (heavy, blocker) = (new HeavyWork { Slots = 1 }, new TaskCompletionSource<int>());
        var order = new List<int>();
        var first = heavy.RunAsync(new(new(1), new(11)), () => new ValueTask<int>(blocker.Task)).AsTask();

        // The tens are the tenant.
        Task[] waiting = [.. ((int[])[11, 11, 11, 11, 12, 13, 21, 21]).Select(RunAsync)];
        Assert.Empty(order);
        blocker.SetException(new InvalidOperationException());
        await Assert.ThrowsAsync<InvalidOperationException>(() => first);
        await Task.WhenAll(waiting);
        await RunAsync(31);

        Assert.Equal([11, 21, 12, 21, 13, 11, 11, 11, 31], order);

        Task<int> RunAsync(int mailbox) => heavy.RunAsync(new(new(mailbox / 10), new(mailbox)), () =>
        {
            order.Add(mailbox);
            return ValueTask.FromResult(mailbox);
        }).AsTask();
    }
}
