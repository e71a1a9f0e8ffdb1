using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ObjectStorage;

/// <summary>Only the real program completes socket reads inline, so this test cannot run in process.</summary>
[Trait("Group", "objects")]
public sealed class SlowListingTests
{
    [Fact]
    public void A_listing_whose_body_arrives_after_its_header_is_read()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        _ = AcceptAsync(listener);
        using Workplace place = new();
        NodeSettings settings = new(place);
        JsonNode store = settings.Root["Store"] ??= new JsonObject();
        store["MasterKeyFile"] = place.Write("master.key", RandomNumberGenerator.GetHexString(64));
        store["Objects"] = new JsonObject
        {
            ["Endpoint"] = $"http://{listener.LocalEndpoint}", ["Bucket"] = "mail", ["Timeout"] = "00:00:10",
            ["ReadOnly"] = true,
            ["CredentialsFile"] = place.Write("s3", "aws_access_key_id = test\naws_secret_access_key = test\n"),
        };
        using Node node = Node.Start(settings);

        ToolResult audit = AdminCommand.Try(node, "store", "audit", "--quick");

        Assert.True(audit.ExitCode == 0, audit.Output);
        Assert.DoesNotContain("did not answer", node.LogUpToNow(), StringComparison.Ordinal);
    }

    /// <summary>It ends with an exception when the listener is disposed.</summary>
    private static async Task AcceptAsync(TcpListener listener)
    {
        CancellationToken stop = TestContext.Current.CancellationToken;
        while (true)
        {
            using TcpClient client = await listener.AcceptTcpClientAsync(stop);
            using StreamReader reader = new(client.GetStream());
            bool isListing = (await reader.ReadLineAsync(stop))!.Contains("list-type", StringComparison.Ordinal);
            while (await reader.ReadLineAsync(stop) is { Length: > 0 })
            {
            }

            string body = isListing
                ? $"<ListBucketResult>{new string(' ', 100_000)}<IsTruncated>false</IsTruncated></ListBucketResult>"
                : "<Error><Code>NoSuchKey</Code></Error>";
            string header = $"HTTP/1.1 {(isListing ? 200 : 404)} -\r\nConnection: close\r\n"
                + $"Content-Length: {body.Length}\r\n\r\n";

            // With a packet for each byte, the client soon has to wait for more.
            client.NoDelay = true;
            foreach (byte octet in Encoding.ASCII.GetBytes(header + body))
            {
                client.GetStream().WriteByte(octet);
            }
        }
    }
}
