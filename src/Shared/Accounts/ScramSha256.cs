using System.Security.Cryptography;
using System.Text;

namespace MailCluster.Shared.Accounts;

/// <summary>The keys and proofs of SCRAM-SHA-256 (RFC 5802 §3, RFC 7677 §3).</summary>
public static class ScramSha256
{
    /// <summary>The minimum iteration count that RFC 7677 §4 recommends.</summary>
    public const int IterationsMin = 4096;

    /// <summary>The length in bytes of a digest, key, signature or proof.</summary>
    public const int KeyOctets = SHA256.HashSizeInBytes;

    /// <summary>
    /// Hashes a password with <paramref name="iterations"/> rounds of PBKDF2, twice if normalization changes it. This
    /// takes milliseconds, so do not call it on a latency-sensitive path.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// <see cref="PasswordText.TryPrepare(string, out string)"/> rejects the password.
    /// </exception>
    public static ScramKeys Derive(string password, ReadOnlySpan<byte> salt, int iterations)
    {
        if (!PasswordText.TryPrepareBoth(password, out var normal, out var typed))
        {
            throw new ArgumentException("The password is empty, too long or malformed.", nameof(password));
        }

        var (storedKey, serverKey) = DeriveForm(typed, salt, iterations);
        if (normal != typed)
        {
            var (normalStoredKey, normalServerKey) = DeriveForm(normal, salt, iterations);
            serverKey = [.. serverKey, .. normalStoredKey, .. normalServerKey];
        }

        return new ScramKeys([.. salt], iterations, [.. storedKey], [.. serverKey]);
    }

    /// <summary>
    /// Checks a password against stored credentials. The running time does not depend on whether it matches.
    /// </summary>
    public static bool Matches(ScramKeys keys, string password) => IndexOfMatch([keys], password) == 0;

    /// <summary>
    /// Returns the index of the credentials that match the password, or -1. The password is not hashed again for each
    /// entry.
    /// </summary>
    /// <param name="keys">One or more credentials, all with the same salt and iteration count.</param>
    public static int IndexOfMatch(ReadOnlySpan<ScramKeys> keys, string password)
    {
        if (!PasswordText.TryPrepareBoth(password, out var normal, out var typed))
        {
            return -1;
        }

        var salt = keys[0].Salt.AsSpan();
        var iterations = keys[0].Iterations;
        var normalKey = DeriveForm(normal, salt, iterations).StoredKey;
        var typedKey = normal == typed ? normalKey : DeriveForm(typed, salt, iterations).StoredKey;
        var found = -1;
        for (var index = 0; index < keys.Length; index++)
        {
            if (HasStoredKey(keys[index], normalKey) | HasStoredKey(keys[index], typedKey))
            {
                found = index;
            }
        }

        return found;
    }

    /// <summary>
    /// Adds the keys of the normalized password, which earlier versions did not store. Returns null if no keys are
    /// missing.
    /// </summary>
    /// <param name="password">A password that <see cref="Matches"/> has accepted.</param>
    public static ScramKeys? Complete(ScramKeys keys, string password)
    {
        if (keys.ServerKey.Length > KeyOctets || !PasswordText.TryPrepareBoth(password, out var normal, out var typed)
            || normal == typed)
        {
            return null;
        }

        var whole = Derive(password, keys.Salt.AsSpan(), keys.Iterations);
        return whole.StoredKey.AsSpan().SequenceEqual(keys.StoredKey.AsSpan()) ? whole : null;
    }

    /// <summary>
    /// Hashes a password again with a higher count. The salt stays, so simultaneous logins derive the same keys.
    /// Returns null if the password was typed in another form than when it was set, whose keys would be lost.
    /// </summary>
    /// <param name="password">A password that <see cref="Matches"/> has accepted.</param>
    internal static ScramKeys? Raise(ScramKeys keys, string password, int iterations) =>
        Forms(keys) == 1 || Derive(password, keys.Salt.AsSpan(), keys.Iterations).StoredKey.AsSpan()
            .SequenceEqual(keys.StoredKey.AsSpan())
            ? Derive(password, keys.Salt.AsSpan(), iterations) : null;

