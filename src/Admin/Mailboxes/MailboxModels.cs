using System.ComponentModel;

namespace MailCluster.Frontend.Admin;

public sealed record MailboxView(
    string Address,
    bool Suspended,
    long Messages,
    long Octets,
    DateTimeOffset? Oldest,
    DateTimeOffset? Newest,
    [property: Description("The storage quota in bytes; null if unlimited")] long? QuotaOctets = null,
    [property: Description("Percent of the quota in use, rounded down; null if unlimited")] long? UsedPercent = null);
