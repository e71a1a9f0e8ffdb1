using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Domains.DomainClaims;

internal sealed record DomainClaimView(
    string Name,
    string Tenant,
    DateTimeOffset Created,
    [property: Description("The name of the TXT record that proves control of the domain")] string RecordName,
    string RecordText);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<DomainClaimView>))]
internal sealed partial class DomainClaimJson : JsonSerializerContext;
