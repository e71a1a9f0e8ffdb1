using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration;

/// <summary>A node that trusts 127.0.0.1, but not ::1, and refuses an address after two failed logins.</summary>
public sealed class WebmailNode : IDisposable
{
    private readonly Workplace _workplace = new();

    public WebmailNode()
    {
        NodeSettings settings = new(_workplace) { SeedUsers = 8 };
        foreach ((string section, string json) in new Dictionary<string, string>
        {
            ["Imap"] = """{ "Bindings": [{ "Name": "imaps", "Endpoint": "127.0.0.1:0,[::1]:0", "Tls": "Implicit" }] }""",
            ["Sieve"] = """{ "Bindings": [{ "Name": "sieve", "Endpoint": "127.0.0.1:0" }] }""",
            ["Web"] = """{ "Bindings": [{ "Name": "web", "Endpoint": "127.0.0.1:0" }] }""",
            ["Accounts"] = """
                { "TrustedNetworks": ["127.0.0.1"], "MaxLogonFailuresPerSource": 2, "MaxLogonDelay": "00:00:00",
                  "LogonFailureWindow": "1.00:00:00" }
                """,
        })
        {
            settings.Root[section] = JsonNode.Parse(json);
        }

        settings.Gateway["MaxInboundConnectionPerSource"] = 1;
        settings.Gateway["RelayFrom"] = new JsonArray("192.0.2.0/24");
        Running = Node.Start(settings);
    }

    internal Node Running { get; }

    public void Dispose()
    {
        Running.Dispose();
        _workplace.Dispose();
    }
}

/// <summary>Tests trusted networks, the request for a password change, and the settings for Roundcube.</summary>
[Trait("Group", "sieve")]
public sealed class WebmailTests(WebmailNode shared) : IClassFixture<WebmailNode>
{
    private readonly Node _node = shared.Running;

    [Fact]
    public void Failed_logins_count_for_the_address_that_trusted_webmail_names()
    {
        Until.True(() => LogIn("192.0.2.1", "typo@example.test", "typo")
            .Contains("UNAVAILABLE", StringComparison.Ordinal), "the address is refused");
        for (int typos = 0; typos < 4; typos++)
        {
            Assert.Contains("AUTHENTICATIONFAILED", LogIn(null, "typo@example.test", "typo"), StringComparison.Ordinal);
        }

        Assert.StartsWith("b NO", LogIn("192.0.2.1", Node.User(1), Node.Password(1)), StringComparison.Ordinal);
        Assert.StartsWith("b OK", LogIn("192.0.2.2", Node.User(1), Node.Password(1)), StringComparison.Ordinal);
        Assert.StartsWith("b OK", LogIn(null, Node.User(1), Node.Password(1)), StringComparison.Ordinal);
        Assert.StartsWith("b OK", LogIn("192.0.2.1", Node.User(2), Node.Password(2), ipv6: true),
            StringComparison.Ordinal);
        _node.WaitForLog("Failed login from 192.0.2.1 by imap");
    }

    [Fact]
    public void Failed_http_logins_from_webmail_do_not_block_its_mail_logins()
    {
        Until.True(() => Change("127.0.0.1", 7, "typo", "new").EndsWith("429", StringComparison.Ordinal), "the limit");

        Assert.StartsWith("b OK", LogIn(null, Node.User(8), Node.Password(8)), StringComparison.Ordinal);
    }

