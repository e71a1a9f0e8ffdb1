using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Mailboxes.Removed;

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<RemovedMessageView>))]
[JsonSerializable(typeof(Page<RemovedUserView>))]
[JsonSerializable(typeof(RestoredView))]
[JsonSerializable(typeof(WantedMessages))]
internal sealed partial class RemovedJson : JsonSerializerContext;
