using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Calendars.Dav;

internal sealed record TenantBookState(
    [property: Description("Whether every user has the address book of the tenant's users and groups")]
    [property: JsonRequired]
    bool Enabled);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(TenantBookState))]
internal sealed partial class HomeJson : JsonSerializerContext;
