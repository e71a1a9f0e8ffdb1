using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ObjectStorage;

/// <summary>Tests the answers in which Google Cloud Storage, Cloudflare R2 and Backblaze B2 differ from S3.</summary>
public sealed class S3DialectTests : IDisposable
{
    private const string Versioned = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
    private const string Noncurrent =
        "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>";

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly string _credentials = Path.GetTempFileName();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _listener.Dispose();
        File.Delete(_credentials);
    }

    [Theory]
    [InlineData("NoSuchKey", true)]
    [InlineData("NoSuchBucket", false)]
    public async Task A_missing_key_counts_as_deleted(string code, bool isDeleted)
    {
        using var objects = Open(_ => (404, Error(code)));

        Assert.Equal(isDeleted, await Record.ExceptionAsync(() => objects.DeleteAsync("a", Token)) is null);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task The_owner_file_is_written_at_most_once_a_second_and_also_after_429()
    {
        var times = new ConcurrentQueue<long>();
        using var objects = Open(_ =>
        {
            times.Enqueue(Stopwatch.GetTimestamp());
            return times.Count == 1 ? (429, Error("SlowDown")) : (200, "");
        });

        await objects.PutAsync(ObjectStores.MarkerName, new MemoryStream([1]), Token);
        await objects.PutAsync(ObjectStores.MarkerName, new MemoryStream([2]), Token);

        Assert.Equal(
            [true, true], times.Zip(times.Skip(1), static (a, b) => Stopwatch.GetElapsedTime(a, b).TotalSeconds >= 1));
    }

    [Theory]
    [InlineData(Versioned, null, "Add a lifecycle rule")]
    [InlineData(Versioned, "<Filter><Prefix>logs/</Prefix></Filter>" + Noncurrent, "Add a lifecycle rule")]
    [InlineData(Versioned, "<Filter><Prefix></Prefix></Filter>" + Noncurrent, null)]
    [InlineData(Versioned, "<Filter/>" + Noncurrent, null)]
    [InlineData("<VersioningConfiguration/>", null, null)]
    [InlineData("<VersioningConfiguration/>", "<Expiration><Days>30</Days></Expiration>", "destroys mail")]
    [InlineData(null, null, "Its rules cannot be read")]
    public async Task Versioning_without_a_lifecycle_rule_is_reported(
        string? versioning, string? rule, string? expected)
    {
        using var objects = Open(request =>
            request.StartsWith("HEAD", StringComparison.Ordinal) ? (200, "")
            : versioning is null ? (403, Error("AccessDenied"))
            : request.Contains("?versioning", StringComparison.Ordinal) ? (200, versioning)
            : rule is null ? (404, Error("NoSuchLifecycleConfiguration"))
            : (200, $"<LifecycleConfiguration><Rule><Status>Enabled</Status>{rule}</Rule></LifecycleConfiguration>"));

        Assert.Contains(expected ?? "nothing", await objects.AdviseAsync(Token) ?? "nothing", StringComparison.Ordinal);
    }

    private static string Error(string code) => $"<Error><Code>{code}</Code><Message>Refused</Message></Error>";

    /// <param name="answer">Maps the request line to the status and the body.</param>
    private IObjectStore Open(Func<string, (int Status, string Body)> answer)
    {
        File.WriteAllText(_credentials, "aws_access_key_id = test\naws_secret_access_key = test\n");
        _listener.Start();
        _ = ServeAsync(answer);
        return ObjectStores.Open(new(ObjectStoreKind.S3)
        {
            Endpoint = $"http://{_listener.LocalEndpoint}", Bucket = "mail", CredentialsFile = _credentials,
            Timeout = TimeSpan.FromMinutes(1),
        });
    }

    /// <summary>It ends with an exception when the listener is disposed.</summary>
    private async Task ServeAsync(Func<string, (int Status, string Body)> answer)
    {
        while (true)
        {
            using var client = await _listener.AcceptTcpClientAsync(Token);
            using var reader = new StreamReader(client.GetStream(), Encoding.Latin1);
            var (request, length) = (await reader.ReadLineAsync(Token), 0);
            while (await reader.ReadLineAsync(Token) is { Length: > 0 } field)
            {
                length = field.Split(": ") is ["Content-Length", var value]
                    ? int.Parse(value, CultureInfo.InvariantCulture) : length;
            }

            _ = length == 0 ? 0 : await reader.ReadBlockAsync(new char[length], Token);
            var (status, body) = answer(request!);
            await client.GetStream().WriteAsync(
                Encoding.ASCII.GetBytes(
                    $"HTTP/1.1 {status} -\r\nConnection: close\r\nx-amz-version-id: 7\r\n"
                    + $"Content-Length: {body.Length}\r\n\r\n{body}"),
                Token);
        }
    }
}
