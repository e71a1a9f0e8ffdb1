using System.Net;
using System.Text.Json;

namespace MailCluster.Remote.Rspamd;

/// <summary>rspamd cannot be reached or has refused the request. The message says what to check.</summary>
internal sealed class RspamdException(string message, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>rspamd has answered with an error, has hung up or has taken too long.</summary>
    public bool MayBeDueToMessage { get; init; }
}

/// <summary>A client of rspamd's controller (rspamd.com/doc/developers/protocol.html).</summary>
/// <param name="passwordFile">It is read for each request, so the password can change without a restart.</param>
internal sealed class RspamdClient(Uri url, string? passwordFile) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler
    {
        AllowAutoRedirect = false, UseProxy = false, PooledConnectionLifetime = TimeSpan.FromMinutes(1),
    })
    {
        BaseAddress = new Uri(url.AbsoluteUri.TrimEnd('/') + "/"),
        Timeout = TimeSpan.FromSeconds(30),
        MaxResponseContentBufferSize = 8 * 1024 * 1024,
    };

    /// <summary>Any 2xx status is final: rspamd has learned the message, knows it already, or skips it.</summary>
    /// <exception cref="RspamdException">The lesson must be sent again.</exception>
    public async Task LearnAsync(ReadOnlyMemory<byte> message, bool isJunk, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, isJunk ? "learnspam" : "learnham");
        request.Content = new ReadOnlyMemoryContent(message);
        await SendAsync(request, cancellationToken).ConfigureAwait(false);
    }

    /// <returns>False if rspamd has no storage for what it learns.</returns>
    /// <exception cref="RspamdException">rspamd or its Redis does not answer as expected.</exception>
    public async Task<bool> CanLearnAsync(CancellationToken cancellationToken)
    {
        // The statistics come from memory. The history is read from Redis, so it fails while that is down.
        using var history = new HttpRequestMessage(HttpMethod.Get, "history?from=0&to=0");
        using var request = new HttpRequestMessage(HttpMethod.Get, "stat");
        var answer = await SendAsync(request, cancellationToken).ConfigureAwait(false);
        await SendAsync(history, cancellationToken).ConfigureAwait(false);
        try
        {
            using var json = JsonDocument.Parse(answer);
            return json.RootElement.TryGetProperty("statfiles", out var files) && files.GetArrayLength() > 0;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new RspamdException($"{url} does not answer like rspamd's controller, which uses port 11334.", e);
        }
    }

    public void Dispose() => _http.Dispose();

    private async Task<byte[]> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        try
        {
            if (passwordFile is not null)
            {
                request.Headers.Add(
                    "Password",
                    (await File.ReadAllTextAsync(passwordFile, cancellationToken).ConfigureAwait(false)).Trim());
            }

            using var response = await _http.SendAsync(request, cancellationToken).ConfigureAwait(false);
            return response.IsSuccessStatusCode
                ? await response.Content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false)
                : throw (response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden
                    ? new RspamdException("rspamd refuses the password. Check Junk.Rspamd.PasswordFile.")
                    : new RspamdException(FormattableString.Invariant(
                        $"rspamd answers {(int)response.StatusCode} {response.ReasonPhrase}. Check its log and Redis."))
                    {
                        MayBeDueToMessage = true,
                    });
        }
        catch (FormatException)
        {
            throw new RspamdException("Junk.Rspamd.PasswordFile must have the password on one line.");
        }
        catch (Exception e) when (e is HttpRequestException or IOException or UnauthorizedAccessException
            || (e is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            throw new RspamdException($"rspamd cannot be asked at {url}: {e.Message}", e)
            {
                MayBeDueToMessage = e is OperationCanceledException
                    or HttpRequestException { HttpRequestError: HttpRequestError.ResponseEnded },
            };
        }
    }
}
