using System.Net;
using System.Runtime.InteropServices;

namespace MailCluster.LoadTest.Loops;

/// <summary>Accepts connections on an event loop. Used by the sink server.</summary>
internal sealed class Listener : IPollable
{
    private const int Backlog = 4096;

    private readonly EventLoop _loop;
    private readonly Action<Connection> _accepted;
    private readonly int _descriptor;

    public Listener(EventLoop loop, IPEndPoint endpoint, Action<Connection> accepted)
    {
        _loop = loop;
        _accepted = accepted;
        var address = endpoint.Serialize();
        _descriptor = EventLoop.Checked(Libc.Socket(
            endpoint.AddressFamily == System.Net.Sockets.AddressFamily.InterNetworkV6 ? 10 : 2,
            Libc.StreamNonBlocking, 0), "socket");
        var one = 1;
        _ = Libc.SetOption(_descriptor, Libc.SolSocket, Libc.SoReuseAddress, ref one, sizeof(int));
        if (Libc.Bind(_descriptor, ref address.Buffer.Span[0], address.Size) < 0
            || Libc.Listen(_descriptor, Backlog) < 0)
        {
            throw new LoadFaultException(
                $"{endpoint}: {Marshal.GetPInvokeErrorMessage(Marshal.GetLastPInvokeError())}. Give the sink another port, or 0 for any free port.");
        }

        var length = address.Size;
        _ = Libc.GetSocketName(_descriptor, ref address.Buffer.Span[0], ref length);
        Endpoint = (IPEndPoint)endpoint.Create(address);
    }

    /// <summary>The bound endpoint, including the port that the system chose.</summary>
    public IPEndPoint Endpoint { get; }

    /// <summary>Must be called on the loop's thread. The loop closes the socket when it is disposed.</summary>
    public void Start() => _loop.Add(_descriptor, this, Libc.EventIn);

    public void OnEvents(uint events)
    {
        // Accept a limited number, so that existing clients are served too. The socket is level-triggered, so the rest
        // are accepted in the next iteration.
        for (var count = 0; count < 64; count++)
        {
            var descriptor = Libc.Accept(_descriptor, 0, 0, Libc.NonBlocking | Libc.ClosesOnExec);
            if (descriptor < 0)
            {
                return;
            }

            var connection = new Connection(_loop);
            connection.Adopt(descriptor);
            _accepted(connection);
        }
    }
}
