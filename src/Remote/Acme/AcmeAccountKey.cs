using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;

namespace MailCluster.Remote.Acme;

/// <summary>The credentials that tie a new account to a customer of the CA (RFC 8555 §7.3.4).</summary>
internal sealed record ExternalAccount(string KeyId, byte[] MacKey);

/// <summary>An account's P-256 key, which signs requests as JWS with ES256 (RFC 8555 §6.2).</summary>
internal sealed class AcmeAccountKey : IDisposable
{
    private readonly ECDsa _key = ECDsa.Create();
    private readonly string _jwk;
    private readonly string _thumbprint;

    public AcmeAccountKey(byte[] pkcs8)
    {
        _key.ImportPkcs8PrivateKey(pkcs8, out _);
        var point = _key.ExportParameters(includePrivateParameters: false).Q;
        var (x, y) = (Base64Url.EncodeToString(point.X), Base64Url.EncodeToString(point.Y));

        // The thumbprint needs the members in this order and no white space (RFC 7638 §3).
        _jwk = $$"""{"crv":"P-256","kty":"EC","x":"{{x}}","y":"{{y}}"}""";
        _thumbprint = Base64Url.EncodeToString(SHA256.HashData(Encoding.ASCII.GetBytes(_jwk)));
    }

    /// <summary>Returns a new key in PKCS #8 form.</summary>
    public static byte[] Generate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return key.ExportPkcs8PrivateKey();
    }

    /// <summary>RFC 8555 §8.1.</summary>
    public string KeyAuthorization(string token) => $"{token}.{_thumbprint}";

    /// <param name="accountUrl">Null to send the public key instead, as newAccount requires.</param>
    /// <param name="payload">Null for POST-as-GET (RFC 8555 §6.3).</param>
    public string Sign(string url, string nonce, string? accountUrl, JsonObject? payload)
    {
        var header = new JsonObject { ["alg"] = "ES256", ["nonce"] = nonce, ["url"] = url };
        header.Add(accountUrl is null ? new("jwk", JsonNode.Parse(_jwk)) : new("kid", accountUrl));
        return Jws(header, payload?.ToJsonString() ?? "", input => _key.SignData(input, HashAlgorithmName.SHA256))
            .ToJsonString();
    }

    public JsonObject Bind(ExternalAccount external, string newAccountUrl) => Jws(
        new JsonObject { ["alg"] = "HS256", ["kid"] = external.KeyId, ["url"] = newAccountUrl }, _jwk,
        input => HMACSHA256.HashData(external.MacKey, input));

    public void Dispose() => _key.Dispose();

    private static JsonObject Jws(JsonObject header, string payload, Func<byte[], byte[]> sign)
    {
        var encodedHeader = Base64Url.EncodeToString(Encoding.UTF8.GetBytes(header.ToJsonString()));
        var encodedPayload = Base64Url.EncodeToString(Encoding.UTF8.GetBytes(payload));
        return new JsonObject
        {
            ["protected"] = encodedHeader,
            ["payload"] = encodedPayload,
            ["signature"] =
                Base64Url.EncodeToString(sign(Encoding.ASCII.GetBytes($"{encodedHeader}.{encodedPayload}"))),
        };
    }
}
