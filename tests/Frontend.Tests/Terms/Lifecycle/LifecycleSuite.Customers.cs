using System.Net;
using System.Text;
using MailCluster.Admin.Access.AppPasswords;
using MailCluster.Admin.Access.Recovery;
using MailCluster.Admin.Access.Tokens;
using MailCluster.Admin.Accounts.Onboarding;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Admin.Operations;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sending;
using MailCluster.Storage;
using MailCluster.Storage.History;
using MailCluster.Storage.Stores.Accounts.References;
using MailCluster.Storage.Stores.Terms;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Net.Pop3;
using MailKit.Net.Smtp;
using MailKit.Security;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms.Lifecycle;

public abstract partial class LifecycleSuite
{
    private const string NextPassword = "the successor's own";

    [Fact]
    public async Task A_new_password_names_every_way_into_a_mailbox_and_can_end_them()
    {
        var d = await node.AddTenantAsync();
        var cy = $"cy@{d}";
        await ImportAsync($"address,password,recovery\n{cy},{Password},home@far.test");
        var phone = await node.Service<AppPasswordOperations>().AddAsync(Caller.Host, cy, new("phone"), Cancelled);
        var published = new Uri(WordOf(await node.OkAsync($"calendar publish {cy}"), "http")).PathAndQuery;
        await node.OkAsync($"user forward {cy} bob@{d}");
        await node.OkAsync($"share add {cy} bob@{d} --folder INBOX --level write");
        await node.OkAsync($"admin add {cy} --tenant {d} --password", Password);
        await SetScriptAsync(cy, $"redirect \"bob@{d}\";");
        var id = (await FindAsync(cy)).Id.Value;
        await AddFactorAsync(id);
        await node.SqlAsync("UPDATE account SET provider_subject = 'cy' WHERE id = $1", id);
        await node.SqlAsync(
            "INSERT INTO jmap_identity VALUES ($1, 'i', $2, $3)", id, cy, """{"bcc":[{"email":"x@far.test"}]}""");
        await node.SqlAsync(
            "INSERT INTO old_mail_import VALUES ($1, 'imap.far.test', 'cy', NULL, 3, NULL, 1, $2, $2, 1, '{}', 0)", id,
            4_000_000_000_000);

        var warnings = await CallAsync("PUT", $"users/{cy}", new { password = NextPassword });

        Assert.All(WayIn.OfUser, way => Has(way.Title, warnings));
        Assert.Matches("(?s)home@far.test.*phone", warnings);
        using var device = await node.LogInAsync(cy, phone.Value!.Password);

        var left = await node.OkAsync($"user passwd {cy} --end-other-access --password", NextPassword);

        Assert.Equal(
            "administrator", WayIn.OfUser.Single(way => left.Contains(way.Title, StringComparison.Ordinal)).Kind);
        await Until.TrueAsync(
            async () => await Record.ExceptionAsync(() => device.NoOpAsync(Cancelled)) is not null);
        await Assert.ThrowsAsync<AuthenticationException>(() => node.LogInAsync(cy, phone.Value.Password));
        using var successor = await node.LogInAsync(cy, NextPassword);
        Assert.Equal(HttpStatusCode.NotFound, await GetAsync(published, cy));

        // The record of the import keeps its mail out of the junk classifier.
        Assert.Contains("\"stopped\"", await node.OkAsync($"old-mail show {cy} --json"), StringComparison.Ordinal);
        await node.ReceiveAsync(cy);
        await node.WaitForMessagesAsync(cy, 1);
        await node.WaitForMessagesAsync($"bob@{d}", 0);
    }

