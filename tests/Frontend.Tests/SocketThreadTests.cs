using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using MailCluster.Frontend.Edge;
using Xunit;

namespace MailCluster.Frontend.Tests;

/// <summary>
/// A node makes socket operations complete on the threads that poll the sockets. In this process, tests would then
/// continue on those threads too, and one that computes or waits for a program would stop the other tests' nodes. The
/// integration tests run nodes as processes, with inline completions.
/// </summary>
public sealed class SocketThreadTests
{
    [Fact]
    public async Task A_test_continues_on_the_thread_pool_after_a_socket_operation()
    {
        EdgeEndpoints.PreferInlineCompletions();
        using var socket = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        var isOnPool = ReceiveAsync();

        socket.Send([1], (IPEndPoint)socket.Client.LocalEndPoint!);

        Assert.True(await isOnPool);

        async Task<bool> ReceiveAsync()
        {
            await socket.ReceiveAsync(TestContext.Current.CancellationToken).ConfigureAwait(false);
            return Thread.CurrentThread.IsThreadPoolThread;
        }
    }

    /// <summary>.NET reads the setting when the first socket is created, so this must come before any node.</summary>
    [ModuleInitializer]
    internal static void KeepCompletionsOnThePool() => new Socket(SocketType.Dgram, ProtocolType.Udp).Dispose();
}
