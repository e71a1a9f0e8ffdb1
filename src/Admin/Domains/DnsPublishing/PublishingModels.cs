using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Domains.DnsPublishing;

internal sealed record NewNameServer(
    [property: Description("The primary name server, with an optional port")] string Address,
    [property: Description("The name of the TSIG key")] string KeyName,
    [property: Description("hmac-sha256, hmac-sha384 or hmac-sha512")] string Algorithm,
    [property: Description("The secret of the TSIG key, in base64. Null keeps it, if the server and key are the same")]
    string? Secret = null,
    [property: Description("The name below which delegated DKIM keys are published. Null offers no delegation")]
    string? KeyZone = null,
    [property: Description("Publishes every proved domain that has a zone on the server, without a further step")]
    bool PublishProved = false);

internal sealed record PublishingProblem(string Domain, string Problem);

internal sealed record NameServerView(
    string Address, string KeyName, string Algorithm, string? KeyZone, bool PublishProved,
    [property: Description("The first 100 domains whose last update has failed")]
    IReadOnlyList<PublishingProblem> Problems);

internal sealed record PublishingRequest(
    [property: Description("False stops further changes, and leaves the records in place")] bool Enabled,
    [property: Description("Also changes these records, whoever wrote them: mx, spf, dkim, dmarc or optional")]
    IReadOnlyList<string>? Replace = null);

internal sealed record RecordChangeView(
    string Name, string Type, IReadOnlyList<string> Removed, IReadOnlyList<string> Added,
    [property: Description("Why the change is not made, or null if it is")] string? Obstacle,
    [property: Description("The value for \"replace\" that makes this change, or null")] string? Replace);

internal sealed record PublishingView(
    [property: Description("True if the domain's records are kept up to date")] bool Enabled,
    IReadOnlyList<RecordChangeView> Changes);

internal sealed record DelegationRequest(
    [property: Description("False gives new keys a TXT record again. Delegated keys stay published")] bool Enabled);

internal sealed record DelegationRecord(string Name, [property: Description("The CNAME's target")] string Target);

internal sealed record DelegationView(
    bool Enabled,
    [property: Description("The CNAME records that the domain must publish")] IReadOnlyList<DelegationRecord> Records);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(NewNameServer))]
[JsonSerializable(typeof(NameServerView))]
[JsonSerializable(typeof(PublishingRequest))]
[JsonSerializable(typeof(PublishingView))]
[JsonSerializable(typeof(DelegationRequest))]
[JsonSerializable(typeof(DelegationView))]
internal sealed partial class PublishingJson : JsonSerializerContext;
