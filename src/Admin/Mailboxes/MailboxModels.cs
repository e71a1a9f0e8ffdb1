using System.ComponentModel;
using System.Text.Json;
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
    [property: Description("Percent of the quota in use, rounded down; null if unlimited")] long? UsedPercent = null);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(MailboxView))]
internal sealed partial class MailboxJson : JsonSerializerContext;
