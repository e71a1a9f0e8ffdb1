using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Upgrades;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Maintenance.Upgrades;

/// <summary>The steps before and after the first start of this version, on the stores of released versions.</summary>
[Trait("Group", "upgrades")]
public sealed class UpgradeCheckTests : IDisposable
{
    /// <summary>Alice was converted and may not send. Bob has IMAP and SMTP off. Carol is suspended.</summary>
    private static readonly string Accounts = $"""
        UPDATE account SET is_shared = 1 WHERE folded IN ('alice', 'bob');
        UPDATE account SET switches_off = 5 WHERE folded = 'bob';
        UPDATE account SET switches_off = 32 WHERE folded = 'alice';
        INSERT INTO send_as SELECT id, 'alice@example.test', 0 FROM account WHERE folded = 'bob';
        UPDATE account SET suspended = TRUE WHERE folded = 'carol';
        INSERT INTO share (mailbox, kind, name, grantee, rights)
            SELECT id, 1, '', -2 * tenant - 1, 3071 FROM account WHERE is_shared = 1;
        INSERT INTO collection SELECT id, 9, 1, 'mine', 9, 0, 1, 1, 0, '' FROM account;
        INSERT INTO collection_item SELECT id, 9, 'one.ics', 9, 'one', 'VEVENT', 0, 0, 0, 0, 0, 1, '',
            CAST('{CallPlayer.Event("CLASS:PRIVATE")}' AS bytea) FROM account;
        INSERT INTO administrator (id, tenant, name, folded, role, salt, iterations, stored_key, server_key, created)
            SELECT 1, a.tenant, 'carol', 'carol@' || d.folded, 1, salt, 1, salt, salt, 0
            FROM account a JOIN domain d ON d.id = a.domain WHERE a.folded = 'carol';
        {Conversion("alice")}
        """;

    private readonly ReleasedStore _store = new();

    public void Dispose() => _store.Dispose();

    [Theory]
    [InlineData("sqlite")]
    [InlineData("postgres")]
    public async Task The_check_names_the_accounts_that_the_rules_after_0_7_concern(string store)
    {
        await _store.LoadAsync("0.7.0", store);
        _store.Sql(Accounts);
        string schema = _store.Sql("SELECT max(version) FROM schema_version");

        JsonNode report = _store.Check(exitCode: 0);

        Assert.Null(report["canGoBackTo"]);
        Assert.Equal(
            [
                "share-follows-switches bob@example.test",
                "send-as-follows-switches alice@example.test bob@example.test",
                "administrator-locked carol", "team-events-shown bob@example.test",
            ],
            Changes(report));
        Assert.Equal(schema, _store.Sql("SELECT max(version) FROM schema_version"));
    }

    [Theory]
    [InlineData("0.3.0", "postgres")]
    [InlineData("0.6.0", "sqlite")]
    public async Task The_check_reads_a_store_from_before_the_features(string version, string store)
    {
        await _store.LoadAsync(version, store);
        Assert.Empty(Changes(_store.Check(exitCode: 0)));
    }

    [Theory]
    [InlineData("sqlite")]
    [InlineData("postgres")]
    public async Task An_upgrade_from_0_8_notes_conversions_and_has_no_way_back(string store)
    {
        await _store.LoadAsync("0.8.0", store);
        _store.Sql(Accounts);
        JsonNode report = _store.Check(exitCode: 0);
        Assert.Null(report["canGoBackTo"]);
        Assert.Equal(["personal-events-hidden alice@example.test"], Changes(report));

        using Node node = Node.Start(_store.Settings);

        Assert.Equal("1", _store.Sql("SELECT count(*) FROM account WHERE was_personal = 1"));
        Assert.True(UpgradeWitness.IsFinished(node));
    }