    [Fact]
    public void Xclient_is_only_for_trusted_clients_and_grants_no_relaying()
    {
        using Dialogue other = Dialogue.Smtp(_node.Endpoint("gateway", ipv6: true));
        Assert.DoesNotContain("XCLIENT", other.Ask("EHLO a.test", "250"), StringComparison.Ordinal);
        other.Ask("XCLIENT ADDR=192.0.2.3", "500");
        using Dialogue first = Dialogue.Smtp(_node.Smtp);
        using Dialogue second = Dialogue.Smtp(_node.Smtp);
        second.Ask("XCLIENT ADDR=nonsense", "501");
        second.Ask("XCLIENT ADDR=192.0.2.3", "220");
        second.Ask("MAIL FROM:<a@elsewhere.test>", "250");
        second.Ask("RCPT TO:<b@elsewhere.test>", "5");

        using Dialogue submission = Dialogue.Smtp(_node.Endpoint("submissions"), tls: true);
        submission.Ask("XCLIENT ADDR=IPV6:2001:db8::4", "220");
        submission.Ask($"AUTH PLAIN {Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{Node.User(3)}\0typo"))}",
            "535");

        _node.WaitForLog("Failed login from 2001:db8::4 by smtp");
    }

    [Fact]
    public void A_password_change_needs_the_current_password_and_has_the_limits_of_a_login()
    {
        const string New = "correct horse battery staple";

        Assert.EndsWith("400", Change("192.0.2.5", 4, Node.Password(4), ""), StringComparison.Ordinal);
        Assert.EndsWith("400", Change("192.0.2.5", 4, Node.Password(4), "short"), StringComparison.Ordinal);
        Assert.EndsWith("403", Change("192.0.2.6", 4, "typo", New), StringComparison.Ordinal);
        Until.True(() => Change("192.0.2.6", 4, "typo", New).EndsWith("429", StringComparison.Ordinal), "the limit");
        Assert.Equal("204", Change("192.0.2.5", 4, Node.Password(4), New));

        Assert.StartsWith("b OK", LogIn(null, Node.User(4), New), StringComparison.Ordinal);
        Assert.StartsWith("b NO", LogIn(null, Node.User(4), Node.Password(4)), StringComparison.Ordinal);
        Assert.Matches("(?s)user[.]password.*192[.]0[.]2[.]5|192[.]0[.]2[.]5.*user[.]password",
            _node.Admin("audit", "--json"));
    }

    [Fact]
    public void A_password_change_is_refused_for_app_passwords_administrators_and_second_factors()
    {
        const string Old = "an old and long password", New = "correct horse battery staple";
        _node.Admin("tenant", "add", "strict");
        _node.Admin("domain", "add", "strict.test", "--tenant", "strict");
        _node.Admin("user", "add", "ann@strict.test", "--password", Old);
        _node.Admin("admin", "add", "desk@strict.test", "--password", Old);
        string phone = _node.Admin("app-password", "add", "ann@strict.test", "phone").Split(" is ")[1].Trim();

        Assert.EndsWith("403", Change("192.0.2.10", "ann@strict.test", phone, New), StringComparison.Ordinal);
        Assert.EndsWith("403", Change("192.0.2.11", "desk@strict.test", Old, New), StringComparison.Ordinal);
        Assert.Equal("204", Change("192.0.2.12", "ann@strict.test", Old, New));
        _node.Admin("second-factor", "require", "strict");
        Assert.Matches("needs a second factor.*403$", Change("192.0.2.12", "ann@strict.test", New, Old));
        Assert.StartsWith("b OK", LogIn(null, "ann@strict.test", phone), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Roundcube_with_the_shipped_settings_sends_filters_and_changes_a_password()
    {
        const string New = "correct horse battery staple";
        using Workplace workplace = new();
        using RoundcubeServer server = new(workplace, _node.Endpoint("imaps"), _node.Endpoint("submission"), more: $"""
            putenv('MAILCLUSTER_HOST=127.0.0.1');
            putenv('MAILCLUSTER_VERIFY_TLS=false');
            putenv('MAILCLUSTER_PROXIES=fd00::/8, 127.0.0.0/9');
            putenv('MAILCLUSTER_IMAPS_PORT={_node.Endpoint("imaps").Port}');
            putenv('MAILCLUSTER_SUBMISSIONS_PORT={_node.Endpoint("submissions").Port}');
            putenv('MAILCLUSTER_SIEVE_PORT={_node.Endpoint("sieve").Port}');
            putenv('MAILCLUSTER_WEB_PORT={_node.Endpoint("web").Port}');
            $_SERVER['HTTP_X_FORWARDED_FOR'] = '192.0.2.9';
            include '{Programs.Root}/deploy/helm/mailcluster/files/roundcube.php';
            """);
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        Roundcube roundcube = await Roundcube.LogInAsync(browser, server.Address, 5);

        await roundcube.SendAsync(Node.User(6), "hello", "text");
        Assert.Equal(["Bills"], await roundcube.AddFilterAsync("Bills", "bill", "Archive"));
        Assert.Contains("characters", await roundcube.ChangePasswordAsync(Node.Password(5), "short"),
            StringComparison.Ordinal);
        Assert.Contains("Successfully", await roundcube.ChangePasswordAsync(Node.Password(5), New),
            StringComparison.Ordinal);

        Assert.Single(_node.Mailbox(6));
        Assert.StartsWith("b OK", LogIn(null, Node.User(5), New), StringComparison.Ordinal);
        await Roundcube.TryLogInAsync(browser, server.Address, 5);
        _node.WaitForLog("Failed login from 192.0.2.9 by imap");
    }

    private string LogIn(string? forwarded, string user, string password, bool ipv6 = false)
    {
        using Dialogue imap = Dialogue.Connect(_node.Endpoint("imaps", ipv6), tls: true);
        string address = forwarded is null ? "NIL" : $"\"{forwarded}\"";
        imap.SendLine($"a ID (\"name\" \"x-originating-ip\" \"X-Originating-IP\" {address})");
        imap.SendLine($"b LOGIN {user} \"{password}\"");
        return Enumerable.Range(0, 10).Select(_ => imap.ReadLine()).First(line => line[0] == 'b');
    }

    private string Change(string from, int user, string current, string password) =>
        Change(from, Node.User(user), current, password);

    /// <summary>Returns the answer, followed by its status.</summary>
    private string Change(string from, string user, string current, string password) => Tool.Run(
        "curl", "-sk", "--noproxy", "*", "-w", "%{http_code}", "-H", $"X-Forwarded-For: {from}",
        "--data-urlencode", $"user={user}", "--data-urlencode", $"current={current}",
        "--data-urlencode", $"password={password}", $"https://{_node.Endpoint("web")}/console/api/password").Trim();
}
