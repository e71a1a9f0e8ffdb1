using System.Collections.Immutable;
using System.Net;
using MailCluster.Remote.Acme;
using MailCluster.Remote.Dns;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Options;

internal enum AcmeKeyType
{
    Ecdsa,
    Rsa,
}

/// <summary>The settings for certificates from an ACME CA (RFC 8555).</summary>
internal sealed record AcmeOptions
{
    /// <summary>Null if ACME is off.</summary>
    public string? DirectoryUrl { get; init; }

    public string? Email { get; init; }

    public string? CaFile { get; init; }

    public ImmutableArray<string> Names { get; init; } = [];

    public ImmutableArray<IPAddress> Addresses { get; init; } = [];

    /// <summary>If empty, the web listeners determine the types.</summary>
    public ImmutableArray<string> Challenges { get; init; } = [];

    public string? ExternalAccountKeyId { get; init; }

    public string? ExternalAccountKeyFile { get; init; }

    public AcmeKeyType KeyType { get; init; }

    public int RenewAtPercent { get; init; } = 66;

    public int MaxOrders { get; init; } = 300;

    public TimeSpan OrderWindow { get; init; } = TimeSpan.FromHours(3);

    public int MaxLoadedCertificates { get; init; } = 12_000;

    public static bool IsDirectoryUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme == Uri.UriSchemeHttps;

    /// <summary>The address goes into a mailto URL without further fields (RFC 8555 §7.3).</summary>
    public static bool IsEmail(string text) =>
        text.Split('@') is [{ Length: > 0 } local, var domain] && IsCertifiable(domain)
        && local.All(static one => char.IsAsciiLetterOrDigit(one) || one is '.' or '-' or '_' or '+');

    /// <summary>Returns whether this is a fully qualified host name in A-labels.</summary>
    public static bool IsCertifiable(string name) =>
        name.Contains('.', StringComparison.Ordinal) && !name.Contains('_', StringComparison.Ordinal)
        && HostName.IsValid(name.ToLowerInvariant()) && !IPAddress.TryParse(name, out _);

    public static string Normalized(string name) => DomainName.ToAscii(DomainName.Fold(name.TrimEnd('.')));

    internal static AcmeOptions Read(OptionReader reader)
    {
        var preset = new AcmeOptions();
        var options = ReadAccount(reader) with
        {
            Names =
            [
                .. reader.Texts("Names", [],
                    "More names of the host that get a certificate, in addition to Node.Name, Outbound.HostName, "
                    + "Outbound.Exchangers and the names under Discovery.").Select(Normalized),
            ],
            Addresses = ReadAddresses(reader),
            Challenges = reader.Words("Challenges", [], [AcmeChallenge.Http, AcmeChallenge.TlsAlpn],
                "The challenge types, in order of preference. After a failed validation the next one is tried. If the "
                + "list is empty, http-01 is used if a web listener has no TLS, and tls-alpn-01 if one has."),
            KeyType = reader.Choice("KeyType", preset.KeyType,
                "The key of new certificates: Ecdsa is P-256. Rsa is RSA-2048, which very old clients need and whose "
                + "handshakes cost more CPU."),
            RenewAtPercent = reader.Number("RenewAtPercent", preset.RenewAtPercent, 10, 80,
                "The share of a certificate's lifetime after which it is renewed. If the CA suggests a time "
                + "(RFC 9773), that time is used instead, but a value below 66 is never exceeded."),
            MaxOrders = reader.Number("MaxOrders", preset.MaxOrders, 1, 1_000_000,
                "The maximum number of orders within OrderWindow, for all nodes together. The defaults are the limit "
                + "of Let's Encrypt for one account."),
            OrderWindow = reader.Duration("OrderWindow", preset.OrderWindow, TimeSpan.FromSeconds(1),
                TimeSpan.FromDays(7), "The period that MaxOrders applies to."),
            MaxLoadedCertificates = reader.Number("MaxLoadedCertificates", preset.MaxLoadedCertificates, 1, 1_000_000,
                "The maximum number of certificates that a node keeps ready for handshakes. A certificate is loaded "
                + "when a client first asks for it. Above this number, those not used recently are unloaded."),
        };
        if (!options.Names.All(IsCertifiable))
        {
            reader.Fault("Names", "fully qualified host names without wildcards, such as \"mail.example.org\"");
        }

        return options;
    }

    private static AcmeOptions ReadAccount(OptionReader reader)
    {
        var options = new AcmeOptions
        {
            DirectoryUrl = reader.OptionalText("DirectoryUrl",
                "The directory URL of the CA. If null, ACME is off. By setting it, you agree to that CA's terms of "
                + "service.")?.Trim(),
            Email = reader.OptionalText("Email", "The address at which the CA can contact you.")?.Trim(),
            CaFile = reader.OptionalText("CaFile",
                "A PEM file with CA certificates to trust for the connection to DirectoryUrl, in addition to those of "
                + "the system. A private CA needs it."),
            ExternalAccountKeyId = reader.OptionalText("ExternalAccountKeyId",
                "The key id for external account binding (EAB), if the CA requires it.")?.Trim(),
            ExternalAccountKeyFile = reader.OptionalText("ExternalAccountKeyFile",
                "A file with the HMAC key for external account binding, in base64url as the CA shows it."),
        };
        if (options.DirectoryUrl is { } url && !IsDirectoryUrl(url))
        {
            reader.Fault("DirectoryUrl", "an https:// URL (RFC 8555 §6.1), or null");
        }

        if (options.Email is { } email && !IsEmail(email))
        {
            reader.Fault("Email", "one mail address in ASCII, such as \"hostmaster@example.org\", or null");
        }

        if (options.ExternalAccountKeyId is null != options.ExternalAccountKeyFile is null)
        {
            reader.Fault(
                options.ExternalAccountKeyId is null ? "ExternalAccountKeyId" : "ExternalAccountKeyFile",
                "a value, because external account binding needs both the key id and the key file");
        }

        return options;
    }

    private static ImmutableArray<IPAddress> ReadAddresses(OptionReader reader)
    {
        var texts = reader.Texts("Addresses", [],
            "The public IP addresses of the host or its load balancer. A name is ordered only if all its addresses "
            + "are among them. If the list is empty, the addresses of the host's own names are used.");
        ImmutableArray<IPAddress> addresses =
            [.. texts.Select(static text => IPAddress.TryParse(text, out var one) ? one : null).OfType<IPAddress>()];
        if (addresses.Length != texts.Length)
        {
            reader.Fault("Addresses", "IP addresses, such as \"192.0.2.1\" or \"2001:db8::1\"");
        }

        return addresses;
    }
}
