using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Accounts.ImportedHashes;
using MailCluster.Shared.Accounts;

namespace MailCluster.Actors.Accounts.Foreign;

/// <summary>
/// Dovecot's format for SCRAM credentials: iterations,salt,StoredKey,ServerKey, with the last three in base64.
/// </summary>
public static class ScramKeysText
{
    /// <summary>A higher iteration count would keep a core busy for seconds at each login.</summary>
    private const int IterationsMax = 10_000_000;

    private const int SaltOctetsMax = 256;

    /// <summary>Formats credentials, including the extra keys of a password that changes under normalization.</summary>
    public static string Write(ScramKeys keys) => string.Create(
        CultureInfo.InvariantCulture,
        $"{{{HashSchemes.Scram}}}{keys.Iterations},{Text(keys.Salt)},{Text(keys.StoredKey)},{Text(keys.ServerKey)}");

    internal static ScramKeys? Parse(string value)
    {
        var fields = value.Split(',');
        return fields.Length == 4
            && int.TryParse(fields[0], NumberStyles.None, CultureInfo.InvariantCulture, out var iterations)
            && iterations is >= ScramSha256.IterationsMin and <= IterationsMax
            && HashSchemes.Decode(fields[1], "B64") is { Length: > 0 and <= SaltOctetsMax } salt
            && HashSchemes.Decode(fields[2], "B64") is { Length: ScramSha256.KeyOctets } storedKey
            && HashSchemes.Decode(fields[3], "B64")
                is { Length: ScramSha256.KeyOctets or (3 * ScramSha256.KeyOctets) } serverKey
            ? new ScramKeys([.. salt], iterations, [.. storedKey], [.. serverKey])
            : null;
    }

    private static string Text(ImmutableArray<byte> octets) => Convert.ToBase64String(octets.AsSpan());
}
