using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Migration.OldMail;

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(OldMailLogin))]
[JsonSerializable(typeof(OldMailPreview))]
[JsonSerializable(typeof(OldMailView))]
[JsonSerializable(typeof(Page<OldMailView>))]
[JsonSerializable(typeof(OldServerQuery))]
[JsonSerializable(typeof(OldServerView))]
[JsonSerializable(typeof(OldAccountList))]
[JsonSerializable(typeof(OldAccountResults))]
internal sealed partial class OldMailJson : JsonSerializerContext;
