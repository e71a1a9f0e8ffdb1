using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Accounts.AutoReplies;

internal sealed record ReplyState(bool Enabled);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ReplyView))]
[JsonSerializable(typeof(ReplyState))]
internal sealed partial class ReplyJson : JsonSerializerContext;
