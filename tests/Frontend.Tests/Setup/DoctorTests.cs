using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Commands.Doctor;
using MailCluster.Frontend.Commands.MasterKeys;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Frontend.Wiring;
using MailCluster.Remote.Signing;
using MailCluster.Shared.Sending;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.SealedPasswords;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores.Diagnosis;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Stores.Filters.Learning;
using MailCluster.Testing;
using MailCluster.Testing.Dns;
using Xunit;

namespace MailCluster.Frontend.Tests.Setup;

/// <summary>Each test starts from a correctly set up host whose node is stopped, and breaks one thing.</summary>
public sealed partial class DoctorTests : IAsyncLifetime
{
    private const string Host = "mx.example.org";
    private const string Address = "192.0.2.25";
    private const string Spf = $"v=spf1 a:{Host} ~all";

    private static readonly SigningKey Key = SigningKeys.Make("example.org", SigningKeys.Rsa, DateTimeOffset.UnixEpoch);

    private readonly TestHost _host = new();
    private readonly LoopbackDns _dns = new();
    private readonly string _local = $"127.{Random.Shared.Next(1, 255)}.{Random.Shared.Next(0, 256)}.25";
    private readonly JsonObject _settings = [];
    private string _keyName = "";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private string DatabaseFile => Path.Combine(_host.DataDirectory, "mailcluster.db");

    public async ValueTask InitializeAsync()
    {
        MasterKeyFiles.Create(_host.MasterKeyFile);
        Set("Store:MasterKeyFile", _host.MasterKeyFile);
        await using (var store = await _host.OpenStoreAsync())
        {
            await PasswordSealing.SealNowAsync(store);
            await store.Directory.AddDomainAsync("example.org", "example.org", Cancelled);
            await store.SigningKeys.AddAsync(Key with { IsActive = true }, Cancelled);
        }

        _keyName = SigningKeys.RecordName(Key);
        _dns.Add(Host, Address);
        _dns.AddPointer(Address, Host);
        _dns.AddExchanger("example.org", 10, Host);
        _dns.SetAuthentic("arpa");
        _dns.AddText("example.org", Spf);
        _dns.AddText(_keyName, [.. ZoneRecords.StringsOf(SigningKeys.RecordText(Key))]);
        _dns.AddText(Host, "v=spf1 a -all");
        _dns.AddText("_dmarc.example.org", "v=DMARC1; p=none");
        Set("Node:Name", Host);
        Set("Node:DataDirectory", _host.DataDirectory);
        Set("Smtp:Bindings:0:Name", "gateway");
        Set("Smtp:Bindings:0:Endpoint", "0.0.0.0:0");
        Set("Pop3:Bindings:0:Name", "pop3");
        Set("Pop3:Bindings:0:Endpoint", FreeEndpoint());
        Set("Http:Endpoint", FreeEndpoint());
        Set("Outbound:Enabled", true);
        Set("Outbound:Resolvers:0", _dns.EndPoint);
        Set("Outbound:PublicAddresses:0", Address);
        Set("BackPressure:MinFreeDisk", 0);
        Set("Smtp:Bindings:0:SenderChecks", RecommendedSettings.GatewayChecks);
        foreach (var setting in RecommendedSettings.Switches)
        {
            Set(setting.Key.Replace('.', ':'), true);
        }

        UseCertificate(TestCertificate.Write(_host.Root, Host));
    }

    public async ValueTask DisposeAsync()
    {
        await _dns.DisposeAsync();
        _host.Dispose();
    }

    [Theory]
    [InlineData("Defer", "error", "defers all mail")]
    [InlineData("Accept", "warning", "accepts mail unchecked")]
    [Trait("Tier", "full")]
    public async Task A_stopped_milter_is_reported_with_its_effect_on_mail(string fallback, string status, string text)
    {
        Set("Smtp:Bindings:0:Milters:0:Address", FreeEndpoint());
        Set("Smtp:Bindings:0:Milters:0:WhenUnavailable", fallback);

        (await DoctorAsync()).AssertProblem("milters", status, text);
    }

    [Theory]
    [InlineData("\0\0\0\rO\0\0\0\u0006\0\0\0\0\0\0\0\0", "ok")]
    [InlineData("HTTP/1.1 400 Bad Request\r\n\r\n", "error")]
    [Trait("Tier", "full")]
    public async Task A_listening_milter_must_answer_in_the_milter_protocol(string answer, string status)
    {
        using var milter = Listen();
        Set("Smtp:Bindings:0:Milters:0:Address", milter.LocalEndpoint);

        var run = DoctorAsync();
        using var connection = await milter.AcceptSocketAsync(Cancelled);
        await connection.SendAsync(System.Text.Encoding.ASCII.GetBytes(answer), Cancelled);

        Assert.Equal(status, Assert.Single((await run).Findings, one => one.Check == "milters").Status);
    }

