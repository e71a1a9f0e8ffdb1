using System.Collections.Concurrent;
using System.Security.Cryptography;
using MailCluster.Remote.Dns;
using Org.BouncyCastle.Math.EC.Rfc8032;

namespace MailCluster.Remote.Origin;

/// <param name="Code">Pass: the key can be used.</param>
/// <param name="Rsa">Null: it is an Ed25519 key.</param>
/// <param name="Ed25519Key">32 octets (RFC 8463 §4).</param>
/// <param name="IsExact">t=s: i= has the domain of d=, not one below it.</param>
/// <param name="IsTest">t=y: a signature that fails is none (RFC 6376 §3.6.1).</param>
internal sealed record DkimKey(
    OriginResult Code, string Reason, RSA? Rsa = null, byte[]? Ed25519Key = null, bool IsExact = false,
    bool IsTest = false)
{
    private readonly Lock _turn = new();

    /// <param name="algorithm">a= of the signature.</param>
    /// <param name="hash">SHA-256 of what was signed; Ed25519 signs the hash (RFC 8463 §3).</param>
    public bool Verifies(string algorithm, byte[] hash, byte[] signature)
    {
        if (Rsa is null)
        {
            return algorithm == "ed25519-sha256" && signature.Length == Ed25519.SignatureSize
                && Ed25519.Verify(signature, 0, Ed25519Key, 0, hash, 0, hash.Length);
        }

        // DKIM and ARC of a message are checked at the same time, often with one key; it takes 30 µs.
        lock (_turn)
        {
            return algorithm == "rsa-sha256"
                && Rsa.VerifyHash(hash, signature, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        }
    }
}

/// <summary>Keys of one message's signatures (RFC 6376 §3.6), each asked for once.</summary>
/// <remarks>
/// RSA is the platform's: MimeKit wants keys as BouncyCastle has them, which tests each modulus for 50 ms and more.
/// With keys that strangers publish, that is a way to stop a server.
/// </remarks>
internal sealed class DkimKeys(IDnsLookup dns, CancellationToken lookupsEnd) : IDisposable
{
    /// <summary>RFC 8301 §3.2.</summary>
    private const int BitsMin = 1024;

    /// <summary>RFC 6376 §3.3.3 asks for 2048, RFC 8301 for 4096; a longer one costs more than it is worth.</summary>
    private const int BitsMax = 8192;

    /// <summary>Real ones have three octets; a long one makes a check as slow as signing.</summary>
    private const int ExponentOctetsMax = 8;

    private readonly ConcurrentDictionary<string, Task<DkimKey>> _keys = [];

    public Task<DkimKey> FindAsync(string domain, string selector) =>
        _keys.GetOrAdd($"{selector}._domainkey.{domain}", AskAsync);

    /// <summary>Only when no check is under way any more.</summary>
    public void Dispose()
    {
        foreach (var key in _keys.Values.Where(x => x.IsCompletedSuccessfully).Select(x => x.Result))
        {
            key.Rsa?.Dispose();
        }
    }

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
                DnsStatus.Found => answer.Records.Select(Read).MinBy(x => x.Code != OriginResult.Pass)!,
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
        if (TagList.Parse(record) is not { } tags || tags.GetValueOrDefault("v", "DKIM1") != "DKIM1")
        {
            return new(OriginResult.PermError, "invalid key record");
        }

        var flags = TagList.Keywords(tags.GetValueOrDefault("t", ""));
        var type = tags.GetValueOrDefault("k", "rsa").ToLowerInvariant();
        var octets = TagList.Base64(tags.GetValueOrDefault("p"));
        var key = new DkimKey(OriginResult.Pass, "", null, octets, flags.Contains("s"), flags.Contains("y"));
        return !Allows(tags, "h", "sha256") || !Allows(tags, "s", "email")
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
            // What §3.6.1 says and nearly nobody does: RSAPublicKey without its frame.
            rsa.ImportRSAPublicKey(octets, out _);
        }
    }
}
