using System.Diagnostics;
using System.Text.Json.Nodes;
using MailCluster.Integration.Filters.JunkControl;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Maintenance;

/// <summary>Changes the configuration file of one running node. It is restored after each test.</summary>
[Trait("Group", "operations")]
public sealed class ReloadTests(ReloadTests.Site site) : IClassFixture<ReloadTests.Site>, IDisposable
{
    private const string Letter = "Subject: reload\r\n\r\nbody\r\n";

    private readonly JsonNode _original = site.Settings.Root.DeepClone();

    private Node Node => site.Node;

    private JsonObject Root => site.Settings.Root;

    private JsonObject Gateway => site.Settings.Gateway;

    public void Dispose()
    {
        Root.Clear();
        foreach ((string section, JsonNode? keys) in _original.AsObject())
        {
            Root[section] = keys?.DeepClone();
        }

        Reload();
    }

    [Fact]
    public void New_connections_get_a_changed_limit_and_open_ones_keep_the_old_one()
    {
        using Dialogue open = Dialogue.Smtp(Node.Smtp);
        Gateway["MaxMessageSize"] = 100_000;

        Assert.Contains("applied: Smtp:Bindings:0:MaxMessageSize\n", Reload(), StringComparison.Ordinal);

        using Dialogue later = Dialogue.Smtp(Node.Smtp);
        later.Ask("MAIL FROM:<a@far.test> SIZE=200000", "552");
        open.Ask("MAIL FROM:<a@far.test> SIZE=200000", "250");
    }

    [Fact]
    public void Connections_from_before_a_reload_count_against_the_new_limit()
    {
        using Dialogue open = Dialogue.Pop3(Node.Pop3, Node.User(1), Node.Password(1));
        site.Settings.Pop3["MaxConnections"] = 1;
        Reload();

        using (Dialogue refused = Dialogue.Connect(Node.Pop3))
        {
            refused.Expect("-ERR");
        }

        open.Ask("NOOP", "+OK");
        site.Settings.Pop3.Remove("MaxConnections");
        Reload();
        using Dialogue served = Dialogue.Connect(Node.Pop3);
        served.Expect("+OK");
    }

    [Fact]
    public async Task A_milter_can_be_added_and_removed()
    {
        await using ScriptedFilter milter =
            new(ScriptedFilter.Answering(new Dictionary<char, string[]> { ['E'] = ["r"] }));
        Gateway["Milters"] = new JsonArray(new JsonObject { ["Address"] = milter.Address });
        Reload();
        using Dialogue filtered = Dialogue.Smtp(Node.Smtp);

        Gateway["Milters"] = new JsonArray();
        Reload();

        Assert.StartsWith("550", EndOfData(filtered), StringComparison.Ordinal);
        using Dialogue unfiltered = Dialogue.Smtp(Node.Smtp);
        Assert.StartsWith("250", EndOfData(unfiltered), StringComparison.Ordinal);
    }

