using System.Globalization;
using System.Net;
using System.Text;

namespace MailCluster.Testing;

/// <summary>
/// An HTTP proxy on loopback in front of an S3 server. It spoils some of the answers to reads, as servers have done
/// during their own outages. The objects in the server stay intact.
/// </summary>
public sealed class SpoilingS3Proxy : IDisposable
{
    private const string NoSuchKey = "<Error><Code>NoSuchKey</Code><Message>Key not found</Message></Error>";

    private readonly HttpListener _listener = new();
    private readonly HttpClient _client = new(new SocketsHttpHandler { UseProxy = false });
    private readonly Lock _gate = new();
    private readonly string _server;
    private readonly Random _random;
    private readonly Task _accepting;
    private byte[] _lastAnswer = [0];
    private int _spoiled;

    /// <param name="server">The URL of the S3 server.</param>
    public SpoilingS3Proxy(string server, int seed)
    {
        _server = server;
        _random = new(seed);
        Endpoint = FormattableString.Invariant($"http://127.0.0.1:{FreePort.Reserve()}");
        _listener.Prefixes.Add(Endpoint + "/");
        _listener.Start();
        _accepting = AcceptAsync();
    }

    public string Endpoint { get; }

    /// <summary>The share of reads that get a wrong answer.</summary>
    public int Percent { get; set; }

    public int Spoiled => Volatile.Read(ref _spoiled);

    public void Dispose()
    {
        _listener.Close();
        _accepting.Wait();
        _client.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                _ = ForwardAsync(await _listener.GetContextAsync());
            }
        }
        catch (Exception failure) when (failure is HttpListenerException or ObjectDisposedException)
        {
            // The proxy has been closed.
        }
    }

    private async Task ForwardAsync(HttpListenerContext context)
    {
        try
        {
            using var request = await CopyAsync(context.Request);
            using var response = await _client.SendAsync(request);
            var content = await response.Content.ReadAsByteArrayAsync();
            var answer = new Answer(response.StatusCode, content, response.Content.Headers.ContentRange?.ToString());
            var isRead = request.Method == HttpMethod.Get && answer.Range is not null && answer.Content.Length > 0;
            answer = isRead ? MaybeSpoil(answer) : answer;

            context.Response.StatusCode = (int)answer.Status;
            context.Response.Headers["ETag"] = response.Headers.ETag?.ToString();
            context.Response.Headers["Content-Range"] = answer.Range;
            var isHead = request.Method == HttpMethod.Head;
            context.Response.ContentLength64 =
                isHead ? response.Content.Headers.ContentLength ?? 0 : answer.Content.Length;
            await context.Response.OutputStream.WriteAsync(answer.Content);
            context.Response.Close();
        }
        catch (Exception failure) when (
            failure is HttpRequestException or HttpListenerException or IOException or ObjectDisposedException)
        {
            context.Response.Abort();
        }
    }

    /// <summary>The signature covers the field Host, so all fields are passed on as they are.</summary>
    private async Task<HttpRequestMessage> CopyAsync(HttpListenerRequest received)
    {
        var request = new HttpRequestMessage(new(received.HttpMethod), _server + received.RawUrl);
        if (received.HasEntityBody)
        {
            var content = new MemoryStream();
            await received.InputStream.CopyToAsync(content);
            request.Content = new ByteArrayContent(content.ToArray());
        }

        foreach (var name in received.Headers.AllKeys.OfType<string>().Except(["Expect", "Transfer-Encoding"]))
        {
            var value = received.Headers[name];
            if (!request.Headers.TryAddWithoutValidation(name, value))
            {
                request.Content?.Headers.TryAddWithoutValidation(name, value);
            }
        }

        return request;
    }

    private Answer MaybeSpoil(Answer right)
    {
        lock (_gate)
        {
            var foreign = _lastAnswer;
            _lastAnswer = right.Content;
            if (_random.Next(100) >= Percent)
            {
                return right;
            }

            _spoiled++;
            return _random.Next(5) switch
            {
                0 => new(HttpStatusCode.NotFound, Encoding.ASCII.GetBytes(NoSuchKey), null),
                1 => right with { Content = right.Content[.._random.Next(right.Content.Length)] },
                2 => Truncate(right),
                3 => right with { Content = Array.ConvertAll(right.Content, static octet => (byte)~octet) },
                _ => right with { Content = foreign },
            };
        }
    }

    /// <summary>Answers as if the object ended in the middle of the range.</summary>
    private static Answer Truncate(Answer right)
    {
        var start = long.Parse(right.Range!.Split(' ', '-')[1], CultureInfo.InvariantCulture);
        var kept = right.Content[..((right.Content.Length + 1) / 2)];
        var end = start + kept.Length;
        return right with { Content = kept, Range = FormattableString.Invariant($"bytes {start}-{end - 1}/{end}") };
    }

    /// <param name="Range">The field Content-Range, or null.</param>
    private sealed record Answer(HttpStatusCode Status, byte[] Content, string? Range);
}
