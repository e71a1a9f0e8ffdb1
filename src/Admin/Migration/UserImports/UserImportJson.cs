using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Migration.UserImports;

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(NewImport))]
[JsonSerializable(typeof(ImportView))]
[JsonSerializable(typeof(LoginList))]
[JsonSerializable(typeof(LoginReport))]
internal sealed partial class UserImportJson : JsonSerializerContext;
