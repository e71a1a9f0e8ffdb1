using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using MailKit;
using MailKit.Net.Smtp;
using MailKit.Security;
using MimeKit;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms.Lifecycle;

public sealed class SqliteLifecycleNode() : LifecycleNode(isCluster: false);

public sealed class PostgresLifecycleNode() : LifecycleNode(isCluster: true);

/// <summary>A node with every protocol, whose mail for sink.test goes to <see cref="Sink"/>.</summary>
public abstract partial class LifecycleNode(bool isCluster) : ManagedNode(isCluster)
{
    private readonly int _smtpPort = FreePort.Reserve();
    private int _providers = 1;

    public string Sink { get; } = FreePort.OnLoopback().ToString();

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public static async Task SendAsync(SmtpClient client, string from, string to, string subject = "Hello")
    {
        using var message = new MimeMessage { Subject = subject, Body = new TextPart { Text = "Hello." } };
        message.From.Add(MailboxAddress.Parse(from));
        message.To.AddRange(InternetAddressList.Parse(to));
        await client.SendAsync(message, Cancelled);
    }

    public async Task ReceiveAsync(string to, string subject = "Hello", string from = "customer@sink.test")
    {
        using var client = await ConnectAsync<SmtpClient>("gateway");
        await SendAsync(client, from, to, subject);
    }

    public Task WaitForMessagesAsync(string address, int count) => Until.TrueAsync(async () => count == (await SqlAsync(
        "SELECT 'x' FROM message m JOIN account a ON a.id = m.mailbox JOIN domain d ON d.id = a.domain "
        + "WHERE a.folded || '@' || d.folded = $1", address)).Length);

    public IPEndPoint At(string binding) => Running.Node.Listeners.First(one => one.Binding == binding).Endpoint;

    public Task<T> ConnectAsync<T>(string binding, string? user = null)
        where T : MailService, new() => ConnectAsync(new T(), binding, user);

    public async Task<T> ConnectAsync<T>(T client, string binding, string? user = null)
        where T : MailService
    {
#pragma warning disable CA5359 // The node has a self-signed certificate.
        client.ServerCertificateValidationCallback = (_, _, _, _) => true;
#pragma warning restore CA5359
        client.LocalEndPoint = TestClient.EndPoint;
        await client.ConnectAsync("127.0.0.1", At(binding).Port, SecureSocketOptions.StartTls, Cancelled);
        if (user is not null)
        {
            await client.AuthenticateAsync(new SaslMechanismPlain(user, Password), Cancelled);
        }

        return client;
    }

    /// <summary>Starts the server of another provider, and makes it the domain's only MX.</summary>
    internal Receiver MoveMx(string domain, Objection? objects = null)
    {
        var address = new IPAddress([127, 0, 0, (byte)Interlocked.Increment(ref _providers)]);
        Dns.Remove(domain);
        Dns.AddExchanger(domain, 10, $"mx-{address}.test");
        Dns.Add($"mx-{address}.test", address.ToString());
        return new(new(address, _smtpPort), objects);
    }

    public async Task SubmitAsync(string from, string to)
    {
        using var client = await ConnectAsync<SmtpClient>("submission", from);
        await SendAsync(client, from, to);
    }

    public HttpClient WebClient() =>
        new(new HttpClientHandler { ServerCertificateCustomValidationCallback = (_, _, _, _) => true })
        {
            BaseAddress = new($"https://{At("web")}"),
        };

    /// <summary>Logs in to the console, and returns the page that follows.</summary>
    public async Task<string> OpenConsoleAsync(string name, string password = Password, string language = "en")
    {
        using var http = WebClient();
        http.DefaultRequestHeaders.AcceptLanguage.ParseAdd(language);
        var token = FormToken().Match(await http.GetStringAsync("/console/login", Cancelled)).Groups[1].Value;
        using var form = new FormUrlEncodedContent([new("token", token), new("name", name), new("password", password)]);
        using var answer = await http.PostAsync("/console/login?do=login", form, Cancelled);
        return await answer.Content.ReadAsStringAsync(Cancelled);
    }

    protected override void Configure(Dictionary<string, string> settings)
    {
        settings["Sieve:Bindings:0:Endpoint"] = "127.0.0.1:0";
        settings["Sieve:Bindings:0:Tls"] = "Implicit";
        settings["Web:Bindings:0:Name"] = "web";
        settings["Web:Bindings:0:Tls"] = "Implicit";
        settings["Smtp:Bindings:2:Name"] = "relay";
        settings["Smtp:Bindings:2:Role"] = "Relay";
        settings["Smtp:Bindings:2:Endpoint"] = "127.0.0.1:0";
        settings["Smtp:Bindings:2:RelayFrom:0"] = "127.0.0.0/8";
        settings["Outbound:Enabled"] = "true";
        settings["Outbound:Port"] = _smtpPort.ToString(CultureInfo.InvariantCulture);
        settings["Outbound:AllowedNetworks:0"] = "127.0.0.0/8";
        settings["Outbound:HostName"] = "out.host.test";
        settings["Outbound:Routes:0:Domain"] = "sink.test";
        settings["Outbound:Routes:0:Hosts:0"] = Sink;
        settings["Outbound:Routes:0:Tls"] = "None";
    }

    [GeneratedRegex("name=\"token\" value=\"([^\"]*)")]
    private static partial Regex FormToken();
}
