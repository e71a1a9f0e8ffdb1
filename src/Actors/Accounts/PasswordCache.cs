using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// Caches recently verified passwords as HMAC-SHA-256 digests. The HMAC key exists only in this process's memory, so
/// the digests are useless without it and nothing outlives the process. There is one entry per password of an account.
/// It is bound to the credential version, so a change of password or state invalidates it immediately. It is also bound
/// to the stored credential, because a restored database can use a version again.
/// </summary>
internal sealed class PasswordCache(int entriesMax, TimeSpan lifetime, TimeProvider time)
{
    private const int StackOctetsMax = 256;

    private readonly byte[] _key = RandomNumberGenerator.GetBytes(HMACSHA256.HashSizeInBytes);

    // The key includes the app password's number, or null for the main password.
    private readonly BoundedCache<(AccountId Account, int? AppPassword), Success> _successes =
        new(entriesMax, lifetime, time);

    /// <summary>Each hit restarts the entry's lifetime. Only for passwords whose changes this host sees.</summary>
    public bool IsRenewedByUse { get; init; }

    /// <param name="appPassword">The number of the app password that matched, or null for the main password.</param>
    public bool Contains(AccountRecord account, string password, out int? appPassword)
    {
        appPassword = null;
        var digest = Hash(account, password);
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
            _successes.Set((account.Id, appPassword), new(StoredStamp(account, appPassword), Hash(account, password)));
        }
    }

    private static long StoredStamp(AccountRecord account, int? appPassword) => appPassword is null
        ? account.PasswordStamp.Digest
        : BitConverter.ToInt64(account.AppPasswords.First(one => one.Number == appPassword).Keys.StoredKey.AsSpan());

    private bool IsKnown(AccountRecord account, int? appPassword, Digest digest)
    {
        var isKnown = _successes.TryGet((account.Id, appPassword), out var success)
            && success.Digest.FixedTimeEquals(digest) && success.StoredStamp == StoredStamp(account, appPassword);
        if (isKnown && IsRenewedByUse)
        {
            _successes.Set((account.Id, appPassword), success);
        }

        return isKnown;
    }

    private Digest Hash(AccountRecord account, string password)
    {
        const int Prefix = 2 * sizeof(long);
        var octetsMax = Prefix + Encoding.UTF8.GetMaxByteCount(password.Length);
        var text = octetsMax <= StackOctetsMax ? stackalloc byte[StackOctetsMax] : new byte[octetsMax];
        BitConverter.TryWriteBytes(text, account.Id.Value);
        BitConverter.TryWriteBytes(text[sizeof(long)..], account.CredentialVersion);
        var octets = Prefix + Encoding.UTF8.GetBytes(password, text[Prefix..]);
        Span<byte> digest = stackalloc byte[HMACSHA256.HashSizeInBytes];
        HMACSHA256.HashData(_key, text[..octets], digest);
        CryptographicOperations.ZeroMemory(text);
        return new(BitConverter.ToInt64(digest), BitConverter.ToInt64(digest[sizeof(long)..]));
    }

    private readonly record struct Success(long StoredStamp, Digest Digest);

    /// <summary>The first 128 bits of the HMAC (RFC 2104 §5). An entry thus needs no object of its own.</summary>
    private readonly record struct Digest(long First, long Second)
    {
        public bool FixedTimeEquals(Digest other) => ((First ^ other.First) | (Second ^ other.Second)) == 0;
    }
}
