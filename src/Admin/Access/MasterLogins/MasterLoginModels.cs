using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Access.MasterLogins;

internal sealed record MasterLoginView(
    [property: Description("A user who may open every mailbox of the tenant")] string Address);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<MasterLoginView>))]
internal sealed partial class MasterLoginJson : JsonSerializerContext;
