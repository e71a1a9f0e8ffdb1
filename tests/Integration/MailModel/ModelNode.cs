using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using MailCluster.Testing.Dns;
using Org.BouncyCastle.Crypto.Parameters;
using Org.BouncyCastle.Security;
using Xunit;

namespace MailCluster.Integration.MailModel;

/// <summary>A real node with a resolver, and one receiver that is both its smart host and every relay host.</summary>
internal sealed partial class ModelNode : IAsyncDisposable
{
    public const string Domain = "example.test";
    public const string Name = $"mx1.{Domain}";
    public const string GatewayAddress = "127.0.0.7";
    public const string LinkPath = "/console/invitation";
    public const string Password = "a long enough phrase";

    private static readonly Ed25519PrivateKeyParameters Key = new(new SecureRandom());
    private static readonly string PublicKey = Convert.ToBase64String(Key.GeneratePublicKey().GetEncoded());

    /// <summary>The key in PKCS #8, whose prefix is fixed for Ed25519 (RFC 8410 §7).</summary>
    private static readonly string PrivateKey = PemEncoding.WriteString(
        "PRIVATE KEY", [.. Convert.FromHexString("302e020100300506032b657004220420"), .. Key.GetEncoded()]);

    private readonly Workplace _workplace = new();
    private readonly LoopbackDns _dns = new();
    private readonly Node _node;
    private readonly HttpClient _http;
    private readonly Receiver _receiver;
    private readonly Dictionary<int, List<SeenMail>> _sent = [];

    public ModelNode()
    {
        _dns.AddText("pass.test", "v=spf1 ip4:127.0.0.1 -all");
        _dns.AddText("fail.test", "v=spf1 -all");
        _dns.AddText("softfail.test", "v=spf1 ~all");
        _dns.AddText("client.test", "v=spf1 ip4:127.0.0.1 -all");
        _dns.AddText("_dmarc.junk.test", "v=DMARC1; p=quarantine");
        RelayHost = $"127.0.0.1:{FreePort.Reserve()}";
        _receiver = new(IPEndPoint.Parse(RelayHost), command => ValueTask.FromResult(
            command.StartsWith("RCPT TO:<gone@", StringComparison.Ordinal) ? "550 5.1.1 User unknown" : null));
        _node = Node.Start(Settings());
        _http = new() { BaseAddress = new(_node.Http, "admin/v1/") };
        _http.DefaultRequestHeaders.Authorization =
            new("Bearer", File.ReadAllText(Path.Combine(_workplace.DataDirectory, "admin.token")).Trim());
    }

    public string RelayHost { get; }

    /// <summary>A node runs eight exports at a time.</summary>
    public SemaphoreSlim Exports { get; } = new(4);

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public string LogForFailure() => _node.LogForFailure();

    public async Task<HttpContent> CallAsync(HttpMethod method, string path, object? body = null)
    {
        using HttpRequestMessage request = new(method, path);
        request.Content = body is null ? null : JsonContent.Create(body);
        HttpResponseMessage response = await _http.SendAsync(request, Cancelled);
        if (!response.IsSuccessStatusCode)
        {
            Assert.Fail($"{method} {path}: {await response.Content.ReadAsStringAsync(Cancelled)}");
        }

        return response.Content;
    }

    /// <summary>Reads all pages of a list. The path must have a query.</summary>
    public async Task<List<T>> ListAsync<T>(string path)
    {
        List<T> items = [];
        for (string after = ""; ;)
        {
            HttpContent content = await CallAsync(HttpMethod.Get, $"{path}&limit=1000{after}");
            Page<T> page = (await content.ReadFromJsonAsync<Page<T>>(Cancelled))!;
            items.AddRange(page.Items);
            if (page.Next is null)
            {
                return items;
            }

            after = $"&after={Uri.EscapeDataString(page.Next)}";
        }
    }

