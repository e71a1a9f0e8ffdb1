using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Outbound.SendAs;

internal sealed record SendAsView(
    [property: Description("An address, or *@domain for every address of a domain")] string Address,
    [property: Description("False if the domain has been removed or belongs to another tenant now")] bool IsInEffect);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<SendAsView>))]
internal sealed partial class SendAsJson : JsonSerializerContext;
