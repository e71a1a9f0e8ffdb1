using System.Buffers.Text;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using Microsoft.IdentityModel.Tokens;

namespace MailCluster.Remote.OpenId;

/// <summary>
/// RFC 7518 §6.2.1.2 requires an EC key's coordinates to have the curve's full size, and the library skips a key that
/// has others. Glewlwyd and old versions of Keycloak drop leading zeros, which one P-256 key in 128 has.
/// </summary>
internal static class EcKeyRepair
{
    public static void AddRepairedKeys(OpenIdConnectConfiguration provider)
    {
        JsonWebKeySet repaired = new();
        foreach (var key in provider.JsonWebKeySet?.Keys ?? [])
        {
            if (Resize(key.X, key.Crv) is { } x && Resize(key.Y, key.Crv) is { } y && (x, y) != (key.X, key.Y))
            {
                (key.X, key.Y) = (x, y);
                repaired.Keys.Add(key);
            }
        }

        foreach (var key in repaired.GetSigningKeys())
        {
            provider.SigningKeys.Add(key);
        }
    }

    /// <summary>Adds or removes leading zeros. Returns null if the text is not a coordinate on such a curve.</summary>
    private static string? Resize(string? coordinate, string? curve)
    {
        var size = curve switch { "P-256" => 32, "P-384" => 48, "P-521" => 66, _ => 0 };
        if (size == 0 || coordinate is null || !Base64Url.IsValid(coordinate))
        {
            return null;
        }

        var digits = Base64Url.DecodeFromChars(coordinate).AsSpan().TrimStart((byte)0);
        return digits.Length > size ? null : Base64Url.EncodeToString([.. new byte[size - digits.Length], .. digits]);
    }
}
