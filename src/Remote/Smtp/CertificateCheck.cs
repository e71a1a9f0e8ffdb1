using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Remote.Dns;
using MailCluster.Shared.Text;

namespace MailCluster.Remote.Smtp;

/// <summary>Verifies a remote server's certificate against the required TLS level.</summary>
/// <param name="roots">The CAs that are trusted in addition to the system's.</param>
internal sealed class CertificateCheck(TlsDemand demand, X509Certificate2Collection? roots, TimeProvider clock)
{
    /// <summary>RFC 5280 §4.2.1.12: id-kp-serverAuth.</summary>
    private const string ServerAuthentication = "1.3.6.1.5.5.7.3.1";

    /// <summary>RFC 5280 Appendix A.1: id-at-commonName.</summary>
    private const string CommonName = "2.5.4.3";

    // The usages, selectors and matching types of TLSA records (RFC 6698 §2.1).
    private const byte DaneTa = 2;
    private const byte DaneEe = 3;
    private const byte WholeCertificate = 0;
    private const byte PublicKey = 1;
    private const byte Unhashed = 0;
    private const byte Sha256 = 1;
    private const byte Sha512 = 2;

    /// <summary>
    /// The errors of a chain that does not end at a known CA. DANE ignores them, because DNS names the trust anchor.
    /// </summary>
    private const X509ChainStatusFlags UnknownAuthority =
        X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.PartialChain
        | X509ChainStatusFlags.RevocationStatusUnknown | X509ChainStatusFlags.OfflineRevocation;

    /// <summary>The handshake failed because this check rejected the certificate.</summary>
    public bool HasRefused { get; private set; }

    /// <summary>A requirement that only sets <see cref="Problem"/>, and refuses nothing.</summary>
    public TlsDemand.Verified? Tested { get; init; }

    /// <summary>The validation error as a result type of RFC 8460 §4.3.1, or null for none.</summary>
    public string? Problem { get; private set; }

    /// <param name="name">The name for SNI, unless DANE supplies its own (RFC 7672 §8.1).</param>
    public SslClientAuthenticationOptions OptionsFor(string name) => new()
    {
        TargetHost = (demand is TlsDemand.Dane { Names: [var first, ..] } ? first : name).Trim('[', ']'),
        CertificateChainPolicy = Policy(sent: null),
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            Validate(certificate as X509Certificate2, chain, errors),
    };

    /// <summary>Verifies a certificate from a handshake that has not used <see cref="OptionsFor"/>.</summary>
    /// <param name="sent">Holds the other certificates that the server sent.</param>
    public bool Accepts(X509Certificate2 certificate, X509Chain? sent)
    {
        using var chain = new X509Chain { ChainPolicy = Policy(sent) };
        var errors = chain.Build(certificate) ? SslPolicyErrors.None : SslPolicyErrors.RemoteCertificateChainErrors;
        return Validate(certificate, sent, errors);
    }

    /// <summary>
    /// Whether a certificate name matches a required name (RFC 6125 §6.4, RFC 8461 §4.1). In either name, "*." matches
    /// exactly one label.
    /// </summary>
    public static bool IsNamed(string shown, string demanded)
    {
        shown = shown.TrimEnd('.');
        demanded = DomainName.ToAscii(demanded);
        if (shown.Equals(demanded, StringComparison.OrdinalIgnoreCase))
        {
            return true;
        }

        return IsWildcardFor(shown, demanded) || IsWildcardFor(demanded, shown);
    }

    /// <summary>Whether any TLSA record is usable. If none is, any certificate is accepted (RFC 7672 §2.2).</summary>
    public static bool IsUsable(TlsDemand.Dane dane) => dane.Records.Any(IsUsable);

    private static bool IsWildcardFor(string pattern, string name)
    {
        var dot = name.IndexOf('.', StringComparison.Ordinal);
        return pattern.StartsWith("*.", StringComparison.Ordinal) && dot > 0 && name[0] != '*'
            && pattern.AsSpan(1).Equals(name.AsSpan(dot), StringComparison.OrdinalIgnoreCase);
    }

    private bool Validate(X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        HasRefused = !IsAccepted(demand, certificate, chain, errors);
        if (HasRefused)
        {
            Problem = Describe(demand, certificate);
            return false;
        }

        if (Tested is not null && !IsAccepted(Tested, certificate, chain, errors))
        {
            Problem = Describe(Tested, certificate);
            return true;
        }

        Problem = null;
        return true;
    }

    private string Describe(TlsDemand unmet, X509Certificate2? certificate)
    {
        if (certificate is null || unmet is not TlsDemand.Verified verified)
        {
            return "validation-failure";
        }

        if (certificate.NotAfter < clock.GetLocalNow().DateTime)
        {
            return "certificate-expired";
        }

        return HasName(certificate, verified.Names) ? "certificate-not-trusted" : "certificate-host-mismatch";
    }

    private bool IsAccepted(
        TlsDemand required, X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors) => required switch
    {
        TlsDemand.Verified verified =>
            certificate is not null && HasName(certificate, verified.Names)
            && ((errors & SslPolicyErrors.RemoteCertificateChainErrors) == 0 || LeadsToRoots(certificate, chain)),
        TlsDemand.Dane dane => certificate is not null && IsDescribed(certificate, chain, dane),

        // Unauthenticated encryption is better than none (RFC 7435 §3).
        _ => true,
    };

