using System.Net;
using MailCluster.Actors.Runtime;
using MailCluster.Shared;

namespace MailCluster.Admin.Access.Recovery;

/// <summary>
/// Answers each request for a reset link after the same pause, however long its work takes and whether or not it fails.
/// The response therefore does not show whether the name exists.
/// </summary>
internal sealed class ResetRequests(TimeProvider time)
{
    /// <summary>Further requests are refused while the database is slow.</summary>
    public const int RunningMax = 64;

    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <summary>Further requests of one client wait. With the pause, this also limits its unknown names.</summary>
    private const int PerSourceMax = 2;

    private readonly KeyedSlots<SourceKey> _clients = new(PerSourceMax);
    private readonly List<Task> _running = [];

    /// <param name="send">It must report its own failures.</param>
    /// <returns>False if the node is too busy.</returns>
    public Task<bool> TryAddAsync(IPAddress client, Func<Task> send, CancellationToken cancellationToken) =>
        _clients.RunAsync(SourceKey.Of(client.GetAddressBytes()), () => TryStartAsync(send), cancellationToken);

    /// <summary>A node that stops waits for this, because the requests have already been answered.</summary>
    public Task FinishAsync()
    {
        lock (_running)
        {
            return Task.WhenAll(_running);
        }
    }

    private async Task<bool> TryStartAsync(Func<Task> send)
    {
        Task pause;
        lock (_running)
        {
            _ = _running.RemoveAll(static work => work.IsCompleted);
            if (_running.Count == RunningMax)
            {
                return false;
            }

            pause = Task.Delay(Pause, time, CancellationToken.None);
            _running.Add(Task.Run(send, CancellationToken.None));
        }

        await pause;
        return true;
    }
}