    [Fact]
    public async Task A_new_password_names_every_way_into_an_administrators_login_and_can_end_them()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"admin add boss@{d} --tenant {d} --password", Password);
        var boss = (await node.Service<Authenticator>().VerifyAsync($"boss@{d}", Password, Cancelled)).Value!.Caller;
        var login = boss.LoginId!.Value;
        var others = await TokenOfAsync(d);
        Assert.Null((await node.Service<TokenOperations>().AddAsync(boss, new("own"), Cancelled)).Refusal);
        _ = await node.Service<AccessOperations>().GrantAsync(boss, new([$"ann@{d}"]), Cancelled);
        await AddFactorAsync(login);
        await node.SqlAsync("INSERT INTO recovery_address VALUES ($1, 'home@far.test', 0, 0)", login);
        await node.SqlAsync("UPDATE administrator SET provider_subject = 'boss' WHERE id = $1", -login);

        var warnings = await node.OkAsync($"admin passwd boss@{d}");

        Assert.All(WayIn.OfAdministrator, way => Has(way.Title, warnings));
        Assert.DoesNotMatch("remains", await node.OkAsync($"admin passwd boss@{d} --end-other-access"));
        Has("[]", await CallAsync("GET", $"administrators/boss@{d}/ways-in", token: others));
    }

    [Fact]
    public async Task Generated_passwords_warn_too_and_the_help_desk_cannot_end_other_access()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"user forward ann@{d} bob@{d}");
        var desk = new Caller(Role.HelpDesk, null, "desk");

        var refusal = await node.Service<UserOperations>()
            .SetPasswordAsync(desk, $"ann@{d}", new(NextPassword) { EndOtherAccess = true }, Cancelled);

        Assert.Equal(RefusalKind.Forbidden, refusal?.Kind);
        await node.RefusedAsync("keeps the old password", $"user invite ann@{d} --end-other-access");
        Has($"Forwarding: bob@{d}", await node.OkAsync($"user invite ann@{d} --access temporary"));
        Assert.DoesNotMatch("remains", await node.OkAsync($"user invite ann@{d} --access password --end-other-access"));
    }

    [Fact]
    public async Task A_user_who_is_removed_and_added_keeps_the_hosts_plan_and_blocks()
    {
        var d = await node.AddTenantAsync();
        var tenant = await TokenOfAsync(d);
        await node.OkAsync($"plan set {d} --off dav");
        await node.OkAsync($"user plan ann@{d} {d}");
        await node.OkAsync($"user switches ann@{d} --sending off");
        await node.OkAsync($"user suspend ann@{d}");
        await node.OkAsync($"user contain bob@{d}");
        _ = await CallAsync("PATCH", $"sending/users/ann@{d}", new { userRecipientsPerDay = "3" });
        await node.SqlAsync("INSERT INTO complaint_hold VALUES ($1, 1, 1)", (await FindAsync($"ann@{d}")).Id.Value);

        Has("keeps the host's plan", await ReplaceAsync($"ann@{d}"));
        _ = await ReplaceAsync($"bob@{d}");

        var ann = await FindAsync($"ann@{d}");
        Assert.Equal((d, true, UserSwitches.Dav | UserSwitches.Sending), (ann.Plan, ann.Suspended, ann.SwitchedOff));
        Assert.Single(await node.SqlAsync(
            "SELECT name FROM account_sending JOIN complaint_hold USING (account) WHERE account = $1", ann.Id.Value));
        Assert.True((await FindAsync($"bob@{d}")).IsContained);
        await node.OkAsync($"user contain bob@{d} --undo");
        _ = await ReplaceAsync($"bob@{d}");
        Assert.False((await FindAsync($"bob@{d}")).IsContained);

        _ = await CallAsync("DELETE", $"users/ann@{d}", token: tenant);
        _ = await CallAsync("POST", $"users/bob@{d}/rename", new { name = $"ann@{d}" }, tenant);
        var renamed = await FindAsync($"ann@{d}");
        Assert.Equal((d, true, ann.SwitchedOff), (renamed.Plan, renamed.Suspended, renamed.SwitchedOff));

        async Task<string> ReplaceAsync(string user)
        {
            _ = await CallAsync("DELETE", $"users/{user}", token: tenant);
            return await CallAsync("PUT", $"users/{user.ToUpperInvariant()}", new { password = Password }, tenant);
        }
    }

    [Fact]
    public async Task A_recently_unlocked_user_who_takes_a_locked_users_address_is_locked()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"user lock bob@{d}");
        await node.OkAsync($"user unlock bob@{d}");
        await node.OkAsync($"user lock ann@{d}");
        await node.OkAsync($"user remove ann@{d}");

        _ = await CallAsync("POST", $"users/bob@{d}/rename", new { name = $"ann@{d}" }, await TokenOfAsync(d));

        Assert.True((await FindAsync($"ann@{d}")).IsLocked);
    }

    [Fact]
    public async Task A_lock_holds_no_forward_for_a_mailbox_that_has_the_message_or_for_a_leaver()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"alias add team@{d} ann@{d} bob@{d}");
        await node.OkAsync($"user forward ann@{d} bob@{d} home@far.{d}");
        await node.OkAsync($"user lock ann@{d}");

        await node.ReceiveAsync($"team@{d}");

        await node.WaitForMessagesAsync($"bob@{d}", 1);
        Assert.DoesNotContain(await QueuedAsync(d), static row => row.Remote is not null);
        Assert.Single(await QueuedAsync($"far.{d}"));
        await node.OkAsync($"user passwd ann@{d} --end-other-access");
        Assert.Empty(await QueuedAsync($"far.{d}"));
        await node.WaitForMessagesAsync($"ann@{d}", 1);
    }

    [Fact]
    public async Task A_lock_holds_no_forward_for_another_recipient_of_the_message()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"user forward ann@{d} bob@{d}");
        await node.OkAsync($"user lock ann@{d}");

        await node.ReceiveAsync($"ann@{d}, bob@{d}");

        await node.WaitForMessagesAsync($"ann@{d}", 1);
        await node.WaitForMessagesAsync($"bob@{d}", 1);
        Assert.DoesNotContain(await QueuedAsync(d), static row => row.Remote is not null);
    }

    [Fact]
    public async Task A_repeated_put_ends_the_other_ways_in_after_the_first_one_has_failed()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"user forward ann@{d} bob@{d}");
        var handover = new { password = NextPassword, endOtherAccess = true };
        await node.SqlAsync("ALTER TABLE jmap_identity RENAME TO hidden_identity");
        var failure = await Record.ExceptionAsync(() => CallAsync("PUT", $"users/ann@{d}", handover));
        await node.SqlAsync("ALTER TABLE hidden_identity RENAME TO jmap_identity");
        Assert.NotNull(failure);

        _ = await CallAsync("PUT", $"users/ann@{d}", handover);

        Has("[]", await CallAsync("GET", $"users/ann@{d}/ways-in"));
    }

    [Fact]
    public async Task Erasure_bounces_waiting_mail_unless_its_sender_is_forged()
    {
        var d = await node.AddTenantAsync();
        var other = await node.AddTenantAsync();
        using var far = node.MoveMx($"far.{d}");
        await node.OkAsync($"alias add shop@{d} shop@gone.{d}");
        await node.OkAsync($"tenant lock {d}");
        await node.SubmitAsync($"ann@{other}", $"shop@{d}");
        await node.ReceiveAsync($"shop@{d}", from: $"forged@far.{d}");
        await node.ReceiveAsync($"shop@{d}", from: $"kim@far.{d}");
        await node.SqlAsync(
            "UPDATE spool SET origin = $2 WHERE sender = $1", $"forged@far.{d}",
            OriginText.Write(MailOrigin.Outsider(AddressProof.Failed, AddressProof.None))!);

        await node.OkAsync($"tenant terminate {d} --for-good");
        await FinishJobAsync("terminated-tenants");

        await node.WaitForMessagesAsync($"ann@{other}", 1);
        await Until.TrueAsync(async () => await QueuedAsync($"far.{d}") is []);
        await ArrivesAsync(far, $"kim@far.{d}");
        Has("5.2.1", far.Taken[0].Text);
    }

    [Fact]
    public async Task Nothing_is_erased_in_the_week_after_a_restore()
    {
        var d = await node.AddTenantAsync();
        var bob = await FindAsync($"bob@{d}");
        await node.OkAsync($"user remove bob@{d}");
        await node.OkAsync($"tenant terminate {d}");
        var restore = AcceptedRestore.At(node.Running.Time.GetUtcNow().AddDays(-6), null).History;
        await node.SqlAsync("INSERT INTO history (number, id) SELECT max(number) + 1, $1 FROM history", restore);
        try
        {
            await node.SqlAsync("UPDATE termination SET since = 1 WHERE tenant = $1", bob.Tenant.Value);
            await node.SqlAsync("UPDATE account SET removed = 1 WHERE id = $1", bob.Id.Value);
            await FinishJobAsync("terminated-tenants");
            await FinishJobAsync("removed-users");

            var termination = await node.Service<TerminationStore>().FindAsync(bob.Tenant, Cancelled);
            Assert.True(termination!.RestorableUntil > node.Running.Time.GetUtcNow());
            await node.OkAsync($"tenant terminate {d} --undo");
            await node.OkAsync($"user restore bob@{d}");
        }
        finally
        {
            await node.SqlAsync("DELETE FROM history WHERE id = $1", restore);
        }
    }

    /// <summary>mailcow#2491 and #1269: a device with the right password gets its network banned.</summary>
    [Theory]
    [InlineData("user lock {0}", "locked", HttpStatusCode.ServiceUnavailable)]
    [InlineData(
        "user switches {0} --imap off --pop3 off --smtp off --sieve off --dav off", "turned off",
        HttpStatusCode.Forbidden)]
    public async Task A_lock_or_switch_is_named_only_after_a_correct_password_and_is_no_guess(
        string command, string text, HttpStatusCode status)
    {
        var ann = $"ann@{await node.AddTenantAsync()}";
        await node.OkAsync(command.Replace("{0}", ann, StringComparison.Ordinal));
        using var wire = new MemoryStream();
        using var imap = await node.ConnectAsync(new ImapClient(new ProtocolLogger(wire, leaveOpen: true)), "imap");
        using var pop3 = await node.ConnectAsync(new Pop3Client(new ProtocolLogger(wire, leaveOpen: true)), "pop3");
        using var smtp = await node.ConnectAsync<SmtpClient>("submission");

        foreach (var client in (MailService[])[imap, pop3, imap, pop3])
        {
            // MailKit's exception leaves out the server's text.
            wire.SetLength(0);
            _ = await FailureAsync(client, new SaslMechanismPlain(ann, Password));
            Has(text, Encoding.ASCII.GetString(wire.ToArray()));
        }

        Has(text, await FailureAsync(smtp, new SaslMechanismPlain(ann, Password)));
        Has(text, await FailureAsync(smtp, new SaslMechanismScramSha256(ann, Password)));
        Has(text, await LogInToSieveAsync(ann));
        Assert.Equal(status, await GetAsync($"/dav/calendars/{ann}/default/", ann));
        Assert.DoesNotMatch(text, await FailureAsync(smtp, new SaslMechanismScramSha256(ann, "wrong")));
        var trace = "";
        await Until.TrueAsync(async () =>
        {
            trace = await CallAsync("GET", $"trace?address={ann}");
            return trace.Contains("wrong password", StringComparison.Ordinal);
        });
        Assert.Equal(1, trace.AsSpan().Count("login-failed"));
    }

    [Fact]
    public async Task Profiles_offer_only_what_the_plan_has()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"plan set {d} --off dav,pop3");
        await node.OkAsync($"plan set large.{d} --on dav");
        await node.OkAsync($"tenant set {d} --plan {d}");
        await node.OkAsync($"user plan bob@{d} large.{d}");
        using var http = node.WebClient();

        var autoconfig = await http.GetStringAsync($"/mail/config-v1.1.xml?emailaddress=bob@{d}", Cancelled);

        Has("imap", autoconfig);
        Assert.DoesNotMatch("caldav|pop3", autoconfig);
        Assert.DoesNotMatch("caldav|carddav", await ProfileAsync($"ann@{d}"));
        Has("com.apple.caldav", await ProfileAsync($"bob@{d}"));

        async Task<string> ProfileAsync(string user)
        {
            var settings = await node.Service<ClientSettingsOperations>().GetAsync(Caller.Host, user, Cancelled);
            return await http.GetStringAsync(settings.Value!.AppleProfilePath, Cancelled);
        }
    }

    [Fact]
    public async Task A_plan_names_the_values_that_override_it()
    {
        var d = await node.AddTenantAsync();
        await ImportAsync($"address,quota\ncy@{d},2 GB");
        await node.OkAsync($"user switches bob@{d} --dav off");
        await node.OkAsync($"plan set {d} --mailbox-storage 50G");

        Assert.Matches($"quota of cy@{d}.*switches of bob@{d}", await node.OkAsync($"tenant set {d} --plan {d}"));
        Has($"quota of cy@{d}", await node.OkAsync($"plan set {d} --mailbox-storage 60G"));
        Has($"quota of cy@{d}", await node.OkAsync($"user plan cy@{d} {d}"));
        Assert.DoesNotMatch("override", await node.OkAsync($"user plan ann@{d} {d}"));
    }

    [Fact]
    public async Task A_tenant_finds_a_bounced_invitation_in_its_audit_log()
    {
        var d = await node.AddTenantAsync();
        var token = await TokenOfAsync(d);

        await node.OkAsync($"user mail-invitation ann@{d} --to ann@typo.{d}");

        await Until.TrueAsync(async () => (await CallAsync("GET", "audit", token: token))
            .Contains($"typo.{d} does not exist", StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_import_sets_the_plan_the_language_and_the_recovery_address()
    {
        var d = node.NewName();
        var table = $"Email;Plan;Preferred Language;Recovery\ncy@{d};{d};de_DE;dee@{d}\ndee@{d};;tlh;no address";
        await node.OkAsync($"plan set {d} --off dav");

        Assert.Matches("(?s)tlh is not installed.*not one mail address", await ImportAsync(table));

        var cy = await FindAsync($"cy@{d}");
        Assert.Equal((d, "de"), (cy.Plan, cy.Language));
        var recovery = await node.Service<RecoveryOperations>().FindAsync(Caller.Host, new(cy.Address), Cancelled);
        Assert.Equal(new RecoveryView($"dee@{d}", null, true, null), recovery.Value);
        var own = new { users = new[] { new { address = $"eve@{d}", plan = d } }, aliases = Array.Empty<string>() };
        Has("only the host", await CallAsync("POST", "imports", own, await TokenOfAsync(d)));
    }

    private Task<string[]> AddFactorAsync(long login) => node.SqlAsync(
        "INSERT INTO second_factor (owner, id, kind, name, created, flags, counter) "
        + "VALUES ($1, 'k', 2, 'key', 0, 0, 0)", login);
}