    private static bool HasName(X509Certificate2 certificate, IEnumerable<string> demanded)
    {
        var names = certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>().FirstOrDefault();
        if (names is null)
        {
            return false;
        }

        string[] shown = [.. names.EnumerateDnsNames()];
        return demanded.Any(name => IPAddress.TryParse(name.Trim('[', ']'), out var address)
            ? names.EnumerateIPAddresses().Contains(address)
            : shown.Any(own => IsNamed(own, name)));
    }

    /// <summary>RFC 7672 §3.2.3: the subject's common name counts only if the certificate has no DNS name.</summary>
    private static bool HasCommonName(X509Certificate2 certificate, IEnumerable<string> demanded) =>
        !certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .Any(static names => names.EnumerateDnsNames().Any())
        && certificate.SubjectName.EnumerateRelativeDistinguishedNames().Any(part =>
            !part.HasMultipleElements && part.GetSingleElementType().Value == CommonName
            && part.GetSingleElementValue() is { } shown && demanded.Any(name => IsNamed(shown, name)));

    /// <summary>Whether the certificate chains to one of the additional CAs.</summary>
    /// <param name="sent">Holds the other certificates that the server sent.</param>
    public bool LeadsToRoots(X509Certificate2 certificate, X509Chain? sent)
    {
        if (roots is null or { Count: 0 })
        {
            return false;
        }

        using var chain = new X509Chain { ChainPolicy = Policy(sent) };
        chain.ChainPolicy.TrustMode = X509ChainTrustMode.CustomRootTrust;
        chain.ChainPolicy.CustomTrustStore.AddRange(roots);
        return chain.Build(certificate);
    }

    /// <summary>
    /// Matches the certificate against the TLSA records (RFC 7672 §3.1). Usage 3 matches the server's own certificate,
    /// whose names and validity period are ignored (§3.1.1). Usage 2 matches a CA in the chain (§3.1.2). Other usages
    /// are unusable (§3.1.3). If no record is usable, any certificate is accepted (§2.2).
    /// </summary>
    private bool IsDescribed(X509Certificate2 certificate, X509Chain? sent, TlsDemand.Dane dane)
    {
        TlsaRecord[] usable = [.. dane.Records.Where(IsUsable)];
        if (usable.Length == 0 || usable.Any(record => record.Usage == DaneEe && IsMatch(record, certificate)))
        {
            return true;
        }

        TlsaRecord[] authorities = [.. usable.Where(static record => record.Usage == DaneTa)];
        if (authorities.Length == 0 || !(HasName(certificate, dane.Names) || HasCommonName(certificate, dane.Names)))
        {
            return false;
        }

        using var chain = new X509Chain { ChainPolicy = Policy(sent) };
        foreach (var record in authorities)
        {
            if (record is { Selector: WholeCertificate, MatchingType: Unhashed })
            {
                // The server need not send a CA certificate that is published in full in DNS (§3.1.2).
                TryAdd(chain.ChainPolicy.ExtraStore, record.Association.Span);
            }
        }

        chain.Build(certificate);
        foreach (var element in chain.ChainElements)
        {
            if (element.ChainElementStatus.Any(static status => (status.Status & ~UnknownAuthority) != 0))
            {
                return false;
            }

            if (!element.Certificate.Equals(certificate)
                && authorities.Any(record => IsMatch(record, element.Certificate)))
            {
                return true;
            }
        }

        return false;
    }

    private static bool IsUsable(TlsaRecord record) =>
        record is { Usage: DaneTa or DaneEe, Selector: <= PublicKey, MatchingType: <= Sha512 };

    private static bool IsMatch(TlsaRecord record, X509Certificate2 certificate)
    {
        var selected = record.Selector == WholeCertificate
            ? certificate.RawData
            : certificate.PublicKey.ExportSubjectPublicKeyInfo();
        var expected = record.MatchingType switch
        {
            Unhashed => selected,
            Sha256 => SHA256.HashData(selected),
            _ => SHA512.HashData(selected),
        };
        return record.Association.Span.SequenceEqual(expected);
    }

    private static void TryAdd(X509Certificate2Collection store, ReadOnlySpan<byte> certificate)
    {
        try
        {
            store.Add(X509CertificateLoader.LoadCertificate(certificate));
        }
        catch (CryptographicException)
        {
            // A record with a malformed certificate matches nothing.
        }
    }

    /// <summary>
    /// Creates a chain policy that downloads neither missing certificates nor revocation lists, because their URLs come
    /// from an untrusted certificate.
    /// </summary>
    /// <param name="sent">Holds the other certificates that the host sent.</param>
    private X509ChainPolicy Policy(X509Chain? sent)
    {
        var policy = new X509ChainPolicy
        {
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
            VerificationTime = clock.GetLocalNow().DateTime,
            VerificationTimeIgnored = false,
        };
        policy.ApplicationPolicy.Add(new Oid(ServerAuthentication));
        if (sent is not null)
        {
            policy.ExtraStore.AddRange(sent.ChainPolicy.ExtraStore);
        }

        return policy;
    }
}
