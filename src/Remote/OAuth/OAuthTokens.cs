using System.Globalization;
using System.Net;
using System.Text.Json;

namespace MailCluster.Remote.OAuth;

/// <summary>Supplies the access tokens of one user.</summary>
internal interface IAccessTokens
{
    /// <param name="refused">
    /// A token that the mail server has refused. It is replaced, even if it has not expired.
    /// </param>
    /// <exception cref="OAuthException">No token could be obtained.</exception>
    Task<string> GetAsync(string? refused, CancellationToken cancellationToken);
}

/// <summary>
/// Requests one user's access tokens from an OAuth provider, and caches each until it nearly expires.
/// </summary>
/// <param name="prompt">Shows the instructions for a sign-in with a browser.</param>
internal sealed class OAuthTokens(OAuthClient client, string user, TimeProvider time, Action<string>? prompt = null)
    : IAccessTokens
{
    private const int ResponseBytesMax = 256 * 1024;
    private const int ErrorLengthMax = 300;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private Task<string>? _request;
    private (string? Token, DateTimeOffset Renewal) _cached;
    private string? _refreshToken = client.RefreshToken;

    /// <summary>True for text that SASL can carry as a bearer token.</summary>
    public static bool IsToken(string text) => text.Length > 0 && !text.AsSpan().ContainsAnyExceptInRange('!', '~');

    /// <summary>True if the other instance is for the same user, and its file had the same content.</summary>
    public bool IsSameAs(OAuthTokens other) => other.IsFor(client, user);

    public async Task<string> GetAsync(string? refused, CancellationToken cancellationToken)
    {
        Task<string> request;
        lock (_gate)
        {
            if (_cached.Token is { } token && token != refused && time.GetUtcNow() < _cached.Renewal)
            {
                return token;
            }

            // Concurrent callers share one request, so none of them may cancel it.
            _cached = default;
            request = _request ??= Task.Run(RenewAsync, CancellationToken.None);
        }

        return await request.WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    private static string? Text(JsonElement answer, string key) =>
        answer.ValueKind == JsonValueKind.Object && answer.TryGetProperty(key, out var value)
        && value.ValueKind is JsonValueKind.String or JsonValueKind.Number ? value.ToString() : null;

    /// <summary>Some providers send numbers as strings.</summary>
    private static TimeSpan Seconds(JsonElement answer, string key, int preset) => TimeSpan.FromSeconds(
        int.TryParse(Text(answer, key), NumberStyles.None, CultureInfo.InvariantCulture, out var seconds)
            ? Math.Min(seconds, 86_400) : preset);

    private static string OneLine(string text) =>
        string.Concat(text.Take(ErrorLengthMax).Select(static letter => letter is < ' ' or > '~' ? ' ' : letter))
            .Trim();

    private static JsonElement Parse(string body)
    {
        try
        {
            return JsonElement.Parse(body);
        }
        catch (JsonException)
        {
            return default;
        }
    }

    private bool IsFor(OAuthClient otherClient, string otherUser) =>
        user == otherUser && client.HasSameFile(otherClient);

    private async Task<string> RenewAsync()
    {
        (string? Token, DateTimeOffset Renewal) issued = default;
        try
        {
            issued = await RequestAsync().ConfigureAwait(false);
            return issued.Token!;
        }
        finally
        {
            lock (_gate)
            {
                (_cached, _request) = (issued, null);
            }
        }
    }

    private async Task<(string, DateTimeOffset)> RequestAsync()
    {
        var answer = await (client.HasKey
            ? PostAsync(
                client.TokenUri, ("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer"),
                ("assertion", client.SignAssertion(user, time.GetUtcNow())))
            : _refreshToken is not null
                ? GrantAsync("refresh_token", ("refresh_token", _refreshToken), ("scope", client.Scope))
            : client.NeedsSignIn ? SignInAsync()
            : GrantAsync("client_credentials", ("scope", client.Scope))).ConfigureAwait(false);
        _refreshToken = Text(answer, "refresh_token") ?? _refreshToken;

        // The last tenth of the lifetime is left for the session that uses the token.
        return Text(answer, "access_token") is { } token && IsToken(token)
            ? (token, time.GetUtcNow() + (Seconds(answer, "expires_in", 600) * 0.9))
            : throw new OAuthException($"{client.TokenUri.Host} sent no access token.");
    }

    /// <summary>The device flow (RFC 8628 §3).</summary>
    private async Task<JsonElement> SignInAsync()
    {
        var offer = await PostAsync(client.DeviceUri!, ("client_id", client.Id), ("scope", client.Scope))
            .ConfigureAwait(false);
        if (Text(offer, "verification_uri") is not { } page || Text(offer, "user_code") is not { } code)
        {
            throw new OAuthException($"{client.DeviceUri!.Host} sent no code for the sign-in.");
        }

        prompt?.Invoke($"Open {OneLine(page)}, enter the code {OneLine(code)}, and sign in as {user}.");
        var interval = Seconds(offer, "interval", 5) + TimeSpan.FromMilliseconds(100);
        for (var end = time.GetUtcNow() + Seconds(offer, "expires_in", 900); time.GetUtcNow() < end;)
        {
            await Task.Delay(interval, time).ConfigureAwait(false);
            try
            {
                return await GrantAsync(
                    "urn:ietf:params:oauth:grant-type:device_code", ("device_code", Text(offer, "device_code")))
                    .ConfigureAwait(false);
            }
            catch (OAuthException fault)
                when (fault.IsTemporary || fault.Error is "authorization_pending" or "slow_down")
            {
                interval += TimeSpan.FromSeconds(fault.Error == "authorization_pending" ? 0 : 5);
            }
        }

        throw new OAuthException($"Nobody signed in as {user} before the code expired.");
    }

    private Task<JsonElement> GrantAsync(string type, params (string, string?)[] fields) => PostAsync(
        client.TokenUri, [("grant_type", type), ("client_id", client.Id), ("client_secret", client.Secret), .. fields]);

    private static async Task<JsonElement> PostAsync(Uri uri, params (string Name, string? Value)[] fields)
    {
        // A redirect could take the secret to another host.
        using var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = !uri.IsLoopback };
        using var http = new HttpClient(handler)
        {
            Timeout = RequestTimeout, MaxResponseContentBufferSize = ResponseBytesMax,
        };
        using var form = new FormUrlEncodedContent(fields.Where(static one => one.Value is not null)
            .Select(static one => KeyValuePair.Create(one.Name, one.Value!)));
        try
        {
            using var response = await http.PostAsync(uri, form).ConfigureAwait(false);
            var body = await response.Content.ReadAsByteArrayAsync().ConfigureAwait(false);
            var answer = Parse(System.Text.Encoding.UTF8.GetString(body));
            var error = Text(answer, "error");
            return response.IsSuccessStatusCode && error is null ? answer : throw new OAuthException(OneLine(
                $"{uri.Host} refused the token request with status {(int)response.StatusCode}: "
                + $"{error ?? response.ReasonPhrase}. {Text(answer, "error_description")}"))
            {
                Error = error,
                IsTemporary =
                    response.StatusCode is HttpStatusCode.TooManyRequests or >= HttpStatusCode.InternalServerError,
            };
        }
        catch (Exception fault) when (fault is HttpRequestException or OperationCanceledException)
        {
            throw new OAuthException(OneLine($"{uri.Host} did not answer the token request: {fault.Message}"))
            {
                IsTemporary = true,
            };
        }
    }
}
