using System.Net;
using System.Net.Sockets;

namespace MailCluster.Integration.Support;

/// <summary>Detects whether another process listens.</summary>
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

    /// <summary>Returns the TCP ports on which a process listens, from the tables of proc_net(5).</summary>
    public static int[] PortsOf(int process)
    {
        const int LocalAddress = 1;
        const int State = 3;
        const int Inode = 9;
        const string Listen = "0A";
        HashSet<string?> files = [.. new DirectoryInfo($"/proc/{process}/fd").GetFiles().Select(fd => fd.LinkTarget)];
        return
        [
            .. from table in Directory.GetFiles($"/proc/{process}/net", "tcp*")
               from line in File.ReadLines(table).Skip(1)
               let fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
               where fields[State] == Listen && files.Contains($"socket:[{fields[Inode]}]")
               select Convert.ToInt32(fields[LocalAddress].Split(':')[1], 16),
        ];
    }
}
