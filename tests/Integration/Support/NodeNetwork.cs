using System.Globalization;

namespace MailCluster.Integration.Support;

/// <summary>
/// The network of a test cluster. As root, each node has its own network namespace on one bridge, so it can be cut off
/// from the other nodes and the database. Otherwise the nodes use 127.0.0.x and cannot be cut off.
/// </summary>
internal sealed class NodeNetwork : IDisposable
{
    /// <summary>The most nodes of a cluster in any test.</summary>
    private const int LastingNodes = 6;

    private static readonly List<NodeNetwork> Lasting = [];
    private static int s_networks;

    private readonly string _name;
    private readonly string _net;
    private readonly int _nodes;
    private bool _isLent;

    /// <param name="isLoopback">Uses 127.0.0.x even as root, so that nodes can reach the test's programs.</param>
    public NodeNetwork(int nodes, bool isLoopback = false)
    {
        _nodes = nodes;
        CanCut = Environment.IsPrivilegedProcess && !isLoopback;
        int number = Interlocked.Increment(ref s_networks);
        _name = string.Create(
            CultureInfo.InvariantCulture, $"mc{Environment.ProcessId & 0xFFFF:x}{number & 0xFF:x}");
        _net = "127.0.0.";
        if (!CanCut)
        {
            return;
        }

        Tool.Require("ip");
        _net = FindFreeNetwork(Environment.ProcessId + number);
        try
        {
            Build();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public bool CanCut { get; }

    /// <summary>The address on which the database listens.</summary>
    public string Database => CanCut ? _net + "254" : "127.0.0.1";

    /// <summary>
    /// Returns a network that outlasts its cluster, so that the processes in its namespaces can serve the next one.
    /// </summary>
    public static NodeNetwork Borrow(int nodes, bool isLoopback)
    {
        if (isLoopback || !Environment.IsPrivilegedProcess)
        {
            return new NodeNetwork(nodes, isLoopback);
        }

        ArgumentOutOfRangeException.ThrowIfGreaterThan(nodes, LastingNodes);
        lock (Lasting)
        {
            if (Lasting.TrueForAll(network => network._isLent))
            {
                Lasting.Add(new NodeNetwork(LastingNodes));
            }

            NodeNetwork free = Lasting.First(network => !network._isLent);
            free._isLent = true;
            return free;
        }
    }

    /// <summary>Whether this command prefix only enters a namespace of a borrowed network.</summary>
    public static bool IsLasting(string[] wrapper)
    {
        lock (Lasting)
        {
            return Lasting.Exists(network => Enumerable.Range(1, LastingNodes)
                .Any(node => wrapper.SequenceEqual(network.WrapperOf(node))));
        }
    }

    public static void RemoveLasting()
    {
        lock (Lasting)
        {
            Lasting.ForEach(network => network.Remove());
            Lasting.Clear();
        }
    }

    /// <param name="node">The node's number, from 1.</param>
    public string AddressOf(int node) => string.Create(CultureInfo.InvariantCulture, $"{_net}{node}");

    /// <summary>Returns the command prefix that runs a program in the node's namespace.</summary>
    public string[] WrapperOf(int node) => CanCut ? ["ip", "netns", "exec", NamespaceOf(node)] : [];

    /// <summary>Drops all traffic in both directions. Connections stay open but silent.</summary>
    public void CutFromPeers(int node)
    {
        for (int other = 1; other <= _nodes; other++)
        {
            if (other != node)
            {
                Hide(node, AddressOf(other));
            }
        }
    }

    /// <inheritdoc cref="CutFromPeers"/>
    public void CutFromDatabase(int node) => Hide(node, Database);

    /// <summary>
    /// Loses all packets from the nodes to a port, or ends that. Unlike a cut, it gives the sender no error: they go
    /// to a router that does not exist.
    /// </summary>
    public void SetSilent(int port, bool isSilent)
    {
        string router = _net + "253";
        for (int node = 1; node <= _nodes; node++)
        {
            string space = NamespaceOf(node);
            Ip("-n", space, "neigh", "replace", router, "lladdr", "02:00:00:00:00:fd", "dev", "eth0");
            Ip("-n", space, "route", "replace", "default", "via", router, "table", "7");
            Ip("-n", space, "rule", isSilent ? "add" : "del", "dport", $"{port}", "table", "7");
        }
    }

    public void Heal(int node)
    {
        foreach (string line in Ip("-n", NamespaceOf(node), "route", "show", "type", "blackhole").Split('\n'))
        {
            if (line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, string address, ..])
            {
                Ip("-n", NamespaceOf(node), "route", "del", "blackhole", address);
            }
        }
    }

    /// <summary>Ends every cut.</summary>
    public void Heal()
    {
        for (int node = 1; CanCut && node <= _nodes; node++)
        {
            Heal(node);
        }
    }

    /// <summary>Removes the network, or gives a borrowed one back.</summary>
    public void Dispose()
    {
        lock (Lasting)
        {
            _isLent = false;
            if (!CanCut || Lasting.Contains(this))
            {
                return;
            }
        }

        Remove();
    }

    private void Remove()
    {
        for (int node = 1; node <= _nodes; node++)
        {
            Tool.Try("ip", null, "netns", "del", NamespaceOf(node));
        }

        Tool.Try("ip", null, "link", "del", _name);
    }

    private static string Ip(params string[] words) => Tool.Run("ip", words);

    /// <summary>
    /// Returns the prefix of an unused test network from RFC 2544. A test run that was killed leaves its bridge behind,
    /// and the route to that bridge would take the traffic of a new network with the same addresses.
    /// </summary>
    private static string FindFreeNetwork(int first)
    {
        string used = Ip("-4", "route");
        return Enumerable.Range(first, 256)
            .Select(third => string.Create(CultureInfo.InvariantCulture, $"198.18.{third & 0xFF}."))
            .First(network => !used.Contains($"{network}0/24", StringComparison.Ordinal));
    }

    private string NamespaceOf(int node) => string.Create(CultureInfo.InvariantCulture, $"{_name}n{node}");

    private void Hide(int node, string address) =>
        Ip("-n", NamespaceOf(node), "route", "add", "blackhole", $"{address}/32");

    /// <summary>
    /// Chromium fails the connections that it is opening (ERR_NETWORK_CHANGED) whenever the host gains or loses an
    /// address, and other tests use it meanwhile. The bridge therefore has a local route in place of an address, and no
    /// interface on the host gets an IPv6 address.
    /// </summary>
    private void Build()
    {
        Ip("link", "add", _name, "type", "bridge");
        Ip("link", "set", _name, "addrgenmode", "none");
        Ip("link", "set", _name, "up");
        Ip("route", "add", "local", Database, "dev", _name);
        Ip("route", "add", $"{_net}0/24", "dev", _name, "src", Database);
        for (int node = 1; node <= _nodes; node++)
        {
            string space = NamespaceOf(node);
            Ip("netns", "add", space);
            Ip("link", "add", space, "type", "veth", "peer", "name", "eth0", "netns", space);
            Ip("link", "set", space, "addrgenmode", "none");
            Ip("link", "set", space, "master", _name, "up");
            Ip("-n", space, "addr", "add", $"{AddressOf(node)}/24", "dev", "eth0");
            Ip("-n", space, "link", "set", "eth0", "up");
            Ip("-n", space, "link", "set", "lo", "up");
        }

        // A bridge port forwards only after the kernel has seen its carrier, which it checks at most once a second.
        for (int node = 1; node <= _nodes; node++)
        {
            string space = NamespaceOf(node);
            Until.True(
                () => Ip("-d", "link", "show", "dev", space).Contains("state forwarding", StringComparison.Ordinal),
                $"the bridge forwards for {space}");
        }
    }
}
