using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Access.AppPasswords;

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(Page<AppPasswordView>))]
[JsonSerializable(typeof(NewAppPassword))]
[JsonSerializable(typeof(MadeAppPassword))]
internal sealed partial class AppPasswordJson : JsonSerializerContext;
