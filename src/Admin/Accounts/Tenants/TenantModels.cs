using System.ComponentModel;
using System.Text.Json.Serialization;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Plans;

namespace MailCluster.Frontend.Admin;

public sealed record TenantView(
    string Name,
    bool Suspended,
    long Domains,
    [property: Description("Storage limit for all its mailboxes together, in bytes; null if unlimited")]
    long? TotalOctets,
    [property: Description("User limit, not counting each domain's postmaster; null if unlimited")] int? MaxUsers,
    [property: Description(TenantView.DmarcDescription)] string Dmarc = "junk",
    [property: Description(TenantView.SearchIndexDescription)] bool SearchIndex = true)
{
    [Description("The permanent id. It survives renames, exports and restores")]
    public string? Id { get; init; }

    [Description("The host has locked the tenant: mail arrives, but nobody reads, sends or forwards it")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Locked { get; init; }

    [Description("The tenant is suspended, and will be erased unless the termination is undone")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Terminated { get; init; }

    [Description("Whether its users and administrators need a second factor, and mail clients an app password")]
    public bool RequiresSecondFactor { get; init; }

    [Description("The plan, which supplies the limits that the host has not set for this tenant")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Plan { get; init; }

    [Description("Domain limit; omitted if unlimited")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? MaxDomains { get; init; }

    [Description("The limits that the tenant does not have itself. A PUT of this response keeps them inherited")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [JsonInclude]
    internal InheritedLimits? Inherited { get; init; }

    /// <summary>The limits that are set for the tenant itself. A form must not save those of the plan.</summary>
    internal TenantLimits Own { get; init; }

    internal const string DomainsDescription = "A number of domains, none or inherit. If omitted, it stays";

    internal const string SearchIndexDescription = "Whether a full-text index is kept to speed up IMAP searches";

    internal const string DmarcDescription =
        "What to do with mail that fails a DMARC policy of quarantine or reject: none (only add a header), junk "
            + "(deliver it as junk) or refuse (refuse it if the policy is reject, otherwise deliver it as junk)";
}

public sealed record NewTenant(
    [property: Description("1 to 255 characters, no control characters")] string Name,
    [property: Description(LimitText.SizeForms + ", or none")] string? TotalStorage = null,
    [property: Description("A number of users, or none")] string? MaxUsers = null,
    [property: Description(TenantView.DmarcDescription + ". Default: junk")] string? Dmarc = null,
    [property: Description(TenantView.SearchIndexDescription + ". Default: true")] bool? SearchIndex = null)
{
    [Description(PlanText.FieldDescription)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Plan { get; init; }

    [Description(TenantView.DomainsDescription)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? MaxDomains { get; init; }
}

public sealed record TenantChange(
    [property: Description("True blocks logins and refuses new mail")] bool? Suspended = null,
    [property: Description(LimitText.SizeForms + ", or none")] string? TotalStorage = null,
    [property: Description("A number of users, or none")] string? MaxUsers = null,
    [property: Description(TenantView.DmarcDescription)] string? Dmarc = null,
    [property: Description(TenantView.SearchIndexDescription + ". False also deletes the existing index")]
    bool? SearchIndex = null)
{
    [Description(PlanText.FieldDescription)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Plan { get; init; }

    [Description(TenantView.DomainsDescription)]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? MaxDomains { get; init; }
}
