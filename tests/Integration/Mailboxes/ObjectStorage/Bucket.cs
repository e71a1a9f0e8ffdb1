using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ObjectStorage;

/// <summary>A bucket on its own S3 server, and the master key of the nodes that use it.</summary>
internal sealed class Bucket : IDisposable
{
    private readonly string _key = RandomNumberGenerator.GetHexString(64);
    private readonly string _name;

    public Bucket()
    {
        Assert.SkipWhen(S3Server.Missing is not null, S3Server.Missing ?? "");
        Server = new();
        _name = Server.NewBucket();
    }

    public S3Server Server { get; }

    /// <summary>Returns a message with an attachment of this many random bytes.</summary>
    public static string Message(string subject, int octets) =>
        $"From: {Node.User(1)}\r\nSubject: {subject}\r\nDate: Sat, 26 Dec 2026 10:00:00 +0000\r\n"
        + "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nSee the attachment.\r\n"
        + "--b\r\nContent-Type: application/pdf\r\nContent-Transfer-Encoding: base64\r\n\r\n"
        + Convert.ToBase64String(RandomNumberGenerator.GetBytes(octets), Base64FormattingOptions.InsertLineBreaks)
        + "\r\n--b--\r\n";

    public static JsonElement Json(Node node, params string[] words) =>
        JsonElement.Parse(node.Admin([.. words, "--json"]));

    /// <summary>Returns the value of a metric without labels, or null if the node does not report it.</summary>
    public static string? Metric(Node node, string name)
    {
        using HttpClient http = new();
        using HttpResponseMessage response = http.Send(new(HttpMethod.Get, new Uri(node.Http, "metrics")));
        using StreamReader reader = new(response.Content.ReadAsStream(), Encoding.UTF8);
        return reader.ReadToEnd().Split('\n').Select(line => line.Split(' '))
            .FirstOrDefault(words => words[0] == $"mailcluster_objects_{name}")?[1];
    }

    /// <summary>Gives the node this bucket without a cache, so that every read reaches the server.</summary>
    public void Configure(NodeSettings settings)
    {
        JsonNode store = settings.Root["Store"] ??= new JsonObject();
        store["MasterKeyFile"] = settings.Workplace.Write("master.key", _key);
        store["Objects"] = new JsonObject
        {
            ["Endpoint"] = Server.Endpoint,
            ["Bucket"] = _name,
            ["Region"] = S3Server.Region,
            ["Timeout"] = "00:00:30",
            ["CacheSize"] = 0,
        };
        settings.Environment["AWS_ACCESS_KEY_ID"] = Server.AccessKey;
        settings.Environment["AWS_SECRET_ACCESS_KEY"] = Server.SecretKey;
        settings.Environment["AWS_EC2_METADATA_DISABLED"] = "true";
    }

    public void Dispose() => Server.Dispose();
}
