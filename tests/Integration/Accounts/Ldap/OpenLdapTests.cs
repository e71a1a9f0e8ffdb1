using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using MailCluster.Integration.WebConsole;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Accounts.Ldap;

[Trait("Group", "directories")]
public sealed partial class OpenLdapTests(DirectoryNode node) : IClassFixture<DirectoryNode>
{
    private const string Refused = "AUTHENTICATIONFAILED";

    [Fact]
    [Trait("Requirement", "EX07-RFC-1823")]
    [Trait("Requirement", "EX07-RFC-2247")]
    public void An_administrator_connects_a_directory_by_SRV_and_its_users_get_mail_and_log_in()
    {
        using Slapd slapd = new(node.Authority, "first",
            Slapd.User("ann", "Ann@first.test", "mailLocalAddress: a.lee@first.test")
            + Slapd.User("bob", "bob@first.test") + Slapd.User("spy", Node.User(1)) + """
            dn: cn=all,BASE
            objectClass: groupOfNames
            objectClass: inetLocalMailRecipient
            mailLocalAddress: all@first.test
            member: UID=Ann, BASE
            member: cn=unix,BASE

            dn: cn=unix,BASE
            objectClass: posixGroup
            gidNumber: 7
            memberUid: bob
            """);
        node.Dns.AddService("_ldap._tcp.first.test", 0, 0, FreePort.Reserve(), "ldap.first.test");
        node.Dns.AddService("_ldap._tcp.first.test", 1, 0, slapd.Port, "ldap.first.test");
        node.Dns.Add("ldap.first.test", "127.0.0.1");
        node.Call(HttpMethod.Post, "domains", new { name = "first.test", tenant = "first" });

        // Both files are as Windows saves them.
        File.WriteAllBytes(node.Workplace.File("ca.cer"), node.Authority.Root.RawData);
        File.WriteAllText(node.Workplace.File("password.txt"), Slapd.ReaderPassword + "\r\n", Encoding.Unicode);
        Run("first", 0, "set", "--bind-dn", Slapd.Reader, "--bind-password-file", node.Workplace.File("password.txt"),
            "--ca-file", node.Workplace.File("ca.cer"));
        Assert.Matches("(?s)error.*connection failed.*\nok.*dc=first,dc=test", Run("first", 1, "test"));
        Assert.Contains("add\tAnn@first.test", Run("first", 0, "sync", "--dry-run"), StringComparison.Ordinal);
        Assert.Equal("550", node.Rcpt("ann@first.test"));

        Assert.Contains(
            $"{Node.User(1)}: Skipped, because the domain does not belong", Run("first", 0, "sync"),
            StringComparison.Ordinal);
        Assert.Equal(["Ann@first.test", "bob@first.test"], node.Targets("all@first.test"));
        Assert.Equal("250", node.Rcpt("a.lee@first.test"));
        Assert.Equal("bob", User("bob@first.test").GetProperty("name").GetString());
        Assert.Equal("OK", node.Login("ann@first.test", "ann-secret"));
        Assert.Equal(Refused, node.Login("ann@first.test", "bob-secret"));
        Assert.Equal(Refused, node.Login(Node.User(1), "spy-secret"));
        Assert.Equal("OK", node.Login(Node.User(1), Node.Password(1)));
        Assert.All(
            (string[])["*", "*@first.test", "a*@first.test", "ann)(uid=*@first.test", @"\61nn@first.test"],
            name => Assert.Equal(Refused, node.Login(name, "ann-secret")));
        string shown = Run("first", 0, "show");
        Assert.Contains("Users\t2", shown, StringComparison.Ordinal);
        Assert.DoesNotContain(
            Slapd.ReaderPassword, shown + node.Running.LogUpToNow() + node.Call(HttpMethod.Get, "audit"),
            StringComparison.Ordinal);

        using Dialogue imap = Dialogue.Connect(node.Running.Endpoint("imaps"), tls: true);
        Assert.Contains("AUTH=SCRAM-SHA-256", imap.ReadLine(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_renamed_user_keeps_the_mailbox_and_a_vanished_one_is_suspended()
    {
        using Slapd slapd = new(
            node.Authority, "life", Slapd.User("ann", "ann@life.test") + Slapd.User("bob", "bob@life.test"));
        node.Connect("life", slapd.Url);
        node.Call(HttpMethod.Post, "users", new { address = "ann@life.test", password = "local-secret" });
        long number = User("ann@life.test").GetProperty("number").GetInt64();
        node.Running.Admin("alias", "add", "info@life.test", "Ann@life.test");
        node.Sync("life");
        Assert.Equal(Refused, node.Login("ann@life.test", "local-secret"));
        ToolResult passwd = node.Command(null, "user", "passwd", "ann@life.test", "--password", "other-secret");
        Assert.Contains("kept in a directory", passwd.Output, StringComparison.Ordinal);

        slapd.Change("""
            dn: uid=ann,BASE
            changetype: modify
            replace: mail
            mail: lee@life.test
            -
            add: displayName
            displayName: Ann Lee
            -
            add: mailLocalAddress
            mailLocalAddress: ann@life.test

            dn: uid=ann,BASE
            changetype: modrdn
            newrdn: uid=lee
            deleteoldrdn: 1

            dn: uid=bob,BASE
            changetype: delete
            """);
        slapd.Change(Slapd.User("bob", "bob@life.test"));

        // Until the next sync, the moved entry is found by its id, and the new Bob cannot open the old Bob's mailbox.
        Assert.Equal("OK", node.Login("ann@life.test", "ann-secret"));
        Assert.Equal(Refused, node.Login("bob@life.test", "bob-secret"));
        node.Running.Admin("admin", "add", "bob@life.test", "--tenant", "life");
        node.Sync("life");
        Assert.Equal(number, User("lee@life.test").GetProperty("number").GetInt64());
        Assert.Equal("Ann Lee", User("lee@life.test").GetProperty("name").GetString());
        Assert.Equal(["lee@life.test"], node.Targets("ann@life.test"));
        Assert.Equal(["lee@life.test"], node.Targets("info@life.test"));
        Assert.True(User("bob@life.test").GetProperty("suspended").GetBoolean());
        Assert.True(node.Call(HttpMethod.Get, "administrators/bob@life.test").GetProperty("locked").GetBoolean());

        Run("life", 0, "sync", "--relink");
        Assert.Equal("OK", node.Login("bob@life.test", "bob-secret"));

        Run("life", 0, "remove");
        Assert.Equal(Refused, node.Login("lee@life.test", "ann-secret"));
        node.Running.Admin("user", "passwd", "lee@life.test", "--password", "other-secret");
        Assert.Equal("OK", node.Login("lee@life.test", "other-secret"));
    }

    [Fact]
    public void A_large_directory_is_paged_and_a_sync_that_would_suspend_many_stops()
    {
        using Slapd slapd = new(node.Authority, "large", string.Concat(Enumerable.Range(0, 2100).Select(
            number => Slapd.User($"u{number}", $"u{number}@large.test", $"mailLocalAddress: a{number}@large.test"))));
        node.Connect("large", slapd.Url);
        Assert.Equal(4200, Count(node.Sync("large"), "total"));
        string audit = node.Call(HttpMethod.Get, "audit?limit=1").GetRawText();
        Assert.Equal(0, Count(node.Sync("large"), "total"));
        Assert.Equal(audit, node.Call(HttpMethod.Get, "audit?limit=1").GetRawText());

        node.Set("large", new { userFilter = "(&(objectClass=person)\n (!(uid=u1*)))" });
        Assert.Contains("would suspend 1111 of 2100 users", Run("large", 1, "sync"), StringComparison.Ordinal);
        Assert.Equal("250", node.Rcpt("u1@large.test"));
        Assert.Contains(
            "would suspend", node.Command(null, "doctor", "--domain", "large.test").Output, StringComparison.Ordinal);
        Run("large", 0, "sync", "--yes");
        Assert.Equal("550", node.Rcpt("u1@large.test"));

        node.Set("large", new { userFilter = "" });
        Assert.Equal(1111, Count(node.Sync("large"), "resumed"));
    }

    [Fact]
    public void A_dead_directory_fails_only_its_own_passwords_and_only_temporarily()
    {
        using Slapd slapd = new(node.Authority, "dead", Slapd.User("ann", "ann@dead.test"));
        node.Connect("dead", slapd.Url);
        node.Sync("dead");
        string phone = node.Call(HttpMethod.Post, "users/ann@dead.test/app-passwords", new { name = "phone" })
            .GetProperty("password").GetString()!;
        Assert.Equal("OK", node.Login("ann@dead.test", "ann-secret"));

        slapd.Stop();

        Assert.Equal("UNAVAILABLE", node.Login("ann@dead.test", "ann-secret"));
        Assert.Equal("OK", node.Login("ann@dead.test", phone));
        Assert.Equal("OK", node.Login(Node.User(1), Node.Password(1)));
        Assert.Contains("connection failed", node.Problem("dead"), StringComparison.Ordinal);
        Assert.Equal("250", node.Rcpt("ann@dead.test"));

        slapd.Start();
        Assert.Equal("OK", node.Login("ann@dead.test", "ann-secret"));
    }

    [Fact]
    public void Each_wrong_setting_has_its_own_message()
    {
        using Slapd slapd = new(node.Authority, "wrong", Slapd.User("ann", "ann@wrong.test"));
        using DirectoryAuthority other = new();
        node.Dns.Add("other.wrong.test", "127.0.0.1");
        node.Connect("wrong", slapd.Url);
        Assert.Equal("", node.Problem("wrong"));

        Expect("search base does not exist", new { baseDn = "dc=missing,dc=test" });
        Expect("refused the bind as", new { bindPassword = "wrong" });
        Expect("certificate is not for other.wrong.test", Server($"ldaps://other.wrong.test:{slapd.TlsPort}"));
        Expect("TLS handshake failed", Server($"ldaps://127.0.0.1:{slapd.Port}"));
        Expect("ldaps://.", Server($"ldap://127.0.0.1:{slapd.TlsPort}"));
        Expect("no SRV record for _ldap._tcp.wrong.test", Server(""));
        Expect("is not trusted", new { servers = new[] { slapd.Url }, caCertificates = other.Pem });
        Expect("is not trusted", new { caCertificates = "" });
        Assert.Contains(
            "At the end, expected", Run("wrong", 1, "set", "--user-filter", "(a=b"), StringComparison.Ordinal);
        Assert.Equal("250", node.Rcpt("ann@wrong.test"));

        static object Server(string url) => new { servers = new[] { url } };

        void Expect(string message, object settings)
        {
            node.Set("wrong", settings);
            Assert.Contains(message, node.Problem("wrong"), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_directory_user_logs_in_to_the_console_but_cannot_change_the_password_there()
    {
        using Slapd slapd = new(node.Authority, "web", Slapd.User("ann", "ann@web.test"));
        node.Connect("web", slapd.Url);
        node.Sync("web");
        using ConsoleClient client = new(ConsoleSite.UrlOf(node.Running));

        Assert.NotEqual(303, (await client.TryLogInAsync("ann@web.test", "wrong")).Status);
        await client.LogInAsync("ann@web.test", "ann-secret");
        Answer answer = await client.PostAsync(
            "/account/password", "change", "current=ann-secret&password=other-secret&repeated=other-secret");
        Assert.Contains("LDAP or Active Directory", answer.Text, StringComparison.Ordinal);

        node.Call(HttpMethod.Put, "tenants/web/second-factor", new { required = true });
        Assert.Equal(Refused, node.Login("ann@web.test", "ann-secret"));
    }

    [Fact]
    public async Task Confirming_a_stopped_relink_in_the_console_still_relinks()
    {
        const string Page = "/tenant/directory?tenant=relink";
        using Slapd slapd = new(
            node.Authority, "relink", Slapd.User("ann", "ann@relink.test") + Slapd.User("bob", "bob@relink.test"));
        node.Connect("relink", slapd.Url);
        node.Set("relink", new { suspendLimit = 0 });
        node.Sync("relink");
        slapd.Change("dn: uid=ann,BASE\nchangetype: delete\n\ndn: uid=bob,BASE\nchangetype: delete");
        slapd.Change(Slapd.User("bob", "bob@relink.test"));
        node.Call(HttpMethod.Post, "administrators", new { name = "relinker", password = ConsoleTenant.Password });
        using ConsoleClient admin = new(ConsoleSite.UrlOf(node.Running));
        await admin.LogInAsync("relinker");
        await admin.PostAsync(Page, "relink");

        Match form = ConfirmationForm().Match((await admin.GetAsync(Page)).Html);
        Assert.True(form.Success);
        await admin.PostAsync(Page, form.Groups[1].Value, $"confirm={form.Groups[2].Value}");

        Assert.True(User("ann@relink.test").GetProperty("suspended").GetBoolean());
        Assert.Equal("OK", node.Login("bob@relink.test", "bob-secret"));
    }

    [Fact]
    public async Task With_a_login_cache_a_password_works_until_a_sync_suspends_the_user()
    {
        await using DirectoryNode caching = new(loginCacheTime: "00:30:00");
        using Slapd slapd = new(
            caching.Authority, "cache", Slapd.User("ann", "ann@cache.test") + Slapd.User("bob", "bob@cache.test"));
        caching.Connect("cache", slapd.Url);
        caching.Sync("cache");
        Assert.Equal("OK", caching.Login("ann@cache.test", "ann-secret"));

        slapd.Change("dn: uid=ann,BASE\nchangetype: delete");
        Assert.Equal("OK", caching.Login("ann@cache.test", "ann-secret"));
        Assert.Equal(Refused, caching.Login("ann@cache.test", "wrong"));
        caching.Sync("cache");
        Assert.Equal(Refused, caching.Login("ann@cache.test", "ann-secret"));

        slapd.Stop();
        caching.Sync("cache");
        Until.True(
            () => caching.MetricsAsync().GetAwaiter().GetResult()
                .Contains("\nmailcluster_directory_failing 1", StringComparison.Ordinal),
            "the metric counts the failed sync");
        Assert.Contains(
            "mailcluster_directory_logins_total{result=\"accepted\"} 2", await caching.MetricsAsync(),
            StringComparison.Ordinal);
    }

    [GeneratedRegex("""(?s).*data-action="(\w+)".*?name="confirm" value="(\d+)" """)]
    private static partial Regex ConfirmationForm();

    private static int Count(JsonElement report, string name) =>
        report.GetProperty("problem").GetString() is { } problem
        ? throw new InvalidOperationException(problem) : report.GetProperty("counts").GetProperty(name).GetInt32();

    private JsonElement User(string address) => node.Call(HttpMethod.Get, $"users/{address}");

    private string Run(string tenant, int exitCode, params string[] words)
    {
        ToolResult result = node.Command(null, ["directory", .. words, "--tenant", tenant]);
        Assert.True(result.ExitCode == exitCode, $"exit code {result.ExitCode}: {result.Output}");
        return result.Output;
    }
}
