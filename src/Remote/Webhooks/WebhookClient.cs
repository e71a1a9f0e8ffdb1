using System.Globalization;
using System.Net.Http.Headers;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Policy;
using MailCluster.Remote.Routing;

namespace MailCluster.Remote.Webhooks;

/// <summary>The settings of webhooks.</summary>
internal sealed record WebhookOptions : GuardOptions;

/// <param name="Status">The HTTP status, or 0 if there was no answer.</param>
/// <param name="Text">Describes the result. It never quotes the answer.</param>
internal sealed record WebhookAnswer(int Status, string Text, TimeSpan? RetryAfter = null)
{
    public bool IsSuccess => Status is >= 200 and < 300;

    /// <summary>The server has not seen the event.</summary>
    public bool IsUnreachable { get; init; }

    /// <summary>The server does not work. With these codes, a working one refuses an event.</summary>
    public bool IsFault => !IsSuccess && Status is not (400 or 409 or 413 or 422);

    /// <summary>All events must wait. Any other failure, even a timeout, can be caused by one event.</summary>
    public bool ConcernsServer => IsUnreachable || Status is 410 or 429 || (Status == 503 && RetryAfter is not null);
}

/// <summary>Posts signed events.</summary>
internal sealed class WebhookClient(
    WebhookOptions options, RouteOptions routes, IDnsLookup dns, StsHttpSource trust, TimeProvider time)
{
    public GuardedHttp Guard { get; } = new(options, routes, dns, trust, time);

    public async Task<WebhookAnswer> PostAsync(
        HttpClient client, string url, byte[][] secrets, string id, byte[] body, CancellationToken cancellationToken)
    {
        var timestamp = time.GetUtcNow().ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);
        using var request = new HttpRequestMessage(HttpMethod.Post, url);
        request.Content = new ByteArrayContent(body) { Headers = { ContentType = new("application/json") } };
        request.Headers.Add("webhook-id", id);
        request.Headers.Add("webhook-timestamp", timestamp);
        request.Headers.Add("webhook-signature", WebhookSignature.Of(secrets, id, timestamp, body));
        return await SendAsync(client, request, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Sends any request, and reads only the header of the answer.</summary>
    public async Task<WebhookAnswer> SendAsync(
        HttpClient client, HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var now = time.GetUtcNow();
        request.Headers.UserAgent.Add(new ProductInfoHeaderValue("MailCluster", null));
        try
        {
            using var response = await client.SendAsync(
                request, HttpCompletionOption.ResponseHeadersRead, cancellationToken).ConfigureAwait(false);
            var (status, retry) = ((int)response.StatusCode, response.Headers.RetryAfter);
            var hint = status / 100 == 3 ? " (redirects are not followed)" : "";
            return new(
                status, FormattableString.Invariant($"HTTP {status}{hint}"), retry?.Delta ?? (retry?.Date - now));
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return new(0, "The server did not answer in time.");
        }
        catch (HttpRequestException failure)
        {
            return new(0, GuardedHttp.Describe(failure))
            {
                IsUnreachable = failure.HttpRequestError is HttpRequestError.ConnectionError
                    or HttpRequestError.NameResolutionError or HttpRequestError.SecureConnectionError,
            };
        }
    }
}
