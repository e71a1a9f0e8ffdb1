using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using MailCluster.Integration.Support;
using Xunit;
using static MailCluster.Integration.Accounts.Ldap.ScriptedDirectory;

namespace MailCluster.Integration.Accounts.Ldap;

/// <summary>Tests the attributes and limits of Exchange, FreeIPA, Authentik and other servers.</summary>
[Trait("Group", "directories")]
public sealed class DirectoryDialectTests(DirectoryNode node) : IClassFixture<DirectoryNode>
{
    private const string Refused = "AUTHENTICATIONFAILED";
    private const string Capability = "supportedCapabilities: 1.2.840.113556.1.4.800";

    [Fact]
    public void A_shared_mailbox_receives_mail_without_a_login_and_another_disabled_account_is_suspended()
    {
        using ScriptedDirectory server = Connect("shared", User("info", "shared"), User("left", "shared"));
        node.Sync("shared");
        string phone = node.Call(HttpMethod.Post, "users/info@shared.test/app-passwords", new { name = "phone" })
            .GetProperty("password").GetString()!;

        const string Disabled = "userAccountControl: 514";
        Serve(
            server, User("info", "shared", Disabled, "msExchRecipientTypeDetails: 4"),
            User("room", "shared", Disabled, "msExchRecipientTypeDetails: 8589934592"),
            User("left", "shared", Disabled, "msExchRecipientTypeDetails: 1"));
        Assert.Equal("", node.Problem("shared"));

        Assert.Equal(
            ("250", "250", "550"),
            (node.Rcpt("info@shared.test"), node.Rcpt("room@shared.test"), node.Rcpt("left@shared.test")));
        Assert.Equal(Refused, node.Login("info@shared.test", phone));
        Assert.Empty(node.Sync("shared").GetProperty("changes").EnumerateArray());
        node.Call(HttpMethod.Put, "shared-mailboxes/info@shared.test/members/anyone", new { read = true });
        Assert.Single(Members("info"));
        Assert.Empty(Members("room"));
        Serve(server, User("info", "shared"), User("room", "shared"));
        node.Sync("shared");
        Assert.Equal("OK", node.Login("info@shared.test", phone));
        Serve(server, User("info", "shared", Disabled, "msExchRecipientTypeDetails: 4"), User("room", "shared"));
        node.Sync("shared");
        Assert.Empty(Members("info"));

        JsonElement.ArrayEnumerator Members(string name) =>
            node.Call(HttpMethod.Get, $"shared-mailboxes/{name}@shared.test").GetProperty("members").EnumerateArray();
    }

    [Fact]
    public void Exchange_routing_is_copied_or_reported()
    {
        using ScriptedDirectory server = Connect("route");
        node.Call(HttpMethod.Post, "users", new { address = "old@route.test", password = "local-secret" });
        server.Search = attributes => attributes switch
        {
            ["supportedCapabilities", ..] => [Entry("", Capability)],
            ["objectGUID", ..] =>
            [
                User("new", "route", "targetAddress: SMTP:new@far.test"),
                User("old", "route", "targetAddress: SMTP:old@far.test", "altRecipient: cn=new"),
            ],
            ["member", ..] =>
                [Entry("cn=staff", "mail: staff@route.test", "member: cn=new", "msExchRequireAuthToSendTo: TRUE")],
            ["mail", "proxyAddresses"] => [Entry("cn=dynamic", "mail: dynamic@route.test")],
            _ => [Entry("cn=adviser", "proxyAddresses: smtp:adviser@route.test", "targetAddress: SMTP:a@far.test")],
        };

        string warnings = node.Sync("route").GetProperty("warnings").GetRawText();

        Assert.All(
            (string[])["--divert", "altRecipient", "msExchRequireAuthToSendTo", "dynamic@route.test"],
            text => Assert.Contains(text, warnings, StringComparison.Ordinal));
        Assert.Equal(["a@far.test"], node.Targets("adviser@route.test"));
        Assert.Equal(["new@far.test"], node.Targets("new@route.test"));
        Assert.DoesNotContain(
            "old@far.test", node.Call(HttpMethod.Get, "users/old@route.test").GetRawText(), StringComparison.Ordinal);
        Assert.Equal(0, node.Command(null, "directory", "sync", "--tenant", "route", "--divert").ExitCode);
        Assert.Equal(["old@far.test"], node.Targets("old@route.test"));
        Assert.Empty(node.Sync("route").GetProperty("changes").EnumerateArray());
    }

    [Theory]
    [InlineData("ipa", "ipaUniqueID: 1", "")]
    [InlineData("authentik", "uid: 1|ak-active: TRUE", "")]
    [InlineData("chosen", "employeeNumber: 1", "employeeNumber")]
    public void Other_id_attributes_are_detected_or_set(string tenant, string attributes, string idAttribute)
    {
        using ScriptedDirectory server = Connect(tenant);
        byte[] ann = Entry("cn=ann", [$"mail: ann@{tenant}.test", .. attributes.Split('|')]);
        server.Search = asked => asked switch
        {
            ["supportedCapabilities", ..] when tenant == "authentik" =>
                [Entry("", Capability, "vendorName: goauthentik.io")],
            ["objectGUID", ..] => [Entry("cn=broken", $"mail: broken@{tenant}.test"), ann],
            ["userAccountControl", ..] => [ann],
            _ => [],
        };
        Assert.Equal(idAttribute.Length == 0, Test(tenant).GetProperty("ok").GetBoolean());
        node.Set(tenant, new { idAttribute });

        Assert.Equal("", node.Problem(tenant));
        Assert.Equal("OK", node.Login($"ann@{tenant}.test", "anything"));
    }

