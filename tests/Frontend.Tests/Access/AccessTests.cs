using System.Net;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Http;
using MailCluster.Admin.Mailboxes.Removed;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Admin.Migration.UserImports;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Quotas;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Tracing;
using Xunit;

namespace MailCluster.Frontend.Tests.Access;

/// <summary>Tests administrators, tokens, limits, domain claims and the audit log through the commands.</summary>
public sealed class AccessTests(AccessNode node) : IClassFixture<AccessNode>
{
    private const string Denied = "Permission denied";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_token_works_until_it_is_revoked_expires_or_its_tenant_is_suspended()
    {
        var own = await node.AddTenantAsync("life.test");
        var revoked = await node.OkAsync("token add revoked --scope read");
        var brief = await node.OkAsync($"token add brief --expires {node.Now.AddHours(1):yyyy-MM-dd'T'HH:mm}");
        await node.OkAsync("tenant list", revoked);
        await node.OkAsync("tenant list", brief);
        await node.RefusedAsync("tenant add more", revoked, "can only read");
        var list = await node.OkAsync("token list");
        Assert.Matches("revoked\thost-admin\t-\tread\tnever\t20", list);
        Assert.DoesNotContain(revoked, list + await node.OkAsync("audit"), StringComparison.Ordinal);

        await node.OkAsync("token revoke revoked");
        await node.Get<TenantOperations>().ChangeAsync(Caller.Host, "life.test", new(Suspended: true), Cancelled);
        node.Move(TimeSpan.FromHours(1));

        foreach (var token in (string[])[revoked, brief, own])
        {
            await node.RefusedAsync("tenant list", token, "rejected");
        }
    }

