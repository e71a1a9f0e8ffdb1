using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Domains.Certificates;

internal sealed record CertificateNameView(
    [property: Description("In A-labels")] string Name,
    [property: Description("valid, expiring, expired, pending, failed, no_address, elsewhere or file")] string State,
    [property: Description("When the name's certificate expires, or null if it has none")] DateTimeOffset? Expires,
    [property: Description("Explains the state, and what happens next or what to do")] string Why);

internal sealed record CertificateView(
    [property: Description("The domain or the host's name, in A-labels")] string Subject,
    [property: Description("True for one of the host's own names")] bool IsHost,
    [property: Description("When the next check, try or renewal is due")] DateTimeOffset NextCheck,
    IReadOnlyList<CertificateNameView> Names);

internal sealed record CertificatesView(
    [property: Description("False if Acme.DirectoryUrl is not set")] bool IsEnabled,
    [property: Description("Why no orders are placed at the moment, or null")] string? Paused,
    IReadOnlyList<CertificateView> Items,
    [property: Description("Pass it as \"after\" to get the next page. Null on the last page")] string? Next);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(CertificatesView))]
internal sealed partial class CertificateJson : JsonSerializerContext;
