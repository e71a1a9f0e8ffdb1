using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace MailCluster.Testing;

/// <summary>
/// Reserves a port for a program that needs the number before it listens. The ports lie below Linux's ephemeral range
/// (ip_local_port_range in ip(7)), so the kernel does not give one to another socket in the meantime.
/// </summary>
public static class FreePort
{
    private const int First = 20_000;
    private const int End = 32_768;
    private const int AttemptsMax = 1_000;

    /// <summary>Abstract sockets (unix(7)) that keep other test processes off our ports until we exit.</summary>
    private static readonly ConcurrentBag<Socket> s_reservations = [];

    public static int Reserve()
    {
        for (var attempt = 0; attempt < AttemptsMax; attempt++)
        {
            var port = Random.Shared.Next(First, End);
            var reservation = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            try
            {
                reservation.Bind(new UnixDomainSocketEndPoint(FormattableString.Invariant($"\0mailcluster-{port}")));

                // Another program may use the port. The probe never listens, so it does not block the port while a
                // child process that is just starting holds a copy of it.
                using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                probe.Bind(new IPEndPoint(IPAddress.Any, port));
                s_reservations.Add(reservation);
                return port;
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
            {
                reservation.Dispose();
            }
        }

        throw new InvalidOperationException($"Found no free port from {First} to {End - 1}.");
    }

    public static IPEndPoint OnLoopback() => new(IPAddress.Loopback, Reserve());
}
