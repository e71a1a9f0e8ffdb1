using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using MailCluster.Remote.Dns;

namespace MailCluster.Remote.Tests.SenderChecks;

/// <summary>
/// A DNS resolver backed by a dictionary. It records its queries and does not answer for the names in Silent.
/// </summary>
internal sealed class Zone : IDnsLookup
{
    private readonly Dictionary<(string Name, string Type), List<object>> _records = [];

    public HashSet<string> Silent { get; } = [];

    public List<string> Questions { get; } = [];

    /// <summary>Awaited before each answer, to simulate a slow server.</summary>
    public Func<string, CancellationToken, Task>? Delay { get; set; }

    public Zone Txt(string name, params string[] texts) => Add(name, "TXT", texts);

    public Zone Mx(string name, params string[] hosts) =>
        Add(name, "MX", hosts.Select((x, i) => new MailExchanger(i * 10, x)).Cast<object>());

    public Zone Ptr(string address, params string[] names) => Add(address, "PTR", names);

    public Zone Host(string name, params string[] addresses)
    {
        foreach (var address in addresses.Select(IPAddress.Parse))
        {
            Add(name, address.AddressFamily == AddressFamily.InterNetwork ? "A" : "AAAA", [address]);
        }

        return this;
    }

    public ValueTask<DnsAnswer<MailExchanger>> ExchangersAsync(string name, CancellationToken cancellationToken) =>
        AskAsync<MailExchanger>(name, "MX", cancellationToken);

    public ValueTask<DnsAnswer<IPAddress>> AddressesAsync(
        string name, AddressFamily family, CancellationToken cancellationToken) =>
        AskAsync<IPAddress>(name, family == AddressFamily.InterNetwork ? "A" : "AAAA", cancellationToken);

    public ValueTask<DnsAnswer<string>> TextsAsync(string name, CancellationToken cancellationToken) =>
        AskAsync<string>(name, "TXT", cancellationToken);

    public ValueTask<DnsAnswer<string>> NamesAsync(IPAddress address, CancellationToken cancellationToken) =>
        AskAsync<string>(address.ToString(), "PTR", cancellationToken);

    public ValueTask<DnsAnswer<ServiceHost>> ServicesAsync(string name, CancellationToken cancellationToken) =>
        AskAsync<ServiceHost>(name, "SRV", cancellationToken);

    public ValueTask<DnsAnswer<TlsaRecord>> TlsasAsync(string name, CancellationToken cancellationToken) =>
        AskAsync<TlsaRecord>(name, "TLSA", cancellationToken);

    private Zone Add(string name, string type, IEnumerable<object> records)
    {
        if (!_records.TryGetValue((name, type), out var known))
        {
            _records[(name, type)] = known = [];
        }

        known.AddRange(records);
        return this;
    }

    private async ValueTask<DnsAnswer<T>> AskAsync<T>(string name, string type, CancellationToken cancellationToken)
    {
        lock (Questions)
        {
            Questions.Add($"{type} {name}");
        }

        if (Delay is not null)
        {
            await Delay(name, cancellationToken);
        }

        cancellationToken.ThrowIfCancellationRequested();
        var status = Silent.Contains(name) ? DnsStatus.Unavailable
            : _records.ContainsKey((name, type)) ? DnsStatus.Found
            : _records.Keys.Any(x => x.Name == name || x.Name.EndsWith("." + name, StringComparison.Ordinal))
                ? DnsStatus.NoRecords : DnsStatus.NoSuchName;
        ImmutableArray<T> records = status == DnsStatus.Found ? [.. _records[(name, type)].Cast<T>()] : [];
        return new(status, records, false, TimeSpan.FromMinutes(5));
    }
}
