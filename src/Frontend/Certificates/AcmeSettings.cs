using System.Net;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Wiring;
using MailCluster.Remote.Acme;
using MailCluster.Storage.Stores.Domains.Certificates;

namespace MailCluster.Frontend.Certificates;

/// <summary>The Acme section, with what follows from the other sections.</summary>
/// <param name="HostNames">The host's own names. The first is served to clients that send no known name.</param>
internal sealed record AcmeSettings(
    AcmeOptions Options, IReadOnlyList<string> HostNames, IReadOnlyList<string> ChallengeTypes)
{
    public AcmeAuthority Authority { get; } = new(Options.DirectoryUrl!, Options.MaxOrders, Options.OrderWindow);

    public bool IsCluster { get; init; }

    /// <summary>The addresses of the web listeners. Empty in a cluster, whose nodes must all judge alike.</summary>
    public IReadOnlyList<IPAddress> BoundAddresses { get; init; } = [];

    public ExternalAccount? ExternalAccount { get; init; }

    /// <summary>A hash of the settings that decide which names are ordered, and when.</summary>
    public string Fingerprint { get; init; } = "";

    /// <summary>Returns null if ACME is off. It reads no file.</summary>
    public static AcmeSettings? Of(MailClusterOptions options)
    {
        var acme = options.Acme;
        if (acme.DirectoryUrl is null)
        {
            return null;
        }

        string[] names =
        [
            .. PublicServices.Of(options).HostNames.Append(RemoteMail.HostNameOf(options)).Append(options.Node.Name)
                .Concat(acme.Names).Select(AcmeOptions.Normalized).Where(AcmeOptions.IsCertifiable).Distinct(),
        ];
        var isCluster = options.Store.Kind == StoreKind.PostgreSql;
        string[] decisive =
        [
            acme.DirectoryUrl, OptionText.Write(acme.RenewAtPercent), .. acme.Addresses.Select(static one => $"{one}"),
            .. isCluster ? acme.Names : [.. names],
            .. options.Tls.Certificates.SelectMany(static pair => pair.Names.Add(pair.CertificateFile)),
        ];
        return new(acme, names, acme.Challenges.IsEmpty ? TypesOf(options.Web) : [.. acme.Challenges.Distinct()])
        {
            IsCluster = isCluster,
            BoundAddresses = isCluster ? [] : [.. options.Web.Bindings.SelectMany(AddressesOf).Distinct()],
            Fingerprint = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', decisive)))),
        };
    }

    /// <summary>A node without a web listener relies on other nodes, so it assumes both types.</summary>
    private static string[] TypesOf(WebOptions web) =>
    [
        .. new[] { (Tls: WebTls.None, Type: AcmeChallenge.Http), (Tls: WebTls.Implicit, Type: AcmeChallenge.TlsAlpn) }
            .Where(kind => web.Bindings.IsEmpty || web.Bindings.Any(binding => binding.Tls == kind.Tls))
            .Select(static kind => kind.Type),
    ];

    private static IEnumerable<IPAddress> AddressesOf(WebBindingOptions binding) => binding.Endpoints
        .Select(static endpoint => endpoint.Address)
        .Where(static address => !address.Equals(IPAddress.Any) && !address.Equals(IPAddress.IPv6Any));
}
