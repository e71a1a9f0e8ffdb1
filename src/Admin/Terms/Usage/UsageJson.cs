using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Terms.Usage;

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<UsageView>))]
[JsonSerializable(typeof(Page<UsageDayView>))]
internal sealed partial class UsageJson : JsonSerializerContext;
