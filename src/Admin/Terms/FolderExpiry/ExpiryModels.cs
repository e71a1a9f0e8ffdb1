using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Terms.FolderExpiry;

internal sealed record ExpiryView(
    [property: Description("The days that a message stays in Trash, or null if it stays forever")] int? TrashDays,
    [property: Description("The days that a message stays in Junk, or null if it stays forever")] int? JunkDays);

internal sealed record ExpiryChange(
    [property: Description("Days, such as 30, 30d or 4w, or none. If it is missing, the setting stays")]
    string? Trash = null,
    [property: Description("The same for Junk")] string? Junk = null);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ExpiryView))]
[JsonSerializable(typeof(ExpiryChange))]
internal sealed partial class ExpiryJson : JsonSerializerContext;
