using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace MailCluster.Shared.Accounts;

/// <summary>
/// Verifies the digest-based crypt(3) password hashes: $1$ (MD5, FreeBSD), and $5$ and $6$ (Ulrich Drepper's "Unix
/// crypt using SHA-256 and SHA-512"). It is used only for hashes imported from other servers.
/// </summary>
public static class UnixCrypt
{
    /// <summary>
    /// This many rounds take about a second. The specification's maximum of 999,999,999 is far too slow.
    /// </summary>
    public const int RoundsMax = 1_000_000;

    private const int RoundsMin = 1000;
    private const int RoundsUnsaid = 5000;
    private const string RoundsPrefix = "rounds=";
    private const string Digits = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

    /// <summary>
    /// The order in which the digest's bytes are encoded. Each group of three indexes, most significant first, yields
    /// four digits; -1 is padding.
    /// </summary>
    private static readonly int[] Md5Order = [0, 6, 12, 1, 7, 13, 2, 8, 14, 3, 9, 15, 4, 10, 5, -1, -1, 11];

    private static readonly int[] Sha256Order =
    [
        0, 10, 20, 21, 1, 11, 12, 22, 2, 3, 13, 23, 24, 4, 14, 15, 25, 5, 6, 16, 26, 27, 7, 17, 18, 28, 8, 9, 19, 29,
        -1, 31, 30,
    ];

    private static readonly int[] Sha512Order =
    [
        0, 21, 42, 22, 43, 1, 44, 2, 23, 3, 24, 45, 25, 46, 4, 47, 5, 26, 6, 27, 48, 28, 49, 7, 50, 8, 29, 9, 30, 51,
        31, 52, 10, 53, 11, 32, 12, 33, 54, 34, 55, 13, 56, 14, 35, 15, 36, 57, 37, 58, 16, 59, 17, 38, 18, 39, 60, 40,
        61, 19, 62, 20, 41, -1, -1, 63,
    ];

    private delegate int Digest(ReadOnlySpan<byte> source, Span<byte> destination);

    /// <summary>
    /// Returns false for another scheme, a wrong length, or more rounds than <see cref="RoundsMax"/>.
    /// </summary>
    public static bool IsHash(string text) => TryParse(text, out _);

    /// <param name="hash">A hash that <see cref="IsHash"/> accepts.</param>
    public static bool Matches(string hash, ReadOnlySpan<byte> password)
    {
        if (!TryParse(hash, out var parts))
        {
            return false;
        }

        var salt = Encoding.UTF8.GetBytes(parts.Salt);
        var made = parts.Scheme switch
        {
            '1' => Encode(Md5(password, salt), Md5Order),
            '5' => Encode(Sha(SHA256.HashData, SHA256.HashSizeInBytes, password, salt, parts.Rounds), Sha256Order),
            _ => Encode(Sha(SHA512.HashData, SHA512.HashSizeInBytes, password, salt, parts.Rounds), Sha512Order),
        };
        return CryptographicOperations.FixedTimeEquals(
            Encoding.ASCII.GetBytes(made), Encoding.UTF8.GetBytes(parts.Encoded));
    }

