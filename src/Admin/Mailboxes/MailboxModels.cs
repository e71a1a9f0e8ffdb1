using System.ComponentModel;
using System.Text.Json.Serialization;

namespace MailCluster.Frontend.Admin;

public sealed record MailboxView(
    string Address,
    bool Suspended,
    long Messages,
    long Octets,
    DateTimeOffset? Oldest,
    DateTimeOffset? Newest,
    [property: Description("The storage quota in bytes; null if unlimited")] long? QuotaOctets = null,
    [property: Description("Percent of the quota in use, rounded down; null if unlimited")] long? UsedPercent = null)
{
    [Description("The storage limit that all mailboxes of the tenant share; omitted if there is none")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? TenantLimitOctets { get; init; }

    [Description("The bytes that count against that limit")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? TenantOctets { get; init; }

    [Description("Who has suspended this user, apart from the tenant's state; see getSuspension")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? SuspendedBy { get; init; }
}
