using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// Caches recently verified passwords as HMAC-SHA-256 digests. The HMAC key exists only in this process's memory, so
/// the digests are useless without it and nothing outlives the process. There is one entry per password of an account.
/// It is bound to the credential version, so a change of password or state invalidates it immediately.
/// </summary>
internal sealed class PasswordCache(int entriesMax, TimeSpan lifetime, TimeProvider time)
{
    private const int StackOctetsMax = 256;

    private readonly byte[] _key = RandomNumberGenerator.GetBytes(HMACSHA256.HashSizeInBytes);

    // The key includes the app password's number, or null for the main password.
    private readonly BoundedCache<(AccountId Account, int? AppPassword), Success> _successes =
        new(entriesMax, lifetime, time);

    /// <param name="appPassword">The number of the app password that matched, or null for the main password.</param>
    public bool Contains(AccountRecord account, string password, out int? appPassword)
    {
        appPassword = null;
        Span<byte> digest = stackalloc byte[HMACSHA256.HashSizeInBytes];
        Hash(account, password, digest);
        if (IsKnown(account, null, digest))
        {
            return true;
        }

        foreach (var device in account.AppPasswords)
        {
            if (IsKnown(account, device.Number, digest))
            {
                appPassword = device.Number;
                return true;
            }
        }

        return false;
    }

    public void Add(AccountRecord account, string password, int? appPassword)
    {
        if (lifetime > TimeSpan.Zero)
        {
            var digest = new byte[HMACSHA256.HashSizeInBytes];
            Hash(account, password, digest);
            _successes.Set((account.Id, appPassword), new Success(account.CredentialVersion, digest));
        }
    }

    private bool IsKnown(AccountRecord account, int? appPassword, ReadOnlySpan<byte> digest) =>
        _successes.TryGet((account.Id, appPassword), out var success)
        && success.CredentialVersion == account.CredentialVersion
        && CryptographicOperations.FixedTimeEquals(digest, success.Digest);

    private void Hash(AccountRecord account, string password, Span<byte> digest)
    {
        const int Prefix = 2 * sizeof(long);
        var octetsMax = Prefix + Encoding.UTF8.GetMaxByteCount(password.Length);
        var text = octetsMax <= StackOctetsMax ? stackalloc byte[StackOctetsMax] : new byte[octetsMax];
        BitConverter.TryWriteBytes(text, account.Id.Value);
        BitConverter.TryWriteBytes(text[sizeof(long)..], account.CredentialVersion);
        var octets = Prefix + Encoding.UTF8.GetBytes(password, text[Prefix..]);
        HMACSHA256.HashData(_key, text[..octets], digest);
        CryptographicOperations.ZeroMemory(text);
    }

    private readonly record struct Success(long CredentialVersion, byte[] Digest);
}
