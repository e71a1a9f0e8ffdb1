using System.Net.Sockets;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Notices that a silent server can be reached again. A connection attempt that is already running would notice only
/// seconds later, because TCP doubles its pauses (RFC 6298 §5.5), and it would never notice a new address in DNS.
/// </summary>
internal static class NetworkReturn
{
    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns true if the attempt should be replaced by a new one.</summary>
    /// <param name="server">The host and port. Nothing is done for a Unix socket.</param>
    public static async Task<bool> PrecedesAsync(Task attempt, string server, PrimaryServer primary)
    {
        if (!HostAndPort.TryParse(server, out var host, out var port))
        {
            return false;
        }

        while (!attempt.IsCompleted && !primary.IsSilent)
        {
            await attempt.WaitAsync(s_interval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var wasSilent = false;
        while (!attempt.IsCompleted)
        {
            var probe = AnswersAsync(host, port);
            var first = await Task.WhenAny(attempt, probe).ConfigureAwait(false);
            if (first == probe && await probe.ConfigureAwait(false))
            {
                return wasSilent;
            }

            wasSilent = true;
        }

        return false;
    }

    /// <summary>Opens and closes a TCP connection, which PostgreSQL does not log. A refusal is an answer too.</summary>
    private static async Task<bool> AnswersAsync(string host, int port)
    {
        using var timeout = new CancellationTokenSource(s_interval);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        Task connecting = socket.ConnectAsync(host, port, timeout.Token).AsTask();
        await connecting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !timeout.IsCancellationRequested;
    }
}
