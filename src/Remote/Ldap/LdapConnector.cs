using System.Collections.Immutable;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Actors.Runtime;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Routing;
using MailCluster.Shared.Text;

namespace MailCluster.Remote.Ldap;

/// <summary>The host's settings for all tenants' directories.</summary>
internal sealed record LdapOptions
{
    /// <summary>The special networks in which tenants' servers may be.</summary>
    public ImmutableArray<IPNetwork> AllowedNetworks { get; init; } = [];

    /// <summary>The limit for connecting with TLS, and for each request.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a password that a directory has accepted is remembered.</summary>
    public TimeSpan LoginCacheTime { get; init; }
}

/// <summary>The servers of one directory, and the account that may search it.</summary>
/// <param name="Servers">If empty, the SRV records of <paramref name="Domain"/> name the servers.</param>
/// <param name="CaCertificates">PEM, or null to trust the system's CAs.</param>
/// <param name="BindName">Null for anonymous searches.</param>
internal sealed record LdapTarget(
    ImmutableArray<LdapServer> Servers, string Domain, string? CaCertificates, string? BindName)
{
    /// <summary>Not public, so that ToString leaves it out.</summary>
    internal string BindPassword { get; init; } = "";

    internal SslStreamCertificateContext? ClientCertificate { get; init; }
}

/// <summary>Finds a directory's servers, keeps connections out of special networks, and fails over.</summary>
internal sealed class LdapConnector(IDnsLookup dns, LdapOptions options, TimeProvider time)
{
    public const int ServersMax = 8;

    private const int FailuresMax = 10_000;

    private readonly RouteOptions _networks = new()
    {
        AllowedNetworks = options.AllowedNetworks, Families = FamilyOrder.V4First,
    };

    /// <summary>When servers last failed. They are tried last, so that a dead one does not delay every login.</summary>
    private readonly BoundedCache<(string Domain, LdapServer Server), long> _failures =
        new(FailuresMax, TimeSpan.FromMinutes(5), time);

    /// <summary>Runs the work on one server after another, until it succeeds.</summary>
    /// <exception cref="LdapException">All servers failed. The message has the reason for each.</exception>
    public async Task<T> UseAsync<T>(
        LdapTarget target, Func<LdapConnection, Task<T>> work, CancellationToken cancellationToken)
    {
        var faults = new List<string>();
        var servers = await FindServersAsync(target, cancellationToken);
        foreach (var server in servers.OrderBy(one => _failures.TryGet((target.Domain, one), out var at) ? at : 0))
        {
            try
            {
                await using var connection = await OpenAsync(target, server, cancellationToken);
                var result = await work(connection);
                _failures.Remove((target.Domain, server));
                return result;
            }
            catch (Exception e) when (e is LdapException or OperationCanceledException)
            {
                _failures.Set((target.Domain, server), time.GetTimestamp());
                faults.Add($"{server}: {e.Message}");
                if (e is LdapException { IsFinal: true })
                {
                    throw new LdapException(faults[^1]) { IsFinal = true };
                }

                cancellationToken.ThrowIfCancellationRequested();
            }
        }

        throw new LdapException(string.Join(' ', faults));
    }

    public async Task<ImmutableArray<LdapServer>> FindServersAsync(
        LdapTarget target, CancellationToken cancellationToken)
    {
        if (!target.Servers.IsEmpty)
        {
            return target.Servers;
        }

        var domain = DomainName.ToAscii(target.Domain);
        var name = $"_ldap._tcp.{domain}";
        var answer = await dns.ServicesAsync(name, cancellationToken);
        var records = answer.Records.Where(static record => record.Host.Length > 0).ToList();
        if (records.Count == 0)
        {
            throw new LdapException(answer.Status == DnsStatus.Unavailable
                ? $"The DNS lookup of {name} failed."
                : $"There is no SRV record for {name} that names a server. Publish one, or name the servers.");
        }

        // A forged DNS answer could name any host that has a certificate from a public CA (RFC 4513 §3.1.3).
        _ = records.RemoveAll(record => target.CaCertificates is null && !answer.IsAuthentic
            && !$".{record.Host}".EndsWith($".{domain}", StringComparison.Ordinal));
        return records.Count > 0
            ? [.. LdapServer.InOrder(records, Random.Shared).Take(ServersMax)]
            : throw new LdapException(
                $"The SRV records of {name} name only hosts outside {domain}. Name the servers, or give their CA.");
    }

    /// <summary>Connects with TLS and binds with the search account.</summary>
    public async Task<LdapConnection> OpenAsync(
        LdapTarget target, LdapServer server, CancellationToken cancellationToken)
    {
        var addresses = await FindAddressesAsync(server, cancellationToken);
        var authorities = new X509Certificate2Collection();
        authorities.ImportFromPem(target.CaCertificates);
        for (var index = 0; ; index++)
        {
            var connection = new LdapConnection(server, options.Timeout, time)
            {
                ClientCertificate = target.ClientCertificate,
            };
            var isOpen = false;
            try
            {
                await connection.OpenAsync(addresses[index], authorities, cancellationToken);
                isOpen = true;
                await BindAsync(connection, target, cancellationToken);
                return connection;
            }
            catch (Exception e)
            {
                await connection.DisposeAsync();
                if (e is not LdapException || isOpen || index == addresses.Length - 1)
                {
                    throw;
                }
            }
        }
    }

    /// <summary>Says why a server that is given by its address may not be used. Returns null if it may.</summary>
    public string? RefusalOf(LdapServer server) =>
        Literal(server) is { InOrder.IsEmpty: true } found ? NotAllowed(found) : null;

    private static async Task BindAsync(LdapConnection connection, LdapTarget target, CancellationToken stop)
    {
        if (target.BindName is { } name
            && await connection.BindAsync(name, target.BindPassword, stop) is { Code: not LdapCode.Success } result)
        {
            throw new LdapException(
                $"The server refused the bind as {name} ({result.Describe()}). Check the bind name and password.");
        }
    }

    private static string NotAllowed(HostAddresses found) =>
        $"The address {found.LeftOut} is not allowed. The host's administrator can allow its network in "
        + "Directories.AllowedNetworks.";

    /// <summary>"localhost" means loopback and is not sent to DNS (RFC 6761 §6.3).</summary>
    private HostAddresses? Literal(LdapServer server) =>
        IPAddress.TryParse(server.Host == "localhost" ? "127.0.0.1" : server.Host, out var address)
            ? HostAddresses.Of([address], _networks, isNamedByOperator: false) : null;

    /// <summary>Connections go to exactly these addresses, so a second DNS answer cannot evade the check.</summary>
    private async Task<ImmutableArray<IPAddress>> FindAddressesAsync(LdapServer server, CancellationToken stop)
    {
        var found = Literal(server)
            ?? await HostAddresses.FindAsync(dns, _networks, server.Host, isNamedByOperator: false, stop);
        return !found.InOrder.IsEmpty ? found.InOrder : throw new LdapException(
            found.LeftOut is not null ? NotAllowed(found)
            : found.Status == DnsStatus.Unavailable ? "The DNS lookup of the server's name failed."
            : "The server's name has no address in DNS.");
    }
}