    [Theory]
    [InlineData("sqlite")]
    [InlineData("postgres")]
    public async Task An_upgrade_from_the_previous_release_shows_its_state_and_finishes_by_itself(string store)
    {
        await _store.LoadAsync("0.9.0", store);
        _store.Settings.Root["Upgrade"] = new JsonObject { ["FinishAfter"] = "00:00:00" };
        JsonNode report = _store.Check(exitCode: 0);
        Assert.Equal("0.9.0", (string?)report["canGoBackTo"]);
        Assert.Null(report["finishesUpgradeTo"]);
        Assert.Empty(report["refusedSettings"]!.AsArray());
        Assert.Empty(Changes(report));

        using OtherHosts hosts = new();
        hosts.Connect(_store.Settings);
        using (Node node = Node.Start(_store.Settings))
        {
            _store.Sql($"UPDATE upgrade_clock SET running = {TimeSpan.FromDays(7).TotalMilliseconds}, counted = 0");
            node.Admin("tenant", "rename", "books", "wakes the job");
            Until.True(() => _store.Sql("SELECT counted FROM upgrade_clock") != "0", "the job has run");
            Assert.Matches("go back to 0.9.0. It will not finish", AdminCommand.Try(node, "doctor", "--json").Output);
            Assert.Matches("(?m)^mailcluster_upgrade_unfinished 1", Tool.Run("curl", "-s", $"{node.Http}metrics"));
            Assert.Equal(0, node.Stop());
        }

        _store.Settings.Root.Remove("Upgrade");
        using Node again = Node.Start(_store.Settings);
        Until.True(() => UpgradeWitness.IsFinished(again), "the upgrade has finished by itself");
        Assert.Equal("upgrade-finish", _store.Sql("SELECT actor FROM audit WHERE action = 'upgrade.finish'"));
    }

    [Theory]
    [InlineData("sqlite")]
    [InlineData("postgres")]
    public async Task A_domain_whose_mx_is_elsewhere_is_listed_and_can_be_switched_before_the_finish(string store)
    {
        await _store.LoadAsync(StoredDataTests.UnfinishedUpgrade, store);
        using OtherHosts hosts = new();
        hosts.Connect(_store.Settings);
        hosts.AddHost("example.test");
        Assert.Equal(["mx-elsewhere example.test"], Changes(_store.Check(exitCode: 0)));
        _store.Sql("INSERT INTO tenant_lock (tenant, message) SELECT tenant, '' FROM domain WHERE name = 'example.test'");
        Assert.Matches(
            "^locked-domain-follows-mx example.test,locked-forwards-wait ",
            string.Join(',', Changes(_store.Check(exitCode: 0))));
        _store.Sql("DELETE FROM tenant_lock");

        using Node node = Node.Start(_store.Settings);

        Assert.Matches("domain follow-mx", AdminCommand.Try(node, "doctor", "--json").Output);
        Assert.Matches("is pending", node.Admin("domain", "add", "next.test", "--tenant", "books", "--require-proof"));
        Assert.Matches("is delivered here", node.Admin("domain", "routing", "example.test"));
        node.Admin("domain", "follow-mx");
        Assert.Matches("goes to the MX", node.Admin("domain", "routing", "example.test"));
        string[] unknownToPrevious =
        [
            "routing example.test gateway", "routing example.test remote", "gateway example.test 192.0.2.1",
            "default-routing local",
        ];
        Assert.All(unknownToPrevious, line => Assert.Matches(
            "until the upgrade is finished", AdminCommand.Try(node, ["domain", .. line.Split(' ')]).Output));
        Assert.False(UpgradeWitness.IsFinished(node));
    }

    [Fact]
    public async Task The_routes_for_webmail_answer_only_after_the_finish()
    {
        await _store.LoadAsync(StoredDataTests.UnfinishedUpgrade, "sqlite");
        _store.Settings.Root["Web"] =
            JsonNode.Parse("""{ "Bindings": [{ "Endpoint": "127.0.0.1:0", "Tls": "None" }] }""");
        using Node node = Node.Start(_store.Settings);
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        Uri route = new($"http://{node.Endpoint("web")}/console/api/webmail/host");

        using HttpResponseMessage before = await http.GetAsync(route, TestContext.Current.CancellationToken);
        node.Admin("upgrade", "finish");
        using HttpResponseMessage after = await http.GetAsync(route, TestContext.Current.CancellationToken);

        Assert.Equal(501, (int)before.StatusCode);
        Assert.Equal(200, (int)after.StatusCode);
    }

