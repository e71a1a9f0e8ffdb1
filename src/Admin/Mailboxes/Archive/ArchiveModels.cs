using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Mailboxes.Archive;

internal sealed record ArchiveView(
    [property: Description("The address that gets the copies, or null if the tenant has none")] string? Address,
    [property: Description("Why no copies are made although an address is set, or null")] string? Problem);

internal sealed record NewArchive(
    [property: Description("A user of the tenant, or an address at another server")] string Address);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ArchiveView))]
[JsonSerializable(typeof(NewArchive))]
internal sealed partial class ArchiveJson : JsonSerializerContext;
