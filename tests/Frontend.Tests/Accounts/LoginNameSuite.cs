using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Actors.Accounts;
using MailCluster.Frontend.Tests.RoundTrips;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Shared.Sasl;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Net.Pop3;
using MailKit.Net.Smtp;
using MailKit.Security;
using Xunit;

namespace MailCluster.Frontend.Tests.Accounts;

/// <summary>A node with all protocols, which locks a user after three failed logins.</summary>
public abstract class LoginNameNode(bool isCluster) : ManagedNode(isCluster)
{
    public const int FailuresPerUser = 3;

    protected override void Configure(Dictionary<string, string> settings)
    {
        settings["Accounts:MaxLogonFailuresPerUser"] = $"{FailuresPerUser}";
        settings["Accounts:MaxLogonDelay"] = "00:00:00";
        settings["Accounts:LogonFailureWindow"] = "1.00:00:00";
        settings["Web:Bindings:0:ForwardedHeadersFrom:0"] = "127.0.0.1";
        settings["Jmap:Enabled"] = "true";
        settings["Sieve:Bindings:0:Name"] = "sieve";
        settings["Sieve:Bindings:0:Endpoint"] = "127.0.0.1:0";
        settings["Sieve:LoginType"] = "PlainTextLogin";
    }
}

public sealed class SqliteLoginNameNode() : LoginNameNode(isCluster: false);

public sealed class PostgresLoginNameNode() : LoginNameNode(isCluster: true);

public sealed class SqliteLoginNameTests(SqliteLoginNameNode node)
    : LoginNameSuite(node), IClassFixture<SqliteLoginNameNode>;

public sealed class PostgresLoginNameTests(PostgresLoginNameNode node)
    : LoginNameSuite(node), IClassFixture<PostgresLoginNameNode>;

