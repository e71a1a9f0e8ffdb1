using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Frontend.Admin;

public sealed record UsageView(
    [property: Description("A tenant, a domain or a user's address")] string Name,
    long Users,
    long Messages,
    [property: Description("The size of all stored messages")] long Octets,
    [property: Description("Messages received in the month")] long Received,
    long ReceivedOctets,
    [property: Description("Messages that clients retrieved in the month")] long Fetched,
    long FetchedOctets);

/// <summary>Selects the rows of a usage list. Without a tenant or a domain there is one row per tenant.</summary>
internal readonly record struct UsageRequest(
    [property: Description("Lists the domains of this tenant")] string? Tenant,
    [property: Description("Lists the users of this domain")] string? Domain,
    [property: Description("The month of the traffic counts, such as 2026-12 (UTC). Default: this month")]
    string? Month);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<UsageView>))]
internal sealed partial class UsageJson : JsonSerializerContext;
