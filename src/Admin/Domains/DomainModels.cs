using System.ComponentModel;
using System.Text.Json.Serialization;
using MailCluster.Admin.Domains.DomainClaims;

namespace MailCluster.Frontend.Admin;

public sealed record DomainView(string Name, string Tenant)
{
    [Description("Only in the response to addDomain: the name of the tenant, if this request created it")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? CreatedTenant { get; init; }

    [Description("Only while a domain that a tenant added waits for proof or approval")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [JsonInclude]
    internal DomainClaimView? Pending { get; init; }
}

public sealed record NewDomain(
    [property: Description("Host name syntax (RFC 5321 §4.1.2), A-labels or U-labels")] string Name,
    [property: Description("The tenant that owns the domain; created if it does not exist. Default: the domain's name")]
    string? Tenant = null)
{
    internal const string ProofDescription =
        "Keeps the domain pending until its TXT record is published. The tenant must exist";

    [Description(ProofDescription)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool RequireProof { get; init; }
}
