using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.Forwarding;

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ForwardingView))]
[JsonSerializable(typeof(NewForwarding))]
internal sealed partial class ForwardingJson : JsonSerializerContext;
