using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using MailCluster.Testing.Dns;
using Xunit;

namespace MailCluster.Integration.Migration.Doors;

/// <summary>
/// A node in front of a real Dovecot, which accepts <see cref="Dovecot.Password"/> for every name. Clients connect from
/// ::1 and the node from 127.0.0.1, so Dovecot's log shows whose address it has got.
/// </summary>
public sealed class DoorSite : IDisposable
{
    /// <summary>The password that the users have here. The one at Dovecot has changed since.</summary>
    public const string StalePassword = "an older password";

    /// <summary>Dovecot accepts this password too, but only for POP3.</summary>
    public const string Pop3Password = "only-for-pop3";

    public const string CertificateName = "imap.provider.test";
    public const int SessionsPerUserMax = 3;

    private readonly Workplace _old = new();
    private readonly Workplace _workplace = new();
    private readonly LoopbackDns _dns = new();
    private int _domains;

    public DoorSite()
    {
        Tool.Require("/usr/lib/dovecot/managesieve", "curl");
        Pin = WriteCertificate();
        Old = new(_old, hasImap: true, settings: DovecotSettings());
        Running = Node.Start(Settings(_workplace));
    }

    internal Dovecot Old { get; }

    internal Node Running { get; }

    /// <summary>The fingerprint of Dovecot's certificate, as OpenSSL prints it.</summary>
    internal string Pin { get; }

    internal IPEndPoint StartTlsImap { get; } = FreePort.OnLoopback();

    internal IPEndPoint ProxyImap { get; } = FreePort.OnLoopback();

    internal IPEndPoint Sieve { get; } = FreePort.OnLoopback();

    /// <summary>The options of "door set" for all three of Dovecot's servers.</summary>
    internal string[] Servers =>
    [
        "--imap", $"imaps://{Old.Imap}", "--pop3", $"pop3://{Old.Pop3}", "--sieve", $"sieve://{Sieve}", "--pin", Pin,
    ];

    internal static IPEndPoint Listener(Node node, string name) => node.Endpoint(name, ipv6: true);

    /// <summary>Sends LOGIN, and does not read the reply.</summary>
    internal static Dialogue BeginLogin(Node node, string user, string password = Dovecot.Password)
    {
        Dialogue imap = Dialogue.Connect(Listener(node, "imaps"), tls: true);
        imap.Expect("* OK");
        imap.SendLine($"a LOGIN \"{user}\" \"{password}\"");
        return imap;
    }

    /// <summary>Sends LOGIN, and returns the connection and the reply.</summary>
    internal static (Dialogue Imap, string Reply) TryImap(Node node, string user, string password = Dovecot.Password)
    {
        Dialogue imap = BeginLogin(node, user, password);
        return (imap, ReadTo(imap, "a")[^1]);
    }

    internal static string Plain(string user, string password) =>
        Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{user}\0{password}"));

    /// <summary>Returns the lines up to the one with the tag.</summary>
    internal static List<string> ReadTo(Dialogue imap, string tag)
    {
        List<string> lines = [imap.ReadLine()];
        while (!lines[^1].StartsWith($"{tag} ", StringComparison.Ordinal))
        {
            lines.Add(imap.ReadLine());
        }

        return lines;
    }

    internal NodeSettings Settings(Workplace workplace)
    {
        NodeSettings settings = new(workplace) { SeedUsers = 1 };
        settings.Root["Imap"] = JsonNode.Parse($$"""
            { "Bindings": [{ "Name": "imaps", "Endpoint": "[::1]:0", "Tls": "Implicit" }],
              "MaxConnectionsPerUser": {{SessionsPerUserMax}} }
            """);
        settings.Root[nameof(Sieve)] =
            JsonNode.Parse("""{ "Bindings": [{ "Name": "sieve", "Endpoint": "[::1]:0" }] }""");
        settings.Root["Outbound"] = new JsonObject
        {
            ["AuthorityFile"] = _old.File("own-cert.pem"),
            ["Resolvers"] = new JsonArray(_dns.EndPoint.ToString()),
        };
        return settings;
    }

    /// <summary>Adds a domain with the moving user ann, and returns her address. The domain gets this door.</summary>
    internal string AddMovingUser(params string[] door) => AddMovingUser(Running, door.Length > 0 ? door : Servers);

