using MailCluster.Admin.Commands;

namespace MailCluster.Import;

/// <summary>Repeats a request while the node is unavailable.</summary>
internal static class NodeRetry
{
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(1);

    /// <summary>How long temporary failures are retried. This is long enough for a node to restart.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    public static async Task<T> RunAsync<T>(Func<Task<T>> ask, TimeProvider time, CancellationToken cancellationToken)
    {
        for (var since = time.GetTimestamp(); ;)
        {
            try
            {
                return await ask();
            }
            catch (CommandException temporary) when (temporary.MayPass && time.GetElapsedTime(since) < Timeout)
            {
                await Task.Delay(Wait, time, cancellationToken);
            }
        }
    }
}
