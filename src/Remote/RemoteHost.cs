using System.Collections.Immutable;
using System.Net;
using MailCluster.Actors.Outbound;
using MailCluster.Remote.Dns;
using MailCluster.Shared;

namespace MailCluster.Remote;

/// <summary>What a host has to show before it gets mail.</summary>
public abstract record TlsDemand
{
    private TlsDemand()
    {
    }

    /// <summary>
    /// STARTTLS where it is offered, any certificate; in the clear where it is not, or fails (RFC 7435).
    /// </summary>
    public sealed record Opportunistic : TlsDemand
    {
        public static readonly Opportunistic Instance = new();
    }

    /// <summary>A route says so: in the clear, STARTTLS is not looked at.</summary>
    public sealed record Never : TlsDemand
    {
        public static readonly Never Instance = new();
    }

    /// <summary>TLS, any certificate.</summary>
    public sealed record Encrypted : TlsDemand
    {
        public static readonly Encrypted Instance = new();
    }

    /// <summary>TLS with a certificate that a known authority gave to one of these names.</summary>
    /// <param name="Names">A name may begin with "*." for one label.</param>
    public sealed record Verified(ImmutableArray<string> Names) : TlsDemand;

    /// <summary>TLS with a certificate that one of these records describes (RFC 7672).</summary>
    /// <param name="Names">For usage DANE-TA(2): what the certificate may be for. First the name at which the records
    /// stand, which the host is told as well (§8.1).</param>
    public sealed record Dane(ImmutableArray<TlsaRecord> Records, ImmutableArray<string> Names) : TlsDemand;
}

/// <summary>A login as a client.</summary>
/// <param name="Mechanism">Null: the best that both know.</param>
public sealed record RemoteLogin(string User, string Password, string? Mechanism = null);

/// <summary>A host that takes mail of a domain.</summary>
/// <param name="Name">With A-labels, or an address literal.</param>
/// <param name="Addresses">At least one, in the order to try them.</param>
/// <param name="IsTlsFromStart">Port 465: TLS comes before the greeting (RFC 8314 §3.3).</param>
/// <param name="IsNameTrusted">
/// Forged DNS cannot have chosen the name: it comes from a route or a signed MX record, or is the recipient's domain.
/// </param>
public sealed record RemoteHost(
    string Name, int Port, ImmutableArray<IPAddress> Addresses, TlsDemand Tls, RemoteLogin? Login = null,
    bool IsTlsFromStart = false, bool IsNameTrusted = false);

public abstract record RouteAnswer
{
    private RouteAnswer()
    {
    }

    /// <summary>
    /// The hosts as they would be without DANE and MTA-STS, for mail with "TLS-Required: No". Null: neither applies.
    /// </summary>
    public Hosts? WithoutPolicies { get; init; }

    /// <summary>At least one, in the order to try them.</summary>
    public sealed record Hosts(ImmutableArray<RemoteHost> InOrder) : RouteAnswer;

    /// <summary>Mail for the domain can never go: as <see cref="TransferEnd.Impossible"/> says it.</summary>
    public sealed record Never(RemoteReply Why) : RouteAnswer;

    /// <summary>Nobody can tell now.</summary>
    public sealed record NotNow(RemoteReply Why) : RouteAnswer;
}

/// <summary>Finds the hosts that take mail of a domain: routes of the configuration first, then DNS.</summary>
public interface IRouteFinder
{
    /// <summary>Keeps answers as long as they may be kept.</summary>
    ValueTask<RouteAnswer> FindAsync(QueueKey queue, CancellationToken cancellationToken);

    /// <inheritdoc cref="IRemoteTransport.HasOwnRoute"/>
    bool HasOwnRoute(QueueKey queue) => false;
}