    internal string AddMovingUser(Node node, string[] door)
    {
        string domain = $"old{Interlocked.Increment(ref _domains)}.test";
        string users = _workplace.Write($"{domain}.users", $"ann@{domain}:{{PLAIN}}{StalePassword}::::::\n");
        node.Admin("import", "users", users, "--tenant", domain, "--start-move");
        node.Admin(["door", "set", domain, .. door]);
        return $"ann@{domain}";
    }

    /// <summary>Returns the reply to an IMAP login, and disconnects.</summary>
    internal string LogIn(string user, string password = Dovecot.Password)
    {
        (Dialogue imap, string reply) = TryImap(Running, user, password);
        imap.Dispose();
        return reply;
    }

    internal Dialogue OpenImap(string user)
    {
        (Dialogue imap, string reply) = TryImap(Running, user);
        Assert.StartsWith("a OK", reply, StringComparison.Ordinal);
        return imap;
    }

    /// <summary>Returns what the node knows of the user's passed sessions and password.</summary>
    internal JsonElement DoorOf(string user)
    {
        string token = File.ReadAllText(Path.Combine(_workplace.DataDirectory, "admin.token")).Trim();
        return JsonElement.Parse(Tool.Run(
            "curl", "-sSf", "-H", $"Authorization: Bearer {token}", $"{Running.Http}admin/v1/users/{user}/door"));
    }

    internal double Metric(string series) => Tool.Run("curl", "-sS", $"{Running.Http}metrics").Split('\n')
        .Where(line => line.StartsWith(series, StringComparison.Ordinal))
        .Sum(line => double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));

    /// <summary>Waits until Dovecot has logged a login of the user, and returns that line.</summary>
    internal string WaitForLogin(string service, string user)
    {
        string? found = null;
        Until.True(
            () => (found = Logins(user).Find(line => line.Contains($"{service}-login", StringComparison.Ordinal)))
                is not null,
            $"Dovecot logs the login of {user}");
        return found!;
    }

    internal List<string> Logins(string user) =>
    [
        .. File.ReadLines(_old.File("dovecot.log"))
            .Where(line => line.Contains($"Login: user=<{user}>", StringComparison.Ordinal)),
    ];

    public void Dispose()
    {
        Running.Dispose();
        Old.Dispose();
        _dns.DisposeAsync().AsTask().GetAwaiter().GetResult();
        _workplace.Dispose();
        _old.Dispose();
    }

    private string WriteCertificate()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={CertificateName}", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddDnsName(CertificateName);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 certificate = request.CreateSelfSigned(
            DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(100));
        string file = _old.Write("own-cert.pem", certificate.ExportCertificatePem());
        _old.Write("own-key.pem", key.ExportPkcs8PrivateKeyPem());
        return Tool.Run("openssl", "x509", "-in", file, "-noout", "-fingerprint", "-sha256").Trim();
    }

    /// <summary>Names that begin with "broken" get the reply that Dovecot gives while its database is down.</summary>
    private string DovecotSettings() => $$"""
        protocols = pop3 imap sieve
        ssl_cert = <{{_old.File("own-cert.pem")}}
        ssl_key = <{{_old.File("own-key.pem")}}
        login_trusted_networks = 127.0.0.1
        haproxy_trusted_networks = 127.0.0.1
        auth_failure_delay = 0
        imap_idle_notify_interval = 0
        auth_username_chars =
        mail_plugins = zlib
        protocol imap {
          mail_plugins = zlib imap_zlib
        }
        plugin {
          sieve = file:~/sieve;active=~/active.sieve
        }
        passdb {
          driver = static
          args = nopassword=y nologin=y code=temp_fail
          username_filter = broken*
        }
        passdb {
          driver = passwd-file
          args = username_format=%n@%s {{_old.Write("by-service", $"poponly@pop3:{{PLAIN}}{Pop3Password}\n")}}
        }
        service anvil {
          unix_listener anvil-auth-penalty {
            mode = 0
          }
        }
        service imap-login {
          # One process serves all logins, and so can resume TLS sessions.
          service_count = 0
          inet_listener imap {
            port = {{StartTlsImap.Port}}
          }
          inet_listener proxied {
            port = {{ProxyImap.Port}}
            ssl = yes
            haproxy = yes
          }
        }
        service managesieve-login {
          inet_listener sieve {
            port = {{Sieve.Port}}
          }
        }
        """;
}
