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
        Socket socket;
        try
        {
            socket = SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
            socket.Listen(options.Backlog);
        }
        catch (SocketException e)
        {
            var why = e.SocketErrorCode == SocketError.AddressAlreadyInUse ? "address already in use" : e.Message;
            throw new IOException($"Failed to bind to address {endpoint}: {why}.", e);
        }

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
}