    [Theory]
    [InlineData("small", "sizelimit size.pr=2")]
    [InlineData("unpaged", "sizelimit size.prtotal=disabled")]
    public void The_page_size_is_lowered_until_the_server_accepts_it(string tenant, string limit)
    {
        using Slapd slapd = new(node.Authority, tenant, Users(tenant), limit);
        node.Connect(tenant, slapd.Url);

        Assert.Equal(5, node.Sync(tenant).GetProperty("users").GetInt32());
    }

    [Fact]
    public void The_test_fails_if_only_the_search_of_a_sync_would()
    {
        using Slapd slapd = new(
            node.Authority, "cut", Users("cut"), "sizelimit size.soft=3 size.hard=3 size.prtotal=3");
        node.Connect("cut", slapd.Url);

        ToolResult result = node.Command(null, "directory", "test", "--tenant", "cut");

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("cut short", result.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_client_certificate_is_offered_and_its_key_is_never_shown()
    {
        using Slapd slapd = new(node.Authority, "mutual", Users("mutual"), "TLSVerifyClient demand");
        node.Connect("mutual", slapd.Url);
        Assert.Contains("client certificate", node.Problem("mutual"), StringComparison.Ordinal);
        using X509Certificate2 certificate = node.Authority.Issue("client.test");
        using ECDsa key = certificate.GetECDsaPrivateKey()!;
        string[] set =
        [
            "directory", "set", "--tenant", "mutual", "--client-cert-file",
            node.Workplace.Write("client.pem", certificate.ExportCertificatePem()),
        ];
        Assert.Contains("its own key", node.Command(null, set).Output, StringComparison.Ordinal);

        string keyFile = node.Workplace.Write("client.key", key.ExportECPrivateKeyPem());
        Assert.Equal(0, node.Command(null, [.. set, "--client-key-file", keyFile]).ExitCode);
        node.Set("mutual", new { interval = "off" });

        Assert.Equal("", node.Problem("mutual"));
        Assert.Equal("OK", node.Login("u1@mutual.test", "u1-secret"));
        Assert.DoesNotContain(
            "PRIVATE KEY",
            $"{node.Call(HttpMethod.Get, "tenants/mutual/directory")}{node.Call(HttpMethod.Get, "audit")}",
            StringComparison.Ordinal);
    }

    [Fact]
    public void The_codes_of_Active_Directory_are_explained()
    {
        using ScriptedDirectory server = Connect("codes");
        server.Bind = static _ => Result(49, operation: 1, text: "80090308: LdapErr: DSID-0C09044E, data 775, v4563");

        Assert.Contains("the account is locked out", Test("codes").GetRawText(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_slow_bind_reaches_one_server_and_does_not_stop_other_logins()
    {
        using ScriptedDirectory first = Connect("slow", User("ann", "slow"));
        using ScriptedDirectory second = new(node.Authority) { Search = first.Search };
        first.Bind = second.Bind = static password => password == "slow" ? null : Result(0, operation: 1);
        node.Set("slow", new { servers = new[] { first.Url, second.Url } });
        node.Sync("slow");

        Assert.Equal("UNAVAILABLE", node.Login("ann@slow.test", "slow"));

        Assert.Single(first.Passwords.Concat(second.Passwords), "slow");
        Assert.All(
            await Task.WhenAll(Enumerable.Range(0, 6).Select(_ => Task.Run(() => node.Login("ann@slow.test", "fast")))),
            result => Assert.Equal("OK", result));
    }

    private static string Users(string tenant) =>
        string.Concat(Enumerable.Range(0, 5).Select(number => Slapd.User($"u{number}", $"u{number}@{tenant}.test")));

    private static byte[] User(string name, string tenant, params string[] more) =>
        Entry($"cn={name}", [$"objectGUID: id-{name}", $"mail: {name}@{tenant}.test", .. more]);

    /// <summary>Answers as Active Directory. A login finds every user, so it succeeds only if there is one.</summary>
    private static void Serve(ScriptedDirectory server, params byte[][] users) => server.Search = asked => asked switch
    {
        ["supportedCapabilities", ..] => [Entry("", Capability)],
        ["objectGUID" or "userAccountControl", ..] => users,
        _ => [],
    };

    private JsonElement Test(string tenant) => node.Call(HttpMethod.Post, $"tenants/{tenant}/directory/test", new { });

    private ScriptedDirectory Connect(string tenant, params byte[][] users)
    {
        ScriptedDirectory server = new(node.Authority);
        Serve(server, users);
        node.Connect(tenant, server.Url);
        return server;
    }
}
