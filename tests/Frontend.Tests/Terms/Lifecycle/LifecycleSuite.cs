using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.AppPasswords;
using MailCluster.Admin.Accounts.Renames;
using MailCluster.Admin.Calendars.Collections;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Shared.Accounts;
using MailCluster.Testing.Dns;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Net.Pop3;
using MailKit.Net.Smtp;
using MailKit.Security;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms.Lifecycle;

public sealed class SqliteLifecycleTests(SqliteLifecycleNode node)
    : LifecycleSuite(node), IClassFixture<SqliteLifecycleNode>;

public sealed class PostgresLifecycleTests(PostgresLifecycleNode node)
    : LifecycleSuite(node), IClassFixture<PostgresLifecycleNode>
{
    private readonly PostgresLifecycleNode _node = node;

    [Fact]
    public async Task A_lock_at_one_node_ends_a_session_at_another()
    {
        var d = await _node.AddTenantAsync();
        await using var other = await _node.StartAsync("b");
        using var imap = await _node.LogInAsync($"ann@{d}", node: other);

        await _node.OkAsync($"tenant lock {d}");

        await Until.TrueAsync(async () =>
            await Record.ExceptionAsync(() => imap.NoOpAsync(TestContext.Current.CancellationToken)) is not null);
        await Assert.ThrowsAsync<AuthenticationException>(() => _node.LogInAsync($"ann@{d}", node: other));
    }

    [Fact]
    public async Task A_new_mx_that_one_node_has_seen_applies_at_another()
    {
        var cancelled = TestContext.Current.CancellationToken;
        var d = await _node.AddTenantAsync();
        await using var other = await _node.StartAsync("c");
        var directory = other.Node.Services.GetRequiredService<AccountDirectory>();
        Assert.True(await directory.IsLocalAsync(d, default, cancelled));
        using var far = _node.MoveMx(d);

        await _node.OkAsync($"domain routing {d} auto");
        _node.Dns.SetFault(d, DnsFault.ServerFailure);

        await Until.TrueAsync(async () => !await directory.IsLocalAsync(d, default, cancelled));
    }
}

