using System.Net;
using System.Reflection;
using System.Text.Json;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.Recovery;
using MailCluster.Admin.Accounts.Onboarding;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Shared.Sending;
using MailCluster.Storage;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access;
using MailKit;
using MailKit.Security;
using Microsoft.Extensions.DependencyInjection;
using MimeKit;
using Xunit;

namespace MailCluster.Frontend.Tests.Access;

public sealed class SqliteRecoveryAddressTests(SqliteNode node) : RecoverySuite(node), IClassFixture<SqliteNode>;

public sealed class PostgresRecoveryAddressTests(PostgresNode node) : RecoverySuite(node), IClassFixture<PostgresNode>
{
    [Fact]
    public Task Two_nodes_share_the_limits_and_the_links() => AssertTwoNodesAgreeAsync();
}

/// <summary>Outbound delivery is off, so mail for far.TENANT stays in the queue, where the tests read it.</summary>
public abstract class RecoverySuite(ManagedNode node)
{
    private const string Chosen = "words of my own";

    private static int s_clients;

    private readonly Requester _browser = NewBrowser();
    private string _d = "";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private string Ann => $"ann@{_d}";

    private string Home => $"home@far.{_d}";

    private PasswordResets Resets => node.Service<PasswordResets>();

    private RecoveryOperations Addresses => node.Service<RecoveryOperations>();

    [Fact]
    public async Task A_reset_link_survives_scanners_and_later_requests_and_works_once()
    {
        await StartAsync("recovery set ann@{d} home@far.{d}");
        await Resets.SendAsync(Ann, _browser, Cancelled);
        var confirmation = CodeIn(Assert.Single(await MailToAsync(Home)));
        Assert.Equal(LinkRules.Expired, await ResetAsync(confirmation));
        Assert.Null(await UseConfirmationAsync(confirmation));
        (await node.LogInAsync(Ann)).Dispose();

        var (first, second) = (await RequestAsync(Ann), await RequestAsync(Ann.ToUpperInvariant()));

        Assert.NotEqual(first, second);
        Assert.False((await Resets.FindAsync(first, Cancelled)).IsRefused);
        Assert.True((await UseAsync(first)).IsRefused);
        Assert.Equal(RefusalKind.Invalid, (await ResetAsync(first, "1"))?.Kind);
        Assert.Single(await Task.WhenAll(ResetAsync(first), ResetAsync(first)), refusal => refusal is null);
        Assert.Equal(LinkRules.Expired, await ResetAsync(second));
        (await node.LogInAsync(Ann, Chosen)).Dispose();
        await Assert.ThrowsAsync<AuthenticationException>(() => node.LogInAsync(Ann));
    }

    [Theory]
    [InlineData("user passwd ann@{d}", true)]
    [InlineData("tenant add other.{d};domain move {d} other.{d}", true)]
    [InlineData("user suspend ann@{d}", false)]
    [InlineData("user contain ann@{d};user contain ann@{d} --undo", false)]
    [InlineData("user bulk remove ann@{d};user add ann@{d}", false)]
    [InlineData("master-login grant ann@{d}", false)]
    [InlineData("shared-mailbox convert ann@{d};shared-mailbox revert ann@{d}", false)]
    [InlineData("recovery remove ann@{d}", false)]
    [InlineData("tenant terminate {d} --yes", false)]
    [InlineData("recovery forbid {d}", false)]
    [Trait("Tier", "full")]
    public async Task A_reset_link_ends_when_its_account_changes(string commands, bool getsAnother)
    {
        await StartAsync();
        await ConfirmAsync(Ann, Home);
        var code = await RequestAsync(Ann);

        await RunAsync(commands);

        Assert.Equal(LinkRules.Expired, await ResetAsync(code));
        var before = (await MailToAsync(Home)).Count;
        await Resets.SendAsync(Ann, _browser, Cancelled);
        Assert.Equal(getsAnother, (await MailToAsync(Home)).Count > before);
    }

