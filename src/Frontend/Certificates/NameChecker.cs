using System.Net;
using System.Net.Sockets;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Routing;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Frontend.Certificates;

/// <summary>
/// Checks that a name points here before it is ordered, because a CA limits failed validations. Every address of the
/// name must be ours, since the CA may connect to any of them.
/// </summary>
/// <param name="dns">It must not cache, because administrators check right after publishing a record.</param>
/// <param name="hasFile">Returns whether a certificate file has the name.</param>
internal sealed class NameChecker(
    IDnsLookup dns, CertificateSubjects subjects, AcmeSettings settings, Func<string, bool> hasFile, TimeProvider time)
{
    private static readonly TimeSpan HostLifetime = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private Task<Host>? _host;
    private DateTimeOffset _hostExpires;

    /// <param name="IsComplete">False if a lookup failed, so that the host may have more addresses.</param>
    private sealed record Host(IReadOnlyList<string> Names, IReadOnlyList<IPAddress> Addresses, bool IsComplete);

    public async Task<NameProgress[]> CheckAsync(CertificateId id, CancellationToken cancellationToken)
    {
        // The host's names define "here", unless the operator has listed the addresses.
        var host = id.IsHost
            ? new Host([], settings.Options.Addresses, IsComplete: true)
            : await FindHostAsync().WaitAsync(cancellationToken);
        return await Task.WhenAll(id.Names().Select(async name =>
            hasFile(name) ? new(name, NameCheck.File)
            : host.Names.Contains(name) ? new(name, NameCheck.Host)
            : Judge(name, await FindAsync(name, cancellationToken), host, id.IsHost)));
    }

    private static NameProgress Judge(string name, IPAddress[]? found, Host host, bool isHost)
    {
        if (found is null)
        {
            return new(name, NameCheck.Unknown, "The DNS lookup of the name failed.");
        }

        var ours = string.Join(", ", host.Addresses.Take(4));
        if (found.Length == 0)
        {
            return new(
                name, NameCheck.NoAddress,
                $"The name has no address in DNS. Point it to {(ours.Length > 0 ? ours : "this host")}.");
        }

        var foreign = string.Join(", ", found.Except(host.Addresses).Take(4));
        return foreign.Length == 0 || (isHost && ours.Length == 0) ? new(name, NameCheck.Here)
            : !host.IsComplete || ours.Length == 0
                ? new(name, NameCheck.Unknown, "DNS gives no address for the host's own name, so it is unknown whether "
                    + "this name points here. Publish that address, or set Acme.Addresses.")
            : new(name, NameCheck.Elsewhere, $"The name points to {foreign}, but this host has {ours}.");
    }

    /// <summary>Thousands of domains are checked in a row, and they share these lookups.</summary>
    private Task<Host> FindHostAsync()
    {
        lock (_gate)
        {
            var now = time.GetUtcNow();
            if (_host is null or { IsFaulted: true } || (_host.IsCompleted && now >= _hostExpires))
            {
                (_host, _hostExpires) = (Task.Run(LookUpHostAsync), now + HostLifetime);
            }

            return _host;
        }
    }

    private async Task<Host> LookUpHostAsync()
    {
        var names = await subjects.ListHostsAsync(CancellationToken.None);
        if (!settings.Options.Addresses.IsEmpty)
        {
            return new(names, settings.Options.Addresses, IsComplete: true);
        }

        var found = await Task.WhenAll(names.Select(name => FindAsync(name, CancellationToken.None)));
        return new(
            names, [.. found.SelectMany(static one => one ?? []).Concat(settings.BoundAddresses).Distinct()],
            found.All(static one => one is not null));
    }

    /// <summary>Returns null if a lookup failed and the other one found no address.</summary>
    private async Task<IPAddress[]?> FindAsync(string name, CancellationToken cancellationToken)
    {
        var answers = await Task.WhenAll(
            dns.AddressesAsync(name, AddressFamily.InterNetwork, cancellationToken).AsTask(),
            dns.AddressesAsync(name, AddressFamily.InterNetworkV6, cancellationToken).AsTask());
        IPAddress[] found = [.. answers.SelectMany(static answer => answer.Records).Select(SpecialNetworks.Plain)];
        return found.Length == 0 && answers.Any(static answer => answer.Status == DnsStatus.Unavailable) ? null : found;
    }
}
