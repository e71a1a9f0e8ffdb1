using System.Net;
using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Remote.Routing;
using MailCluster.Shared.Tokens;
using Microsoft.AspNetCore.WebUtilities;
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

    private const int TriesMax = 5;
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
        var reply = await SendAsync(request).ConfigureAwait(false);
        return reply.Status == 200 ? Encoding.UTF8.GetString(reply.Body).TrimStart('\uFEFF')
            : throw Unexpected(reply, ProviderError.Read(Claims.Parse(reply.Body)));
    }

    /// <summary>Reads the UserInfo endpoint (OpenID Connect Core §5.3).</summary>
    /// <returns>Null if it refuses the token (RFC 6750 §3.1). A page with 403 is from a firewall instead.</returns>
    public async Task<Claims?> GetUserAsync(string address, string accessToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, Check(address));
        request.Headers.Authorization = new("Bearer", accessToken);
        var reply = await SendAsync(request).ConfigureAwait(false);
        var answer = Claims.Parse(reply.Body);
        return reply switch
        {
            { Status: 200 } when answer is not null => answer,
            { Status: 400 or 401 } or { Status: 403, IsPage: false } => null,
            _ => throw Unexpected(reply, ProviderError.Read(answer, accessToken)),
        };
    }

    /// <summary>Opens the URL of a login, and throws if the provider refuses it (RFC 6749 §4.1.2.1).</summary>
    /// <returns>False if the page cannot be read from here. Only browsers have to reach it.</returns>
    public async Task<bool> TryLoginPageAsync(string address)
    {
        Reply reply;
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, Check(address));
            request.Headers.Accept.ParseAdd("application/json, text/html;q=0.9");
            reply = await SendAsync(request).ConfigureAwait(false);
        }
        catch (ProviderException)
        {
            return false;
        }

        var next = Uri.TryCreate(reply.Url, reply.Location, out var target) ? target : reply.Url;
        var query = QueryHelpers.ParseQuery(next.Query);
        var error = ProviderError.Of(query.GetValueOrDefault("error"), query.GetValueOrDefault("error_description"));
        if (error is null && reply.Status is not (400 or 404 or >= 500)
            && !next.AbsolutePath.EndsWith("/error", StringComparison.OrdinalIgnoreCase))
        {
            return reply.Status < 400;
        }

        throw new ProviderException(
            FormattableString.Invariant($"{reply.Url.GetLeftPart(UriPartial.Path)} refuses with HTTP {reply.Status}.")
            + ReasonOf(error ?? ProviderError.Read(Claims.Parse(reply.Body))));
    }

    /// <summary>
    /// Posts a form as the console's client. Which way of sending the secret works depends on the provider and on the
    /// client's registration, so they are tried in turn, beginning with the one that worked last.
    /// </summary>
    /// <returns>Either the answer, or the error with which the provider has refused the request.</returns>
    public async Task<(Claims? Answer, ProviderError? Error)> PostAsync(
        string? address, Dictionary<string, string> form)
    {
        var (url, last) = (Check(address), _style);
        List<ProviderError?> errors = [];
        foreach (var style in Enum.GetValues<SecretStyle>().OrderBy(style => style != last)
            .Take(provider.ClientSecret is null ? 1 : int.MaxValue))
        {
            using var request = RequestOf(url, new(form) { ["client_id"] = provider.ClientId }, style);
            var reply = await SendAsync(request, isRepeatable: !form.ContainsKey("code")).ConfigureAwait(false);
            var answer = Claims.Parse(reply.Body);
            var error = ProviderError.Read(
                answer, provider.ClientSecret, Uri.EscapeDataString(provider.ClientSecret ?? ""),
                request.Headers.Authorization?.Parameter, form.GetValueOrDefault("token"),
                form.GetValueOrDefault("code"));
            if (reply.Status == 401 || error is { IsOfClient: true })
            {
                errors.Add(error);
                continue;
            }

            _style = style;
            return (reply.Status, error) switch
            {
                (200, null) when answer is not null => (answer, null),
                (200 or 400, { IsTemporary: false }) or (403, { IsOfCode: true }) => (null, error),
                _ => throw Unexpected(reply, error),
            };
        }

        throw new ProviderException($"{url} refuses the client id, its secret or its redirect URI."
            + string.Concat(errors.Distinct().Select(ReasonOf)));
    }

    private static HttpClient Open(GuardedHttp guard, LoginProvider provider)
    {
        var client = guard.Open(isOfTenant: provider.Tenant is not null);
        client.MaxResponseContentBufferSize = AnswerBytesMax;
        client.DefaultRequestHeaders.UserAgent.Add(new("MailCluster", null));
        client.DefaultRequestHeaders.Accept.Add(new("application/json"));
        return client;
    }

    private static string ReasonOf(ProviderError? error) => error is null ? "" : $" Its reason is {error}.";

    /// <summary>Only an OAuth error is quoted, so that a tenant cannot read the pages of other servers.</summary>
    private static ProviderException Unexpected(Reply reply, ProviderError? error) => new(reply switch
    {
        { Status: 200 } when error is null => $"{reply.Url} does not answer with a JSON object.",
        { Status: >= 300 and < 400 } => $"{reply.Url} answers with a redirect, which is not followed.",
        { Status: 403, IsPage: true } => $"{reply.Url} answers with HTTP 403 and a web page, as a firewall does.",
        _ => FormattableString.Invariant($"{reply.Url} answers with HTTP {reply.Status}.{ReasonOf(error)}"),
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

    private async Task<Reply> SendAsync(HttpRequestMessage request, bool isRepeatable = true)
    {
        try
        {
            if (Interlocked.Increment(ref _requests) > RequestsMax)
            {
                throw new ProviderException("Too many requests are waiting for the provider.");
            }

            // A code must not be used twice (RFC 6749 §4.1.2), so it gets a new connection instead of retries.
            using var unpooled = isRepeatable ? null : Open(guard, provider);
            using var response = await (unpooled?.SendAsync(request) ?? SendWithRetriesAsync(request))
                .ConfigureAwait(false);
            var body = await response.Content.ReadAsByteArrayAsync().ConfigureAwait(false);
            return new(
                request.RequestUri!, (int)response.StatusCode, body, response.Headers.Location,
                body.Length > 0 && response.Content.Headers.ContentType?.MediaType == "text/html");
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

    /// <summary>
    /// A server may close a pooled connection just as it is used again. HttpClient then repeats only a request without
    /// a body. All tries share one timeout.
    /// </summary>
    private async Task<HttpResponseMessage> SendWithRetriesAsync(HttpRequestMessage request)
    {
        using var deadline = guard.StartTimeout();
        for (var tries = 1; tries < TriesMax && request.Content is not null; tries++)
        {
            // The copy is not disposed, because the original owns the content.
            var copy = new HttpRequestMessage(request.Method, request.RequestUri) { Content = request.Content };
            copy.Headers.Authorization = request.Headers.Authorization;
            try
            {
                return await _http.Value.SendAsync(copy, deadline.Token).ConfigureAwait(false);
            }
            catch (HttpRequestException failure) when (failure is
            { HttpRequestError: HttpRequestError.ResponseEnded or HttpRequestError.Unknown })
            {
                // The next try takes another connection.
            }
        }

        return await _http.Value.SendAsync(request, deadline.Token).ConfigureAwait(false);
    }

    private sealed record Reply(Uri Url, int Status, byte[] Body, Uri? Location, bool IsPage);
}
