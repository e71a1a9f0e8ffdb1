using System.Globalization;
using System.Security.Cryptography;
using MailCluster.Actors.Accounts.Foreign;
using Org.BouncyCastle.Crypto.Generators;
using Org.BouncyCastle.Crypto.Parameters;

namespace MailCluster.Actors.Accounts.ImportedHashes;

/// <summary>
/// Parses Argon2 hashes (RFC 9106) in the format of the reference implementation:
/// $argon2id$v=19$m=65536,t=3,p=1$salt$digest. Versions before 1.3 have no "v" field.
/// </summary>
internal static class Argon2Hash
{
    /// <summary>
    /// The memory limit, equal to libsodium's "moderate" level. Dovecot uses the "interactive" level, which is a
    /// quarter of it.
    /// </summary>
    public const int KibibytesMax = 256 * 1024;

    /// <summary>The limit on memory times passes. It corresponds to a few seconds of CPU time.</summary>
    private const long WorkMax = 4L * KibibytesMax;

    private const int LanesMax = 16;
    private const int DigestOctetsMax = 64;

    public static ForeignHash? Parse(string name, string value, string text)
    {
        var fields = value.Split('$');
        var isVersioned = fields.Length == 6 && fields[2] == "v=19";
        if (!(isVersioned || fields.Length == 5)
            || !TryReadCosts(fields[^3], out var kibibytes, out var passes, out var lanes)
            || HashSchemes.Decode(fields[^2], "B64") is not { Length: >= 8 and <= DigestOctetsMax } salt
            || HashSchemes.Decode(fields[^1], "B64") is not { Length: >= 4 and <= DigestOctetsMax } digest)
        {
            return null;
        }

        return new ForeignHash(name, text, password =>
        {
            var costs = new Argon2Parameters.Builder(
                    name == "ARGON2I" ? Argon2Parameters.Argon2i : Argon2Parameters.Argon2id)
                .WithVersion(isVersioned ? Argon2Parameters.Version13 : Argon2Parameters.Version10)
                .WithMemoryAsKB(kibibytes).WithIterations(passes).WithParallelism(lanes).WithSalt(salt).Build();
            var generator = new Argon2BytesGenerator();
            generator.Init(costs);
            var made = new byte[digest.Length];
            generator.GenerateBytes(password, made);
            return CryptographicOperations.FixedTimeEquals(made, digest);
        })
        {
            NeedsMuchMemory = true,
        };
    }

    private static bool TryReadCosts(string text, out int kibibytes, out int passes, out int lanes)
    {
        (kibibytes, passes, lanes) = (0, 0, 0);
        var costs = text.Split(',');
        return costs.Length == 3
            && TryRead(costs[0], "m=", KibibytesMax, out kibibytes)
            && TryRead(costs[1], "t=", int.MaxValue, out passes)
            && TryRead(costs[2], "p=", LanesMax, out lanes)
            && kibibytes >= 8 * lanes && (long)kibibytes * passes <= WorkMax;
    }

    private static bool TryRead(string text, string name, int max, out int number)
    {
        number = 0;
        return text.StartsWith(name, StringComparison.Ordinal)
            && int.TryParse(text.AsSpan(name.Length), NumberStyles.None, CultureInfo.InvariantCulture, out number)
            && number >= 1 && number <= max;
    }
}
