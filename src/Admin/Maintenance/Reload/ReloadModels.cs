using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Maintenance.Reload;

internal sealed record ReloadView(
    string Node,
    string File,
    [property: Description("The changed settings that are now in force")] IReadOnlyList<string> Applied,
    [property: Description("The changed settings that the node uses only after a restart")]
    IReadOnlyList<string> NeedRestart,
    [property: Description("Warnings about values that are allowed but not recommended")] IReadOnlyList<string> Advice);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ReloadView))]
internal sealed partial class ReloadJson : JsonSerializerContext;
