using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Diagnosis.MessageTrace;

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<TraceView>))]
[JsonSerializable(typeof(ReportView))]
[JsonSerializable(typeof(TracedMessagePage))]
[JsonSerializable(typeof(TraceSettings))]
internal sealed partial class TraceJson : JsonSerializerContext;
