using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Runtime;
using MailCluster.Intake.Http;
using MailCluster.Remote.Webhooks;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Mailboxes.Jmap;

namespace MailCluster.Jmap.Push;

/// <summary>Posts messages to push services (RFC 8030), signed with the cluster's VAPID key (RFC 8292).</summary>
internal sealed class PushClient(
    ISqlEngine engine, Func<WebhookClient> webhooks, PushMetrics metrics, TimeProvider time)
    : IDisposable
{
    private static readonly TimeSpan TokenLifetime = TimeSpan.FromHours(12);
    private static readonly TimeSpan SlowFrom = TimeSpan.FromSeconds(3);

    private readonly Lazy<HttpClient> _http = new(() => webhooks().Guard.Open(isOfTenant: true));
    private readonly SemaphoreSlim _requests = new(512);

    /// <summary>Slow subscriptions wait only for each other, so that one service's outage delays no other.</summary>
    private readonly SemaphoreSlim _slowRequests = new(256);

    /// <summary>Push services ask that a token be reused (RFC 8292 §5).</summary>
    private readonly BoundedCache<(string, string), string> _tokens = new(4096, TokenLifetime / 2, time);
    private Tuple<byte[], string>? _key;

    /// <summary>Returns why the URL cannot be used, or null.</summary>
    public string? FindObstacle(string text) =>
        text.Length > 2048 || !text.StartsWith("https://", StringComparison.Ordinal)
        || !Uri.TryCreate(text, UriKind.Absolute, out var url) || url.UserInfo.Length > 0 || !Ascii.IsValid(url.Host)
            ? "Use an https URL of at most 2048 characters, with an ASCII host name and without a login."
            : webhooks().Guard.FindObstacle(url);

    public async ValueTask<string> GetPublicKeyAsync() => (await GetKeyAsync()).Item2;

    /// <param name="isUrgent">The message should wake a sleeping phone.</param>
    /// <param name="wasSlow">The previous message to this subscription was slow.</param>
    public async Task<(WebhookAnswer Answer, bool IsSlow)> PostAsync(
        Subscription to, JsonObject message, bool isUrgent, bool wasSlow = false)
    {
        var body = Encoding.UTF8.GetBytes(message.ToJsonString());
        using var request = new HttpRequestMessage(HttpMethod.Post, to.Url);
        request.Content = new ByteArrayContent(to.Keys?.Encrypt(body) ?? body);
        request.Content.Headers.ContentType = new("application/json");
        if (to.Keys is not null)
        {
            request.Content.Headers.ContentEncoding.Add("aes128gcm");
        }

        request.Headers.Add("TTL", "86400");
        request.Headers.Add("Urgency", isUrgent ? "high" : "normal");
        request.Headers.Authorization = new("vapid", await SignAsync(
            request.RequestUri!.GetLeftPart(UriPartial.Authority), to.Login.Address.Split('@')[^1]));
        var requests = wasSlow ? _slowRequests : _requests;
        await requests.WaitAsync();
        var start = time.GetTimestamp();
        try
        {
            var answer = await webhooks().SendAsync(_http.Value, request, CancellationToken.None);
            metrics.Pushed(answer.IsSuccess ? "delivered" : answer.Status == 0 ? "unreachable" : "refused");
            return (answer, time.GetElapsedTime(start) >= SlowFrom);
        }
        finally
        {
            requests.Release();
        }
    }

    public void Dispose()
    {
        _requests.Dispose();
        _slowRequests.Dispose();
        if (_http.IsValueCreated)
        {
            _http.Value.Dispose();
        }
    }

    private static string Encode(string json) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(json));

    /// <summary>Returns the private key in PKCS #8, and the public key as clients get it.</summary>
    private async ValueTask<Tuple<byte[], string>> GetKeyAsync()
    {
        if (_key is null)
        {
            using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            var stored = await new PushStore(engine).GetKeyAsync(key.ExportPkcs8PrivateKey);
            key.ImportPkcs8PrivateKey(stored, out _);
            _key = new(stored, Base64Url.EncodeToString(PushEncryption.PointOf(key)));
        }

        return _key;
    }

    private async ValueTask<string> SignAsync(string origin, string domain)
    {
        if (!_tokens.TryGet((origin, domain), out var credentials))
        {
            var (privateKey, publicKey) = await GetKeyAsync();
            using var key = ECDsa.Create();
            key.ImportPkcs8PrivateKey(privateKey, out _);
            var expires = (time.GetUtcNow() + TokenLifetime).ToUnixTimeSeconds();
            var claims =
                new JsonObject { ["aud"] = origin, ["exp"] = expires, ["sub"] = $"mailto:postmaster@{domain}" };
            var signed = Encode("""{"typ":"JWT","alg":"ES256"}""") + "." + Encode(claims.ToJsonString());
            var signature = key.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256);
            credentials = $"t={signed}.{Base64Url.EncodeToString(signature)}, k={publicKey}";
            _tokens.Set((origin, domain), credentials);
        }

        return credentials;
    }
}
