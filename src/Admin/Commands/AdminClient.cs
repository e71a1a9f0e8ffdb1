using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;

namespace MailCluster.Admin.Commands;

/// <summary>The command line's client for the admin API. Every refusal becomes a message and an exit code.</summary>
internal sealed class AdminClient : IDisposable
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    /// <summary>An upload that is slower than this many bytes per second times out.</summary>
    private const long UploadOctetsPerSecondMin = 128 * 1024;

    private readonly HttpClient _http;

    public AdminClient(Uri address, string? token)
    {
        _http = new HttpClient(new SocketsHttpHandler { UseProxy = false, ConnectTimeout = TimeSpan.FromSeconds(5) })
        {
            BaseAddress = address,
            Timeout = Timeout.InfiniteTimeSpan,
        };
        if (token is not null)
        {
            _http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        }
    }

    /// <summary>Where the warnings of successful requests are printed.</summary>
    public TextWriter Warnings { get; init; } = TextWriter.Null;

    public void Dispose() => _http.Dispose();

    public static string Escape(string segment) => Uri.EscapeDataString(segment);

    public Task<T> GetAsync<T>(string path, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        CallAsync(HttpMethod.Get, path, type, cancellationToken);

    public Task<T> GetAsync<T>(UrlQuery query, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        GetAsync(query.ToString(), type, cancellationToken);

    /// <summary>Returns null if the node answers 404.</summary>
    public async Task<T?> FindAsync<T>(string path, JsonTypeInfo<T> type, CancellationToken cancellationToken)
        where T : class
    {
        try
        {
            return await GetAsync(path, type, cancellationToken);
        }
        catch (CommandException failure) when (failure.IsNotFound)
        {
            return null;
        }
    }

    /// <summary>Reads all pages of a list.</summary>
    public async Task<List<T>> ListAsync<T>(
        string path, JsonTypeInfo<Page<T>> type, CancellationToken cancellationToken)
    {
        var items = new List<T>();
        var separator = path.Contains('?') ? '&' : '?';
        string? after = null;
        do
        {
            var query = after is null ? "" : $"&after={Escape(after)}";
            var page = await GetAsync($"{path}{separator}limit={PageRequest.RowsMax}{query}", type, cancellationToken);
            items.AddRange(page.Items);
            after = page.Next;
        }
        while (after is not null);
        return items;
    }

    public Task<T> PostAsync<T>(string path, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        CallAsync(HttpMethod.Post, path, type, cancellationToken);

    /// <summary>Posts a request that has no response body.</summary>
    public Task PostAsync(string path, CancellationToken cancellationToken) =>
        CallAsync(HttpMethod.Post, path, cancellationToken);

    /// <summary>Puts a request that has neither a body nor a response body.</summary>
    public Task PutAsync(string path, CancellationToken cancellationToken) =>
        CallAsync(HttpMethod.Put, path, cancellationToken);

    public async Task SendAsync<T>(
        HttpMethod method, string path, T body, JsonTypeInfo<T> type, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(method, Url(path)) { Content = JsonContent.Create(body, type) };
        using var answer = await SendAsync(request, RequestTimeout, cancellationToken);
    }

    public Task<TAnswer> PostAsync<TBody, TAnswer>(
        string path, TBody body, JsonTypeInfo<TBody> type, JsonTypeInfo<TAnswer> answerType,
        CancellationToken cancellationToken) =>
        PostAsync(path, JsonContent.Create(body, type), 0, answerType, cancellationToken);

    public async Task<TAnswer> PutAsync<TBody, TAnswer>(
        string path, TBody body, JsonTypeInfo<TBody> type, JsonTypeInfo<TAnswer> answerType,
        CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, Url(path));
        request.Content = JsonContent.Create(body, type);
        using var answer = await SendAsync(request, RequestTimeout, cancellationToken);
        return await ReadAsync(answer, answerType, cancellationToken);
    }

    /// <summary>Sends a PUT without a body.</summary>
    public Task<T> PutAsync<T>(string path, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        CallAsync(HttpMethod.Put, path, type, cancellationToken);

    /// <summary>Posts a large body, with a timeout that grows with its size.</summary>
    /// <param name="octets">The approximate size of the content.</param>
    public Task<T> PostAsync<T>(
        string path, HttpContent content, long octets, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        PostAsync(
            path, content, RequestTimeout + TimeSpan.FromSeconds(octets / UploadOctetsPerSecondMin), type,
            cancellationToken);

    /// <summary>Posts a request that may take longer than the usual timeout.</summary>
    public async Task<T> PostAsync<T>(
        string path, HttpContent content, TimeSpan timeout, JsonTypeInfo<T> type, CancellationToken cancellationToken)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, Url(path)) { Content = content };
        using var answer = await SendAsync(request, timeout, cancellationToken);
        return await ReadAsync(answer, type, cancellationToken);
    }

    public Task DeleteAsync(string path, CancellationToken cancellationToken) =>
        CallAsync(HttpMethod.Delete, path, cancellationToken);

    public Task<T> DeleteAsync<T>(string path, JsonTypeInfo<T> type, CancellationToken cancellationToken) =>
        CallAsync(HttpMethod.Delete, path, type, cancellationToken);

    /// <summary>Returns when the header has arrived. The caller reads the content as a stream.</summary>
    public Task<HttpResponseMessage> DownloadAsync(UrlQuery query, CancellationToken cancellationToken) => SendAsync(
        new HttpRequestMessage(HttpMethod.Get, Url(query.ToString())), RequestTimeout, cancellationToken,
        isStreamed: true);

    public Task<HttpResponseMessage> DownloadAsync<T>(
        string path, T body, JsonTypeInfo<T> type, CancellationToken cancellationToken) => SendAsync(
        new HttpRequestMessage(HttpMethod.Post, Url(path)) { Content = JsonContent.Create(body, type) }, RequestTimeout,
        cancellationToken, isStreamed: true);

    private static async Task<T> ReadAsync<T>(
        HttpResponseMessage answer, JsonTypeInfo<T> type, CancellationToken cancellationToken)
    {
        try
        {
            return await answer.Content.ReadFromJsonAsync(type, cancellationToken)
                ?? throw new CommandException(
                    ExitCode.NoNode, $"{answer.RequestMessage?.RequestUri} gave an empty answer.");
        }
        catch (JsonException)
        {
            throw new CommandException(
                ExitCode.NoNode, $"The server at {answer.RequestMessage?.RequestUri} is not a MailCluster node.");
        }
    }

    private static string Url(string path) => $"{AdminEndpoints.Prefix}/{path}";

    private async Task CallAsync(HttpMethod method, string path, CancellationToken cancellationToken)
    {
        using var answer =
            await SendAsync(new HttpRequestMessage(method, Url(path)), RequestTimeout, cancellationToken);
    }

    private async Task<T> CallAsync<T>(
        HttpMethod method, string path, JsonTypeInfo<T> type, CancellationToken cancellationToken)
    {
        using var answer =
            await SendAsync(new HttpRequestMessage(method, Url(path)), RequestTimeout, cancellationToken);
        return await ReadAsync(answer, type, cancellationToken);
    }

    private async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request, TimeSpan timeout, CancellationToken cancellationToken, bool isStreamed = false)
    {
        HttpResponseMessage answer;
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout);
        try
        {
            answer = await _http.SendAsync(
                request, isStreamed ? HttpCompletionOption.ResponseHeadersRead : default, deadline.Token);
        }
        catch (HttpRequestException exception)
        {
            throw new CommandException(ExitCode.NoNode,
                $"No node answers at {_http.BaseAddress}: {exception.Message}{Environment.NewLine}"
                    + "Start one with \"mailcluster serve\" (or ./run.sh), or give its address with --url.")
            {
                MayPass = true,
            };
        }
        catch (TaskCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new CommandException(
                ExitCode.NoNode, $"The node at {_http.BaseAddress} did not answer within {timeout.TotalSeconds} s.")
            {
                MayPass = true,
            };
        }

        if (answer.IsSuccessStatusCode)
        {
            foreach (var warning in WarningHeader.Read(answer))
            {
                await Warnings.WriteLineAsync($"Warning: {warning}");
            }

            return answer;
        }

        using (answer)
        {
            var text = await ReasonAsync(answer, cancellationToken);
            throw answer.StatusCode == HttpStatusCode.Unauthorized
                ? new CommandException(ExitCode.NotAllowed,
                    _http.DefaultRequestHeaders.Authorization is null
                        ? $"The node at {_http.BaseAddress} requires its admin token. Pass --token-file with the file admin.token from its data directory."
                        : $"The node at {_http.BaseAddress} rejected this admin token.")
                : new CommandException(ExitCode.Refused, text)
                {
                    MayPass = answer.StatusCode
                        is HttpStatusCode.ServiceUnavailable or HttpStatusCode.TooManyRequests,
                    IsNotFound = answer.StatusCode == HttpStatusCode.NotFound,
                };
        }
    }

    private static async Task<string> ReasonAsync(HttpResponseMessage answer, CancellationToken cancellationToken)
    {
        try
        {
            var problem = await answer.Content.ReadFromJsonAsync(ProblemJson.Default.ProblemDetails, cancellationToken);
            if (problem?.Title is { } title)
            {
                return problem.Detail is { } detail ? $"{title}: {detail}" : title;
            }
        }
        catch (JsonException)
        {
            // The body is not a problem document, so only the status is reported.
        }

        return $"The node answered {(int)answer.StatusCode} {answer.ReasonPhrase}.";
    }
}