    [Fact]
    public async Task A_recovery_address_that_an_import_has_confirmed_is_a_warning_with_the_remedy()
    {
        await using (var store = await _host.OpenStoreAsync())
        {
            var ann = new ImportedUser(1, "ann", "example.org", null, null) { Recovery = "consultant@far.test" };
            await store.Passwords.ImportAsync(new(null, [ann], []) { IsFromOtherServer = true }, Cancelled);
        }

        var run = await DoctorAsync();

        run.AssertProblem("recovery", "warning", "ann@example.org: consultant@far.test can reset");
        run.AssertProblem("recovery", "warning", "recovery remove ann@example.org");
        Assert.Equal(0, run.Code);
    }

    [Fact]
    public async Task A_threshold_that_rescues_have_raised_is_a_warning()
    {
        Set("Junk:Classifier:Enabled", true);
        Assert.Equal("ok", Assert.Single((await DoctorAsync()).Findings, one => one.Check == "classifier").Status);
        await using (var store = await _host.OpenStoreAsync())
        {
            var domain = await store.Directory.FindDomainAsync("example.org", Cancelled);
            await new FilingStore(store.Engine, TimeProvider.System)
                .AddAsync([new(domain!.Tenant, new(Filed: 100, Rescued: 20))], Cancelled);
        }

        (await DoctorAsync()).AssertProblem("classifier", "warning", "20 of 100 filed messages (20 %)");
    }

    [Theory]
    [InlineData("Smtp:Bindings:0:SenderChecks", "Off", "recommended", "not checked")]
    [InlineData("Smtp:Bindings:0:SenderChecks", "Report", "recommended", "only recorded")]
    [InlineData("Junk:Classifier:Enabled", "false", "recommended", "classifier is off")]
    [InlineData("Outbound:ResolverTrust", "Never", "dane", "not trusted")]
    public async Task A_missing_protection_is_a_warning(string key, string value, string check, string text)
    {
        Set(key, value);

        (await DoctorAsync()).AssertProblem(check, "warning", text);
    }

    [Fact]
    public async Task A_trusted_resolver_must_validate_for_dane_to_apply()
    {
        _dns.SetAuthentic("arpa", isAuthentic: false);
        (await DoctorAsync()).AssertProblem("dane", "warning", "does not validate");

        _dns.SetAuthentic("arpa");
        Assert.DoesNotContain((await DoctorAsync()).Findings, one => one.Check == "dane");
    }

    [Theory]
    [InlineData("172.28.25.1", 40, true)]
    [InlineData("fd00::/64", 40, true)]
    [InlineData("172.28.25.1", 20, false)]
    [InlineData("198.51.100.7", 100, false)]
    [InlineData("10.0.0.5", 100, false)]
    public async Task Many_connections_from_an_unknown_private_address_suggest_a_proxy(
        string source, int percent, bool warns)
    {
        Set("Accounts:TrustedNetworks:0", "10.0.0.5/32");
        var now = TimeProvider.System.GetUtcNow();
        await using (var store = await _host.OpenStoreAsync())
        {
            await new ActivityStore(store.Engine).WriteAsync(
                new(now, 1, now, 0, 0, [new(ActivityEvents.Connected, 100)], [], [new(source, percent)], []),
                DateTimeOffset.UnixEpoch, Cancelled);
        }

        Assert.Equal(warns, (await DoctorAsync()).Problems.Any(one => one.Check == "client-addresses"));
    }

    [Fact]
    public async Task A_trial_restore_is_a_warning()
    {
        Set("Restore:Trial", true);

        (await DoctorAsync()).AssertProblem("trial", "warning", "sends no mail");
    }

