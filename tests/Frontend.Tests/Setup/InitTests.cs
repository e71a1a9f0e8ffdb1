using System.Security.Cryptography;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Commands;
using MailCluster.Frontend.Commands.Init;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores.Terms;
using Xunit;

namespace MailCluster.Frontend.Tests.Setup;

public sealed class InitTests : IDisposable
{
    private static readonly string PackagedFile = Path.Combine(RepositoryRoot.Find(), "deploy/debian/mailcluster.json");

    private readonly TestHost _host = new();

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private string Marker => Path.Combine(_host.DataDirectory, FirstAccount.MarkerName);

    public void Dispose() => _host.Dispose();

    [Fact]
    [Trait("Tier", "full")]
    public async Task The_configuration_has_the_standard_ports_outbound_delivery_and_sender_checks()
    {
        var data = Path.Combine(_host.Root, "a \"quoted\" \\ dätä");

        var run = await _host.InitAsync("--host", "MX.Example.org.", "--data", data);

        Assert.Equal((0, ""), (run.Code, run.Error));
        var loaded = ConfigurationLoader.Load(_host.Config);
        var options = loaded.Options;
        Assert.Equal(("mx.example.org", data), (options.Node.Name, options.Node.DataDirectory));
        Assert.Equal(
            [25, 110, 143, 443, 465, 587, 993, 995, 4190, 8080],
            options.Listeners.SelectMany(listener => listener.Endpoints).Select(endpoint => endpoint.Port).Order());
        Assert.True(options.Outbound.IsOn);
        Assert.True(options.Console.WebmailLogin);
        Assert.Null(options.Acme.DirectoryUrl);
        Assert.Equal(SenderChecks.Policy, options.Smtp.Bindings.Single(one => one.Name == "gateway").SenderChecks);
        Assert.Empty(loaded.Advice);
        Assert.Equal(
            [data, _host.Config, _host.MasterKeyFile],
            Directory.GetFileSystemEntries(_host.Root).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Without_ipv6_the_listeners_use_ipv4() => Assert.DoesNotContain(
        "\"[::",
        ConfigurationTemplate.Write(
            new("mx.example.org", "example.org", "", "", "", false), "/data", "/master.key", null, hasIPv6: false),
        StringComparison.Ordinal);

    [Fact]
    [Trait("Tier", "full")]
    public async Task An_acme_url_turns_on_acme_and_the_listener_on_port_80()
    {
        var run = await _host.InitAsync("--acme", "https://ca.test/directory", "--acme-email", "ann@example.org");

        Assert.Contains("certificate list", run.Output, StringComparison.Ordinal);
        var options = ConfigurationLoader.Load(_host.Config).Options;
        Assert.Equal(("https://ca.test/directory", "ann@example.org"), (options.Acme.DirectoryUrl, options.Acme.Email));
        Assert.True(options.Web.Bindings.Single(one => one.Endpoints[0].Port == 80).RedirectToHttps);
    }

    [Theory]
    [InlineData("alice", "alice")]
    [InlineData("alice@Example.ORG", "alice")]
    [InlineData("postmaster", "postmaster")]
    [Trait("Tier", "full")]
    public async Task The_store_has_the_tenant_the_user_with_the_password_and_two_signing_keys(
        string user, string localPart)
    {
        var run = await _host.InitAsync("--tenant", "Example Ltd", "--user", user, "--password", "top secret");

        Assert.DoesNotContain("top secret", run.Output, StringComparison.Ordinal);
        await AssertPasswordAsync(localPart, "example.org", "top secret");
        await using var store = await _host.OpenStoreAsync();
        Assert.NotNull(await store.Tenants.FindAsync("Example Ltd", Cancelled));
        var keys = await store.SigningKeys.ListAsync("example.org", Cancelled);
        Assert.Equal([true, true], keys.Select(key => key.IsActive));
        Assert.False(File.Exists(Marker));
    }

    [Theory]
    [InlineData("4w", 28)]
    [InlineData(null, null)]
    [Trait("Tier", "full")]
    public async Task Trash_and_junk_expire_only_on_request(string? expiry, int? days)
    {
        await _host.InitAsync(expiry is null ? [] : ["--expiry", expiry]);

        await using var store = await _host.OpenStoreAsync();
        var tenant = await store.Tenants.FindAsync("example.org", Cancelled);
        Assert.Equal(new(days, days), await new FolderExpiryStore(store.Engine).ReadAsync(tenant!.Id, Cancelled));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task It_prints_the_records_in_zone_syntax_with_a_labels_and_the_client_settings()
    {
        var lines = (await _host.InitAsync("--host", "mx.bücher.example", "--domain", "bücher.example")).Output
            .Split('\n');

        Assert.Contains("xn--bcher-kva.example. IN MX 10 mx.xn--bcher-kva.example.", lines);
        Assert.Contains("xn--bcher-kva.example. IN TXT \"v=spf1 a:mx.xn--bcher-kva.example ~all\"", lines);
        var rsa = Assert.Single(lines, line => line.Contains("k=rsa", StringComparison.Ordinal));
        Assert.Equal(255, rsa.Split('"')[1].Length);
        Assert.Single(lines, line => line.StartsWith("_dmarc.", StringComparison.Ordinal));
        Assert.Contains("  IMAP       port 993 (SSL/TLS) or port 143 (STARTTLS)", lines);
        Assert.Contains(lines, line => line.Contains("we recommend rspamd", StringComparison.Ordinal));
        Assert.Contains("  SMTP       port 465 (SSL/TLS) or port 587 (STARTTLS)", lines);
        var password = Assert.Single(lines, line => line.StartsWith("  Password", StringComparison.Ordinal))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)[1];
        await AssertPasswordAsync("admin", "bücher.example", password);
    }

    [Fact]
    public async Task Without_a_terminal_it_names_the_missing_options()
    {
        var run = await CommandRun.AsPersonAsync(null, "init", "--config", _host.Config);

        Assert.Equal(ExitCode.Usage, run.Code);
        Assert.StartsWith("Missing --host and --domain", run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--host", "mx", ExitCode.Usage)]
    [InlineData("--host", "192.0.2.1", ExitCode.Usage)]
    [InlineData("--host", "mx.example.org\",", ExitCode.Usage)]
    [InlineData("--domain", "alice@example.org", ExitCode.Usage)]
    [InlineData("--user", "alice@example.net", ExitCode.Usage)]
    [InlineData("--user", "*", ExitCode.Usage)]
    [InlineData("--tenant", " ", ExitCode.Usage)]
    [InlineData("--password", "", ExitCode.Usage)]
    [InlineData("--data", "", ExitCode.Usage)]
    [InlineData("--acme", "http://ca.test/directory", ExitCode.Usage)]
    [InlineData("--acme-email", "ann@example.org", ExitCode.Usage)]
    [InlineData("--expiry", "soon", ExitCode.Usage)]
    [InlineData("--key", "key.pem", ExitCode.Usage)]
    [InlineData("--data", "/dev/null/data", ExitCode.System)]
    [InlineData("--config", "/dev/null/mailcluster.json", ExitCode.System)]
    public async Task A_wrong_option_creates_nothing(string option, string value, int code)
    {
        var run = await _host.InitAsync(option, value);

        Assert.Equal(code, run.Code);
        Assert.Empty(Directory.GetFileSystemEntries(_host.Root));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_certificate_is_checked_before_it_is_configured()
    {
        var (certificate, key) = TestCertificate.Write(_host.Root, "mx.example.org");
        var other = TestCertificate.Write(_host.Root, "other.example.org");

        var mismatched = await _host.InitAsync("--certificate", certificate, "--key", other.KeyFile);
        var run = await _host.InitAsync("--certificate", certificate, "--key", key);

        Assert.Equal((ExitCode.NoInput, ExitCode.Done), (mismatched.Code, run.Code));
        var configured = Assert.Single(ConfigurationLoader.Load(_host.Config).Options.Tls.Certificates);
        Assert.Equal((certificate, key), (configured.CertificateFile, configured.KeyFile));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task The_unedited_file_of_the_debian_package_is_kept_under_another_name()
    {
        var packaged = await File.ReadAllBytesAsync(PackagedFile, Cancelled);
        var digest = Convert.ToHexStringLower(SHA256.HashData(packaged));
        Assert.True(
            digest == ConfigurationTarget.PackagedDigest, $"Set ConfigurationTarget.PackagedDigest to {digest}");
        File.Copy(PackagedFile, _host.Config);

        Assert.Equal(0, (await _host.InitAsync()).Code);

        Assert.Equal(packaged, await File.ReadAllBytesAsync(_host.Config + ".dist", Cancelled));
        Assert.True(ConfigurationLoader.Load(_host.Config).Options.Outbound.IsOn);
    }

    [Fact]
    public async Task An_edited_configuration_is_not_overwritten()
    {
        var edited = await File.ReadAllTextAsync(PackagedFile, Cancelled) + "// edited\n";
        await File.WriteAllTextAsync(_host.Config, edited, Cancelled);

        var run = await _host.InitAsync();

        Assert.Equal(ExitCode.Refused, run.Code);
        Assert.Equal(edited, await File.ReadAllTextAsync(_host.Config, Cancelled));
        Assert.Equal([_host.Config], Directory.GetFileSystemEntries(_host.Root));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_store_with_a_domain_is_not_overwritten()
    {
        await _host.InitAsync("--password", "first");
        File.Delete(_host.Config);

        var run = await _host.InitAsync("--password", "second");

        Assert.Equal(ExitCode.Refused, run.Code);
        Assert.False(File.Exists(_host.Config));
        await AssertPasswordAsync("admin", "example.org", "first");
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_running_node_has_to_be_stopped_and_then_its_empty_store_is_used()
    {
        await using (await _host.OpenStoreAsync())
        {
            var refused = await _host.InitAsync();

            Assert.Equal(ExitCode.System, refused.Code);
            Assert.Contains("systemctl stop mailcluster", refused.Error, StringComparison.Ordinal);
            Assert.Equal([_host.DataDirectory], Directory.GetFileSystemEntries(_host.Root));
        }

        Assert.Equal(0, (await _host.InitAsync()).Code);
    }

    [Theory]
    [InlineData("example.org")]
    [InlineData("mistyped.example")]
    [Trait("Tier", "full")]
    public async Task After_an_interrupted_run_the_next_one_starts_over(string firstDomain)
    {
        await InterruptedInitAsync(firstDomain);

        var run = await _host.InitAsync("--password", "the second");

        Assert.Equal((0, ""), (run.Code, run.Error));
        await AssertPasswordAsync("admin", "example.org", "the second");
        await using var store = await _host.OpenStoreAsync();
        Assert.Equal("example.org", Assert.Single(await store.Directory.ListDomainsAsync(null, 9, Cancelled)).Name);
        Assert.Single(await store.Tenants.ListAsync(null, 9, Cancelled));
        Assert.Equal(2, (await store.SigningKeys.ListAsync("example.org", Cancelled)).Length);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_run_that_was_killed_while_it_created_the_database_does_not_block_the_next_one()
    {
        SqliteLibrary.Load();
        var file = Path.Combine(_host.Root, "mailcluster.db");
        Directory.CreateDirectory(_host.DataDirectory);
        using (var database = Database.Open(file, create: true, cacheKibibytes: 1, TimeSpan.Zero))
        {
            // The transaction outgrows the cache, so the copies are a half-written file and its journal.
            database.Execute("BEGIN; CREATE TABLE half AS SELECT zeroblob(1000000)");
            File.Copy(file, Path.Combine(_host.DataDirectory, "mailcluster.db"));
            File.Copy($"{file}-journal", Path.Combine(_host.DataDirectory, "mailcluster.db-journal"));
        }

        var staged = new ConfigurationTarget(_host.Config).Stage("{}");

        var run = await _host.InitAsync();

        Assert.Equal((0, ""), (run.Code, run.Error));
        Assert.False(File.Exists(staged));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Only_the_owner_can_read_the_keys_even_in_a_directory_that_is_open_to_all()
    {
        Directory.CreateDirectory(_host.DataDirectory);

        await _host.InitAsync();

        Assert.Equal(
            UnixFileMode.UserRead | UnixFileMode.UserWrite,
            File.GetUnixFileMode(Path.Combine(_host.DataDirectory, "mailcluster.db")));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task The_example_certificate_only_has_to_be_uncommented()
    {
        await _host.InitAsync();
        var text = await File.ReadAllTextAsync(_host.Config, Cancelled);
        await File.WriteAllTextAsync(_host.Config, text.Replace("// {", "{", StringComparison.Ordinal), Cancelled);

        var certificate = Assert.Single(ConfigurationLoader.Load(_host.Config).Options.Tls.Certificates);

        Assert.Equal("/etc/mailcluster/privkey.pem", certificate.KeyFile);
    }

    [Theory]
    [InlineData("address already in use", "--port-offset")]
    [InlineData("Permission denied", "CAP_NET_BIND_SERVICE")]
    [InlineData("Cannot assign requested address", "an address of this machine")]
    public void A_port_that_cannot_be_opened_gets_advice_for_its_cause(string cause, string advice) => Assert.Contains(
        advice, PortHint.Of(ConfigurationLoader.Load(null).Options, $"Failed to bind to 127.0.0.1:2525: {cause}."),
        StringComparison.Ordinal);

    [Fact]
    public async Task A_store_that_was_used_after_an_interrupted_run_is_kept()
    {
        await InterruptedInitAsync("example.org");
        await using (var store = await _host.OpenStoreAsync())
        {
            await store.Directory.AddAccountsAsync("example.org", [("bob", null)], Cancelled);
        }

        Assert.Equal(ExitCode.Refused, (await _host.InitAsync()).Code);
        await AssertPasswordAsync("admin", "example.org", "first");
    }

    /// <summary>Stops after the store is filled and before the configuration is written.</summary>
    private async Task InterruptedInitAsync(string domain) =>
        await new FirstAccount(ConfigurationLoader.Load(null, _host.DataDirectory).Options, null, TimeProvider.System)
            .CreateAsync(new InitRequest("mx.example.org", domain, domain, "admin", "first", false));

    private async Task AssertPasswordAsync(string localPart, string domain, string password)
    {
        await using var store = await _host.OpenStoreAsync();
        var keys = (await store.Directory.FindAccountAsync(localPart, domain, Cancelled))!.Keys!;
        Assert.Equal<byte>(keys.StoredKey, ScramSha256.Derive(password, keys.Salt.AsSpan(), keys.Iterations).StoredKey);
    }
}
