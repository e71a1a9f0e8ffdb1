using System.Collections.Concurrent;
using System.Security.Cryptography;
using MailCluster.Actors.Runtime;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Origin;
using Org.BouncyCastle.Math.EC.Rfc8032;

namespace MailCluster.Remote.SenderChecks;

/// <param name="Code">Pass if the key is usable.</param>
/// <param name="Rsa">The RSA key, or null for an Ed25519 key.</param>
/// <param name="Ed25519Key">The 32-byte public key (RFC 8463 §4).</param>
/// <param name="IsExact">The flag t=s: the domain in i= must equal d= and must not be a subdomain.</param>
/// <param name="IsTest">The flag t=y: a failed signature is treated as no signature (RFC 6376 §3.6.1).</param>
internal sealed record DkimKey(
    OriginResult Code, string Reason, RSA? Rsa = null, byte[]? Ed25519Key = null, bool IsExact = false,
    bool IsTest = false)
{
    private readonly Lock _turn = new();

    /// <summary>The key as it counts for a TLS report, if its record allows only that (RFC 8460 §3).</summary>
    public DkimKey? ForTlsReports { get; init; }

    /// <param name="algorithm">The signature's a= tag.</param>
    /// <param name="hash">The SHA-256 hash of the signed data. Ed25519 signs this hash (RFC 8463 §3).</param>
    public bool Verifies(string algorithm, byte[] hash, byte[] signature)
    {
        if (Rsa is null)
        {
            return algorithm == "ed25519-sha256" && signature.Length == Ed25519.SignatureSize
                && Ed25519.Verify(signature, 0, Ed25519Key, 0, hash, 0, hash.Length);
        }

        // Messages and their DKIM and ARC checks share a key. The lock is held for about 30 µs.
        lock (_turn)
        {
            return algorithm == "rsa-sha256"
                && Rsa.VerifyHash(hash, signature, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        }
    }
}

/// <summary>Looks up the public keys for one message's signatures (RFC 6376 §3.6), each only once.</summary>
/// <remarks>
/// This uses .NET's RSA. MimeKit needs BouncyCastle keys, and BouncyCastle spends 50 ms or more validating each
/// modulus. Since anyone can publish a key, that would allow a denial of service.
/// </remarks>
internal sealed class DkimKeys(IDnsLookup dns, CancellationToken lookupsEnd, bool isTlsReport = false)
{
    /// <summary>The minimum of RFC 8301 §3.2.</summary>
    private const int BitsMin = 1024;

    /// <summary>
    /// RFC 6376 §3.3.3 requires support for 2048 bits and RFC 8301 for 4096. Keys above this limit cost too much CPU.
    /// </summary>
    private const int BitsMax = 8192;

    /// <summary>Real exponents have three bytes. A long one makes verification as slow as signing.</summary>
    private const int ExponentOctetsMax = 8;

    /// <summary>A key of <see cref="BitsMax"/> bits takes 1,416 characters.</summary>
    private const int CachedCharactersMax = 2048;

    /// <summary>
    /// Parsed keys by the text of their record, so a changed record never gets an old key. OpenSSL 3.0 takes ten times
    /// as long to load a key as to verify with it. Dropped keys are left to the finalizer, because a check may still be
    /// using them.
    /// </summary>
    private static readonly BoundedCache<string, DkimKey> Parsed =
        new(entriesMax: 2048, TimeSpan.FromHours(1), TimeProvider.System);

    private readonly ConcurrentDictionary<string, Task<DkimKey>> _keys = [];

    public Task<DkimKey> FindAsync(string domain, string selector) =>
        _keys.GetOrAdd($"{selector}._domainkey.{domain}", AskAsync);

    private async Task<DkimKey> AskAsync(string name)
    {
        if (name.Length > QueryName.CharactersMax)
        {
            return new(OriginResult.PermError, "key record name is too long");
        }

        try
        {
            var answer = await dns.TextsAsync(name, lookupsEnd).AsTask().WaitAsync(lookupsEnd).ConfigureAwait(false);
            return answer.Status switch
            {
                DnsStatus.Unavailable => new(OriginResult.TempError, "key lookup failed"),
                DnsStatus.Found => answer.Records.Select(Read).Select(x => (isTlsReport ? x.ForTlsReports : null) ?? x)
                    .MinBy(x => x.Code != OriginResult.Pass)!,
                _ => new(OriginResult.PermError, "no key"),
            };
        }
        catch (OperationCanceledException) when (lookupsEnd.IsCancellationRequested)
        {
            return new(OriginResult.TempError, "key lookup timed out");
        }
    }

    private static DkimKey Read(string record)
    {
        if (!Parsed.TryGet(record, out var key))
        {
            key = Parse(record, "email");
            if (key.Code != OriginResult.Pass && record.Contains("tlsrpt", StringComparison.OrdinalIgnoreCase))
            {
                key = key with { ForTlsReports = Parse(record, "tlsrpt") };
            }

            if (record.Length <= CachedCharactersMax)
            {
                Parsed.Set(record, key);
            }
        }

        return key;
    }

    private static DkimKey Parse(string record, string service)
    {
        if (TagList.Parse(record) is not { } tags || tags.GetValueOrDefault("v", "DKIM1") != "DKIM1")
        {
            return new(OriginResult.PermError, "invalid key record");
        }

        var flags = TagList.Keywords(tags.GetValueOrDefault("t", ""));
        var type = tags.GetValueOrDefault("k", "rsa").ToLowerInvariant();
        var octets = TagList.Base64(tags.GetValueOrDefault("p"));
        var key = new DkimKey(OriginResult.Pass, "", null, octets, flags.Contains("s"), flags.Contains("y"));
        return !Allows(tags, "h", "sha256") || !Allows(tags, "s", service)
                ? key with { Code = OriginResult.PermError, Reason = "key does not allow email or SHA-256" }
            : octets is null
                ? key with { Code = OriginResult.PermError, Reason = tags.ContainsKey("p") ? "key revoked" : "no key" }
            : type == "rsa" ? ReadRsa(key, octets)
            : type == "ed25519" && octets.Length == Ed25519.PublicKeySize && Ed25519.ValidatePublicKeyFull(octets, 0)
                ? key
            : key with { Code = OriginResult.PermError, Reason = "unsupported key type" };
    }

    private static bool Allows(Dictionary<string, string> tags, string name, string value) =>
        !tags.TryGetValue(name, out var values) || TagList.Keywords(values).Any(x => x == value || x == "*");

    private static DkimKey ReadRsa(DkimKey key, byte[] octets)
    {
        var rsa = RSA.Create();
        try
        {
            Import(rsa, octets);
            var problem = rsa.KeySize < BitsMin ? "key below 1024 bits"
                : rsa.KeySize > BitsMax || rsa.ExportParameters(false).Exponent!.Length > ExponentOctetsMax
                    ? "key too long" : "";
            if (problem.Length == 0)
            {
                return key with { Rsa = rsa };
            }

            key = key with { Code = OriginResult.Policy, Reason = problem };
        }
        catch (CryptographicException)
        {
            key = key with { Code = OriginResult.PermError, Reason = "malformed key" };
        }

        rsa.Dispose();
        return key;
    }

    private static void Import(RSA rsa, byte[] octets)
    {
        try
        {
            rsa.ImportSubjectPublicKeyInfo(octets, out _);
        }
        catch (CryptographicException)
        {
            // Fall back to a bare RSAPublicKey, which §3.6.1 specifies but almost nobody publishes.
            rsa.ImportRSAPublicKey(octets, out _);
        }
    }
}