/// <summary>Each test has its own domain d, and makes its login names from that.</summary>
public abstract partial class LoginNameSuite(LoginNameNode node)
{
    private const string Password = ManagedNode.Password;

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("PLAIN")]
    [InlineData("LOGIN")]
    [InlineData("SCRAM-SHA-256")]
    public async Task A_login_name_works_in_any_case_for_imap_pop3_and_submission(string mechanism)
    {
        var d = await AddTenantAsync();
        using var imap = new ImapClient();
        using var pop3 = new Pop3Client();
        using var smtp = new SmtpClient();
        (MailService Client, string Binding)[] clients = [(imap, "imap"), (pop3, "pop3"), (smtp, "submission")];

        foreach (var (client, binding) in clients)
        {
            await ConnectAsync(client, binding);
            var credential = new NetworkCredential($"WEB.{d}", Password);
            await client.AuthenticateAsync(SaslMechanism.Create(mechanism, credential), Cancelled);
        }

        var sessions = await node.OkAsync($"user sessions ann@{d}");
        Assert.All(["imap", "pop3", "smtp"], protocol => Has(protocol, sessions));
    }

    [Fact]
    public async Task A_login_name_works_for_managesieve_jmap_dav_and_the_console()
    {
        var d = await AddTenantAsync();
        using var sieve = new LineClient(node.Running, "sieve");
        await sieve.ReadAsync("OK");

        var response = Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0web.{d}\0{Password}"));
        await sieve.AskAsync($"AUTHENTICATE \"PLAIN\" \"{response}\"", "OK");

        Has($"\"OWNER\" \"ann@{d}\"", await sieve.AskAsync("CAPABILITY", "OK"));
        Has($"\"username\":\"ann@{d}\"", await AskHttpAsync(HttpMethod.Get, "/.well-known/jmap", $"web.{d}", Password));
        Has("207 ", await AskHttpAsync(new("PROPFIND"), "/dav/", $"web.{d}", Password));
        Has("204 ", await ChangePasswordAsync($"web.{d}", Password));
    }

    [Fact]
    public async Task A_login_name_can_be_the_master_the_opened_mailbox_or_the_users_own_authorization_identity()
    {
        var d = await AddTenantAsync();
        await node.OkAsync($"login-name add boss.{d} bob@{d}");
        await node.OkAsync($"master-login grant bob@{d}");
        await node.AppendAsync($"ann@{d}", "INBOX", ["mail"]);

        Assert.Equal(1, await CountInboxAsync($"ann@{d}*boss.{d}", ""));
        Assert.Equal(1, await CountInboxAsync($"boss.{d}", $"web.{d}"));
        Assert.Equal(1, await CountInboxAsync($"web.{d}", $"ann@{d}"));
        Assert.Equal(1, await CountInboxAsync($"ann@{d}", $"web.{d}"));
        await Assert.ThrowsAsync<AuthenticationException>(() => CountInboxAsync($"web.{d}", $"boss.{d}"));
    }

    [Fact]
    public async Task Guesses_under_all_names_of_a_user_and_by_all_protocols_share_one_limit()
    {
        var d = await AddTenantAsync();
        await node.OkAsync($"login-name add other.{d} ann@{d}");

        await Assert.ThrowsAsync<AuthenticationException>(() => node.LogInAsync($"web.{d}", "guess"));
        Has("401 ", await AskHttpAsync(new("PROPFIND"), "/dav/", $"OTHER.{d}", "guess"));
        Has("403 ", await ChangePasswordAsync($" web.{d}", "guess"));

        Has("429 ", await AskHttpAsync(new("PROPFIND"), "/dav/", $"ann@{d}", Password));
        Has("429 ", await ChangePasswordAsync($"other.{d}", Password));
        await Assert.ThrowsAsync<AuthenticationException>(() => node.LogInAsync($"other.{d}"));
        (await node.LogInAsync($"bob@{d}")).Dispose();
        await node.Running.WaitForLogAsync("Failed login", "by imap", $"ann@{d}");
    }

    [Fact]
    public async Task A_name_is_unique_and_follows_its_user_through_renames_moves_and_a_removal()
    {
        var d = await AddTenantAsync();
        var other = await node.AddTenantAsync();
        var renamed = node.NewName();
        await node.RefusedAsync($"ann@{d} has the login name web.{d}", $"login-name add Web.{d} bob@{other}");
        await node.RefusedAsync("ASCII letters", $"login-name add ann@{other} ann@{d}");
        Assert.Equal($"ann@{d}", await FindAsync($"web.{d}"));

        await node.OkAsync($"user rename ann@{d} lee@{d}");
        Assert.Equal($"lee@{d}", await FindAsync($"web.{d}"));
        await node.OkAsync($"domain rename {d} {renamed} --no-alias");
        await node.OkAsync($"domain move {renamed} {other}");
        Assert.Equal($"lee@{renamed}", await FindAsync($"web.{d}"));
        Has($"Login names: web.{d}\n", await node.OkAsync($"user show lee@{renamed}"));

        await node.OkAsync($"user remove lee@{renamed} --yes");
        Assert.Null(await FindAsync($"web.{d}"));
        Assert.DoesNotContain($"web.{d}", await node.OkAsync("login-name list"), StringComparison.Ordinal);
        await node.OkAsync($"user restore lee@{renamed}");
        Assert.Equal($"lee@{renamed}", await FindAsync($"web.{d}"));

        await node.OkAsync($"login-name remove WEB.{d}");
        Assert.Null(await FindAsync($"web.{d}"));
    }

    [Fact]
    public async Task A_removed_users_name_can_be_given_away_and_is_not_inherited_with_the_address()
    {
        var d = await AddTenantAsync();
        await node.OkAsync($"user remove ann@{d} --yes");
        await node.OkAsync($"user add ann@{d} --password", Password);
        Assert.Null(await FindAsync($"web.{d}"));

        await node.OkAsync($"login-name add web.{d} bob@{d}");

        await node.OkAsync($"user rename ann@{d} new@{d} --no-alias");
        await node.OkAsync($"user restore ann@{d}");
        Assert.Equal($"bob@{d}", await FindAsync($"web.{d}"));
    }

    [Fact]
    public async Task The_default_domain_completes_other_names_and_follows_a_rename()
    {
        var d = await AddTenantAsync();
        var other = await node.AddTenantAsync();
        var renamed = node.NewName();
        Assert.Null(await FindAsync("ann"));

        Has($"Default domain: {d}", await node.OkAsync($"login-name default-domain {d}"));
        (await node.LogInAsync("Ann")).Dispose();
        Has($"bob@{d} can no longer log in as bob", await node.OkAsync($"login-name add bob ann@{other}"));
        Assert.Equal($"ann@{other}", await FindAsync("bob"));
        await node.OkAsync("login-name remove bob");
        await node.OkAsync($"domain rename {d} {renamed}");
        Assert.Equal($"bob@{renamed}", await FindAsync("bob"));

        Has("no default domain afterwards", await node.OkAsync($"domain remove {renamed} --with-users --dry-run"));
        await node.OkAsync($"domain remove {renamed} --with-users --yes");
        Assert.Null(await FindAsync("bob"));
        Has("Default domain: none", await node.OkAsync("login-name default-domain"));
        await node.OkAsync("login-name default-domain none");
    }

    [Fact]
    public async Task The_scram_salt_does_not_tell_an_unknown_name_from_a_login_name_or_a_local_part()
    {
        var d = await AddTenantAsync();
        await node.OkAsync($"login-name default-domain {d}");
        HashSet<bool> ofUnknown = [];

        foreach (var name in Enumerable.Range(0, 64).Select(static number => $"nobody{number}"))
        {
            Assert.Equal(await SaltAsync(name), await SaltAsync(name.ToUpperInvariant()));
            ofUnknown.Add(await SaltAsync(name) == await SaltAsync($"{name}@{d}"));
        }

        Assert.Equal(2, ofUnknown.Count);
        Assert.Equal(await SaltAsync($"postmaster@{d}"), await SaltAsync("postmaster"));
        Assert.Equal(await SaltAsync($"ann@{d}"), await SaltAsync($"web.{d}"));
        await node.OkAsync("login-name default-domain none");
    }

    [Fact]
    public async Task An_export_brings_its_names_only_with_trust_and_never_takes_them_from_another_user()
    {
        var d = await AddTenantAsync();
        var other = await node.AddTenantAsync();
        var path = node.NewPath();
        await node.OkAsync($"login-name add old.{d} ann@{d}");
        await node.OkAsync($"export tenant {d}", path);
        await node.OkAsync($"domain remove {d} --with-users --yes");
        await node.OkAsync($"login-name add old.{d} bob@{other}");

        var untrusted = await node.OkAsync($"import export --tenant {d}", path);
        Has($"login name (web.{d}) of ann@{d}: it is imported only with --trust", untrusted);
        Assert.Null(await FindAsync($"web.{d}"));

        var trusted = await node.OkAsync($"import export --tenant {d} --trust", path);
        Has($"login name (old.{d}) of ann@{d}: another user has the name", trusted);
        Assert.Equal($"ann@{d}", await FindAsync($"web.{d}"));
        Assert.Equal($"bob@{other}", await FindAsync($"old.{d}"));
    }

    [Theory]
    [InlineData("web1-D:{PLAIN}correct horse::::::user=cy@D\r\nEve-D:{PLAIN}correct horse\r\nfay@D:x\r\n")]
    [InlineData("\uFEFFEmail;Login Name;Password\ncy@D;\"web1-D, x-D\";correct horse\neve-D;Eve-D;correct horse\n")]
    [InlineData("username,email,password\nweb1-D,cy@D,correct horse\nEve-D,,correct horse\n")]
    public async Task Import_users_takes_login_names_only_with_the_option(string text)
    {
        var d = await node.AddTenantAsync();
        var file = await WriteAsync(text, d);
        Assert.DoesNotContain(
            "login names", await node.OkAsync($"import users {file} --domain {d} --dry-run"), StringComparison.Ordinal);

        var import = $"import users {file} --domain {d} --login-names";
        Assert.Matches("[23] login names would be added", await node.OkAsync($"{import} --dry-run"));
        Assert.Null(await FindAsync($"web1-{d}"));
        Assert.Matches("[23] login names were added", await node.OkAsync(import));

        (await node.LogInAsync($"web1-{d}")).Dispose();
        Assert.Equal($"cy@{d}", await FindAsync($"web1-{d}"));
        Assert.Equal($"eve-{d}@{d}", await FindAsync($"eve-{d}"), ignoreCase: true);
        Has("\"loginNames\":0", await node.OkAsync($"{import} --skip-existing --json"));
    }

    [Theory]
    [InlineData("cy@D,web.D", "line 3: another user has the login name web.D")]
    [InlineData("cy@D,FIRST.D", "line 3: eve@D and cy@D have the same login name first.D")]
    [InlineData("cy@D,two words", "line 3: the login name two words is not valid")]
    [InlineData("cy@D,a|b|c|d|e|f|g|h|i|j|k|l|m|n|o|p|q|r|s|t|u", "line 3: cy@D gets more than 20 login names")]
    public async Task Import_users_writes_nothing_if_a_login_name_cannot_be_given(string row, string fault)
    {
        var d = await AddTenantAsync();
        var file = await WriteAsync($"address,login name\neve@D,first.D\n{row}\n", d);

        await node.RefusedAsync(Fill(fault, d), $"import users {file} --login-names");

        Assert.Null(await FindAsync($"eve@{d}"));
        Assert.Null(await FindAsync($"first.{d}"));
    }

    private static void Has(string expected, string text) => Assert.Contains(expected, text, StringComparison.Ordinal);

    private static string Fill(string text, string domain) => DomainMark().Replace(text, domain);

    [GeneratedRegex(@"\bD\b")]
    private static partial Regex DomainMark();

    /// <summary>The user ann gets the login name "web.DOMAIN".</summary>
    private async Task<string> AddTenantAsync()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"login-name add web.{d} ann@{d}");
        return d;
    }

    private async Task<string> WriteAsync(string text, string domain)
    {
        var file = Path.Combine(Directory.CreateDirectory(node.NewPath()).FullName, "users");
        await File.WriteAllTextAsync(file, Fill(text, domain), Cancelled);
        return file;
    }

    private async Task<string?> FindAsync(string name) =>
        (await node.Service<AccountDirectory>().FindLoginAsync(name, Cancelled))?.Address;

    private async Task<string> SaltAsync(string name)
    {
        var answer = await node.Service<PasswordVerifier>().FindKeysAsync(new(name), Cancelled);
        return Convert.ToHexString(Assert.IsType<SaslAnswer.Keys>(answer).Value.Salt.AsSpan());
    }

    private IPEndPoint EndpointOf(string binding) =>
        node.Running.Node.Listeners.First(listener => listener.Binding == binding).Endpoint;

    private Task ConnectAsync(MailService client, string binding)
    {
#pragma warning disable CA5359 // The node has a self-signed certificate.
        client.ServerCertificateValidationCallback = (_, _, _, _) => true;
#pragma warning restore CA5359
        client.LocalEndPoint = TestClient.EndPoint;
        return client.ConnectAsync("127.0.0.1", EndpointOf(binding).Port, SecureSocketOptions.StartTls, Cancelled);
    }

    private async Task<int> CountInboxAsync(string user, string authorizationIdentity)
    {
        using var imap = new ImapClient();
        await ConnectAsync(imap, "imap");
        var plain = new SaslMechanismPlain(user, Password) { AuthorizationId = authorizationIdentity };
        await imap.AuthenticateAsync(plain, Cancelled);
        await imap.Inbox!.OpenAsync(FolderAccess.ReadOnly, Cancelled);
        return imap.Inbox.Count;
    }

    private async Task<string> AskHttpAsync(HttpMethod method, string path, string user, string password)
    {
        using var request = new HttpRequestMessage(method, $"http://{EndpointOf("web")}{path}");
        var credentials = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}"));
        request.Headers.Authorization = new AuthenticationHeaderValue("Basic", credentials);
        request.Headers.Add("Depth", "0");
        return await SendAsync(request);
    }

    private async Task<string> ChangePasswordAsync(string user, string current)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{EndpointOf("web")}/console/api/password");
        request.Content = new FormUrlEncodedContent(
            [new("user", user), new("current", current), new("password", "another long password")]);
        return await SendAsync(request);
    }

    /// <summary>Returns the status and the body.</summary>
    private static async Task<string> SendAsync(HttpRequestMessage request)
    {
        using var handler = new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false };
        using var http = new HttpClient(handler);
        request.Headers.Add("X-Forwarded-For", TestClient.Address.ToString());
        request.Headers.Add("X-Forwarded-Proto", "https");
        using var response = await http.SendAsync(request, Cancelled);
        return $"{response.StatusCode:D} {await response.Content.ReadAsStringAsync(Cancelled)}";
    }
}