    [Fact]
    public async Task A_correct_host_has_only_the_warning_that_its_node_is_stopped_and_is_not_changed()
    {
        var before = await File.ReadAllBytesAsync(DatabaseFile, Cancelled);

        var run = await DoctorAsync();

        Assert.Equal((0, "warning", 1), (run.Code, run.Status, run.Warnings));
        run.AssertProblem("ports", "warning", "not running");
        Assert.Equal(
            [
                "configuration", "database", "master-key", "disk", "ports", "classifier", "certificates", "reverse-dns",
                "domains", "deliverability", "outbound",
            ],
            run.Findings.Select(one => one.Check).Distinct());
        Assert.Equal(before, await File.ReadAllBytesAsync(DatabaseFile, Cancelled));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_running_node_is_recognized_and_so_is_a_listener_that_was_added_since_its_start()
    {
        await using var node = await StartNodeAsync();

        var run = await DoctorAsync();
        Set("Imap:Bindings:0:Name", "imap");
        Set("Imap:Bindings:0:Endpoint", FreeEndpoint());

        Assert.Empty(run.Problems);
        Assert.Equal("ok", run.Status);
        (await DoctorAsync()).AssertProblem("ports", "error", "Restart the node");
    }

    [Fact]
    public async Task An_invalid_configuration_is_reported_as_json_with_exit_code_78()
    {
        Set("Outbound:Enable", true);

        var run = await DoctorAsync();

        Assert.Equal(ExitCode.Configuration, run.Code);
        run.AssertProblem("configuration", "error", "Outbound:Enable");
    }

    [Theory]
    [InlineData("Outbound:Enabled", "false", "outbound", "warning", "Set Outbound.Enabled to true")]
    [InlineData("BackPressure:MinFreeDisk", "9000000000000000000", "disk", "error", "refuses new mail")]
    [InlineData("Accounts:NtlmUserFile", "/nonexistent/users", "configuration", "error", "Accounts.NtlmUserFile")]
    [InlineData("Outbound:HostName", "mx", "reverse-dns", "error", "not fully qualified")]
    [InlineData("Outbound:HostName", "unknown.example.org", "reverse-dns", "error", "no A or AAAA record")]
    [InlineData("Tls:Certificates:0:KeyFile", "/nonexistent/key", "certificates", "error", "cannot be read")]
    [InlineData("Outbound:AuthorityFile", null, "certificates", "warning", "will not trust")]
    [Trait("Tier", "full")]
    public async Task A_wrong_setting_is_named(string key, string? value, string check, string status, string text)
    {
        Set(key, value);

        (await DoctorAsync()).AssertProblem(check, status, text);
    }

    [Fact]
    public async Task A_port_that_another_program_holds_is_an_error_that_names_the_process()
    {
        using var other = Listen();
        Set("Pop3:Bindings:0:Endpoint", other.LocalEndpoint);

        var run = await DoctorAsync();

        var error = Assert.Single(run.Problems, one => one.Status == "error");
        Assert.Contains($"(process {Environment.ProcessId})", error.Message, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Refused, run.Code);
        Assert.False(other.Pending());
    }

    [Theory]
    [InlineData(Host, -1, "error", "expired on")]
    [InlineData(Host, 5, "warning", "expires on")]
    [InlineData("other.example.org", 60, "warning", "No configured certificate is valid for this name")]
    [Trait("Tier", "full")]
    public async Task A_certificate_must_be_current_and_have_the_host_name(
        string name, int daysLeft, string status, string text)
    {
        UseCertificate(TestCertificate.Write(_host.Root, name, daysLeft));

        (await DoctorAsync()).AssertProblem("certificates", status, text);
    }

    [Fact]
    public async Task Each_address_that_sends_mail_needs_a_ptr_record_with_the_host_name()
    {
        _dns.Add(Host, "2001:db8::25");
        (await DoctorAsync()).AssertProblem("reverse-dns", "error", "no PTR record");

        _dns.AddPointer("2001:db8::25", "static.provider.example");
        (await DoctorAsync()).AssertProblem("reverse-dns", "error", $"static.provider.example, not {Host}");

        Set("Outbound:AddressFamilies", "V4Only");
        Assert.Equal(0, (await DoctorAsync()).Code);
    }

    [Fact]
    public async Task A_missing_record_is_printed_ready_to_publish()
    {
        _dns.Remove(_keyName);

        (await DoctorAsync()).AssertProblem("domains", "error", $"{_keyName}. IN TXT \"v=DKIM1; k=rsa; p=");
    }

    [Fact]
    public async Task A_published_key_that_does_not_sign_is_reported_with_the_command_that_activates_it()
    {
        await using (var store = await _host.OpenStoreAsync())
        {
            await store.SigningKeys.SetActiveAsync("example.org", _keyName.Split('.')[0], false, Cancelled);
        }

        (await DoctorAsync()).AssertProblem("domains", "warning", "mailcluster domain dns example.org");
    }

    [Fact]
    public async Task Text_from_dns_cannot_control_the_terminal()
    {
        _dns.AddText("example.org", "v=spf1 \u001b[2J");

        var text = (await RunAsync()).Output;

        Assert.Contains("v=spf1 ?[2J", text, StringComparison.Ordinal);
        Assert.Contains($"example.org. IN TXT \"{Spf}\"", text, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_gateway_that_may_be_in_relay_from_is_reported_until_it_is_declared()
    {
        _dns.Remove("example.org");
        _dns.AddExchanger("example.org", 10, "mx.filter.example");
        _dns.AddText("example.org", Spf);
        _dns.Add("mx.filter.example", "192.0.2.77");
        Set("Outbound:AllowedNetworks:0", "192.0.2.0/24");
        var withoutRelay = await DoctorAsync();
        Set("Smtp:Bindings:1:Name", "relay");
        Set("Smtp:Bindings:1:Role", "Relay");
        Set("Smtp:Bindings:1:Endpoint", FreeEndpoint());
        Set("Smtp:Bindings:1:RelayFrom:0", "198.51.100.0/24");

        var undeclared = await DoctorAsync();
        await ChangeAsync((store, domain) => store.SetByHostAsync(domain, DomainRouting.Gateway, true, Cancelled));
        var withoutNetworks = await DoctorAsync();
        await using (var store = await _host.OpenStoreAsync())
        {
            var domain = await store.Directory.FindDomainAsync("example.org", Cancelled);
            await new DomainSettingStore(store.Engine).SetTrustAsync(domain!, "198.51.100.0/24", Cancelled);
        }

        var onlyTrusted = await DoctorAsync();
        await ChangeAsync((store, domain) => store.SetGatewayAsync(domain, "198.51.100.0/24", Cancelled));
        var declared = await DoctorAsync();

        withoutRelay.AssertProblem("domains", "error", "The preferred MX is another host");
        Assert.Contains(undeclared.Problems, one => one.Message.Contains("forged From", StringComparison.Ordinal));
        withoutNetworks.AssertProblem("domains", "warning", "domain gateway example.org");
        onlyTrusted.AssertProblem("domains", "warning", "domain gateway example.org");
        Assert.DoesNotContain(declared.Problems, one => one.Check == "domains");

        async Task ChangeAsync(Func<RoutingStore, DomainRecord, Task> change)
        {
            await using var store = await _host.OpenStoreAsync();
            await change(new(store.Engine), (await store.Directory.FindDomainAsync("example.org", Cancelled))!);
        }
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Many_domains_are_all_checked_while_the_text_stays_short()
    {
        var names = await AddDomainsAsync(DomainCheck.PageSize + 1);

        var run = await DoctorAsync();
        var text = (await RunAsync()).Output;
        var one = await DoctorAsync("--domain", "Example.org", "--domain", "unknown.example");

        Assert.Equal(
            names.Select(name => $"{name} MX"),
            run.Problems.Select(problem => problem.Subject).Where(subject => subject.EndsWith('X')));
        var hidden = (4 * names.Length) - DoctorReport.ProblemsShownMax;
        Assert.Contains($"Not shown: {hidden} more", text, StringComparison.Ordinal);
        one.AssertProblem("domains", "error", "unknown.example: This domain is not hosted here");
    }

    [Fact]
    public async Task When_dns_fails_for_many_domains_in_a_row_the_other_domains_are_not_queried()
    {
        var names = await AddDomainsAsync(3 * DomainCheck.FailuresMax);
        Array.ForEach(names, name => _dns.SetFault(name, DnsFault.ServerFailure));

        var run = await DoctorAsync();

        Assert.Contains(run.Findings, one => one.Message.Contains("the check ended", StringComparison.Ordinal));
        Assert.Equal(0, _dns.Questions(names[^1], DnsRecordType.Mx));
    }

    [Theory]
    [InlineData("220 mx.example.net ESMTP\r\n", "ok", "QUIT")]
    [InlineData("554 listed\r\n", "error", null)]
    [Trait("Tier", "full")]
    public async Task Only_the_named_server_is_probed(string greeting, string status, string? command)
    {
        using var server = Listen();
        _dns.Add("mx.example.net", _local);
        Set("Outbound:Port", ((IPEndPoint)server.LocalEndpoint).Port);
        Set("Outbound:Routes:0:Hosts:0", server.LocalEndpoint);
        Assert.Equal("skipped", (await DoctorAsync()).Findings[^1].Status);
        Assert.False(server.Pending());

        var running = DoctorAsync("--probe", "mx.example.net");
        using var client = await server.AcceptTcpClientAsync(Cancelled);
        await client.GetStream().WriteAsync(System.Text.Encoding.ASCII.GetBytes(greeting), Cancelled);
        using var reader = new StreamReader(client.GetStream());

        Assert.Equal(command, await reader.ReadLineAsync(Cancelled));
        Assert.Equal(status, (await running).Findings[^1].Status);
    }

    [Fact]
    public async Task A_port_that_cannot_be_reached_suggests_a_smart_host()
    {
        (await DoctorAsync("--probe", FreeEndpoint())).AssertProblem("outbound", "error", "Outbound.Routes");
        Assert.Equal(ExitCode.Usage, (await RunAsync("--probe", "smtp://mx.example.net")).Code);
    }

    [Theory]
    [InlineData("INSERT INTO schema_version VALUES (9999, 'future', 0)", "error", "newer version")]
    [InlineData("DELETE FROM schema_version WHERE version > 3", "warning", "migrates the schema")]
    [InlineData("UPDATE history SET id = 'another'", "error", "store accept-restore")]
    [Trait("Tier", "full")]
    public async Task A_store_that_a_node_would_change_or_refuse_is_reported(string sql, string status, string text)
    {
        using (var database = Database.Open(DatabaseFile, create: false, 64, TimeSpan.FromSeconds(1)))
        {
            database.Execute(sql);
        }

        (await DoctorAsync()).AssertProblem("database", status, text);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_damaged_store_is_an_error_and_a_missing_one_is_not_created()
    {
        var bytes = await File.ReadAllBytesAsync(DatabaseFile, Cancelled);
        bytes.AsSpan(bytes.Length / 2).Fill(0xFF);
        await File.WriteAllBytesAsync(DatabaseFile, bytes, Cancelled);
        (await DoctorAsync()).AssertProblem("database", "error", "mailcluster restore");

        Directory.Delete(_host.DataDirectory, recursive: true);
        (await DoctorAsync()).AssertProblem("database", "warning", "no store here yet");
        Assert.False(Directory.Exists(_host.DataDirectory));
    }

    [Fact]
    public async Task Run_as_root_it_reports_files_that_the_user_of_the_node_cannot_use()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "needs root");
        using var chown = System.Diagnostics.Process.Start("chown", ["nobody", _host.DataDirectory]);
        await chown.WaitForExitAsync(Cancelled);

        var run = await DoctorAsync();

        run.AssertProblem("disk", "error", "chown -R nobody");
        run.AssertProblem("certificates", "error", "nobody, who cannot read");
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task On_postgresql_it_creates_no_table_and_reads_the_domains_beside_a_running_node()
    {
        Assert.SkipWhen(PostgresServer.Missing is not null, PostgresServer.Missing ?? "");
        Directory.Delete(_host.DataDirectory, recursive: true);
        Set("Store:Kind", "PostgreSql");
        Set("Cluster:Endpoint", FreeEndpoint());
        Set("Store:ConnectionString", PostgresServer.Shared.ConnectionTo("missing"));
        (await DoctorAsync()).AssertProblem("database", "error", "CREATE DATABASE");

        Set("Store:ConnectionString", await PostgresServer.Shared.NewDatabaseAsync());
        await DoctorAsync();
        Assert.Contains((await DoctorAsync()).Problems, one => one.Message == "There is no store here yet.");

        Directory.CreateDirectory(_host.DataDirectory);
        await using var node = await StartNodeAsync();
        await node.Store.Directory.AddDomainAsync("example.org", "example.org", Cancelled);
        var run = await DoctorAsync();

        Assert.Equal(0, run.Code);
        run.AssertProblem("domains", "warning", "no DKIM key");
        Assert.DoesNotContain(run.Problems, one => one.Check == "ports");
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task It_warns_if_postgresql_allows_fewer_connections_than_the_pools_can_open()
    {
        Assert.SkipWhen(PostgresServer.Missing is not null, PostgresServer.Missing ?? "");
        using var server = new PostgresServer("max_connections = 20");
        Set("Store:Kind", "PostgreSql");
        Set("Cluster:Endpoint", FreeEndpoint());
        Set("Store:ConnectionString", await server.NewDatabaseAsync());
        Assert.Contains((await DoctorAsync()).Problems,
            one => one.Message.Contains("max_connections", StringComparison.Ordinal));

        Set("Store:ReadConnections", 4);
        Set("Store:CommitConnections", 2);
        Assert.DoesNotContain((await DoctorAsync()).Problems,
            one => one.Message.Contains("max_connections", StringComparison.Ordinal));
    }

    [Fact]
    public async Task It_reports_an_object_store_that_is_absent_foreign_or_not_configured()
    {
        var directory = Path.Combine(_host.Root, "objects");
        var marker = Path.Combine(directory, BucketOwnership.MarkerName);
        Set("Store:Objects:Directory", directory);
        (await DoctorAsync()).AssertProblem("objects", "error", "does not exist");

        Directory.CreateDirectory(directory);
        Assert.Equal("ok", Assert.Single((await DoctorAsync()).Findings, one => one.Check == "objects").Status);
        Assert.Empty(Directory.GetFileSystemEntries(directory));

        File.WriteAllText(
            marker, """{"store":"other","history":"","database":"","generation":1,"renewed":"2026-01-01T00:00:00Z"}""");
        (await DoctorAsync()).AssertProblem("objects", "error", "another cluster");

        File.Delete(marker);
        await using (var store = await _host.OpenStoreAsync())
        {
            await store.Engine.WriteAsync(
                async session => await session.RunAsync(
                        "INSERT INTO body (id, octets, chunks, head, object) VALUES (7, 0, -1, x'', 'a')")
                    + await session.RunAsync("INSERT INTO unmoved_body (body, since, due) VALUES (7, 0, 0)"),
                Cancelled);
        }

        (await DoctorAsync()).AssertProblem("objects", "warning", "1 message that could not become");
        _settings.Remove("Store:Objects:Directory");
        (await DoctorAsync()).AssertProblem("objects", "error", "none is configured");
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task It_reports_missing_credentials_and_an_s3_server_that_is_down()
    {
        var credentials = Path.Combine(_host.Root, "credentials");
        Set("Store:Objects:Endpoint", $"http://{FreeEndpoint()}");
        Set("Store:Objects:Bucket", "mail");
        Set("Store:Objects:CredentialsFile", credentials);
        Set("Store:Objects:Timeout", "00:01:00"); // On a busy machine, loading the S3 client takes seconds.
        (await DoctorAsync()).AssertProblem("objects", "error", credentials);

        File.WriteAllText(credentials, "aws_access_key_id = key\naws_secret_access_key = secret\n");
        (await DoctorAsync()).AssertProblem("objects", "error", "refused");
    }

    private void Set(string key, object? value) => _settings[key] = value?.ToString();

    private void UseCertificate(TestCertificate certificate)
    {
        Set("Tls:Certificates:0:CertificateFile", certificate.CertificateFile);
        Set("Tls:Certificates:0:KeyFile", certificate.KeyFile);
        Set("Outbound:AuthorityFile", certificate.CertificateFile);
    }

    private TcpListener Listen()
    {
        var listener = new TcpListener(IPAddress.Parse(_local), 0);
        listener.Start();
        return listener;
    }

    private string FreeEndpoint() => $"{_local}:{FreePort.Reserve()}";

    private async Task<string[]> AddDomainsAsync(int count)
    {
        string[] names = [.. Enumerable.Range(1000, count).Select(number => $"d{number}.example")];
        await using var store = await _host.OpenStoreAsync();
        foreach (var chunk in names.Chunk(64))
        {
            await Task.WhenAll(chunk.Select(name => store.Directory.AddDomainAsync("many", name, Cancelled)));
        }

        return names;
    }

    private async Task<Node> StartNodeAsync()
    {
        var options = ConfigurationLoader.Load(WriteConfiguration()).Options;
        var gateway = options.Smtp.Bindings[0] with { Endpoints = [new(IPAddress.Loopback, 0)] };
        var node = await Composition.OpenAsync(
            options with { Smtp = options.Smtp with { Bindings = [gateway] } }, Stream.Null, TimeProvider.System);
        await node.StartAsync(Cancelled);
        return node;
    }

    private string WriteConfiguration()
    {
        File.WriteAllText(_host.Config, $$"""{ "MailCluster": {{_settings.ToJsonString()}} }""");
        return _host.Config;
    }

    private Task<CommandRun> RunAsync(params string[] arguments) =>
        CommandRun.AsPersonAsync(null, ["doctor", "--config", WriteConfiguration(), .. arguments]);

    private async Task<DoctorRun> DoctorAsync(params string[] arguments) =>
        DoctorRun.Of(await RunAsync(["--json", .. arguments]));
}
