using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Accounts;

/// <summary>
/// Generates fake SCRAM credentials for nonexistent users (RFC 5802 §9). They are always the same for a given name and
/// match no password. Without the secret, they cannot be told from real ones.
/// </summary>
/// <param name="iterations">The iteration count that new passwords get.</param>
/// <param name="secret">
/// Must be the same on all nodes, or a client could recognize a decoy by getting different salts from two nodes. If
/// empty, a random secret is used.
/// </param>
internal sealed class DecoyKeys(int iterations, ImmutableArray<byte> secret)
{
    private readonly byte[] _secret = secret.IsDefaultOrEmpty
        ? RandomNumberGenerator.GetBytes(HMACSHA256.HashSizeInBytes) : [.. secret];

    /// <param name="user">The name that the client sent. It is case-folded here, as real names are.</param>
    public ScramKeys For(string user)
    {
        var name = Encoding.UTF8.GetBytes(DomainName.FoldAddress(user));
        return new ScramKeys(
            [.. Part(0, name).AsSpan(0, PasswordHasher.SaltOctets)],
            iterations,
            [.. Part(1, name)],
            [.. Part(2, name)]);
    }

    /// <summary>Returns a choice that is always the same for a name, and that a client cannot predict.</summary>
    public bool SecretBitOf(string user) =>
        (Part(3, Encoding.UTF8.GetBytes(DomainName.FoldAddress(user)))[0] & 1) == 1;

    private byte[] Part(byte part, byte[] name) => HMACSHA256.HashData(_secret, (byte[])[part, .. name]);
}