    /// <summary>
    /// Checks in constant time that H(ClientProof XOR HMAC(StoredKey, AuthMessage)) = StoredKey (RFC 5802 §3).
    /// </summary>
    /// <param name="serverSignature">
    /// HMAC(ServerKey, AuthMessage), which proves to the client that the server has its credentials. Empty if the
    /// client's proof is wrong.
    /// </param>
    public static bool VerifyProof(
        ScramKeys keys, ReadOnlySpan<byte> authMessage, ReadOnlySpan<byte> clientProof, out byte[] serverSignature)
    {
        serverSignature = [];
        if (clientProof.Length != KeyOctets)
        {
            return false;
        }

        for (var form = 0; form < Forms(keys); form++)
        {
            if (IsProof(StoredKey(keys, form), authMessage, clientProof))
            {
                serverSignature = HMACSHA256.HashData(ServerKey(keys, form), authMessage);
            }
        }

        return serverSignature.Length > 0;
    }

    /// <summary>Computes the proof that a SCRAM client sends: ClientKey XOR HMAC(H(ClientKey), AuthMessage).</summary>
    public static byte[] ClientProof(
        string password, ReadOnlySpan<byte> salt, int iterations, ReadOnlySpan<byte> authMessage)
    {
        if (!PasswordText.TryPrepare(password, out var prepared))
        {
            throw new ArgumentException("The password is empty, too long or malformed.", nameof(password));
        }

        Span<byte> salted = stackalloc byte[KeyOctets];
        Salt(prepared, salt, iterations, salted);
        var proof = HMACSHA256.HashData(salted, "Client Key"u8);
        Span<byte> signature = stackalloc byte[KeyOctets];
        HMACSHA256.HashData(SHA256.HashData(proof), authMessage, signature);
        Xor(proof, signature);
        return proof;
    }

    private static int Forms(ScramKeys keys) => keys.ServerKey.Length > KeyOctets ? 2 : 1;

    private static ReadOnlySpan<byte> StoredKey(ScramKeys keys, int form) =>
        form == 0 ? keys.StoredKey.AsSpan() : keys.ServerKey.AsSpan(KeyOctets, KeyOctets);

    private static ReadOnlySpan<byte> ServerKey(ScramKeys keys, int form) =>
        form == 0 ? keys.ServerKey.AsSpan(0, KeyOctets) : keys.ServerKey.AsSpan()[(2 * KeyOctets)..];

    private static bool HasStoredKey(ScramKeys keys, ReadOnlySpan<byte> storedKey)
    {
        var has = false;
        for (var form = 0; form < Forms(keys); form++)
        {
            has |= CryptographicOperations.FixedTimeEquals(StoredKey(keys, form), storedKey);
        }

        return has;
    }

    private static bool IsProof(
        ReadOnlySpan<byte> storedKey, ReadOnlySpan<byte> authMessage, ReadOnlySpan<byte> clientProof)
    {
        Span<byte> clientKey = stackalloc byte[KeyOctets];
        HMACSHA256.HashData(storedKey, authMessage, clientKey);
        Xor(clientKey, clientProof);
        Span<byte> digest = stackalloc byte[KeyOctets];
        SHA256.HashData(clientKey, digest);
        CryptographicOperations.ZeroMemory(clientKey);
        return CryptographicOperations.FixedTimeEquals(digest, storedKey);
    }

    private static (byte[] StoredKey, byte[] ServerKey) DeriveForm(
        string prepared, ReadOnlySpan<byte> salt, int iterations)
    {
        Span<byte> salted = stackalloc byte[KeyOctets];
        Salt(prepared, salt, iterations, salted);
        Span<byte> clientKey = stackalloc byte[KeyOctets];
        HMACSHA256.HashData(salted, "Client Key"u8, clientKey);
        var keys = (SHA256.HashData(clientKey), HMACSHA256.HashData(salted, "Server Key"u8));
        CryptographicOperations.ZeroMemory(salted);
        CryptographicOperations.ZeroMemory(clientKey);
        return keys;
    }

    private static void Salt(string prepared, ReadOnlySpan<byte> salt, int iterations, Span<byte> salted)
    {
        var octets = Encoding.UTF8.GetBytes(prepared);
        Rfc2898DeriveBytes.Pbkdf2(octets, salt, salted, iterations, HashAlgorithmName.SHA256);
        CryptographicOperations.ZeroMemory(octets);
    }

    private static void Xor(Span<byte> left, ReadOnlySpan<byte> right)
    {
        for (var i = 0; i < left.Length; i++)
        {
            left[i] ^= right[i];
        }
    }
}
