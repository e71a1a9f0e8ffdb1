using System.Net;
using System.Net.Sockets;

namespace MailCluster.Testing;

/// <summary>
/// A local port that behaves like a host that has lost power or network: it neither refuses connections nor replies.
/// </summary>
public sealed class SilentPort : IDisposable
{
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly List<Socket> _clients = [];

    /// <param name="connects">
    /// If true, connections are established but never served, as with a paused process. If false, the accept queue is
    /// full, so not even a SYN is answered.
    /// </param>
    public SilentPort(bool connects)
    {
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen(connects ? 512 : 0);
        Port = ((IPEndPoint)_listener.LocalEndPoint!).Port;
        if (!connects)
        {
            // A backlog of 0 still holds one connection.
            var first = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            _clients.Add(first);
            first.Connect(IPAddress.Loopback, Port);
        }
    }

    public int Port { get; }

    public void Dispose()
    {
        _clients.ForEach(static client => client.Dispose());
        _listener.Dispose();
    }
}
