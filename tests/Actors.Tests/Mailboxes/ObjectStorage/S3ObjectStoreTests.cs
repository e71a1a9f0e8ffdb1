using System.Net;
using System.Net.Sockets;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Objects;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ObjectStorage;

/// <summary>Tests that each kind of failure of an S3 server ends in a clear error.</summary>
[Trait("Group", "objects")]
public sealed class S3ObjectStoreTests(S3Fixture s3) : IClassFixture<S3Fixture>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_wrong_secret_region_or_bucket_is_named()
    {
        var options = s3.NewBucket();
        var wrong = s3.Server.CredentialsFile + ".wrong";
        await File.WriteAllTextAsync(wrong, $"AWS_ACCESS_KEY_ID={s3.Server.AccessKey}\nAWS_SECRET_ACCESS_KEY=x", Token);

        await AssertRefusedAsync(options with { CredentialsFile = wrong }, "Check the credentials");
        await AssertRefusedAsync(options with { Region = "elsewhere" }, "AuthorizationHeaderMalformed");
        await AssertRefusedAsync(options with { Bucket = "absent" }, "NoSuchBucket");
    }

    [Fact]
    public async Task A_private_CA_is_trusted_only_where_it_is_set()
    {
        var options = s3.NewBucket(isSecure: true);
        using var objects = ObjectStores.Open(options);
        await objects.PutAsync(ObjectStores.MarkerName, new MemoryStream([1]), Token);

        Assert.Null(await objects.AdviseAsync(Token));
        await AssertRefusedAsync(options with { CaFile = null }, "set Store.Objects.CaFile");
        Assert.Contains(
            "must contain certificates",
            Assert.Throws<ObjectStoreException>(
                () => ObjectStores.Open(options with { CaFile = options.CredentialsFile })).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_full_or_read_only_bucket_refuses_writes_and_is_still_read()
    {
        var options = s3.NewBucket();
        using var objects = ObjectStores.Open(options);
        await objects.PutAsync("a", new MemoryStream([1, 2, 3]), Token);

        s3.Server.Run("bucket", "set-quotas", options.Bucket, "--max-size", "1KiB");
        await AssertRefusedAsync(options, "quota is reached");
        s3.Server.Run("bucket", "deny", "--write", options.Bucket, "--key", s3.Server.AccessKey);
        await AssertRefusedAsync(options, "403 AccessDenied");

        var content = new MemoryStream();
        Assert.Equal(3, await objects.GetAsync("a", 1, 9, content, Token));
        Assert.Equal([2, 3], content.ToArray());
    }

    [Fact]
    public async Task A_silent_server_is_given_up_after_the_timeout()
    {
        var options = s3.NewBucket() with { Timeout = TimeSpan.FromSeconds(1) };
        s3.Server.Pause();
        try
        {
            await AssertRefusedAsync(options, "did not answer within 1 s");
        }
        finally
        {
            s3.Server.Resume();
        }
    }

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public async Task SlowDown_is_retried_twice(int refusals)
    {
        const string SlowDown = "<Error><Code>SlowDown</Code><Message>Reduce your request rate.</Message></Error>";
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var objects = ObjectStores.Open(s3.NewBucket() with { Endpoint = $"http://{listener.LocalEndpoint}" });

        var deleting = objects.DeleteAsync("a", Token);
        for (var request = 0; request < 3; request++)
        {
            using var client = await listener.AcceptTcpClientAsync(Token);
            using var reader = new StreamReader(client.GetStream());
            while (await reader.ReadLineAsync(Token) is { Length: > 0 })
            {
            }

            await client.GetStream().WriteAsync(
                Encoding.ASCII.GetBytes(request < refusals
                    ? $"HTTP/1.1 503 Slow Down\r\nConnection: close\r\n\r\n{SlowDown}"
                    : "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n"),
                Token);
        }

        Assert.Equal(
            refusals < 3 ? null : "The server answered 503 SlowDown: Reduce your request rate.",
            (await Record.ExceptionAsync(() => deleting))?.Message);
    }

    private static async Task AssertRefusedAsync(ObjectStoreOptions options, string expected)
    {
        using var objects = ObjectStores.Open(options);
        var failure = await Assert.ThrowsAsync<ObjectStoreException>(
            () => objects.PutAsync("b", new MemoryStream(new byte[5000]), Token));
        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
    }
}
