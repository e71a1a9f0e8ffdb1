using System.ComponentModel;
using MailCluster.Admin.Operations;

namespace MailCluster.Frontend.Admin;

public sealed record LimitView(
    [property: Description("The limit, or null if there is none")] long? Value,
    [property: Description("Where the limit is set: configuration, tenant, domain or mailbox")] string From);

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