    /// <summary>Returns what the receiver has accepted from the host of one seed, an item for each recipient.</summary>
    public List<SeenMail> SentFor(int seed)
    {
        lock (_sent)
        {
            while (_receiver.Dequeue() is { } mail)
            {
                Match name = mail.Text.Contains(LinkPath, StringComparison.Ordinal)
                    ? SeedInDomain().Match(mail.Text) : SeedInName().Match(mail.Text);
                Assert.True(name.Success, $"This mail belongs to no seed:\n{mail.Text}");
                int owner = int.Parse(name.Groups[1].ValueSpan, CultureInfo.InvariantCulture);
                _sent.TryAdd(owner, []);
                _sent[owner].AddRange(mail.Recipients.Select(to => new SeenMail(to, mail.Sender, mail.Text)));
            }

            return [.. _sent.GetValueOrDefault(seed, [])];
        }
    }

    /// <summary>Adds a domain that signs its mail.</summary>
    public async Task AddDomainAsync(string name, string tenant)
    {
        _dns.AddText($"k._domainkey.{name}", $"v=DKIM1; k=ed25519; p={PublicKey}");
        await CallAsync(HttpMethod.Post, "domains", new { name, tenant });
        await CallAsync(HttpMethod.Put, $"domains/{name}/keys/k", new { privateKey = PrivateKey });
        _dns.Remove($"k._domainkey.{name}");
    }

    /// <summary>Points the domain's MX to another provider. The smart host then gets its remote mail.</summary>
    public async Task MoveMxAsync(string domain, string routing)
    {
        _dns.AddExchanger(domain, 10, $"mx.{domain}");
        _dns.Add($"mx.{domain}", "127.0.0.2");
        await CallAsync(HttpMethod.Put, $"domains/{domain}/routing", new { routing });
        if (routing == "gateway")
        {
            string[] networks = [GatewayAddress];
            await CallAsync(HttpMethod.Put, $"domains/{domain}/gateway", new { networks });
        }
    }

    /// <returns>False if the node refuses.</returns>
    public async Task<bool> MailLinkAsync(LinkRequest request)
    {
        using HttpResponseMessage response = await _http.PostAsJsonAsync(
            $"users/{request.Person.Address}/invitation", new { to = request.To }, Cancelled);
        Assert.True(response.StatusCode < HttpStatusCode.InternalServerError, request.ToString());
        return response.IsSuccessStatusCode;
    }

    /// <summary>Hands the message in, and records the replies in it.</summary>
    public async Task SendAsync(ModelMessage message)
    {
        IPAddress source = message.IsFromGateway ? IPAddress.Parse(GatewayAddress) : IPAddress.Loopback;
        using TcpClient client = new(new IPEndPoint(source, 0)) { NoDelay = true };
        await client.ConnectAsync(
            _node.Endpoint(message.Client switch
            {
                ModelClient.User => "submission",
                ModelClient.Host => "relay",
                _ => "gateway",
            }),
            Cancelled);
        NetworkStream stream = client.GetStream();
        using StreamReader reader = new(stream, Encoding.UTF8);

        async Task<bool> AskAsync(string? command)
        {
            await stream.WriteAsync(Encoding.UTF8.GetBytes(command is null ? "" : $"{command}\r\n"), Cancelled);
            string line;
            do
            {
                line = await reader.ReadLineAsync(Cancelled) ?? "421 The connection was closed";
            }
            while (line[3] == '-');
            message.Replies.Add(line);
            return line[0] is '2' or '3';
        }

        Assert.True(await AskAsync(null) && await AskAsync("EHLO client.test"), message.ToString());
        message.Replies.Clear();
        string login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{message.LoginName}\0{Password}"));
        if ((message.User is not null && !await AskAsync($"AUTH PLAIN {login}"))
            || !await AskAsync($"MAIL FROM:<{message.Sender}>"))
        {
            return;
        }

        List<string> accepted = [];
        foreach (string recipient in message.Recipients)
        {
            if (await AskAsync($"RCPT TO:<{recipient}>"))
            {
                accepted.Add(recipient);
            }
        }

        if (accepted.Count > 0 && await AskAsync("DATA") && await AskAsync($"{message.Text}."))
        {
            message.Accepted.AddRange(accepted);
            message.Id = message.Replies[^1].Split(' ')[^1];
        }
    }

