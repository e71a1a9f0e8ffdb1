using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Domains;

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<DomainView>))]
[JsonSerializable(typeof(NewDomain))]
internal sealed partial class DomainJson : JsonSerializerContext;
