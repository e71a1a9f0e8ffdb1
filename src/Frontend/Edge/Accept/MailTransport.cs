using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace MailCluster.Frontend.Edge.Accept;

/// <summary>
/// Opens the sockets of mail listeners. It uses Kestrel's connections with our own accept loop, which can shed load.
/// </summary>
internal sealed class MailTransport(OverloadGate gate, TimeProvider time, ILogger<MailTransport> log)
{
    /// <exception cref="IOException">The address cannot be opened.</exception>
    public IConnectionListener Listen(IPEndPoint endpoint, BindingEdge binding)
    {
        var options = new SocketTransportOptions();
        EdgeEndpoints.ConfigureTransport(options);
        var socket = Bind(endpoint, options.Backlog);
        var connections = new SocketConnectionContextFactory(
            new SocketConnectionFactoryOptions
            {
                UnsafePreferInlineScheduling = options.UnsafePreferInlineScheduling,
                MaxReadBufferSize = options.MaxReadBufferSize,
                MaxWriteBufferSize = options.MaxWriteBufferSize,
                WaitForDataBeforeAllocatingBuffer = options.WaitForDataBeforeAllocatingBuffer,
                IOQueueCount = options.IOQueueCount,
            },
            log);
        return new MailAccept(socket, binding, connections, gate, time, log);
    }

    /// <param name="backlog">If null, the socket does not listen, so no client can connect.</param>
    /// <exception cref="IOException">The address is in use or not allowed.</exception>
    public static Socket Bind(IPEndPoint endpoint, int? backlog)
    {
        try
        {
            var socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
            if (backlog is { } length)
            {
                socket.Listen(length);
            }

            return socket;
        }
        catch (SocketException e)
        {
            var why = e.SocketErrorCode == SocketError.AddressAlreadyInUse ? "address already in use" : e.Message;
            throw new IOException($"Failed to bind to address {endpoint}: {why}.", e);
        }
    }
}
