using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Migration.MailUploads;

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(UploadAnswer))]
[JsonSerializable(typeof(MessageKeys))]
[JsonSerializable(typeof(WantedFolders))]
[JsonSerializable(typeof(EndedFolders))]
[JsonSerializable(typeof(FolderViews))]
internal sealed partial class UploadJson : JsonSerializerContext;
