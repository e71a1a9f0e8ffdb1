using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Filters.JunkControl;

internal sealed record DnsListView(
    string Name,
    [property: Description("Negative for an allow list")] int Weight,
    [property: Description("working or untested for a test; listed or not listed for a client; unavailable or broken")]
    string State,
    [property: Description("The list's answer or its problem")] string? Detail);

internal sealed record GreylistView(
    bool Enabled, long DelaySeconds, [property: Description("Stored entries, including expired ones")] long Entries,
    int MaxEntries);

internal sealed record JunkControlView(
    IReadOnlyList<DnsListView> Lists, int RefuseScore, int? JunkScore, GreylistView Greylisting,
    [property: Description("When held junk is deleted from the queue, or null for never")] long? HeldJunkSeconds,
    [property: Description("Message copies in the quarantines of all tenants")] long Quarantined);

internal sealed record ClientScoreView(
    string Client, int Score, [property: Description("accept, trust, junk, defer or refuse")] string Action,
    [property: Description("Empty if the client is exempt")] IReadOnlyList<DnsListView> Lists);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(JunkControlView))]
[JsonSerializable(typeof(ClientScoreView))]
internal sealed partial class JunkControlJson : JsonSerializerContext;
