using System.Collections.Immutable;

namespace MailCluster.Actors.Storage;

/// <summary>A key that signs mail of a domain (RFC 6376 §3.6).</summary>
/// <param name="Domain">Folded as <see cref="Shared.Text.DomainName.ToAscii"/> gives it.</param>
/// <param name="Selector">Letters, digits and hyphens: the record is at selector._domainkey.domain.</param>
/// <param name="Algorithm">"rsa-sha256" or "ed25519-sha256".</param>
/// <param name="PrivateKey">PKCS #8, DER.</param>
/// <param name="IsActive">
/// Signs; a new one waits until its record is published, an old one until all have read it.
/// </param>
public sealed record SigningKey(
    string Domain, string Selector, string Algorithm, ReadOnlyMemory<byte> PrivateKey, DateTimeOffset Made,
    bool IsActive);

/// <summary>Keys of all domains, the same on all nodes.</summary>
public interface ISigningKeyStore
{
    /// <summary>The keys of one domain, active or not, newest first; at most 16.</summary>
    ValueTask<ImmutableArray<SigningKey>> ListAsync(string domain, CancellationToken cancellationToken);

    /// <summary>AlreadyExists: the domain has a key of that selector. Conflict: it has 16.</summary>
    Task<DirectoryChange> AddAsync(SigningKey key, CancellationToken cancellationToken);

    Task<DirectoryChange> SetActiveAsync(
        string domain, string selector, bool isActive, CancellationToken cancellationToken);

    Task<DirectoryChange> RemoveAsync(string domain, string selector, CancellationToken cancellationToken);
}
