using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Outbound.Dkim;

/// <summary>The values of <see cref="SigningKeyView.State"/>.</summary>
internal static class DkimKeyState
{
    public const string Pending = "pending";
    public const string Signing = "signing";
    public const string Replaced = "replaced";

    /// <summary>The key's algorithm is not chosen for the domain.</summary>
    public const string Unused = "unused";
}

internal sealed record DkimSettings(
    [property: Description("The algorithms that sign: rsa-sha256, ed25519-sha256 or both. Null means the default: "
        + "every algorithm for which the domain has a key")]
    IReadOnlyList<string>? Algorithms = null,
    [property: Description("A new key is created when the current one has signed for this many days. Null means "
        + "never")]
    int? RotationDays = null)
{
    [Description("In a response, the domain. A request that names its own domain changes only what differs")]
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Domain { get; init; }
}

internal sealed record DkimKeyImport(
    [property: Description("An RSA or Ed25519 private key, in PEM or base64")] string PrivateKey);

internal sealed record ImportedDkimKey(
    SigningKeyView Key, [property: Description("Says whether the key signs, and if not, why")] string Why);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(DkimSettings))]
[JsonSerializable(typeof(DkimKeyImport))]
[JsonSerializable(typeof(ImportedDkimKey))]
internal sealed partial class DkimJson : JsonSerializerContext;
