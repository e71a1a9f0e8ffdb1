using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Secrets;

/// <summary>
/// Encrypts secrets before they are stored, and decrypts them after they are read. In a store without a master key,
/// values pass through unchanged. It is thread-safe and does no I/O.
/// </summary>
internal sealed class SecretProtector
{
    public const string NoKey =
        "The store's secrets are encrypted, but this node has no master key. Set Store.MasterKeyFile and restart it.";

    public const string DamagedPassword =
        "A sealed password is damaged or comes from another store. Its owner needs a new password.";

    private volatile DataKey? _key;
    private volatile bool _encrypts;
    private int _lacksKey;
    private int _hasDamage;

    /// <summary>Raised once, when a node without the key finds that the store is encrypted.</summary>
    public event Action? KeyMissed;

    /// <summary>Raised once, when the node's key does not open a password.</summary>
    public event Action? DamageFound;

    /// <summary>For sessions outside a node's engine. It never gets a key.</summary>
    public static SecretProtector None { get; } = new();

    /// <summary>For credentials, whose form depends on the <see cref="SealState"/>.</summary>
    public DataKey? Key => _key;

    /// <summary>True if new secrets are encrypted.</summary>
    public bool Encrypts => _encrypts;

    public bool HasKey => _key is not null;

    /// <summary>Not null if another node turned encryption on while this one had no key.</summary>
    public string? Problem => Volatile.Read(ref _lacksKey) == 0 ? null : NoKey;

    /// <param name="encrypts">False while another node could not read encrypted values yet.</param>
    public void Use(DataKey key, bool encrypts)
    {
        _key = key;
        _encrypts = encrypts;
    }

    /// <summary>Returns the value to store in the column.</summary>
    /// <exception cref="StoreUnavailableException">The store is encrypted, and this node has no key.</exception>
    public byte[] Protect(SecretColumn column, ReadOnlySpan<byte> secret) =>
        _encrypts ? _key!.Encrypt(column, secret)
        : Problem is { } problem ? throw new StoreUnavailableException(problem)
        : secret.ToArray();

    /// <summary>Returns the secret in a value of the column.</summary>
    /// <exception cref="StoreUnavailableException">The value is encrypted, and this node has no key.</exception>
    /// <exception cref="CryptographicException">The value is damaged, or comes from another store.</exception>
    public byte[] Unprotect(SecretColumn column, ReadOnlySpan<byte> stored)
    {
        if (!stored.StartsWith(DataKey.Marker))
        {
            return stored.ToArray();
        }

        if (_key is { } key)
        {
            return key.Decrypt(column, stored);
        }

        MissKey();
        throw new StoreUnavailableException(NoKey);
    }

    /// <summary>Records that the store is encrypted and this node has no key. It then stores no secret.</summary>
    public void MissKey()
    {
        if (Interlocked.Exchange(ref _lacksKey, 1) == 0)
        {
            KeyMissed?.Invoke();
        }
    }

    /// <summary>Makes the node log why it cannot open a password, and returns the reason.</summary>
    public string ReportUnreadablePassword()
    {
        if (!HasKey)
        {
            MissKey();
            return NoKey;
        }

        if (Interlocked.Exchange(ref _hasDamage, 1) == 0)
        {
            DamageFound?.Invoke();
        }

        return DamagedPassword;
    }

    /// <inheritdoc cref="Protect"/>
    public byte[] ProtectText(SecretColumn column, string secret) => Protect(column, Encoding.UTF8.GetBytes(secret));

    /// <inheritdoc cref="Unprotect"/>
    public string UnprotectText(SecretColumn column, ReadOnlySpan<byte> stored) =>
        Encoding.UTF8.GetString(Unprotect(column, stored));
}
