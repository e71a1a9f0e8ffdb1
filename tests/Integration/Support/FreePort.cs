using System.Net;
using System.Net.Sockets;

namespace MailCluster.Integration.Support;

/// <summary>
/// Finds a free port for a program that needs the number before it listens. Another program could take the port first,
/// but that is unlikely on a dedicated address.
/// </summary>
internal static class FreePort
{
    public static int On(string address)
    {
        using TcpListener listener = new(IPAddress.Parse(address), 0);
        listener.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port;
    }
}
