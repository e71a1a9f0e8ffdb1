using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Frontend.Tests.Jmap.Content;

/// <summary>Messages have LF line endings and one character for each byte. JSON may use apostrophes.</summary>
internal static class ContentCalls
{
    public static JsonNode? Json(string text) => JsonNode.Parse(text.Replace('\'', '"'));

    public static void Same(string expected, JsonNode? actual) =>
        Assert.True(JsonNode.DeepEquals(Json(expected), actual), actual?.ToJsonString() ?? "null");

    public static byte[] Bytes(string message) =>
        Encoding.Latin1.GetBytes(message.Replace("\n", "\r\n", StringComparison.Ordinal));

    public static string Multipart(string subtype, params IEnumerable<string> parts)
    {
        var boundary = $"{subtype}{parts.Sum(part => part.Length)}x";
        return $"Content-Type: multipart/{subtype}; boundary={boundary}\n\n"
            + string.Concat(parts.Select(part => $"--{boundary}\n{part}\n")) + $"--{boundary}--\n";
    }

    public static string Base64(string type, byte[] data) =>
        $"Content-Type: {type}\nContent-Transfer-Encoding: base64\n\n"
        + Convert.ToBase64String(data, Base64FormattingOptions.InsertLineBreaks).ReplaceLineEndings("\n");

    public static byte[] Noise(int size) => [.. Enumerable.Range(0, size).Select(at => (byte)(at ^ (at / 251)))];

    public static async Task<JsonNode> ParseAsync(this JmapClient client, string message, string arguments = "") =>
        await client.ParseBlobAsync(await client.UploadAsync(Bytes(message)), arguments);

    public static async Task<JsonNode> ParseBlobAsync(this JmapClient client, string blob, string arguments = "")
    {
        var json = Json($"{{{arguments}}}")!;
        json["blobIds"] = new JsonArray(blob);
        return (await client.CallAsync("Email/parse", json))["parsed"]![blob]!;
    }

    public static async Task<JsonNode> GetEmailAsync(this JmapClient client, string id, string arguments = "")
    {
        var json = Json($"{{{arguments}}}")!;
        json["ids"] = new JsonArray(id);
        return (await client.CallAsync("Email/get", json))["list"]![0]!;
    }

    /// <summary>Returns the id of the new Email.</summary>
    public static async Task<string> StoreAsync(this JmapClient client, string message, string folder = "inbox")
    {
        var mailboxIds = new JsonObject { [await client.FolderAsync(folder)] = true };
        var blobId = await client.UploadAsync(Bytes(message));
        var result = await client.CallAsync("Email/import", new { emails = new { a = new { blobId, mailboxIds } } });
        return (string)result["created"]!["a"]!["id"]!;
    }

    /// <summary>Returns null if the blob is not found.</summary>
    public static async Task<byte[]?> ReadBlobAsync(this JmapClient client, JsonNode? blob, string? account = null)
    {
        using var response = await client.DownloadAsync((string)blob!, account);
        return response.StatusCode == System.Net.HttpStatusCode.NotFound
            ? null : await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync();
    }
}