    [Fact]
    public void A_block_list_and_greylisting_can_be_turned_on_and_off()
    {
        site.Hosts.Dns.Add("2.0.0.127.block.test", "127.0.0.2");
        site.Hosts.Dns.Add("9.2.0.192.block.test", "127.0.0.2");
        Assert.StartsWith("250", RcptFrom("192.0.2.9"), StringComparison.Ordinal);
        Root["Smtp"]!["DnsLists"] = JsonNode.Parse(
            """{ "RefuseScore": 1, "Timeout": "30s", "Lists": [{ "Zone": "block.test" }] }""");
        Root["Smtp"]!["Greylisting"] = JsonNode.Parse("""{ "Enabled": true }""");
        Reload();
        (string listed, string unknown) = (RcptFrom("192.0.2.9"), RcptFrom("198.51.100.1"));

        Root["Smtp"]!.AsObject().Remove("DnsLists");
        Root["Smtp"]!["Greylisting"] = new JsonObject();
        Assert.DoesNotContain("needs a restart", Reload(), StringComparison.Ordinal);

        Assert.Matches(@"^5\d\d .*block\.test", listed);
        Assert.StartsWith("4", unknown, StringComparison.Ordinal);
        Assert.StartsWith("250", RcptFrom("192.0.2.9"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_new_route_and_a_new_sending_limit_apply_to_the_next_message()
    {
        Receiver exchanger = site.Hosts.Add("routed.test");
        var smartHost = site.Hosts.AddHost("unused.test");
        Receiver relay = site.Hosts.Listen(smartHost);
        Submission.Send(Node, 2, Letter, "first@routed.test");
        Assert.Equal(["first@routed.test"], exchanger.Single().Recipients);

        Root["Outbound"]!["Routes"] = JsonNode.Parse($$"""[{ "Domain": "routed.test", "Hosts": ["{{smartHost}}"] }]""");
        Root["Outbound"]!["MaxRecipientsPerUserAndHour"] = 2;
        Root["Outbound"]!["MaxRecipientsPerUserAndDay"] = 2; // in case the test crosses a full hour
        Reload();

        Submission.Send(Node, 2, Letter, "second@routed.test");
        Assert.Equal(["second@routed.test"], relay.Single().Recipients);
        Submission.Send(Node, 2, Letter, "third@routed.test");
        Assert.Matches("held.*third@routed|third@routed.*held", Node.Admin("queue", "list"));
    }

    [Fact]
    public void A_new_default_quota_and_login_limit_apply_at_once()
    {
        Node.Deliver(3, Letter);
        Root["Quota"] = new JsonObject { ["StorageOctets"] = "1M" };
        Root["Accounts"] = new JsonObject { ["MaxLogonFailuresPerUser"] = 1, ["MaxLogonDelay"] = "00:00:00" };
        Reload();
        using Dialogue submission = Submission.LogIn(Node, 4);
        using Dialogue pop3 = Dialogue.Connect(Node.Pop3);

        submission.Ask($"MAIL FROM:<{Node.User(4)}> SIZE=2000000", "250");
        Assert.Contains(".2.2", submission.Ask($"RCPT TO:<{Node.User(3)}>"), StringComparison.Ordinal);
        pop3.Expect("+OK");
        foreach (string password in (string[])["wrong", Node.Password(5)])
        {
            pop3.Ask($"USER {Node.User(5)}", "+OK");
            pop3.Ask($"PASS {password}", "-ERR");
        }
    }

    [Fact]
    public void Sighup_changes_the_log_and_turns_on_a_line_for_each_message()
    {
        Root["Log"] = new JsonObject { ["Level"] = "Information" };
        Reload();
        Node.Deliver(1, Letter);
        Assert.DoesNotContain(" delivered: client=", Node.LogUpToNow(), StringComparison.Ordinal);
        Root["Log"] = new JsonObject { ["Format"] = "Text", ["Messages"] = true };
        site.Settings.WriteConfiguration();

        Node.HangUp();

        AwaitLog(@"info .*\[2303\] Reloaded .*Log:Format, Log:Level, Log:Messages");
        using Dialogue smtp = Dialogue.Smtp(Node.Smtp);
        string id = EndOfData(smtp).Trim().Split(' ')[^1];
        AwaitLog($@"\[2023\] Message {id} delivered: client=127.0.0.1, .*from=<a@far.test>, to=<{Node.User(1)}>");
    }

    [Fact]
    public void A_setting_that_needs_a_restart_is_named_until_it_is_changed_back()
    {
        JsonNode? endpoint = Gateway["Endpoint"]!.DeepClone();
        JsonNode node = Root[nameof(Node)]!;
        (Gateway["Endpoint"], node["Name"]) = ("127.0.0.2:0", "mx2.example.test");
        Reload();

        string second = Reload();
        (Gateway["Endpoint"], node["Name"]) = (endpoint, "mx1.example.test");

        Assert.Contains(
            "needs a restart: Node:Name\n  needs a restart: Smtp:Bindings:0:Endpoint\n", second,
            StringComparison.Ordinal);
        using Dialogue smtp = Dialogue.Connect(Node.Smtp);
        smtp.Expect("220 mx1.example.test");
        Assert.Contains("No setting has changed.", Reload(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{ "Hosts": ["127.0.0.9:25"], "Tenant": "nobody" }""", "which does not exist")]
    [InlineData("""{ "Hosts": ["127.0.0.9:25"], "User": "a", "PasswordFile": "/missing" }""", "PasswordFile")]
    [InlineData("""{ "Host": ["127.0.0.9:25"] }""", "did you mean Hosts")]
    public void An_invalid_file_changes_nothing(string route, string cause)
    {
        Gateway["Banner"] = "220 changed";
        Root["Outbound"]!["Routes"] = JsonNode.Parse($"[{route}]");
        site.Settings.WriteConfiguration();
        Gateway.Remove("Banner");
        Root["Outbound"]!.AsObject().Remove("Routes");

        ToolResult result = Tool.Try(
            new ProcessStartInfo(
                Programs.MailCluster, ["reload", "--url", Node.Http.ToString(), "--token-file", site.TokenFile]),
            null);

        Assert.NotEqual(0, result.ExitCode);
        Assert.Contains(cause, result.Output, StringComparison.Ordinal);
        using Dialogue smtp = Dialogue.Connect(Node.Smtp);
        smtp.Expect("220 mx1.example.test");
    }

    private static string EndOfData(Dialogue smtp)
    {
        smtp.Ask("MAIL FROM:<a@far.test>", "250");
        smtp.Ask($"RCPT TO:<{Node.User(1)}>", "250");
        smtp.Ask("DATA", "354");
        return smtp.Ask($"{Letter}.");
    }

    private string Reload()
    {
        site.Settings.WriteConfiguration();
        return Node.Admin("reload");
    }

    private string RcptFrom(string client)
    {
        using Dialogue smtp = PolicySite.Connect(Node, client, "proxied");
        smtp.Ask("MAIL FROM:<a@far.test>", "250");
        return smtp.Ask($"RCPT TO:<{Node.User(1)}>");
    }

    private void AwaitLog(string pattern) =>
        Node.WaitForLog(line => System.Text.RegularExpressions.Regex.IsMatch(line, pattern), pattern);

    public sealed class Site : IDisposable
    {
        private readonly Workplace _workplace = new();

        public Site()
        {
            // A process that inherits an ignored SIGHUP, as under nohup, would keep ignoring it.
            Settings = new(_workplace) { Wrapper = ["env", "--default-signal=HUP"] };
            Hosts.Connect(Settings);
            Settings.Root["Log"] = new JsonObject { ["Level"] = "Warning" };
            JsonNode proxied = Settings.Gateway.DeepClone();
            (proxied["Name"], proxied["Endpoint"]) = ("proxied", "127.0.0.1:0");
            proxied["ProxyProtocolFrom"] = new JsonArray("127.0.0.0/8");
            Settings.Root["Smtp"]!["Bindings"]!.AsArray().Add(proxied);
            Node = Node.Start(Settings);
        }

        internal OtherHosts Hosts { get; } = new();

        internal NodeSettings Settings { get; }

        internal Node Node { get; }

        internal string TokenFile => Path.Combine(_workplace.DataDirectory, "admin.token");

        public void Dispose()
        {
            Node.Dispose();
            Hosts.Dispose();
            _workplace.Dispose();
        }
    }
}
