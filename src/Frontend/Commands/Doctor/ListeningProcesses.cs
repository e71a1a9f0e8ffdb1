using System.Globalization;

namespace MailCluster.Frontend.Commands.Doctor;

/// <summary>Finds the processes that listen on TCP ports, from Linux's /proc (see proc(5)).</summary>
internal static class ListeningProcesses
{
    private const string ListenState = "0A";

    /// <summary>Only root can see the sockets of other users' processes; those are left out.</summary>
    public static ILookup<int, (int Id, string Name)> On(IReadOnlySet<int> ports)
    {
        var sockets = new Dictionary<string, int>();
        foreach (var table in (string[])["/proc/net/tcp", "/proc/net/tcp6"])
        {
            IgnoreUnreadable(() => AddSockets(table, ports, sockets));
        }

        var found = new List<(int Port, int Id, string Name)>();
        foreach (var directory in sockets.Count == 0 ? [] : Directory.GetDirectories("/proc"))
        {
            if (int.TryParse(Path.GetFileName(directory), CultureInfo.InvariantCulture, out var id))
            {
                IgnoreUnreadable(() => found.AddRange(
                    from descriptor in new DirectoryInfo($"{directory}/fd").EnumerateFileSystemInfos()
                    let port = sockets.GetValueOrDefault(descriptor.LinkTarget ?? "")
                    where port != 0
                    select (port, id, File.ReadAllText($"{directory}/comm").Trim())));
            }
        }

        return found.ToLookup(static one => one.Port, static one => (one.Id, one.Name));
    }

    private static void AddSockets(string table, IReadOnlySet<int> ports, Dictionary<string, int> sockets)
    {
        foreach (var line in File.ReadLines(table))
        {
            if (line.Split(' ', StringSplitOptions.RemoveEmptyEntries)
                is [_, var local, _, ListenState, _, _, _, _, _, var inode, ..])
            {
                var port = Convert.ToInt32(local[^4..], 16);
                if (ports.Contains(port))
                {
                    sockets[$"socket:[{inode}]"] = port;
                }
            }
        }
    }

    /// <summary>A process may exit, or belong to another user.</summary>
    private static void IgnoreUnreadable(Action read)
    {
        try
        {
            read();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The port is then reported without the name of its process.
        }
    }
}
