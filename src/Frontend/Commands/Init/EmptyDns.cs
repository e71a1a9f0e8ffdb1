using System.Net;
using System.Net.Sockets;
using MailCluster.Remote.Dns;

namespace MailCluster.Frontend.Commands.Init;

/// <summary>Finds no name and sends no query. A check against it lists the records that a new domain needs.</summary>
internal sealed class EmptyDns : IDnsLookup
{
    public ValueTask<DnsAnswer<MailExchanger>> ExchangersAsync(string name, CancellationToken cancellationToken) =>
        Nothing<MailExchanger>();

    public ValueTask<DnsAnswer<IPAddress>> AddressesAsync(
        string name, AddressFamily family, CancellationToken cancellationToken) => Nothing<IPAddress>();

    public ValueTask<DnsAnswer<string>> TextsAsync(string name, CancellationToken cancellationToken) =>
        Nothing<string>();

    public ValueTask<DnsAnswer<string>> NamesAsync(IPAddress address, CancellationToken cancellationToken) =>
        Nothing<string>();

    public ValueTask<DnsAnswer<ServiceHost>> ServicesAsync(string name, CancellationToken cancellationToken) =>
        Nothing<ServiceHost>();

    public ValueTask<DnsAnswer<TlsaRecord>> TlsasAsync(string name, CancellationToken cancellationToken) =>
        Nothing<TlsaRecord>();

    private static ValueTask<DnsAnswer<T>> Nothing<T>() =>
        new(new DnsAnswer<T>(DnsStatus.NoSuchName, [], IsAuthentic: false, TimeSpan.Zero));
}
