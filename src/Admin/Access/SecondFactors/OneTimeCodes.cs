using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using OtpNet;

namespace MailCluster.Admin.Access.SecondFactors;

/// <summary>Creates and checks TOTP codes (RFC 6238: SHA-1, 6 digits, 30 s) and recovery codes.</summary>
internal static class OneTimeCodes
{
    public const int TotpDigits = 6;

    public const int RecoveryCodeCount = 10;

    /// <summary>160 bits, as RFC 4226 §4 recommends.</summary>
    private const int SecretOctets = 20;

    /// <summary>Omits characters that look alike. 16 of these 31 characters give 79 bits.</summary>
    private const string RecoveryCharacters = "abcdefghjkmnpqrstuvwxyz23456789";

    /// <summary>Returns a TOTP secret in base32, which is how authenticator apps take it.</summary>
    public static string MakeSecret() => Base32Encoding.ToString(RandomNumberGenerator.GetBytes(SecretOctets));

    /// <summary>Returns null unless the text is one that <see cref="MakeSecret"/> could have returned.</summary>
    public static byte[]? ReadSecret(string text) =>
        text.Length == SecretOctets * 8 / 5 && text.All(static one => one is (>= 'A' and <= 'Z') or (>= '2' and <= '7'))
            ? Base32Encoding.ToBytes(text) : null;

    /// <summary>
    /// Returns the time step of the code, or null if it is wrong. One step of drift is allowed each way.
    /// </summary>
    public static long? FindStep(byte[] secret, string code, DateTimeOffset now) =>
        new Totp(secret).VerifyTotp(now.UtcDateTime, Normalize(code), out var step, new VerificationWindow(1, 1))
            ? step : null;

    public static string MakeRecoveryCode() => string.Join(
        '-', RandomNumberGenerator.GetString(RecoveryCharacters, 16).Chunk(4).Select(static part => new string(part)));

    /// <summary>The owner is the salt.</summary>
    public static string HashRecoveryCode(long owner, string code) => Convert.ToHexStringLower(SHA256.HashData(
        Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{owner}/{Normalize(code)}"))));

    /// <summary>Drops spaces and hyphens, ignores case, and accepts the digits of any script.</summary>
    public static string Normalize(string code) => string.Concat(code.Where(char.IsLetterOrDigit).Select(
        static one => char.IsDigit(one) ? (char)('0' + (int)char.GetNumericValue(one)) : char.ToUpperInvariant(one)));
}
