using System.Security.Cryptography;
using MailCluster.Objects;
using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>
/// Wraps the keys of bodies with the store's data key. Rotating the master key wraps only the data key again, so it
/// rewrites no body.
/// </summary>
internal sealed class BodyKeys(SecretProtector secrets) : IKeyWrapper
{
    /// <summary>It is not in <see cref="SecretColumns.All"/>, because the key is only a part of the value.</summary>
    private static readonly SecretColumn Column =
        new("body", "head", "body keys") { AfterDiscard = "", UsesSubkeys = true };

    /// <summary>False until every node of the cluster has the master key.</summary>
    public bool CanSeal => secrets.Encrypts;

    public bool HasKey => secrets.HasKey;

    public byte[] Wrap(ReadOnlySpan<byte> key) => CanSeal
        ? secrets.Protect(Column, key) : throw new InvalidOperationException("The store has no data key.");

    public byte[] Unwrap(ReadOnlySpan<byte> wrapped) => wrapped.StartsWith(DataKey.Marker)
        ? secrets.Unprotect(Column, wrapped) : throw new CryptographicException("The body's key is damaged.");
}
