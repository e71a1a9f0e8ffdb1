using System.Security.Cryptography;
using System.Text;
using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Secrets;

/// <summary>
/// A column whose values would let somebody test guesses of a password. Plain and sealed values share it, so a reader
/// needs the key but not the store's <see cref="SealState"/>. The name is authenticated with each sealed value.
/// </summary>
/// <param name="isOftenWritten">See <see cref="SecretColumn.UsesSubkeys"/>.</param>
internal sealed class CredentialColumn(string name, bool isText, bool isOftenWritten = false)
{
    public static readonly CredentialColumn StoredKey = new("stored_key", isText: false);
    public static readonly CredentialColumn ServerKey = new("server_key", isText: false);
    public static readonly CredentialColumn ImportedHash = new("foreign_hash", isText: true);
    public static readonly CredentialColumn ReplacedHash = new("replaced_hash", isText: true);
    public static readonly CredentialColumn AppPasswords = new("app_passwords", isText: true, isOftenWritten: true);
    public static readonly CredentialColumn SessionStamp = new("sealed_stamp", isText: false, isOftenWritten: true);

    /// <summary>Base64 follows. No import accepts a scheme of this name.</summary>
    private const string TextMarker = "{SEALED}";

    private readonly SecretColumn _context =
        new("credential", name, "") { AfterDiscard = "", UsesSubkeys = isOftenWritten };

    public string Name => name;

    public bool IsText => isText;

    /// <summary>The SQL form of IsSealed, with <see cref="DataKey.Marker"/> as $1. It is NULL for NULL.</summary>
    public string SealedSql => isText ? $"(substr({name}, 1, 8) = '{TextMarker}')"
        : $"(substr({name}, 1, 8) = $1 AND length({name}) NOT IN (32, 96))";

    /// <summary>Imported SCRAM keys may start with any bytes, but no sealed value has their length.</summary>
    public static bool IsSealed(ReadOnlySpan<byte> stored) =>
        stored.StartsWith(DataKey.Marker) && stored.Length is not (ScramSha256.KeyOctets or 3 * ScramSha256.KeyOctets);

    public static bool IsSealed(string stored) => stored.StartsWith(TextMarker, StringComparison.Ordinal);

    /// <summary>Selects the values of any other key, with <see cref="DataKey.Prefix"/> as $2.</summary>
    public string UnreadableSql(DataKey? key) => !isText ? $"({SealedSql} AND substr({name}, 1, 16) <> $2)"
        : key is null ? SealedSql
        : $"({SealedSql} AND substr({name}, 9, 20) <> '{Convert.ToBase64String(key.Prefix[..15])}')";

    public byte[] Seal(DataKey key, ReadOnlySpan<byte> plain) => key.Encrypt(_context, plain);

    public string Seal(DataKey key, string plain) =>
        TextMarker + Convert.ToBase64String(Seal(key, Encoding.UTF8.GetBytes(plain)));

    /// <summary>Returns null if the value is sealed, and is damaged or needs another key.</summary>
    public byte[]? Open(DataKey? key, byte[] stored) => IsSealed(stored) ? Decrypt(key, stored) : stored;

    /// <inheritdoc cref="Open(DataKey, byte[])"/>
    public string? Open(DataKey? key, string stored) => !IsSealed(stored) ? stored
        : FromBase64(stored[TextMarker.Length..]) is { } box && Decrypt(key, box) is { } plain
            ? Encoding.UTF8.GetString(plain) : null;

    /// <summary>Opens a value of a <see cref="Declarations.SavedRow"/>, where bytes are in Base64.</summary>
    public string? OpenSaved(DataKey? key, string saved) => isText ? Open(key, saved)
        : FromBase64(saved) is { } stored && Open(key, stored) is { } plain ? Convert.ToBase64String(plain) : null;

    private static byte[]? FromBase64(string text) =>
        System.Buffers.Text.Base64.IsValid(text) ? Convert.FromBase64String(text) : null;

    private byte[]? Decrypt(DataKey? key, byte[] box)
    {
        try
        {
            return key?.Decrypt(_context, box);
        }
        catch (CryptographicException)
        {
            return null;
        }
    }
}
