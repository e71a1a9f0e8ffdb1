using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Accounts.Names;

internal sealed record NameView([property: Description("The user's full name; empty if there is none")] string Name);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(NameView))]
internal sealed partial class NameJson : JsonSerializerContext;
