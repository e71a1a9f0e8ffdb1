using MailCluster.Actors.Storage;
using MailCluster.Admin.Recovery;
using MailCluster.Shared;
using MailCluster.Web.Hosting;

namespace MailCluster.Web.Sessions;

/// <summary>
/// Answers each request for a reset link after the same pause, however long its work takes and whether or not it fails.
/// The response therefore does not show whether the name exists.
/// </summary>
internal sealed class ResetRequests(PasswordResets resets, TimeProvider time, ILoggerFactory loggers)
{
    /// <summary>The message is usually queued within this time, so a node that drains does not lose it.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <summary>Further requests of one client wait. With the pause, this also limits its unknown names.</summary>
    private const int PerSourceMax = 2;

    /// <summary>Further requests are refused while the database is slow.</summary>
    private const int RunningMax = 64;

    private readonly Actors.Runtime.KeyedSlots<SourceKey> _clients = new(PerSourceMax);
    private int _running;

    /// <returns>False if the node is too busy.</returns>
    public Task<bool> TryAddAsync(string name, Requester requester, CancellationToken cancellationToken) =>
        _clients.RunAsync(
            SourceKey.Of(requester.Client.GetAddressBytes()),
            async () =>
            {
                if (Interlocked.Increment(ref _running) > RunningMax)
                {
                    _ = Interlocked.Decrement(ref _running);
                    return false;
                }

                var pause = Task.Delay(Pause, time, CancellationToken.None);
                _ = Task.Run(() => SendAsync(name, requester), CancellationToken.None);
                await pause;
                return true;
            },
            cancellationToken);

    private async Task SendAsync(string name, Requester requester)
    {
        try
        {
            await resets.SendAsync(name, requester, CancellationToken.None);
        }
        catch (Exception failure) when (failure is StoreUnavailableException or ObjectDisposedException)
        {
            // The store logs its outage, or the node is stopping. The page says to try again if no mail arrives.
        }
        catch (Exception failure)
        {
            ConsoleLog.PageFailed(loggers.CreateLogger("MailCluster.Console"), "/recovery", failure);
        }
        finally
        {
            _ = Interlocked.Decrement(ref _running);
        }
    }
}
