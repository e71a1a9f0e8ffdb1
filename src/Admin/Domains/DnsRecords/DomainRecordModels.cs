using System.ComponentModel;
using System.Text.Json.Serialization;
using MailCluster.Admin.Domains.Certificates;

namespace MailCluster.Frontend.Admin;

public sealed record DomainRecordView(
    string Name,
    [property: Description("MX, TXT, SRV or CNAME")] string Type,
    [property: Description("The value to publish. A long TXT record may be split into several strings")] string Wanted,
    [property: Description("The value found in DNS. Empty if there is none")] string Found,
    [property: Description("right, missing, different or unknown")] string State,
    string Why)
{
    [Description("Such as MX, SPF, DKIM, DMARC or MTA-STS")]
    public string? Purpose { get; init; }

    [Description("True if mail is delivered without the record")]
    public bool Optional { get; init; }
}

public sealed record DomainRecordsView(IReadOnlyList<DomainRecordView> Records)
{
    [JsonInclude]
    [Description("The certificate state of each of the domain's names, or null if ACME is off")]
    internal IReadOnlyList<CertificateNameView>? Certificates { get; init; }

    [Description("The records as a zone file, for the import of a DNS provider")]
    public string? Zone { get; init; }

    [JsonInclude]
    [Description("What may go wrong with the domain's routing and its MX, and the remedy")]
    internal IReadOnlyList<string>? RoutingWarnings { get; init; }
}

public sealed record SigningKeyView(
    string Selector,
    [property: Description("rsa-sha256 or ed25519-sha256")] string Algorithm,
    DateTimeOffset Made,
    [property: Description("False until the key's DNS record has been found")] bool Signs,
    string RecordName,
    string RecordText)
{
    [Description("pending, signing, replaced (by a newer key) or unused (its algorithm is not chosen)")]
    public string? State { get; init; }

    [Description("With scheduled rotation: when a signing key gets a successor, or when a replaced key is removed")]
    public DateTimeOffset? Next { get; init; }

    [JsonInclude]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [Description("For a delegated key: the target of the CNAME record at recordName. The host publishes the key there")]
    internal string? DelegatedTo { get; init; }
}

public sealed record SigningKeysView(IReadOnlyList<SigningKeyView> Keys);
