using System.Runtime.CompilerServices;
using Xunit;

namespace MailCluster.Frontend.Tests;

/// <summary>
/// Polls for a condition that another thread brings about, such as the delivery of queued mail. For the work of jobs,
/// prefetches and delayed writes, use <see cref="RunningNode.WaitUntilIdleAsync"/>.
/// </summary>
internal static class Until
{
    /// <summary>It passes only when a test fails, so it can be long enough for a busy machine.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(2);

    public static async Task TrueAsync(
        Func<Task<bool>> condition, [CallerArgumentExpression(nameof(condition))] string what = "")
    {
        var start = TimeProvider.System.GetTimestamp();
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (!await condition())
        {
            var waited = TimeProvider.System.GetElapsedTime(start);
            Assert.True(waited < LongestWait, $"Waited in vain: {what}");

            // Polling takes CPU time from the node, so a long wait polls less often.
            polls.Period = TimeSpan.FromMilliseconds(Math.Clamp(waited.TotalMilliseconds / 5, 10, 100));
            await polls.WaitForNextTickAsync(TestContext.Current.CancellationToken);
        }
    }

    public static Task TrueAsync(
        Func<bool> condition, [CallerArgumentExpression(nameof(condition))] string what = "") =>
        TrueAsync(() => Task.FromResult(condition()), what);
}
