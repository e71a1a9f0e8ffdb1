using System.Net;
using System.Net.Sockets;

namespace MailCluster.Integration.Support;

/// <summary>Detects whether an external program has started to listen.</summary>
internal static class Listening
{
    public static bool At(IPEndPoint endpoint)
    {
        try
        {
            using TcpClient client = new();
            client.Connect(endpoint);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
