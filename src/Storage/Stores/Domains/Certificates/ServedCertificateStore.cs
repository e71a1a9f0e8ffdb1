using System.Collections.Immutable;

namespace MailCluster.Storage.Stores.Domains.Certificates;

/// <summary>A certificate without its chain and key.</summary>
/// <param name="Version">Identifies the certificate. A later one has a higher version.</param>
internal sealed record CertificateEntry(CertificateId Id, long Version, string[] Names);

/// <summary>Differs for different sets of certificates, so a node can tell that it has missed a removal.</summary>
internal readonly record struct CertificateChecksum(long Count, long Sum)
{
    /// <summary>The view certificate_checksum uses the same value.</summary>
    private const long Modulus = 1_000_000_007;

    public CertificateChecksum With(long version) => new(Count + 1, Sum + (version % Modulus));

    public CertificateChecksum Without(long version) => new(Count - 1, Sum - (version % Modulus));
}

/// <param name="Chain">The certificate and its chain in PEM form.</param>
/// <param name="Key">The private key, as the secret protector returned it.</param>
internal sealed record CertificateWithKey(string Chain, byte[] Key);

/// <param name="KeyAuthorization">The answer to the challenge (RFC 8555 §8.1).</param>
internal sealed record OpenChallenge(string Name, string Token, string KeyAuthorization);

/// <summary>Reads what the listeners serve: issued certificates and open challenges.</summary>
internal sealed class ServedCertificateStore(ISqlEngine engine)
{
    private const string Checksum = "SELECT certificates, versions FROM certificate_checksum";

    public async ValueTask<CertificateChecksum> ChecksumAsync(CancellationToken cancellationToken) =>
        (await engine.ReadAsync(
            static session => session.ListAsync(
                Checksum, static row => new CertificateChecksum(row.Number(0), row.Number(1))),
            cancellationToken).ConfigureAwait(false))[0];

    /// <summary>Returns the certificates after this version, oldest first.</summary>
    public ValueTask<ImmutableArray<CertificateEntry>> ListAsync(
        long after, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
            session => session.ListAsync(
                "SELECT domain, subject, version, names FROM certificate WHERE version > $1 AND domain >= 0 "
                + "ORDER BY version LIMIT $2",
                static row => new CertificateEntry(
                    new(row.Number(0), row.Text(1)), row.Number(2), row.Text(3).Split(' ')),
                after, (long)limit),
            cancellationToken);

    /// <summary>Finds this version of the subject's certificate, or the one that has just replaced it.</summary>
    public ValueTask<CertificateWithKey?> FindAsync(
        string subject, long version, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.FindAsync(
                "SELECT k.chain, k.private_key FROM certificate c JOIN certificate_key k ON k.domain = c.domain "
                + "AND k.subject = c.subject WHERE c.subject = $1 AND c.version >= $2 AND k.private_key IS NOT NULL "
                + "ORDER BY c.version LIMIT 1",
                static row => new CertificateWithKey(row.Text(0), row.Octets(1)), subject, version),
            cancellationToken);

    /// <summary>The number of open challenges is limited by the pace of orders.</summary>
    public ValueTask<ImmutableArray<OpenChallenge>> ListChallengesAsync(
        DateTimeOffset now, CancellationToken cancellationToken) => engine.ReadAsync(
            session => session.ListAsync(
                "SELECT name, token, key_authorization FROM acme_challenge WHERE expires > $1",
                static row => new OpenChallenge(row.Text(0), row.Text(1), row.Text(2)), now.ToUnixTimeMilliseconds()),
            cancellationToken);
}
