using System.Net;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Domains;

/// <summary>A single node obtains its certificates from pebble.</summary>
[Trait("Group", "certificates")]
public sealed class CertificateTests : IDisposable
{
    private const string Host = "mx1.example.test";
    private const string Loopback = "127.0.0.1";

    private readonly Workplace _workplace = new();
    private readonly Pebble _pebble = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false });

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _http.Dispose();
        _pebble.Dispose();
        _workplace.Dispose();
    }

    [Theory]
    [InlineData("http-01", "Ecdsa")]
    [InlineData("tls-alpn-01", "Rsa")]
    public void A_new_domain_gets_a_certificate_that_every_listener_serves_without_a_restart(string type, string key)
    {
        NodeSettings settings = Settings();
        settings.Root["Acme"]!["Challenges"] = new JsonArray(type);
        settings.Root["Acme"]!["KeyType"] = key;
        using Node node = Node.Start(settings);

        // The port of the other type is one that speaks neither HTTP nor TLS.
        _pebble.Start(
            node.Endpoint(type == "http-01" ? "plain" : "pop3").Port,
            node.Endpoint(type == "http-01" ? "pop3" : "web").Port);
        _pebble.Point(Loopback, "mail.xn--bcher-kva.test", "autoconfig.xn--bcher-kva.test");
        node.Admin("domain", "add", "bücher.test");

        string serial = WaitForCertificate(node, "mail.xn--bcher-kva.test");
        (string Binding, string? StartTls)[] listeners =
        [
            ("gateway", "EHLO client.test\nSTARTTLS"), ("submissions", null), ("pop3", "STLS"), ("pop3s", null),
            ("imap", "a STARTTLS"), ("imaps", null), ("web", null),
        ];
        Assert.All(listeners, listener => Assert.Equal(serial, _pebble.TrustedSerial(
            node.Endpoint(listener.Binding), "autoconfig.xn--bcher-kva.test", listener.StartTls)));
        Assert.NotEqual(serial, WaitForCertificate(node, Host));
        Assert.Null(_pebble.TrustedSerial(node.Pop3s, "mta-sts.xn--bcher-kva.test"));

        node.Admin("certificate", "renew", "bücher.test");
        string renewed = WaitForCertificate(node, "mail.xn--bcher-kva.test", except: serial);

        Assert.Equal(0, node.Stop());
        using Node restarted = Node.Start(settings);
        Assert.Equal(renewed, _pebble.TrustedSerial(restarted.Pop3s, "mail.xn--bcher-kva.test"));
    }

    [Fact]
    public void Commands_doctor_and_metrics_say_why_a_name_is_stuck()
    {
        NodeSettings settings = Settings();
        using Node node = Node.Start(settings);
        WaitForMetric(node, $$"""mailcluster_acme_stuck{name="{{Host}}",state="failed"} 1""");
        Assert.Matches($"{Host}\tfailed\t\t.*Could not reach the CA", node.Admin("certificate", "list", "--stuck"));

        _pebble.Start(node.Endpoint("plain").Port, node.Endpoint("web").Port);
        _pebble.Point(Loopback, "mail.customer.test");
        _pebble.Point("127.0.0.2", "autoconfig.customer.test");
        node.Admin("domain", "add", "customer.test");
        WaitForMetric(node, """mailcluster_acme_names{state="valid"} 2""");

        Assert.Contains("""mailcluster_acme_names{state="elsewhere"} 1""", Metrics(node), StringComparison.Ordinal);
        string records = node.Admin("domain", "dns", "customer.test");
        Assert.Matches("valid +mail.customer.test certificate", records);
        Assert.Matches(@"elsewhere +autoconfig.customer.test certificate\n +The name points to 127.0.0.2", records);
        Assert.Contains(
            "\"no_address\"", node.Admin("domain", "dns", "customer.test", "--json"), StringComparison.Ordinal);
        string doctor = Tool.Try(Programs.MailCluster, null, "doctor", "--json", "--config", node.Configuration).Output;
        Assert.Contains("The name gets no certificate. The name points to 127.0.0.2", doctor, StringComparison.Ordinal);
        Assert.Contains("There is a valid certificate for 2 names.", doctor, StringComparison.Ordinal);
        Assert.DoesNotContain("self-signed", doctor, StringComparison.Ordinal);
    }

    [Fact]
    public void A_CA_that_is_not_trusted_gets_no_request_and_the_message_names_the_setting()
    {
        NodeSettings settings = Settings();
        settings.Root["Acme"]!["CaFile"] = null;
        _pebble.Start(1, 1);
        using Node node = Node.Start(settings);

        node.WaitForLog("set Acme.CaFile");
        Assert.DoesNotContain("Registered the ACME account", node.LogUpToNow(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_listener_for_port_80_redirects_and_never_checks_a_login()
    {
        using Node node = Node.Start(Settings());
        Uri plain = new($"http://{node.Endpoint("plain")}");
        _http.DefaultRequestHeaders.Host = "mail.customer.test";

        foreach (string path in (string[])["/", "/console/login?next=%2F%0D%0A", "/admin/v1/domains", "/metrics"])
        {
            using HttpResponseMessage got = await _http.GetAsync(new Uri(plain, path), Token);
            using HttpResponseMessage posted = await _http.PostAsync(new Uri(plain, path), null, Token);
            Assert.Equal(
                (HttpStatusCode.MovedPermanently, HttpStatusCode.PermanentRedirect),
                (got.StatusCode, posted.StatusCode));
            Assert.Equal($"https://mail.customer.test{path}", got.Headers.Location!.OriginalString);
        }

        using HttpResponseMessage unknown =
            await _http.GetAsync(new Uri(plain, "/.well-known/acme-challenge/x"), Token);
        Assert.Equal(HttpStatusCode.NotFound, unknown.StatusCode);
    }

    private NodeSettings Settings()
    {
        NodeSettings settings = new(_workplace) { SeedUsers = 0 };
        _pebble.Configure(settings);
        _pebble.Point(Loopback, Host);
        settings.Root["Imap"] = JsonNode.Parse("""
            { "Bindings": [
                { "Name": "imap", "Endpoint": "127.0.0.1:0", "Tls": "StartTls" },
                { "Name": "imaps", "Endpoint": "127.0.0.1:0", "Tls": "Implicit" } ] }
            """);
        settings.Root["Web"] = JsonNode.Parse("""
            { "Bindings": [
                { "Name": "web", "Endpoint": "127.0.0.1:0" },
                { "Name": "plain", "Endpoint": "127.0.0.1:0", "Tls": "None", "RedirectToHttps": true } ] }
            """);
        return settings;
    }

    private string WaitForCertificate(Node node, string name, string? except = null)
    {
        string? serial = null;
        node.WaitForLog("Obtained");
        Until.True(
            () => (serial = _pebble.TrustedSerial(node.Pop3s, name)) is not null && serial != except,
            $"{name} has a new certificate", state: () => node.Admin("certificate", "list"));
        return serial!;
    }

    private string Metrics(Node node) =>
        _http.GetStringAsync(new Uri(node.Http, "metrics"), Token).GetAwaiter().GetResult();

    private void WaitForMetric(Node node, string line) =>
        Until.True(() => Metrics(node).Contains(line, StringComparison.Ordinal), line, state: node.LogForFailure);
}
