using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Frontend.Admin;

public sealed record ReplyView(
    [property: Description("Plain text. Empty in a response if the user has no automatic reply")] string Text,
    [property: Description("Null: \"Automatic reply\" followed by the original subject")] string? Subject = null,
    [property: Description("When replies start. Null: immediately")] DateTimeOffset? From = null,
    [property: Description("When replies stop. Null: when the reply is removed")] DateTimeOffset? Until = null);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ReplyView))]
internal sealed partial class ReplyJson : JsonSerializerContext;
