using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Admin.Operations;
using MailCluster.Remote.Ldap;
using MailCluster.Shared.Text;

namespace MailCluster.Admin.Accounts.Ldap;

/// <summary>Applies a request to a directory's settings, and validates the result.</summary>
internal static class DirectoryRequestRules
{
    public const int IntervalSecondsDefault = 15 * 60;

    private const int TextLengthMax = 2048;
    private const int AttributesMax = 16;
    private const int CertificatesMax = 20;

    /// <summary>The attributes of Exchange, OpenLDAP's misc.schema, qmail.schema and postfix-book.schema.</summary>
    private static readonly ImmutableArray<string> AliasAttributes =
        ["proxyAddresses", "mailLocalAddress", "mailAlternateAddress", "mailAlias"];

    /// <param name="domain">The default for the directory's domain, or null if the tenant has no domain.</param>
    public static Outcome<DirectorySettings> Apply(DirectorySettings? before, DirectoryRequest request, string? domain)
    {
        var servers = new List<string>();
        foreach (var text in Words(request.Servers) ?? before?.Servers ?? [])
        {
            if (LdapServer.Parse(text) is not { } server)
            {
                return Refusal.Invalid(
                    $"The server \"{LdapException.Quote(text)}\"",
                    "Write ldaps://host or, for StartTLS, ldap://host, with an optional port and nothing after it.");
            }

            servers.Add(server.ToString());
        }

        if (SecondsOf(request.Interval, before) is not { } seconds)
        {
            return Refusal.Invalid("The interval", "Use a time from 1m to 7d, such as 15m or 2h, or \"off\".");
        }

        var pem = Text(request.CaCertificates, before?.CaCertificates);
        var certificates = pem is null ? null : CertificatesIn(pem);
        if (pem is not null && certificates is null)
        {
            return Refusal.Invalid(
                "The CA certificate",
                $"Give 1 to {CertificatesMax} certificates in PEM (-----BEGIN CERTIFICATE-----).");
        }

        var own = Text(request.ClientCertificate, before?.ClientCertificate);
        var chain = own is null ? null : CertificatesIn(own);
        if (own is not null && chain is null)
        {
            return Refusal.Invalid("The client certificate", "Give it in PEM (-----BEGIN CERTIFICATE-----).");
        }

        var settings = new DirectorySettings(
            [.. servers.Distinct()], DomainName.Fold(Text(request.Domain, before?.Domain) ?? domain ?? ""),
            Text(request.BaseDn, before?.BaseDn), Text(request.BindDn, before?.BindDn), certificates,
            Text(request.UserFilter, before?.UserFilter), Text(request.GroupFilter, before?.GroupFilter),
            Text(request.MailAttribute, before?.MailAttribute) ?? "mail",
            (Words(request.AliasAttributes) ?? before?.AliasAttributes) is [_, ..] names ? names : AliasAttributes,
            seconds, request.SuspendLimit == -1 ? null : request.SuspendLimit ?? before?.SuspendLimit,
            request.KeepLocalUsers ?? before?.KeepLocalUsers ?? false, Text(request.IdAttribute, before?.IdAttribute),
            chain);
        return Check(settings) is { } refusal ? refusal : settings;
    }

    /// <summary>Returns the certificate's key as PKCS #8 in PEM, or null if the text does not have it.</summary>
    public static string? KeyOf(string certificate, string text)
    {
        try
        {
            using var joined = X509Certificate2.CreateFromPem(certificate, text);
            using var key = (AsymmetricAlgorithm?)joined.GetRSAPrivateKey() ?? joined.GetECDsaPrivateKey();
            return key?.ExportPkcs8PrivateKeyPem();
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return null;
        }
    }

    private static Refusal? Check(DirectorySettings settings)
    {
        if (settings.Domain.Length == 0)
        {
            return Refusal.Conflict("The tenant has no domain", "Add the domains of the directory's users first.");
        }

        if (MailAddressText.DomainFault(settings.Domain) is { } domainFault)
        {
            return Refusal.Invalid("The domain", domainFault);
        }

        if (settings.Servers.Length > LdapConnector.ServersMax)
        {
            return Refusal.Invalid("The list of servers", $"Name at most {LdapConnector.ServersMax} servers.");
        }

        if (!IsName(settings.SearchBase) || !settings.SearchBase.Contains('='))
        {
            return Refusal.Invalid("The search base", "Write it like ou=People,dc=example,dc=org.");
        }

        if (settings.BindDn is { } bindName && !IsName(bindName))
        {
            return Refusal.Invalid(
                "The bind name", $"Use at most {TextLengthMax} characters and no control characters.");
        }

        foreach (var (what, filter) in new[] { ("user", settings.UserFilter), ("group", settings.GroupFilter) })
        {
            if (filter is not null && !LdapFilter.TryParse(filter, out var fault))
            {
                return Refusal.Invalid($"The {what} filter", fault);
            }

            if (filter is not null && HasPlaceholder(filter))
            {
                return Refusal.Invalid(
                    $"The {what} filter", $"It must select every {what}. Remove the placeholder, such as %s or %u.");
            }
        }

        return settings.AliasAttributes.Length > AttributesMax
            || !settings.AliasAttributes.Append(settings.MailAttribute).Append(settings.IdAttribute ?? "uid")
                .All(static name => LdapFilter.IsAttribute(name))
            ? Refusal.Invalid("An attribute", $"Give at most {AttributesMax} names such as mail or proxyAddresses.")
            : settings.SuspendLimit < 0 ? Refusal.Invalid("The suspension limit", "Use 0 or more.")
            : null;
    }

    /// <summary>A filter copied from Postfix, Dovecot or Keycloak would be valid but match nobody.</summary>
    private static bool HasPlaceholder(string filter) =>
        ((string[])["=%s", "=%u", "=%n", "=%{", "={0}"]).Any(mark => filter.Contains(mark, StringComparison.Ordinal));

    private static bool IsName(string name) => name.Length <= TextLengthMax && !name.Any(char.IsControl);

    private static string? Text(string? given, string? before) =>
        given is null ? before : given.Trim() is { Length: > 0 } text ? text : null;

    private static ImmutableArray<string>? Words(IReadOnlyList<string?>? items) => items?
        .SelectMany(static item =>
            (item ?? "").Split([',', ' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries))
        .ToImmutableArray();

    private static int? SecondsOf(string? interval, DirectorySettings? before) => interval?.Trim() switch
    {
        null => before?.IntervalSeconds ?? IntervalSecondsDefault,
        "" => IntervalSecondsDefault,
        var text when text == "0" || text.Equals("off", StringComparison.OrdinalIgnoreCase) => 0,
        var text => Quantity.TryParseDuration(text, out var span) && span is { TotalMinutes: >= 1, TotalDays: <= 7 }
            ? (int)span.TotalSeconds : null,
    };

    /// <summary>Keeps only the certificates, because a pasted file may also hold a private key.</summary>
    private static string? CertificatesIn(string pem)
    {
        try
        {
            var certificates = new X509Certificate2Collection();
            certificates.ImportFromPem(pem);
            return certificates.Count is > 0 and <= CertificatesMax ? certificates.ExportCertificatePems() : null;
        }
        catch (CryptographicException)
        {
            return null;
        }
    }
}