    /// <summary>The record of 0.8.0 stands in for that of the previous release, which may know all settings.</summary>
    [Fact]
    public async Task The_check_names_the_settings_that_close_the_way_back()
    {
        await _store.LoadAsync("0.9.0", "sqlite");
        _store.Settings.Root["Log"] = new JsonObject { ["SlowCommands"] = "00:00:01" };
        string record = Path.Combine(Programs.Root, "tests/Integration/Stored/0.8.0/settings.tsv");
        using StringWriter output = new();
        Terminal terminal = new(TextReader.Null, output, output, isInteractive: false);
        Command check = UpgradeCheckCommand.Make(terminal, TimeProvider.System, () => new(File.ReadLines(record)));
        check.Add(new Option<string?>("--config"));
        string[] arguments = ["--config", _store.Settings.WriteConfiguration()];

        Assert.Equal(0, await check.Parse(arguments).InvokeAsync(null, TestContext.Current.CancellationToken));
        Assert.Matches("Way back: 0.9.0 .*, but not with this configuration", output.ToString());
        Assert.Matches("Warning: .* MailCluster:Log:SlowCommands. Remove it before you go back", output.ToString());

        output.GetStringBuilder().Clear();
        await check.Parse([.. arguments, "--json"]).InvokeAsync(null, TestContext.Current.CancellationToken);
        JsonArray refused = JsonNode.Parse(output.ToString())!["refusedSettings"]!.AsArray();
        Assert.Contains("MailCluster:Log:SlowCommands", refused.Select(setting => (string?)setting!["setting"]));
    }

    [Theory]
    [InlineData("0.8.0")]
    [InlineData("0.9.0")]
    public async Task The_check_finds_a_store_that_was_rolled_back(string version)
    {
        await _store.LoadAsync(version, "sqlite");
        _store.Check(exitCode: 0);
        _store.Sql("UPDATE commit_token SET token = 1");

        Assert.Matches("accept-restore", _store.Check(exitCode: 1)["problems"]!.ToJsonString());
    }

    [Theory]
    [InlineData("sealed", "Store", """{ "MasterKeyFile": "KEY" }""", "is the wrong one")]
    [InlineData("sqlite", "Http", """{ "Endpoint": "BUSY" }""", "is the port of")]
    [InlineData(
        "sqlite", "Outbound", """{ "Routes": [{ "Domain": "*", "Tenant": "x", "Hosts": ["BUSY"] }] }""", "\"x\"")]
    [InlineData("postgres", "Cluster", """{ "Endpoint": "BUSY" }""", "is the port of")]
    [InlineData("postgres", "Tls", """{ "Certificates": [{ "CertificateFile": "KEY", "KeyFile": "KEY" }] }""", "cert")]
    public async Task A_refused_start_has_not_migrated_the_store(string store, string name, string json, string error)
    {
        await _store.LoadAsync("0.7.0", store);
        using TcpListener busy = new(IPAddress.Loopback, 0);
        busy.Start();
        _store.Settings.Root[name] = JsonNode.Parse(json
            .Replace("KEY", _store.Workplace.Write("wrong.key", new string('1', 64)), StringComparison.Ordinal)
            .Replace("BUSY", $"{busy.LocalEndpoint}", StringComparison.Ordinal));
        string schema = _store.Sql("SELECT max(version) FROM schema_version");

        ToolResult refused = Node.Refused(_store.Settings);

        Assert.Contains(error, refused.Output, StringComparison.Ordinal);
        Assert.Equal(71, refused.ExitCode);
        Assert.Equal(schema, _store.Sql("SELECT max(version) FROM schema_version"));
        _store.Check(exitCode: error == "is the port of" ? 0 : 78);
    }

    private static string Conversion(string user) => $"""
        INSERT INTO audit (at, actor, role, source, action, tenant, account, target, changes)
            SELECT 0, '', 0, '', 'shared-mailbox.convert', tenant, id, '', '' FROM account WHERE folded = '{user}';
        """;

    private static IEnumerable<string> Changes(JsonNode report) => report["changes"]!.AsArray()
        .Select(change => $"{change!["id"]} {string.Join(' ', change["accounts"]!.AsArray())}");
}
