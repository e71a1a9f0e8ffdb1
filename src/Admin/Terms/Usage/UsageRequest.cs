using System.ComponentModel;

namespace MailCluster.Admin.Terms.Usage;

/// <summary>Selects the rows of a usage list. Without a tenant or a domain there is one row per tenant.</summary>
internal readonly record struct UsageRequest(
    [property: Description("Lists the domains of this tenant")] string? Tenant,
    [property: Description("Lists the users of this domain")] string? Domain,
    [property: Description("The month of the traffic counts, such as 2026-12 (UTC). Default: this month")]
    string? Month);
