using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.UserImports;

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(NewImport))]
[JsonSerializable(typeof(ImportView))]
internal sealed partial class UserImportJson : JsonSerializerContext;
