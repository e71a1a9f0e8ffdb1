using MailCluster.Actors.Diagnosis;
using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests;

/// <summary>Tests the barrier that the other tests rely on.</summary>
[Collection(nameof(SqliteFeedbackNode))]
public sealed class BackgroundWorkTests(SqliteFeedbackNode node)
{
    /// <summary>Without the barrier, the protocol is stored after 15 seconds, and the login after a minute.</summary>
    [Fact]
    public async Task After_the_barrier_the_delayed_writes_of_a_login_are_stored()
    {
        var domain = await node.AddTenantAsync();
        await node.Running.WaitUntilIdleAsync();
        var protocols = await CountAsync("mailbox_protocol");
        var logins = await CountAsync("recent_login");

        using var client = await node.LogInAsync($"ann@{domain}");
        await node.Running.WaitUntilIdleAsync();

        Assert.Equal(protocols + 1, await CountAsync("mailbox_protocol"));
        Assert.Equal(logins + 1, await CountAsync("recent_login"));
    }

    [Fact]
    public async Task The_barrier_waits_for_a_task_that_nobody_awaits()
    {
        var task = new TaskCompletionSource();
        node.Service<FailedLogins>().Pending.Add(task.Task);

        var barrier = node.Running.WaitUntilIdleAsync(flushesWrites: false);
        await node.AddTenantAsync();
        var hasEndedEarly = barrier.IsCompleted;
        task.SetResult();
        await barrier;

        Assert.False(hasEndedEarly);
    }

    private async Task<int> CountAsync(string table) => (await node.SqlAsync($"SELECT '' FROM {table}")).Length;
}
