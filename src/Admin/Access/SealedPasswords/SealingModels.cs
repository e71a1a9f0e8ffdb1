using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace MailCluster.Admin.Access.SealedPasswords;

internal sealed record SealingView(
    [property: Description("unsealed, sealing, sealed or unsealing")] string State,
    [property: Description("The rows that the last change has passed")] long Done,
    [property: Description("The accounts, administrators and console sessions when it began")] long Total,
    [property: Description("The id of the store's data key, which is not secret")] string? DataKey)
{
    public const string Unsealed = "unsealed";
    public const string Sealing = "sealing";
    public const string Sealed = "sealed";
    public const string Unsealing = "unsealing";
}

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(SealingView))]
internal sealed partial class SealingJson : JsonSerializerContext;