/// <summary>Tests the host's lock and the termination of a tenant.</summary>
public abstract partial class LifecycleSuite(LifecycleNode node)
{
    private const string Password = ManagedNode.Password;

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("tenant", "")]
    [InlineData("user", "ann@")]
    [Trait("Tier", "full")]
    public async Task A_lock_ends_all_sessions_and_logins_fail_temporarily(string kind, string prefix)
    {
        var d = await node.AddTenantAsync();
        var ann = $"ann@{d}";
        var phone = await node.Service<AppPasswordOperations>().AddAsync(Caller.Host, ann, new("phone"), Cancelled);
        var published = new Uri(WordOf(await node.OkAsync($"calendar publish {ann}"), "http")).PathAndQuery;
        using var imap = await node.LogInAsync(ann);
        using var pop3 = await node.ConnectAsync<Pop3Client>("pop3", ann);
        using var smtp = await node.ConnectAsync<SmtpClient>("submission", ann);

        await node.OkAsync($"{kind} lock {prefix}{d}");

        foreach (var session in (MailService[])[imap, pop3, smtp])
        {
            await Assert.ThrowsAnyAsync<Exception>(() => session.NoOpAsync(Cancelled));
        }

        // Three failed logins would close the connection.
        using var client = await node.ConnectAsync<SmtpClient>("submission");
        Has("454", await FailureAsync(client, new SaslMechanismPlain(ann, Password)));
        Has("454", await FailureAsync(client, new SaslMechanismPlain(ann, phone.Value!.Password)));
        Has("454", await FailureAsync(client, new SaslMechanismScramSha256(ann, Password)));
        Has("535", await FailureAsync(client, new SaslMechanismScramSha256(ann, "wrong")));
        await Assert.ThrowsAsync<AuthenticationException>(() => node.LogInAsync(ann));
        await Assert.ThrowsAsync<AuthenticationException>(() => node.ConnectAsync<Pop3Client>("pop3", ann));
        Has("NO (TRYLATER)", await LogInToSieveAsync(ann));
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await GetAsync($"/dav/calendars/{ann}/default/", ann));
        Assert.Equal(HttpStatusCode.NotFound, await GetAsync(published, ann));
        Assert.Matches($"{ann}.*locked", await node.OkAsync($"user list {d} --long"));

        await node.OkAsync($"{kind} unlock {prefix}{d}");
        await client.AuthenticateAsync(new SaslMechanismPlain(ann, phone.Value.Password), Cancelled);
        Assert.Equal(HttpStatusCode.OK, await GetAsync(published, ann));
    }

    [Fact]
    public async Task The_console_shows_the_message_only_after_a_correct_password_and_tokens_stop()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"admin add boss@{d} --tenant {d} --password", Password);
        using var api = node.Running.Client(WordOf(await node.OkAsync($"token add panel --tenant {d}"), "mct_"));

        await node.RefusedAsync("one line", $"tenant lock {d} --message", "a\nb");
        await node.OkAsync($"tenant lock {d} --message", "Pay <b>now");

        Has("Pay &lt;b&gt;now", await node.OpenConsoleAsync($"ann@{d}"));
        Has("Pay &lt;b&gt;now", await node.OpenConsoleAsync($"boss@{d}"));
        Has("Ihr Konto ist gesperrt", await node.OpenConsoleAsync($"bob@{d}", language: "de"));
        Assert.DoesNotMatch("Pay|locked", await node.OpenConsoleAsync($"ann@{d}", "wrong"));
        using var refused = await api.GetAsync("/admin/v1/domains", Cancelled);
        Has("\"locked\"", await refused.Content.ReadAsStringAsync(Cancelled));
        Has("stays locked with the tenant", await node.OkAsync($"user unlock ann@{d}"));
        await node.OkAsync($"tenant unlock {d}");
        Has(d, await api.GetStringAsync("/admin/v1/domains", Cancelled));
        Assert.DoesNotMatch("locked", await node.OpenConsoleAsync($"ann@{d}"));
    }

    [Fact]
    public async Task Colleagues_and_administrators_cannot_read_a_locked_mailbox_even_after_a_rename_and_restore()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"master-login grant bob@{d}");
        await node.AppendAsync($"ann@{d}", "Work", ["mail"]);
        await node.OkAsync($"share add ann@{d} bob@{d} --folder Work --level write");
        using var bob = await node.LogInAsync($"bob@{d}");
        var shared = (await bob.GetFoldersAsync(bob.OtherNamespaces[0], cancellationToken: Cancelled))
            .Single(static folder => folder.Name == "Work");
        await shared.StatusAsync(StatusItems.Count, Cancelled);

        await node.OkAsync($"user lock ann@{d}");

        await Assert.ThrowsAnyAsync<Exception>(() => shared.OpenAsync(FolderAccess.ReadOnly, Cancelled));
        await node.OkAsync($"user rename ann@{d} lee@{d}");
        await node.OkAsync($"user remove lee@{d}");
        await node.OkAsync($"user restore lee@{d}");
        using var master = await node.ConnectAsync<ImapClient>("imap");
        _ = await FailureAsync(master, AsMaster());
        var boss = new Caller(Role.TenantAdministrator, (await FindAsync($"lee@{d}")).Tenant, "boss");
        var exports = node.Service<ExportOperations>();
        Assert.All(
            [
                (await exports.OfMailboxAsync(boss, $"lee@{d}", new(), null, Cancelled)).Refusal,
                (await exports.OfTenantAsync(boss, d, new(), null, Cancelled)).Refusal,
                (await node.Service<CollectionOperations>().ListAsync(boss, $"lee@{d}", Cancelled)).Refusal,
            ],
            static refusal => Assert.Equal(ErrorCodes.Locked, refusal?.Code));
        await node.OkAsync($"user unlock lee@{d}");
        await master.AuthenticateAsync(AsMaster(), Cancelled);

        SaslMechanism AsMaster() => new SaslMechanismPlain($"bob@{d}", Password) { AuthorizationId = $"lee@{d}" };
    }

    [Fact]
    public async Task A_tenant_cannot_free_the_address_of_a_locked_user_but_can_deactivate_a_leaver()
    {
        var d = await node.AddTenantAsync();
        using var api = node.Running.Client(WordOf(await node.OkAsync($"token add panel --tenant {d}"), "mct_"));
        await node.OkAsync($"user lock ann@{d}");
        var ann = await FindAsync($"ann@{d}");
        var boss = new Caller(Role.TenantAdministrator, ann.Tenant, "boss");

        var renamed = await node.Service<RenameOperations>()
            .RenameUserAsync(boss, ann.Address, new($"old@{d}"), Cancelled);
        Assert.Equal(ErrorCodes.Locked, renamed.Refusal?.Code);
        foreach (var path in (string[])[$"users/ann@{d}", $"domains/{d}?withUsers=true"])
        {
            using var answer = await api.DeleteAsync($"/admin/v1/{path}", Cancelled);
            Has("\"locked\"", await answer.Content.ReadAsStringAsync(Cancelled));
        }

        using var scim = node.WebClient();
        scim.DefaultRequestHeaders.Authorization = api.DefaultRequestHeaders.Authorization;
        using var left = await scim.DeleteAsync($"/scim/v2/Users/{IdentityRules.Text(ann.PermanentId)}", Cancelled);
        Assert.Equal(HttpStatusCode.Forbidden, left.StatusCode);
        Assert.True((await FindAsync(ann.Address)).Suspended);
    }

    private static void Has(string expected, string text) => Assert.Contains(expected, text, StringComparison.Ordinal);

    private static string WordOf(string text, string start) =>
        text.Split().First(word => word.StartsWith(start, StringComparison.Ordinal));

    private static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private static async Task<string> FailureAsync(MailService client, SaslMechanism login) =>
        (await Assert.ThrowsAsync<AuthenticationException>(() => client.AuthenticateAsync(login, Cancelled))).Message;

    private async Task<AccountRecord> FindAsync(string address) =>
        (await node.Service<AccountDirectory>().FindLoginAsync(address, Cancelled))!;

    private async Task<HttpStatusCode> GetAsync(string path, string user)
    {
        using var http = node.WebClient();
        http.DefaultRequestHeaders.Authorization = new("Basic", Base64($"{user}:{Password}"));
        using var answer = await http.GetAsync(path, Cancelled);
        return answer.StatusCode;
    }

    private async Task<string> LogInToSieveAsync(string user)
    {
        using var tcp = new TcpClient(TestClient.EndPoint);
        await tcp.ConnectAsync(node.At("sieve"), Cancelled);
#pragma warning disable CA5359 // The node has a self-signed certificate.
        await using var tls = new SslStream(tcp.GetStream(), false, (_, _, _, _) => true);
#pragma warning restore CA5359
        await tls.AuthenticateAsClientAsync("localhost");
        var plain = Base64($"\0{user}\0{Password}");
        await tls.WriteAsync(Encoding.ASCII.GetBytes($"AUTHENTICATE \"PLAIN\" \"{plain}\"\r\nLOGOUT\r\n"), Cancelled);
        using var reader = new StreamReader(tls);
        return await reader.ReadToEndAsync(Cancelled);
    }
}