    [Fact]
    public async Task A_new_address_ends_the_old_links_and_the_old_address_is_told()
    {
        await StartAsync();
        await ConfirmAsync(Ann, Home);
        var code = await RequestAsync(Ann);
        await RunAsync("user mail-invitation ann@{d}");
        var invitation = await LastCodeAsync(Home);
        await RunAsync("recovery set ann@{d} typo@far.{d};recovery set ann@{d} new@far.{d}");

        Assert.NotNull(await UseConfirmationAsync(await LastCodeAsync($"typo@far.{_d}")));
        Assert.Null(await UseConfirmationAsync(await LastCodeAsync($"new@far.{_d}")));

        Assert.Equal(LinkRules.Expired, await ResetAsync(code));
        Assert.True((await node.Service<Invitations>().FindAsync(invitation, Cancelled)).IsRefused);
        Assert.Contains("can no longer reset", (await MailToAsync(Home))[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_link_for_a_mailbox_with_a_script_is_traced_once()
    {
        await StartAsync();
        var script = Path.Combine(Directory.CreateDirectory(node.NewPath()).FullName, "keep.sieve");
        await File.WriteAllTextAsync(script, "keep;", Cancelled);
        await node.OkAsync($"sieve put bob@{_d} {script} --activate");
        await RunAsync("recovery set ann@{d} bob@{d}");
        Assert.Null(await UseConfirmationAsync(await CodeInInboxAsync("bob", 0)));

        // The mailbox gets its next message only after the first one has been reported.
        await Resets.SendAsync(Ann, _browser, Cancelled);
        _ = await CodeInInboxAsync("bob", 1);

        var deliveries = 0;
        await Until.TrueAsync(async () =>
        {
            var trace = JsonElement.Parse(await node.OkAsync($"trace --address bob@{_d} --json"));
            deliveries = trace.EnumerateArray().Count(static one => one.GetProperty("event").ValueEquals("delivered"));
            return deliveries >= 2;
        });
        Assert.Equal(2, deliveries);
    }

    [Fact]
    public async Task A_colleagues_address_is_not_forwarded_follows_a_rename_and_ends_with_the_colleague()
    {
        await StartAsync("user forward bob@{d} home@far.{d} --keep");
        var script = Path.Combine(Directory.CreateDirectory(node.NewPath()).FullName, "all.sieve");
        await File.WriteAllTextAsync(script, $"redirect \"{Home}\"; keep;", Cancelled);
        await node.OkAsync($"sieve put bob@{_d} {script} --activate");
        await RunAsync("recovery set ann@{d} bob@{d}");
        Assert.Null(await UseConfirmationAsync(await CodeInInboxAsync("bob", 0)));
        Assert.Empty(await MailToAsync(Home));

        await RunAsync("user rename bob@{d} rob@{d}");
        await Resets.SendAsync(Ann, _browser, Cancelled);
        var code = await CodeInInboxAsync("rob", 1);
        Assert.False((await Resets.FindAsync(code, Cancelled)).IsRefused);
        Assert.Contains("Recovery addresses", await node.OkAsync($"user remove rob@{_d}"), StringComparison.Ordinal);
        await RunAsync("user add rob@{d}");
        await Resets.SendAsync(Ann, _browser, Cancelled);

        Assert.Equal(LinkRules.Expired, await ResetAsync(code));
        Assert.Single(await ActionsAsync(Ann), "recovery.request");
        Assert.Contains("changed hands", await node.OkAsync($"recovery show {Ann}"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_remote_address_stops_working_when_somebody_hosts_its_domain()
    {
        await StartAsync();
        await ConfirmAsync(Ann, Home);
        await RunAsync("domain add far.{d};user add home@far.{d}");

        await Resets.SendAsync(Ann, _browser, Cancelled);

        Assert.DoesNotContain("recovery.request", await ActionsAsync(Ann));
    }

    [Theory]
    [InlineData("fr", "eine Stunde")]
    [InlineData("en", "one hour")]
    public async Task The_mail_has_the_browsers_language_or_else_the_tenants(string browser, string expected)
    {
        await StartAsync();
        await ConfirmAsync(Ann, Home);
        await node.SqlAsync("UPDATE tenant SET language = 'de' WHERE name = $1", _d);

        await Resets.SendAsync(Ann, _browser with { Languages = [browser] }, Cancelled);

        Assert.Contains(expected, (await MailToAsync(Home))[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unsuitable_addresses_and_people_are_refused()
    {
        await StartAsync("alias add me@{d} ann@{d};user add cy@{d};alias add all@{d} bob@{d} cy@{d};"
            + "master-login grant cy@{d};admin add boss.{d} --tenant {d};admin add root.{d}");

        await node.RefusedAsync("same mailbox", $"recovery set {Ann} ANN+x@{_d}");
        await node.RefusedAsync("same mailbox", $"recovery set {Ann} me@{_d}");
        await node.RefusedAsync("one person", $"recovery set {Ann} all@{_d}");
        await node.RefusedAsync("one address", $"recovery set {Ann} {Home},{Home}");
        await node.RefusedAsync("one address", $"recovery set {Ann} {Home}\r\nBcc:x");
        await node.RefusedAsync("another provider", $"recovery set cy@{_d} {Ann}");
        await node.RefusedAsync("another provider", $"recovery set boss.{_d} {Ann}");
        await node.RefusedAsync("staff of the host", $"recovery set root.{_d} {Home}");
        await node.RefusedAsync("staff of the host", $"admin login-link root.{_d}");
        await node.RefusedAsync("master login", $"user login-link cy@{_d}");
        await node.RefusedAsync("No recovery address", $"user mail-invitation {Ann}");
    }

    [Fact]
    public async Task Weaker_callers_gain_no_lasting_or_stronger_access()
    {
        await StartAsync("master-login grant bob@{d};admin add boss.{d} --tenant {d}");
        var tenant = (await node.Running.Node.Store.Tenants.FindAsync(_d, Cancelled))!.Id;
        var desk = new Caller(Role.HelpDesk, tenant, "desk");
        var expiring = Caller.Host with { Expires = DateTimeOffset.MaxValue };
        var (invitations, boss) = (node.Service<MailedInvitations>(), new LoginName($"boss.{_d}", true));
        await RunAsync("recovery forbid {d}");

        Refusal?[] refusals =
        [
            (await invitations.SendAsync(desk, new($"bob@{_d}"), new(Home), Cancelled)).Refusal,
            (await invitations.SendAsync(desk, new(Ann), new(Home, UseForRecovery: true), Cancelled)).Refusal,
            (await invitations.SendAsync(expiring, boss, new(Home), Cancelled)).Refusal,
            (await node.Service<LoginLinks>().AddAsync(expiring, boss, Cancelled)).Refusal,
            await Addresses.ProposeAsync(expiring, new(Ann), Home, null, Cancelled),
            await Addresses.AllowAsync(desk with { Role = Role.TenantAdministrator }, _d, true, Cancelled),
        ];

        Assert.All(refusals, refusal => Assert.Equal(RefusalKind.Forbidden, refusal?.Kind));
    }

    [Fact]
    public async Task An_invited_administrator_can_reset_the_password_until_the_same_person_is_contained()
    {
        await StartAsync("admin add ann@{d} --tenant {d};admin mail-invitation ann@{d} --to home@far.{d} --recovery");
        var text = Assert.Single(await MailToAsync(Home));
        Assert.DoesNotContain(_d, text, StringComparison.Ordinal);
        Assert.Null((await node.Service<Invitations>().AcceptAsync(CodeIn(text), "old words", "", Cancelled)).Refusal);

        Assert.Null(await ResetAsync(await RequestAsync(Ann)));

        var login = await node.Service<Authenticator>().VerifyAsync(Ann, Chosen, Cancelled);
        Assert.Equal(Role.TenantAdministrator, login.Value?.Caller.Role);
        await RunAsync("user contain ann@{d}");
        Assert.Null((await Addresses.FindAsync(Caller.Host, new(Ann, true), Cancelled)).Value!.Address);
    }

    [Fact]
    public async Task The_mail_is_charged_has_no_archive_copy_and_waits_while_its_user_is_suspended()
    {
        await StartAsync("tenant archive {d} vault@far.{d};user mail-invitation ann@{d} --to home@far.{d}");
        var (row, check) = (Assert.Single(await QueuedAsync(Home)), Create<SenderStatusCheck>());
        var ann = (await node.Running.Node.Store.Directory.FindAccountAsync("ann", _d, Cancelled))!;

        Assert.Empty(row.Envelope.Sender);
        Assert.Equal(new Charge(ChargeKind.AccountMail, ann.Tenant, ann.Id), row.Remote!.Clearance!.Charge);
        Assert.Empty(await QueuedAsync($"vault@far.{_d}"));
        Assert.Null(await check.FindObstacleAsync(row));
        await RunAsync("user suspend ann@{d}");
        Assert.Equal(SenderStatusCheck.SuspendedText, (await check.FindObstacleAsync(row))?.Text);
    }

    [Theory]
    [InlineData("account", 3)]
    [InlineData("recipient", 5)]
    [InlineData("client", 20)]
    [InlineData("tenant", 22)]
    public async Task Simultaneous_requests_stop_exactly_at_the_limit(string shared, int limit)
    {
        await StartAsync();
        var names = Enumerable.Range(0, limit + 4).Select(n => $"u{n}").ToArray();
        await node.Running.Node.Store.Directory.AddAccountsAsync(
            _d, [.. names.Select(name => (name, (Shared.Accounts.ScramKeys?)null))], Cancelled);
        var addresses = Create<RecoveryOperations>(
            Create<AccountMail>(StoppedClock(), new AccountOptions { LinkMailsPerDayMax = 22 }));

        var refusals = await Task.WhenAll(names.Select(name => addresses.ProposeAsync(
            Caller.Host, new(shared == "account" ? Ann : $"{name}@{_d}"),
            $"{(shared == "recipient" ? "home+" : "")}{name}@far.{_d}", shared == "client" ? _browser : NewBrowser(),
            Cancelled)));

        Assert.Equal(4, refusals.Count(refusal => refusal?.Title == "Too many messages"));
        Assert.Equal(limit, (await QueuedAsync($"%@far.{_d}")).Length);
    }

    protected async Task AssertTwoNodesAgreeAsync()
    {
        await StartAsync();
        await ConfirmAsync(Ann, Home);
        await using var second = await node.StartAsync("b");
        var (clock, code) = (StoppedClock(), CodeIn(await node.OkAsync($"user login-link {Ann}")));

        await Task.WhenAll(
            from services in (IServiceProvider[])[node.Running.Node.Services, second.Node.Services]
            let resets = ActivatorUtilities.CreateInstance<PasswordResets>(
                services, ActivatorUtilities.CreateInstance<AccountMail>(services, clock))
            from name in Enumerable.Repeat(Ann, 5)
            select resets.SendAsync(name, NewBrowser(), Cancelled));

        Assert.Equal(3, (await MailToAsync(Home)).Count(text => text.Contains("/reset?", StringComparison.Ordinal)));
        Assert.Null(
            (await second.Node.Services.GetRequiredService<LoginLinks>().UseAsync(code, "", Cancelled)).Refusal);
        Assert.True((await UseAsync(code)).IsRefused);
    }

    [Fact]
    public async Task A_reset_link_lasts_an_hour_and_a_login_link_a_minute()
    {
        await StartAsync();
        await ConfirmAsync(Ann, Home);
        var clock = StoppedClock();
        await Create<PasswordResets>(clock).SendAsync(Ann, _browser, Cancelled);
        var login = CodeIn((await Create<LoginLinks>(clock).AddAsync(Caller.Host, new(Ann), Cancelled)).Value!.Link);
        var (store, start) = (Create<AccountLinkStore>(clock), clock.GetUtcNow());

        foreach (var (code, kind, seconds) in ((string, AccountLinkKind, int)[])
            [(login, AccountLinkKind.Login, 60), (await LastCodeAsync(Home), AccountLinkKind.Reset, 3600)])
        {
            clock.Now = start.AddSeconds(seconds - 1);
            Assert.NotNull(await store.FindAsync(Invitations.HashOf(code), kind, Cancelled));
            clock.Now = start.AddSeconds(seconds);
            Assert.Null(await store.FindAsync(Invitations.HashOf(code), kind, Cancelled));
        }
    }

    [Fact]
    public async Task The_last_link_stays_valid_while_a_stranger_has_used_up_the_resets()
    {
        await StartAsync();
        await ConfirmAsync(Ann, Home);
        var clock = StoppedClock();
        var resets = Create<PasswordResets>(clock, Create<AccountMail>(clock), Create<AccountLinkStore>(clock));

        foreach (var hours in (int[])[0, 1, 1, 1, 2, 18])
        {
            clock.Now = clock.Now.AddHours(hours);
            await Task.WhenAll(Enumerable.Range(0, 12).Select(_ => resets.SendAsync(Ann, NewBrowser(), Cancelled)));
            Assert.Null((await resets.FindAsync(await LastCodeAsync(Home), Cancelled)).Refusal);
        }

        var texts = (await MailToAsync(Home))[1..];
        Assert.Equal(10, texts.Count);
        Assert.Contains("24 hours", texts[^1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_reset_link_that_could_not_be_stored_is_not_mailed()
    {
        await StartAsync();
        await ConfirmAsync(Ann, Home);
        var resets = Create<PasswordResets>(Create<AccountLinkStore>(DispatchProxy.Create<ISqlEngine, Outage>()));

        await Assert.ThrowsAsync<StoreUnavailableException>(() => resets.SendAsync(Ann, _browser, Cancelled));

        Assert.Single(await QueuedAsync(Home));
    }

    [Fact]
    public async Task A_login_link_works_once_and_is_audited()
    {
        await StartAsync();
        var code = CodeIn(await node.OkAsync($"user login-link {Ann}"));

        var uses = await Task.WhenAll(UseAsync(code), UseAsync(code), UseAsync(code));

        Assert.Equal(Ann, Assert.Single(uses, use => !use.IsRefused).Value!.Caller.Name);
        Assert.Equal(["login-link.add", "login-link.use"], (await ActionsAsync(Ann))[^2..]);
    }

    [Theory]
    [InlineData("user", "user suspend ann@{d}")]
    [InlineData("user", "user contain ann@{d}")]
    [InlineData("user", "master-login grant ann@{d}")]
    [InlineData("user", "shared-mailbox convert ann@{d}")]
    [InlineData("admin", "tenant suspend {d}")]
    [InlineData("admin", "user contain ann@{d}")]
    [InlineData("user", "tenant terminate {d} --yes", true)]
    [InlineData("admin", "tenant terminate {d} --yes", true)]
    public async Task A_login_link_follows_the_rules_for_logins(string kind, string command, bool isTerminated = false)
    {
        await StartAsync("admin add ann@{d} --tenant {d}");
        var code = CodeIn(await node.OkAsync($"{kind} login-link {Ann}"));

        await RunAsync(command);

        Assert.True((await UseAsync(code)).IsRefused);
        var next = await node.Service<LoginLinks>().AddAsync(Caller.Host, new(Ann, kind == "admin"), Cancelled);
        Assert.True(next.IsRefused);
        Assert.Equal(isTerminated, next.Refusal.Code == ErrorCodes.Terminated);
    }

    [Fact]
    public async Task A_locked_user_can_reset_the_password_but_no_link_lifts_the_lock()
    {
        await StartAsync();
        await ConfirmAsync(Ann, Home);
        await RunAsync("tenant lock {d}");

        Assert.Null(await ResetAsync(await RequestAsync(Ann)));

        Assert.Null(await Create<SenderStatusCheck>().FindObstacleAsync((await QueuedAsync(Home))[^1]));
        var login = await UseAsync(CodeIn(await node.OkAsync($"user login-link {Ann}")));
        Assert.True(login.Value!.Caller.IsLockedByHost);
    }

    private static Requester NewBrowser() => new(new IPAddress(Interlocked.Increment(ref s_clients)), []);

    private static string CodeIn(string text) => text.Split("?code=")[1][..40];

    private Clock StoppedClock() => new() { Now = node.Running.Time.GetUtcNow() };

    private T Create<T>(params object[] given) =>
        ActivatorUtilities.CreateInstance<T>(node.Running.Node.Services, given);

    private async Task StartAsync(string commands = "")
    {
        _d = await node.AddTenantAsync();
        await RunAsync(commands);
    }

    private async Task RunAsync(string commands)
    {
        foreach (var line in commands.Split(';', StringSplitOptions.RemoveEmptyEntries))
        {
            await node.OkAsync(line.Replace("{d}", _d, StringComparison.Ordinal));
        }
    }

    private async Task ConfirmAsync(string user, string address)
    {
        await node.OkAsync($"recovery set {user} {address}");
        Assert.Null(await UseConfirmationAsync(await LastCodeAsync(address)));
    }

    private async Task<Refusal?> UseConfirmationAsync(string code)
    {
        var login = await node.Service<Authenticator>().VerifyAsync(Ann, ManagedNode.Password, Cancelled);
        return await Addresses.ConfirmAsync(login.Value!.Caller, code, Cancelled);
    }

    private async Task<string> RequestAsync(string name)
    {
        await Resets.SendAsync(name, _browser, Cancelled);
        var code = await LastCodeAsync(Home);
        Assert.Null((await Resets.FindAsync(code, Cancelled)).Refusal);
        return code;
    }

    private Task<Refusal?> ResetAsync(string code, string password = Chosen) =>
        Resets.ResetAsync(code, password, "192.0.2.1", Cancelled);

    private Task<Outcome<Login>> UseAsync(string code) => node.Service<LoginLinks>().UseAsync(code, "", Cancelled);

    private Task<string[]> ActionsAsync(string target) =>
        node.SqlAsync("SELECT action FROM audit WHERE target = $1 ORDER BY id", target);

    private async Task<string> LastCodeAsync(string address) => CodeIn((await MailToAsync(address))[^1]);

    private async Task<SpoolRow[]> QueuedAsync(string to) =>
    [
        .. await node.Service<ISqlEngine>().ReadAsync(
            session => session.ListAsync(SpoolSql.Rows + "WHERE recipient LIKE $1 ORDER BY id", SpoolColumns.Read, to),
            Cancelled),
    ];

    private async Task<List<string>> MailToAsync(string address)
    {
        List<string> texts = [];
        foreach (var row in await QueuedAsync(address))
        {
            var bytes = new byte[row.Octets];
            await node.Service<IBodyStore>().ReadAsync(row.Body, 0, bytes, Cancelled);
            using var message = await MimeMessage.LoadAsync(new MemoryStream(bytes), Cancelled);
            texts.Add(message.TextBody!);
        }

        return texts;
    }

    private async Task<string> CodeInInboxAsync(string user, int index)
    {
        using var client = await node.LogInAsync($"{user}@{_d}");
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        await client.Inbox.OpenAsync(FolderAccess.ReadOnly, Cancelled);
        while (client.Inbox.Count <= index && await polls.WaitForNextTickAsync(deadline.Token))
        {
            await client.NoOpAsync(Cancelled);
        }

        using var message = await client.Inbox.GetMessageAsync(index, Cancelled);
        return CodeIn(message.TextBody!);
    }

    public class Outage : DispatchProxy
    {
        protected override object Invoke(MethodInfo? targetMethod, object?[]? args) =>
            throw new StoreUnavailableException("The database is down.");
    }

    private sealed class Clock : TimeProvider
    {
        public DateTimeOffset Now { get; set; }

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
