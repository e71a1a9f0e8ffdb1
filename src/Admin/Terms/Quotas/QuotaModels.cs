using System.ComponentModel;
using System.Text.Json.Serialization;
using MailCluster.Admin.Operations;

namespace MailCluster.Frontend.Admin;

public sealed record LimitView(
    [property: Description("The limit, or null if there is none")] long? Value,
    [property: Description("Where the limit is set: configuration, plan, tenant, domain or mailbox")] string From)
{
    [Description("Whose value applies: host or tenant. Omitted with the next four if the tenant has set none")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? SetBy { get; init; }

    [Description("The host's limit; omitted if it is unlimited")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? HostValue { get; init; }

    [Description("Where the host's limit is set")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? HostFrom { get; init; }

    [Description("The tenant's own limit; omitted if it is unlimited")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? TenantValue { get; init; }

    [Description("Where the tenant's own limit is set: domain or mailbox")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? TenantFrom { get; init; }

    [Description("Repeats an inherited limit, as a number or none. A PUT of this response keeps it inherited")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? InheritedValue { get; init; }

    internal LimitView OfHost() => HostFrom is null ? this : new(HostValue, HostFrom);

    internal LimitView? OfTenant() => TenantFrom is null ? null : new(TenantValue, TenantFrom);
}

public sealed record QuotaView(
    string Name,
    [property: Description("The storage quota in bytes")] LimitView Storage,
    [property: Description("The warning threshold, in percent of the storage quota")] LimitView Warning,
    [property: Description("The retention period in days")] LimitView Retention,
    [property: Description("Bytes in use, or null for a tenant or a domain")] long? UsedOctets,
    [property: Description("Percent of the storage quota in use, rounded down")] long? UsedPercent);

public sealed record NewLimits(
    [property: Description(LimitText.SizeForms + ", none or inherit")] string? Storage = null,
    [property: Description("The usage at which the user is warned: 1 to 100 percent, none or inherit")]
    string? Warning = null,
    [property: Description("How long messages are kept: 1 to 36500 days (also as 30d, 4w or 1y), none or inherit")]
    string? Retention = null);