    [Fact]
    public async Task The_public_listener_takes_tokens_but_not_the_token_file()
    {
        using var file = node.Running.Client();
        using var token = node.Running.Client(await node.OkAsync("token add public"));
        var web = node.Running.Node.Listeners.First(one => one.Binding.StartsWith("web", StringComparison.Ordinal));
        var url = $"http://{web.Endpoint}/admin/v1/tenants";

        Assert.Equal(HttpStatusCode.Unauthorized, (await file.GetAsync(url, Cancelled)).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await token.GetAsync(url, Cancelled)).StatusCode);
    }

    [Fact]
    public async Task Nobody_obtains_more_than_their_own_token_allows()
    {
        var own = await node.AddTenantAsync("grant.test");
        await node.AddTenantAsync("neighbour.test");
        await node.OkAsync("admin add chief@grant.test");
        var brief = await node.OkAsync($"token add a --expires {node.Now.AddDays(2):yyyy-MM-dd}", own);

        await node.RefusedAsync("token add b --role host-admin", own, Denied);
        await node.RefusedAsync("token add b --tenant neighbour.test", own, "No such tenant");
        await node.RefusedAsync("admin add b@grant.test --role host-admin", own, Denied);
        await node.RefusedAsync("admin add ann@neighbour.test", own, "one of your domains");
        await node.RefusedAsync("admin passwd chief@grant.test", own, "No such administrator");
        await node.RefusedAsync("second-factor reset chief@grant.test --admin", own, "No such administrator");
        await node.RefusedAsync($"token add b --expires {node.Now.AddDays(9):yyyy-MM-dd}", brief, "expires later");
        await node.RefusedAsync("admin add b@grant.test", brief, "A token that expires");
        Assert.DoesNotContain(
            "\"expires\":null", await node.OkAsync("token add b --json", brief), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_locked_out_administrator_gets_a_new_password_which_ends_the_old_sessions()
    {
        var logins = node.Get<Authenticator>();
        var first = (await node.OkAsync("admin add Root")).Split(' ')[^1];
        var login = (await logins.VerifyAsync("root", first, Cancelled)).Value!;
        Assert.Equal(Role.HostAdministrator, login.Caller.Role);

        var second = (await node.OkAsync("admin passwd root")).Split(' ')[^1];

        Assert.True((await logins.VerifyAsync("root", first, Cancelled)).IsRefused);
        Assert.NotEqual(login.Stamp, (await logins.VerifyAsync("root", second, Cancelled)).Value!.Stamp);
        Assert.Contains("Root\thost-admin\t-\tno", await node.OkAsync("admin list"), StringComparison.Ordinal);
        await node.OkAsync("admin remove root");
        Assert.Null(await logins.FindAsync(login.Id, Cancelled));
    }

    [Theory]
    [InlineData(false, "1G", null, true)]
    [InlineData(false, null, "7", true)]
    [InlineData(true, "3G", null, false)]
    [InlineData(true, "none", null, false)]
    [InlineData(false, "inherit", null, false)]
    [InlineData(false, null, "31", false)]
    public async Task A_tenant_can_lower_a_limit_but_not_raise_it(
        bool ofMailbox, string? storage, string? retention, bool isAllowed)
    {
        var domain = $"limit-{storage}{retention}.test";
        var own = await node.AddTenantAsync(domain);
        var caller = (await node.Get<BearerTokens>().FindAsync(own, true, Cancelled))!;
        var quotas = node.Get<QuotaOperations>();
        await quotas.ChangeAsync(Caller.Host, QuotaLevel.Domain, domain, new("2G", null, "30"), Cancelled);

        var refusal = await quotas.ChangeAsync(
            caller, ofMailbox ? QuotaLevel.Mailbox : QuotaLevel.Domain, ofMailbox ? $"ann@{domain}" : domain,
            new(storage, null, retention), Cancelled);

        Assert.Equal(isAllowed ? null : RefusalKind.Forbidden, refusal?.Kind);
        await node.RefusedAsync($"domain remove {domain} --with-users", own, "only the host");
    }

    [Fact]
    public async Task A_tenant_lifts_its_own_suspension_of_a_user_but_not_that_of_the_host()
    {
        var own = await node.AddTenantAsync("spam.test");
        await node.OkAsync("user suspend ann@spam.test", own);
        await node.OkAsync("user suspend ann@spam.test --undo", own);

        await node.OkAsync("user suspend ann@spam.test");
        await node.OkAsync("user suspend ann@spam.test", own);
        await node.OkAsync("user remove ann@spam.test", own);
        await node.OkAsync("user restore ann@spam.test", own);

        await node.RefusedAsync("user suspend ann@spam.test --undo", own, "only the host");
        await node.OkAsync("user suspend ann@spam.test --undo");
    }

    [Fact]
    public async Task A_restore_by_a_tenant_stays_within_the_quotas()
    {
        var own = await node.AddTenantAsync("full.test");
        var caller = (await node.Get<BearerTokens>().FindAsync(own, true, Cancelled))!;
        using var host = node.Running.Client();
        using var upload = new MultipartContent { new StringContent("Subject: x\r\n\r\n" + new string('x', 5000)) };
        upload.First().Headers.Add(UploadHeaders.IdempotencyKey, "1");
        upload.First().Headers.Add(UploadHeaders.InternalDate, "2026-01-01T00:00:00Z");
        await host.PostAsync("/admin/v1/mailboxes/ann@full.test/messages", upload, Cancelled);
        await node.OkAsync("user remove ann@full.test", own);
        await node.Get<TenantOperations>().ChangeAsync(Caller.Host, "full.test", new(TotalStorage: "4K"), Cancelled);

        var removed = node.Get<RemovedOperations>();
        Assert.Equal(
            "The mail does not fit", (await removed.RestoreUserAsync(caller, "ann@full.test", Cancelled))?.Title);
        Assert.Null(await removed.RestoreUserAsync(Caller.Host, "ann@full.test", Cancelled));
    }

    [Fact]
    public async Task A_claimed_domain_gets_no_mail_until_its_own_record_is_published()
    {
        var (owner, rival) = (await node.AddTenantAsync("owner.test"), await node.AddTenantAsync("rival.test"));
        await node.OkAsync("domain add wanted.test", rival);
        Assert.Contains("is pending", await node.OkAsync("domain add Wanted.test", owner), StringComparison.Ordinal);
        Assert.IsType<RecipientVerdict.NotLocal>(await ResolveAsync("wanted.test"));
        await node.RefusedAsync("user add ann@wanted.test", rival, "No such domain");
        await node.RefusedAsync("alias add all@wanted.test ann@rival.test", rival, "No such domain");
        await node.RefusedAsync("domain approve wanted.test", rival, Denied);
        await node.RefusedAsync("domain approve wanted.test", null, "Several tenants");
        var claim = (await node.OkAsync("domain pending", owner)).Split('\t');

        node.Dns.AddText(claim[3], claim[4]);

        await node.RefusedAsync("domain verify wanted.test", rival, "The proof was not found");
        await node.OkAsync("domain verify wanted.test", owner);
        Assert.IsType<RecipientVerdict.Local>(await ResolveAsync("wanted.test"));
        Assert.Equal("", await node.OkAsync("domain pending", owner));
        await node.RefusedAsync("domain approve wanted.test", null, "already hosted");
    }

    [Fact]
    public async Task A_claim_that_mixes_both_forms_of_a_hosted_name_is_not_activated()
    {
        await node.AddTenantAsync("bücher.köln.test");
        await node.OkAsync("domain add xn--bcher-kva.köln.test", await node.AddTenantAsync("mixer.test"));

        await node.RefusedAsync("domain approve xn--bcher-kva.köln.test", null, "already hosted");
    }

    [Fact]
    public async Task A_domain_that_a_tenant_adds_does_not_get_the_mail_for_the_postmaster_of_the_host()
    {
        await node.OkAsync("domain add 0.test", await node.AddTenantAsync("1.test"));
        await node.OkAsync("domain approve 0.test");

        Assert.Equivalent(await ResolveAsync("1.test"), await ResolveAsync(null));
    }

    [Fact]
    public async Task A_claim_or_an_import_does_not_reveal_or_take_the_domain_of_another_tenant()
    {
        var own = await node.AddTenantAsync("curious.test");
        await node.OkAsync("domain add taken.test --tenant Hidden");
        var caller = (await node.Get<BearerTokens>().FindAsync(own, true, Cancelled))!;

        foreach (var domain in (string[])["taken.test", "sub.taken.test", "free.test"])
        {
            Assert.Contains("is pending", await node.OkAsync($"domain add {domain}", own), StringComparison.Ordinal);
            var import =
                await node.Get<ImportOperations>().ImportAsync(caller, new([new($"a@{domain}")], []), Cancelled);
            Assert.Equal(
                $"{domain} is not one of your active domains; add and verify it first",
                Assert.Single(import.Value!.Faults).Reason);
        }

        Assert.IsType<RecipientVerdict.NotLocal>(await ResolveAsync("sub.taken.test"));
        await node.OkAsync("domain add free.test --tenant Hidden");
        await node.OkAsync("domain approve sub.taken.test");
        Assert.Equal(
            "curious.test\tcurious.test\nsub.taken.test\tcurious.test", await node.OkAsync("domain list", own));
    }

    [Fact]
    public async Task The_audit_log_has_old_and_new_values_and_nothing_about_refused_changes()
    {
        var own = await node.AddTenantAsync("log.test");
        await node.OkAsync("user suspend ann@log.test", own);
        await node.OkAsync("user passwd ann@log.test --password never-logged", own);
        await node.RefusedAsync("user add ann@log.test", own, "already exists");

        var rows = (await node.OkAsync("audit", own)).Split('\n').Select(row => row[20..]).ToArray();

        Assert.Equal("token own\t127.0.0.1\tuser.password\tlog.test\tann@log.test\t", rows[0]);
        Assert.Equal("token own\t127.0.0.1\tuser.suspend\tlog.test\tann@log.test\tsuspended: false -> true", rows[1]);
        Assert.Equal(5, rows.Length);
        var first = await node.RunAsync("audit --action user --target ANN@log --limit 2");
        var rest =
            await node.OkAsync($"audit --action user --target ann@log --after {first.Error.Split(' ')[^1][..^2]}");
        Assert.Contains("user.add", Assert.Single(rest.Split('\n')), StringComparison.Ordinal);
        Assert.Equal("", await node.OkAsync("audit --target %"));
    }

    [Fact]
    public async Task A_tenant_does_not_trace_mail_between_others_that_forges_its_address()
    {
        var own = await node.AddTenantAsync("traced.test");
        await node.AddTenantAsync("victim.test");
        var theirs = (await node.Get<IDirectoryStore>().FindAccountAsync("ann", "victim.test", Cancelled))!.Id.Mailbox;
        var trace = node.Get<Actors.Tracing.MailTrace>();
        trace.Add(
            new(default, TraceKind.Delivered, new(1), theirs, Sender: "a@traced.test", Recipient: "x@victim.test"));
        trace.Add(new(
            default, TraceKind.Delivered, new(2), theirs, Sender: "ann@traced.test", Recipient: "info@victim.test",
            User: "ann@traced.test"));

        var seen = await node.OkAsync("trace --json", own);

        Assert.Contains("info@victim.test", seen, StringComparison.Ordinal);
        Assert.DoesNotMatch("(x|ann)@victim.test", seen);
    }

    [Theory]
    [InlineData("bücher.test", "xn--bcher-kva.test")]
    [InlineData("bücher.müller.test", "xn--bcher-kva.müller.test")]
    public async Task No_spelling_of_a_domain_lets_a_tenant_import_a_user_without_a_quota(string domain, string other)
    {
        var caller = (await node.Get<BearerTokens>().FindAsync(await node.AddTenantAsync(domain), true, Cancelled))!;
        await node.Get<QuotaOperations>()
            .ChangeAsync(Caller.Host, QuotaLevel.Domain, domain, new("2G", null, null), Cancelled);

        var import = await node.Get<ImportOperations>().ImportAsync(
            caller, new([new($"bob@{domain}"), new($"eve@{other}") { Quota = "none" }], []), Cancelled);

        Assert.Contains("quota", Assert.Single(import.Value!.Faults).Reason, StringComparison.Ordinal);
    }

    private ValueTask<RecipientVerdict> ResolveAsync(string? domain) =>
        node.Get<AccountDirectory>().ResolveAsync("postmaster", domain, Cancelled);
}
