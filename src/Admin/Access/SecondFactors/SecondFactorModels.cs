using System.ComponentModel;
using System.Text.Json;
using System.Text.Json.Serialization;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Access.SecondFactors;

internal sealed record FactorView(
    string Id, [property: Description("totp or passkey")] string Kind, string Name, DateTimeOffset Created,
    DateTimeOffset? LastUsed);

internal sealed record SecondFactorsView(
    IReadOnlyList<FactorView> Factors,
    [property: Description("The number of unused recovery codes")] int RecoveryCodes,
    [property: Description("Whether the tenant requires a second factor")] bool Required)
{
    public const string Totp = "totp";

    public const string Passkey = "passkey";

    public static SecondFactorsView Of(IReadOnlyList<FactorRow> rows, bool isRequired) => new(
        [
            .. rows.Where(static row => row.Kind != FactorKind.RecoveryCode).Select(static row => new FactorView(
                row.Id, row.Kind == FactorKind.Passkey ? Passkey : Totp, row.Name, row.Created, row.LastUsed)),
        ],
        rows.Count(static row => row.Kind == FactorKind.RecoveryCode), isRequired);
}

internal sealed record SecondFactorPolicy(bool Required);

internal sealed record SecondFactorPolicyView(bool Required, string Tenant);

/// <param name="Codes">Shown once. Empty if the earlier codes are still valid.</param>
internal sealed record NewRecoveryCodes(IReadOnlyList<string> Codes);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(SecondFactorsView))]
[JsonSerializable(typeof(SecondFactorPolicy))]
[JsonSerializable(typeof(SecondFactorPolicyView))]
internal sealed partial class SecondFactorJson : JsonSerializerContext;