    /// <summary>Stores the meeting by CalDAV. Its SCHEDULE-STATUS says whether the attendee was accepted.</summary>
    public async Task InviteAsync(ModelMessage message)
    {
        string user = message.User!.Address, home = $"http://{_node.Endpoint("web")}/dav/calendars/{user}/";

        async Task<string> AskAsync(string method, string path, string? calendar = null)
        {
            using HttpRequestMessage request = new(new(method), home + path);
            request.Headers.Add("Depth", "1");
            request.Headers.Authorization =
                new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{Password}")));
            request.Content = calendar is null ? null : new StringContent(calendar, Encoding.UTF8, "text/calendar");
            using HttpResponseMessage response = await _http.SendAsync(request, Cancelled);
            message.Replies.Add($"{method} {response.StatusCode}");
            return await response.Content.ReadAsStringAsync(Cancelled);
        }

        string collection = message.Organizer == message.User
            ? "default" : SharedCalendar().Match(await AskAsync("PROPFIND", "")).Value;
        await AskAsync("PUT", $"{collection}/{message.Token}.ics", message.Meeting);
        string stored = await AskAsync("GET", $"{collection}/{message.Token}.ics");
        if (QueuedStatus().IsMatch(stored.Replace("\r\n ", "", StringComparison.Ordinal)))
        {
            message.Accepted.AddRange(message.Recipients);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        _node.Dispose();
        _receiver.Dispose();
        Exports.Dispose();
        await _dns.DisposeAsync();
        _workplace.Dispose();
    }

    private NodeSettings Settings()
    {
        NodeSettings settings = new(_workplace) { SeedUsers = 0 };
        settings.Gateway["SenderChecks"] = "Policy";
        settings.Root["Web"] = JsonNode.Parse("""{ "Bindings": [ { "Endpoint": "127.0.0.1:0", "Tls": "None" } ] }""");
        settings.Root["Dav"] = new JsonObject { ["AllowPlainHttp"] = true };
        settings.Root["Jmap"] = new JsonObject { ["Enabled"] = true, ["AllowPlainHttp"] = true };
        JsonArray bindings = settings.Root["Smtp"]!["Bindings"]!.AsArray();
        (bindings[2]!["Name"], bindings[2]!["Role"], bindings[2]!["Tls"]) = ("relay", "Relay", "StartTls");
        bindings[2]!["RelayFrom"] = new JsonArray("127.0.0.1", GatewayAddress);
        foreach (JsonNode? binding in bindings)
        {
            binding!["RequireTlsForPlaintextAuth"] = false;
            binding["MaxInboundConnectionPerSource"] = null;
            binding["MessageRateLimit"] = null;
        }

        // Suspended users fail to log in, all from one address.
        settings.Root["Accounts"] =
            new JsonObject { ["MaxLogonFailuresPerSource"] = null, ["MaxLogonDelay"] = "00:00:00" };
        settings.Root["Outbound"] = new JsonObject
        {
            ["Enabled"] = true,
            ["Resolvers"] = new JsonArray(_dns.EndPoint.ToString()),
            ["AllowedNetworks"] = new JsonArray("127.0.0.0/8"),
            ["Routes"] = new JsonArray(new JsonObject { ["Hosts"] = new JsonArray(RelayHost), ["Tls"] = "None" }),
        };
        return settings;
    }

    [GeneratedRegex(@"token-(\d+)-")]
    private static partial Regex SeedInName();

    [GeneratedRegex(@"\.s(\d+)\.test")]
    private static partial Regex SeedInDomain();

    [GeneratedRegex("shared~[^/]+")]
    private static partial Regex SharedCalendar();

    [GeneratedRegex(@"SCHEDULE-STATUS=""?1\.")]
    private static partial Regex QueuedStatus();

    private sealed record Page<T>(List<T> Items, string? Next);
}
