using System.Buffers.Text;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace MailCluster.Frontend.Tests.Domains.Certificates;

/// <summary>
/// An ACME server in memory whose faults a test can script. It checks no signatures; pebble does that.
/// </summary>
internal sealed class MockCa(TimeProvider time) : HttpMessageHandler
{
    public const string Url = "https://ca.test/directory";

    private readonly ECDsa _key = ECDsa.Create(ECCurve.NamedCurves.nistP256);

    public List<Order> Orders { get; } = [];

    /// <summary>The first segment of each request's path, with the time of the request.</summary>
    public List<(string Resource, DateTimeOffset At)> Requests { get; } = [];

    /// <summary>Gets the resource and the payload, and returns a response to send instead of the normal one.</summary>
    public Func<string, string, HttpResponseMessage?> Fault { get; set; } = static (_, _) => null;

    /// <summary>Gets a name and a challenge type, and returns whether the validation succeeds.</summary>
    public Func<string, string, bool> Validates { get; set; } = static (_, _) => true;

    public TimeSpan Lifetime { get; set; } = TimeSpan.FromDays(90);

    /// <summary>If set, a failed validation leaves its order pending, and its challenge has this status.</summary>
    public string? FailedChallengeStatus { get; set; }

    public bool HasRenewalInfo { get; set; }

    /// <summary>The path and the protected header of the request that is being answered.</summary>
    public (string Path, JsonNode? Signer) Current { get; private set; }

    public sealed record Order(string[] Names, DateTimeOffset At)
    {
        public string? Replaces { get; init; }

        public Dictionary<string, (string Type, bool IsValid)> Results { get; } = [];

        public string? Certificate { get; set; }
    }

    public static HttpResponseMessage Problem(int status, string type, string detail, TimeSpan? retryAfter = null)
    {
        var response = Json(new { type = $"urn:ietf:params:acme:error:{type}", detail }, status: status);
        response.Headers.RetryAfter = retryAfter is { } delay ? new(delay) : null;
        return response;
    }

    public static HttpResponseMessage Json(object value, string? location = null, int status = 200) =>
        new((HttpStatusCode)status)
        {
            Content = new StringContent(JsonSerializer.Serialize(value)),
            Headers = { Location = location is null ? null : new(location) },
        };

    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var path = request.RequestUri!.AbsolutePath.Split('/')[1..];
        var jws = request.Content is null ? null
            : JsonNode.Parse(await request.Content.ReadAsStringAsync(cancellationToken));
        var payload = System.Text.Encoding.UTF8.GetString(Base64Url.DecodeFromChars((string?)jws?["payload"]));
        lock (Orders)
        {
            Current = (
                request.RequestUri.AbsolutePath,
                jws is null ? null : JsonNode.Parse(Base64Url.DecodeFromChars((string)jws["protected"]!)));
            Requests.Add((path[0], time.GetUtcNow()));
            var response = Fault(path[0], payload) ?? Answer(path, payload);
            response.Headers.Add("Replay-Nonce", $"nonce{Requests.Count}");
            return response;
        }
    }

    protected override void Dispose(bool disposing)
    {
        _key.Dispose();
        base.Dispose(disposing);
    }

    private static string At(string path) => $"https://ca.test/{path}";

    private HttpResponseMessage Answer(string[] path, string payload)
    {
        switch (path)
        {
            case ["directory"]:
                return Json(new
                {
                    newNonce = At("nonce"), newAccount = At("account"), newOrder = At("new"),
                    renewalInfo = HasRenewalInfo ? At("renewal") : null,
                });
            case ["nonce" or "account", ..]:
                return Json(new { }, At("account/1"));
            case ["new"]:
                Orders.Add(new(
                    [.. JsonNode.Parse(payload)!["identifiers"]!.AsArray().Select(one => (string)one!["value"]!)],
                    time.GetUtcNow()) { Replaces = (string?)JsonNode.Parse(payload)!["replaces"] });
                return Describe(Orders.Count - 1);
        }

        var number = int.Parse(path[1], System.Globalization.CultureInfo.InvariantCulture);
        var order = Orders[number];
        switch (path)
        {
            case ["authorization", _, var name]:
                return DescribeAuthorization(number, name);
            case ["challenge", _, var name, var type]:
                order.Results[name] = (type, Validates(name, type));
                return Json(new { });
            case ["finalize", _]:
                order.Certificate = Issue(Base64Url.DecodeFromChars((string)JsonNode.Parse(payload)!["csr"]!));
                return Describe(number);
            case ["certificate", _]:
                return new() { Content = new StringContent(order.Certificate!) };
            default:
                return Describe(number);
        }
    }

    private HttpResponseMessage Describe(int number)
    {
        var order = Orders[number];
        return Json(
            new
            {
                status = order.Certificate is not null ? "valid"
                    : order.Results.Values.Any(result => !result.IsValid)
                        ? FailedChallengeStatus is null ? "invalid" : "pending"
                    : order.Results.Count == order.Names.Length ? "ready" : "pending",
                authorizations = order.Names.Select(name => At($"authorization/{number}/{name}")),
                finalize = At($"finalize/{number}"),
                certificate = order.Certificate is null ? null : At($"certificate/{number}"),
            },
            At($"order/{number}"));
    }

    private HttpResponseMessage DescribeAuthorization(int number, string name)
    {
        var status = !Orders[number].Results.TryGetValue(name, out var result) ? "pending"
            : result.IsValid ? "valid" : "invalid";
        string[] types = ["dns-01", "http-01", "tls-alpn-01"];
        return Json(new
        {
            identifier = new { type = "dns", value = name },
            status = status == "invalid" && FailedChallengeStatus is not null ? "pending" : status,
            challenges = types.Select(type => new
            {
                type,
                status = status != "invalid" ? status
                    : type == result.Type ? FailedChallengeStatus ?? status : "pending",
                url = At($"challenge/{number}/{name}/{type}"),
                token = $"token-{number}-{name}",
                error = status == "invalid" && type == result.Type
                    ? new { type = "urn:ietf:params:acme:error:connection", detail = "Timeout\u001b[2J during connect" }
                    : null,
            }),
        });
    }

    private string Issue(byte[] signingRequest)
    {
        var request = CertificateRequest.LoadSigningRequest(
            signingRequest, HashAlgorithmName.SHA256, CertificateRequestLoadOptions.UnsafeLoadCertificateExtensions);
        request.CertificateExtensions.Add(
            X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier([1, 2, 3]));
        using var certificate = request.Create(
            new("CN=Mock CA"), X509SignatureGenerator.CreateForECDsa(_key), time.GetUtcNow(),
            time.GetUtcNow() + Lifetime, RandomNumberGenerator.GetBytes(8));
        return certificate.ExportCertificatePem();
    }
}
