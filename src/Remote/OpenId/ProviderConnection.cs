using System.Net;
using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Remote.Routing;
using MailCluster.Shared.Tokens;
using Microsoft.IdentityModel.Protocols;

namespace MailCluster.Remote.OpenId;

/// <summary>
/// Sends the requests for one provider. Each provider has its own connections and limits, and a waiting login holds no
/// thread, so a slow provider delays only its own tenant. The methods throw <see cref="ProviderException"/>.
/// </summary>
internal sealed class ProviderConnection(LoginProvider provider, GuardedHttp guard) : IDocumentRetriever
{
    /// <summary>The requests that may run at once, per node. Further ones fail at once.</summary>
    private const int RequestsMax = 64;

    private const int AnswerBytesMax = 256 * 1024;

    private readonly Lazy<HttpClient> _http = new(() => Open(guard, provider));
    private int _requests;
    private volatile SecretStyle _style;

    private enum SecretStyle
    {
        /// <summary>HTTP Basic with URL encoding (RFC 6749 §2.3.1).</summary>
        Basic,
        Form,

        /// <summary>Some providers, such as Glewlwyd, do not decode the secret.</summary>
        UnencodedBasic,
    }

    /// <summary>Returns the URL if secrets may be sent to it. Only loopback addresses need no TLS.</summary>
    public static Uri? ParseUrl(string? text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { UserInfo: "", Fragment: "", Port: > 0 }
        && Ascii.IsValid(url.AbsoluteUri) && (url.Scheme == Uri.UriSchemeHttps || (url.Scheme == Uri.UriSchemeHttp
            && IPAddress.TryParse(url.IdnHost, out var address) && IPAddress.IsLoopback(address))) ? url : null;

    public async Task<string> GetDocumentAsync(string address, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, Check(address));
        var (status, body) = await SendAsync(request).ConfigureAwait(false);
        return status == HttpStatusCode.OK
            ? Encoding.UTF8.GetString(body).TrimStart('\uFEFF') : throw Unexpected(request.RequestUri!, status);
    }

    /// <summary>Reads the UserInfo endpoint (OpenID Connect Core §5.3).</summary>
    public async Task<Claims> GetUserAsync(string address, string accessToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, Check(address));
        request.Headers.Authorization = new("Bearer", accessToken);
        var (status, body) = await SendAsync(request).ConfigureAwait(false);
        return (status == HttpStatusCode.OK ? Claims.Parse(body) : null)
            ?? throw Unexpected(request.RequestUri!, status);
    }

    /// <summary>
    /// Posts a form as the console's client. Which way of sending the secret works depends on the provider and on the
    /// client's registration, so they are tried in turn, beginning with the one that worked last.
    /// </summary>
    /// <returns>The answer, which is null if the provider has refused the request without JSON.</returns>
    public async Task<(bool IsOk, Claims? Answer)> PostAsync(string? address, Dictionary<string, string> form)
    {
        var (url, last) = (Check(address), _style);
        foreach (var style in Enum.GetValues<SecretStyle>().OrderBy(style => style != last)
            .Take(provider.ClientSecret is null ? 1 : int.MaxValue))
        {
            using var request = RequestOf(url, new(form) { ["client_id"] = provider.ClientId }, style);
            var (status, body) = await SendAsync(request).ConfigureAwait(false);
            var answer = Claims.Parse(body);
            if (status != HttpStatusCode.Unauthorized
                && answer?.Text("error") is not ("invalid_client" or "unauthorized_client"))
            {
                _style = style;
                return (status == HttpStatusCode.OK && answer is not null) || (int)status is 400 or 403
                    ? (status == HttpStatusCode.OK, answer) : throw Unexpected(url, status);
            }
        }

        throw new ProviderException($"{url} refuses the client id, its secret or its redirect URI.");
    }

    private static HttpClient Open(GuardedHttp guard, LoginProvider provider)
    {
        var client = guard.Open(isOfTenant: provider.Tenant is not null);
        client.MaxResponseContentBufferSize = AnswerBytesMax;
        client.DefaultRequestHeaders.UserAgent.Add(new("MailCluster", null));
        client.DefaultRequestHeaders.Accept.Add(new("application/json"));
        return client;
    }

    private static ProviderException Unexpected(Uri url, HttpStatusCode status) => new((int)status switch
    {
        200 => $"{url} does not answer with a JSON object.",
        >= 300 and < 400 => $"{url} answers with a redirect, which is not followed.",
        var code => FormattableString.Invariant($"{url} answers with HTTP {code}."),
    });

    private HttpRequestMessage RequestOf(Uri url, Dictionary<string, string> form, SecretStyle style)
    {
        var request = new HttpRequestMessage(HttpMethod.Post, url);
        if (provider.ClientSecret is { } secret && style != SecretStyle.Form)
        {
            var pair = style == SecretStyle.UnencodedBasic ? $"{provider.ClientId}:{secret}"
                : $"{Uri.EscapeDataString(provider.ClientId)}:{Uri.EscapeDataString(secret)}";
            request.Headers.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes(pair)));
        }
        else if (provider.ClientSecret is not null)
        {
            form["client_secret"] = provider.ClientSecret;
        }

        request.Content = new FormUrlEncodedContent(form);
        return request;
    }

    private Uri Check(string? address) => ParseUrl(address) is not { } url
        ? throw new ProviderException("The provider names an endpoint that is not an https URL.")
        : provider.Tenant is not null && guard.FindObstacle(url) is { } obstacle
            ? throw new ProviderException($"{url} is not allowed. {obstacle}") : url;

    private async Task<(HttpStatusCode Status, byte[] Body)> SendAsync(HttpRequestMessage request)
    {
        try
        {
            if (Interlocked.Increment(ref _requests) > RequestsMax)
            {
                throw new ProviderException("Too many requests are waiting for the provider.");
            }

            using var response = await _http.Value.SendAsync(request).ConfigureAwait(false);
            return (response.StatusCode, await response.Content.ReadAsByteArrayAsync().ConfigureAwait(false));
        }
        catch (OperationCanceledException)
        {
            throw new ProviderException($"{request.RequestUri} did not answer in time.");
        }
        catch (HttpRequestException failure)
        {
            throw new ProviderException($"{request.RequestUri} cannot be read. {GuardedHttp.Describe(failure)}");
        }
        finally
        {
            _ = Interlocked.Decrement(ref _requests);
        }
    }
}