    private static bool TryParse(string text, out Parts parts)
    {
        parts = default;
        var fields = text.Split('$');
        if (fields.Length < 4 || fields[0].Length > 0 || fields[1] is not ("1" or "5" or "6"))
        {
            return false;
        }

        var scheme = fields[1][0];
        var rounds = RoundsUnsaid;
        var at = 2;
        if (scheme != '1' && fields[2].StartsWith(RoundsPrefix, StringComparison.Ordinal))
        {
            if (!int.TryParse(
                fields[2].AsSpan(RoundsPrefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out rounds)
                || rounds > RoundsMax)
            {
                return false;
            }

            rounds = Math.Max(rounds, RoundsMin);
            at++;
        }

        var (saltMax, digits) = scheme switch { '1' => (8, 22), '5' => (16, 43), _ => (16, 86) };
        if (fields.Length != at + 2 || fields[at + 1].Length != digits || fields[at + 1].Any(c => !Digits.Contains(c)))
        {
            return false;
        }

        parts = new Parts(scheme, rounds, fields[at][..Math.Min(fields[at].Length, saltMax)], fields[at + 1]);
        return true;
    }

    private static byte[] Md5(ReadOnlySpan<byte> password, ReadOnlySpan<byte> salt)
    {
#pragma warning disable CA5351 // The $1$ scheme requires MD5. The hash is replaced at the first login.
        var inner = MD5.HashData([.. password, .. salt, .. password]);
        List<byte> first = [.. password, .. "$1$"u8, .. salt];
        for (var left = password.Length; left > 0; left -= inner.Length)
        {
            first.AddRange(inner.AsSpan(0, Math.Min(left, inner.Length)));
        }

        for (var bits = password.Length; bits > 0; bits >>= 1)
        {
            first.Add((bits & 1) != 0 ? (byte)0 : password[0]);
        }

        return Repeat(MD5.HashData, MD5.HashData([.. first]), password, salt, RoundsMin);
#pragma warning restore CA5351
    }

    private static byte[] Sha(
        Digest digest, int octets, ReadOnlySpan<byte> password, ReadOnlySpan<byte> salt, int rounds)
    {
        var inner = new byte[octets];
        digest([.. password, .. salt, .. password], inner);
        List<byte> first = [.. password, .. salt, .. Fill(inner, password.Length)];
        for (var bits = password.Length; bits > 0; bits >>= 1)
        {
            first.AddRange((bits & 1) != 0 ? inner : password);
        }

        var start = new byte[octets];
        digest([.. first], start);

        var repeated = new byte[octets];
        digest(Fill(password, password.Length * password.Length), repeated);
        var passwordOctets = Fill(repeated, password.Length);
        digest(Fill(salt, salt.Length * (16 + start[0])), repeated);
        return Repeat(digest, start, passwordOctets, Fill(repeated, salt.Length), rounds);
    }

    /// <summary>Runs the rounds that make the hash slow. All three schemes share this loop.</summary>
    private static byte[] Repeat(
        Digest digest, byte[] state, ReadOnlySpan<byte> password, ReadOnlySpan<byte> salt, int rounds)
    {
        var buffer = new byte[state.Length + (2 * password.Length) + salt.Length];
        for (var round = 0; round < rounds; round++)
        {
            var isOdd = (round & 1) != 0;
            var length = 0;
            Append(isOdd ? password : state);
            if (round % 3 != 0)
            {
                Append(salt);
            }

            if (round % 7 != 0)
            {
                Append(password);
            }

            Append(isOdd ? state : password);
            digest(buffer.AsSpan(0, length), state);

            void Append(ReadOnlySpan<byte> octets)
            {
                octets.CopyTo(buffer.AsSpan(length));
                length += octets.Length;
            }
        }

        CryptographicOperations.ZeroMemory(buffer);
        return state;
    }

    /// <summary>Repeats the bytes until the given length is filled.</summary>
    private static byte[] Fill(ReadOnlySpan<byte> octets, int length)
    {
        var filled = new byte[length];
        for (var at = 0; at < length; at += octets.Length)
        {
            octets[..Math.Min(octets.Length, length - at)].CopyTo(filled.AsSpan(at));
        }

        return filled;
    }

    private static string Encode(byte[] digest, int[] order)
    {
        var text = new StringBuilder();
        for (var at = 0; at < order.Length; at += 3)
        {
            var (high, middle, low) = (order[at], order[at + 1], order[at + 2]);
            var value = (Octet(high) << 16) | (Octet(middle) << 8) | Octet(low);
            var digits = middle < 0 ? 2 : high < 0 ? 3 : 4;
            for (var digit = 0; digit < digits; digit++, value >>= 6)
            {
                text.Append(Digits[value & 63]);
            }
        }

        return text.ToString();

        int Octet(int position) => position < 0 ? 0 : digest[position];
    }

    private readonly record struct Parts(char Scheme, int Rounds, string Salt, string Encoded);
}
