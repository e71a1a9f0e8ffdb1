using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Terms.Quotas;

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(QuotaView))]
[JsonSerializable(typeof(NewLimits))]
[JsonSerializable(typeof(EnforcementView))]
internal sealed partial class QuotaJson : JsonSerializerContext;
