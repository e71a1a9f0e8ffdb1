using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Wiring;
using MailCluster.Remote.Signing;

namespace MailCluster.Frontend.WarmUp;

/// <summary>
/// A single node that exists only during the warm-up. It has its own store, limits and metrics, discards its log, and
/// listens on free ports of loopback. It takes no file, address or secret from the real node's configuration.
/// </summary>
internal sealed class ScratchNode : IAsyncDisposable
{
    public const string DirectoryName = "warm-up.tmp";

    /// <summary>Neither domain can exist on the Internet (RFC 6761 §6.2).</summary>
    public const string Domain = "warm-up.test";

    public const string RemoteDomain = "warm-up-remote.test";

    public const int Users = 8;

    /// <summary>The shortest key that verifiers accept (RFC 8301 §3.2).</summary>
    private const int RsaBits = 1024;

    private const string Script = """
        require ["fileinto", "mailbox"];
        if header :contains "list-id" "list" { fileinto :create "Lists"; stop; }
        if address :is "from" "list@warm-up.test" { fileinto "Junk"; }
        """;

    private readonly Node _node;

    private ScratchNode(Node node) => _node = node;

    /// <summary>The password of all users. It keeps other local programs from logging in.</summary>
    public string Password { get; } = GeneratedPassword.Make();

    public static string AddressOf(int user) => $"{LocalPartOf(user)}@{Domain}";

    /// <summary>Also removes what a node has left that was killed during its warm-up.</summary>
    public static void RemoveFiles(MailClusterOptions real)
    {
        var directory = DirectoryOf(real);
        if (Directory.Exists(directory))
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    /// <param name="remotePort">The port of the only server to which it can deliver.</param>
    public static async Task<ScratchNode> StartAsync(
        MailClusterOptions real, ScratchDns dns, int remotePort, TimeProvider time, CancellationToken cancellationToken)
    {
        var options = ConfigurationLoader.LoadValues(SettingsOf(real, dns, remotePort), DirectoryOf(real)).Options;
        var scratch = new ScratchNode(await Composition.OpenAsync(options, Stream.Null, time, isScratch: true));
        try
        {
            await scratch.AddUsersAsync(cancellationToken);
            await scratch.AddKeysAsync(dns, time.GetUtcNow(), cancellationToken);
            await scratch._node.StartAsync(cancellationToken);
            return scratch;
        }
        catch
        {
            await scratch.DisposeAsync();
            throw;
        }
    }

    public IPEndPoint EndpointOf(string listener) => _node.Listeners.First(open => open.Binding == listener).Endpoint;

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    private static string LocalPartOf(int user) => string.Create(CultureInfo.InvariantCulture, $"user{user}");

    private static string DirectoryOf(MailClusterOptions real) => Path.Combine(real.Node.DataDirectory, DirectoryName);

    private static ConfigurationValues SettingsOf(MailClusterOptions real, ScratchDns dns, int remotePort)
    {
        const string FreePort = "127.0.0.1:0";
        const string NoTime = "00:00:00";
        var settings = new Dictionary<string, string?>
        {
            ["Node:Name"] = $"mx.{Domain}",
            ["Node:DrainTimeout"] = NoTime,
            ["Log:Format"] = real.Log.Format.ToString(),
            ["Http:Endpoint"] = FreePort,
            ["BackPressure:MinFreeDisk"] = "0",
            ["Smtp:Bindings:0:Name"] = "gateway",
            ["Smtp:Bindings:0:Endpoint"] = FreePort,
            ["Smtp:Bindings:0:SenderChecks"] = RecommendedSettings.GatewayChecks.ToString(),
            ["Smtp:Bindings:0:MessageRateLimit"] = "1000000",
            ["Smtp:Bindings:1:Name"] = "submission",
            ["Smtp:Bindings:1:Endpoint"] = FreePort,
            ["Smtp:Bindings:1:Role"] = "Submission",
            ["Smtp:Bindings:1:MessageRateLimit"] = "1000000",
            ["Imap:Bindings:0:Name"] = "imap",
            ["Imap:Bindings:0:Endpoint"] = FreePort,
            ["Imap:Bindings:0:Tls"] = "Implicit",
            ["Pop3:Bindings:0:Name"] = "pop3",
            ["Pop3:Bindings:0:Endpoint"] = FreePort,
            ["Pop3:Bindings:0:Tls"] = "Implicit",
            ["Outbound:Enabled"] = "true",
            ["Outbound:Resolvers:0"] = dns.Endpoint.ToString(),
            ["Outbound:AllowedNetworks:0"] = "127.0.0.1/32",
            ["Outbound:Port"] = remotePort.ToString(CultureInfo.InvariantCulture),
        };

        // NTLM and GSSAPI, which are offered by default, would take the real node's secrets from the environment.
        foreach (var section in (string[])["Smtp:Bindings:0", "Smtp:Bindings:1", "Imap", "Pop3", "Sieve"])
        {
            settings[$"{section}:AuthMechanisms:0"] = "SCRAM-SHA-256";
            settings[$"{section}:AuthMechanisms:1"] = "PLAIN";
        }

        foreach (var feature in RecommendedSettings.Switches.Where(feature => feature.IsOn(real)))
        {
            settings[feature.Key.Replace('.', ':')] = "true";
        }

        return new(ConfigurationValues.None.ByPath.AddRange(settings));
    }

    private async Task AddUsersAsync(CancellationToken cancellationToken)
    {
        var directory = _node.Store.Directory;
        await directory.AddDomainAsync(Domain, Domain, cancellationToken);
        var users = PasswordHasher.HashAll(
            [.. Enumerable.Range(0, Users).Select(user => (LocalPartOf(user), Password))],
            _node.Options.Accounts.ScramIterations, null, cancellationToken);
        await directory.AddAccountsAsync(Domain, users, cancellationToken);

        var accounts = await directory.ListAccountsAsync(Domain, null, Users, cancellationToken);
        var scripts = _node.Services.GetRequiredService<ISieveScripts>();
        var owner = SieveOwner.Of(accounts[0].Id.Mailbox);
        await scripts.PutAsync(owner, "rules", Encoding.UTF8.GetBytes(Script), cancellationToken);
        await scripts.ActivateAsync(owner, "rules", cancellationToken);
    }

    private async Task AddKeysAsync(ScratchDns dns, DateTimeOffset now, CancellationToken cancellationToken)
    {
        dns.AddText(Domain, "v=spf1 ip4:127.0.0.0/8 -all");
        dns.AddText($"_dmarc.{Domain}", "v=DMARC1; p=reject");
#pragma warning disable CA5385 // The key protects nothing, and a longer one can take a second to generate.
        using var rsa = RSA.Create(RsaBits);
#pragma warning restore CA5385
        SigningKey[] keys =
        [
            new(Domain, "rsa", SigningKeys.Rsa, rsa.ExportPkcs8PrivateKey(), now, IsActive: true),
            SigningKeys.Make(Domain, SigningKeys.Ed25519, now) with { IsActive = true },
        ];
        foreach (var key in keys)
        {
            await _node.Store.SigningKeys.AddAsync(key, cancellationToken);
            dns.AddText(SigningKeys.RecordName(key), SigningKeys.RecordText(key));
        }
    }
}
