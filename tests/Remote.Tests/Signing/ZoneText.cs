using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using MailCluster.Remote.Dns;

namespace MailCluster.Remote.Tests.Signing;

/// <summary>A DNS resolver built from "name type value" lines. Names that begin with "away" get no answer.</summary>
internal sealed class ZoneText(params string[] lines) : IDnsLookup
{
    public int Lookups { get; private set; }

    public ValueTask<DnsAnswer<MailExchanger>> ExchangersAsync(string name, CancellationToken cancellationToken) =>
        Find(name, "MX", static value => new MailExchanger(
            int.Parse(value.Split(' ')[0], CultureInfo.InvariantCulture), value.Split(' ')[1].TrimEnd('.')));

    public ValueTask<DnsAnswer<IPAddress>> AddressesAsync(
        string name, AddressFamily family, CancellationToken cancellationToken) =>
        Find(name, family == AddressFamily.InterNetwork ? "A" : "AAAA", IPAddress.Parse);

    public ValueTask<DnsAnswer<string>> TextsAsync(string name, CancellationToken cancellationToken) =>
        Find(name, "TXT", static value => value);

    public ValueTask<DnsAnswer<string>> NamesAsync(IPAddress address, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<DnsAnswer<ServiceHost>> ServicesAsync(string name, CancellationToken cancellationToken) =>
        Find(name, "SRV", static value =>
        {
            var parts = value.Split(' ');
            return new ServiceHost(
                int.Parse(parts[0], CultureInfo.InvariantCulture), int.Parse(parts[1], CultureInfo.InvariantCulture),
                int.Parse(parts[2], CultureInfo.InvariantCulture), parts[3].TrimEnd('.'));
        });

    public ValueTask<DnsAnswer<TlsaRecord>> TlsasAsync(string name, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    private ValueTask<DnsAnswer<T>> Find<T>(string name, string type, Func<string, T> read)
    {
        Lookups++;
        ImmutableArray<T> found =
        [
            .. lines.Select(line => line.Split(' ', 3)).Where(line => line[0] == name && line[1] == type)
                .Select(line => read(line[2])),
        ];
        var status = name.Contains("away", StringComparison.Ordinal) ? DnsStatus.Unavailable
            : found.IsEmpty ? DnsStatus.NoSuchName : DnsStatus.Found;
        return ValueTask.FromResult(new DnsAnswer<T>(status, found, false, TimeSpan.FromMinutes(5)));
    }
}
