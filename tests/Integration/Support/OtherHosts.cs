using System.Globalization;
using System.Net;
using System.Text.Json.Nodes;
using MailCluster.Testing;
using MailCluster.Testing.Dns;

namespace MailCluster.Integration.Support;

/// <summary>
/// Simulates the internet on this machine, with a DNS server and remote mail servers. Each server has its own address
/// in 127.0.0.0/8, and all use the same port in place of 25. No name resolves to any other address.
/// </summary>
internal sealed class OtherHosts : IDisposable
{
    private readonly string _net;
    private readonly List<IDisposable> _receivers = [];
    private int _hosts;

    public OtherHosts()
    {
        _net = string.Create(
            CultureInfo.InvariantCulture, $"127.{Random.Shared.Next(1, 255)}.{Random.Shared.Next(0, 256)}.");
        Port = FreePort.Reserve();
    }

    public LoopbackDns Dns { get; } = new();

    public int Port { get; }

    /// <summary>
    /// Adds a domain with one server, which accepts mail unless <paramref name="objects"/> refuses it.
    /// </summary>
    public Receiver Add(string domain, Objection? objects = null) => Listen(AddHost(domain), objects);

    /// <summary>Starts a server on an address that <see cref="AddHost"/> returned.</summary>
    public Receiver Listen(IPEndPoint at, Objection? objects = null)
    {
        Receiver receiver = new(at, objects);
        _receivers.Add(receiver);
        return receiver;
    }

    /// <summary>Adds an MX host for the domain. Connections to it are refused until a server listens there.</summary>
    /// <param name="preference">The MX preference. The lowest is tried first.</param>
    public IPEndPoint AddHost(string domain, int preference = 10)
    {
        string address = string.Create(CultureInfo.InvariantCulture, $"{_net}{++_hosts}");
        string name = string.Create(CultureInfo.InvariantCulture, $"mx{preference}.{domain}");
        Dns.Add(name, address);
        Dns.AddExchanger(domain, preference, name);
        return new IPEndPoint(IPAddress.Parse(address), Port);
    }

    /// <summary>Makes the node use only this DNS server and retry deliveries after one second.</summary>
    /// <param name="isOn">If false, outbound delivery stays off and mail waits in the queue.</param>
    public void Connect(NodeSettings settings, bool isOn = true)
    {
        settings.Root["Outbound"] = new JsonObject
        {
            ["RetryAfter"] = "00:00:01",
            ["MaxRetryAfter"] = "00:00:02",
            ["Resolvers"] = new JsonArray(Dns.EndPoint.ToString()),
            ["AllowedNetworks"] = new JsonArray("127.0.0.0/8"),
            [nameof(Port)] = Port,
        };
        if (isOn)
        {
            settings.Root["Outbound"]!["Enabled"] = true;
        }
    }

    public void Dispose()
    {
        _receivers.ForEach(receiver => receiver.Dispose());
        Dns.DisposeAsync().AsTask().GetAwaiter().GetResult();
    }
}
