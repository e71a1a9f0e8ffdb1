using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Shared.Accounts;

namespace MailCluster.Admin.Access.PasswordRules;

internal sealed record NewPasswordRule([property: Description("In characters, from 8 to 20")] int MinLength);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(PasswordRule))]
[JsonSerializable(typeof(NewPasswordRule))]
internal sealed partial class PasswordRuleJson : JsonSerializerContext;
