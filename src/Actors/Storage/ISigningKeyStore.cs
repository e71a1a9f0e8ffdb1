using System.Collections.Immutable;

namespace MailCluster.Actors.Storage;

/// <summary>A domain's DKIM signing key (RFC 6376 §3.6).</summary>
/// <param name="Domain">The domain in the form that <see cref="Shared.Text.DomainName.ToAscii"/> returns.</param>
/// <param name="Selector">
/// Consists of letters, digits and hyphens. The DNS record is at selector._domainkey.domain.
/// </param>
/// <param name="Algorithm">"rsa-sha256" or "ed25519-sha256".</param>
/// <param name="PrivateKey">PKCS #8, DER.</param>
/// <param name="IsActive">
/// True if the key is used for signing. A new key is inactive until its DNS record is published. An old key stays
/// inactive until receivers no longer need its record.
/// </param>
public sealed record SigningKey(
    string Domain, string Selector, string Algorithm, ReadOnlyMemory<byte> PrivateKey, DateTimeOffset Made,
    bool IsActive);

/// <summary>Stores the DKIM keys of all domains. All nodes share them.</summary>
public interface ISigningKeyStore
{
    /// <summary>Lists the keys of one domain, active or not, newest first. There are at most 16.</summary>
    ValueTask<ImmutableArray<SigningKey>> ListAsync(string domain, CancellationToken cancellationToken);

    /// <summary>
    /// Adds a key. Returns AlreadyExists if the domain has a key with that selector, and Conflict if it has 16 keys.
    /// </summary>
    Task<DirectoryChange> AddAsync(SigningKey key, CancellationToken cancellationToken);

    Task<DirectoryChange> SetActiveAsync(
        string domain, string selector, bool isActive, CancellationToken cancellationToken);

    Task<DirectoryChange> RemoveAsync(string domain, string selector, CancellationToken cancellationToken);
}
