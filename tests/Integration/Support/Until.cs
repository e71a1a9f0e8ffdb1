using System.Diagnostics;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>Polls for a condition that another process brings about without any notification.</summary>
internal static class Until
{
    private static readonly TimeSpan Longest = TimeSpan.FromSeconds(60);

    /// <param name="state">Describes the actual state for the failure message after a timeout.</param>
    public static void True(
        Func<bool> condition, string what, TimeSpan? longest = null, Func<string>? state = null)
    {
        long start = Stopwatch.GetTimestamp();
        using ManualResetEventSlim never = new(initialState: false);
        while (!condition())
        {
            if (Stopwatch.GetElapsedTime(start) >= (longest ?? Longest))
            {
                Assert.Fail($"Waited in vain: {what}{(state is null ? "" : $"\n{state()}")}");
            }

            // Polling takes CPU time from the processes that are waited for, so a long wait polls less often.
            double pause = Math.Clamp(Stopwatch.GetElapsedTime(start).TotalMilliseconds / 10, 15, 100);
            never.Wait(TimeSpan.FromMilliseconds(pause), TestContext.Current.CancellationToken);
        }
    }
}
