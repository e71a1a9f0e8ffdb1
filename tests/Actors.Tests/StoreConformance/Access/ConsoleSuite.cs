using System.Net;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Tracing;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Diagnosis;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Access;

/// <summary>Web sessions, hourly counts, recent logins and the search of the directory.</summary>
public abstract class ConsoleSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private static readonly DateTimeOffset Now = StoreSteps.Received;

    private ISqlEngine Sql => Store is SqliteMailStore one ? one.Engine : ((PostgresMailStore)Store).Engine;

    private WebSessionStore Sessions => new(Sql, new SecretProtector());

    private ActivityStore Activity => new(Sql);

    [Fact]
    public async Task A_login_keeps_its_newest_sessions_and_idle_ones_are_deleted()
    {
        await Sessions.AddAsync(new([255], 8, 1, false, Now, Now.AddHours(-2)), null, Now.AddDays(-1), Token);
        for (byte number = 0; number <= WebSessionStore.SessionsPerLoginMax; number++)
        {
            await Sessions.AddAsync(
                new([number], 7, -5, true, Now.AddSeconds(number), Now), null, Now.AddHours(-1), Token);
        }

        Assert.Null(await Sessions.FindAsync([255], Token));
        Assert.Null(await Sessions.FindAsync([0], Token));
        Assert.True(await Sessions.FindAsync([1], Token) is { Login: 7, Stamp: -5, HasPassedSecondStep: true });
    }

    [Fact]
    public async Task A_webmail_ticket_works_once_before_it_expires_and_its_password_ends_with_the_session()
    {
        var webmail = new WebmailStore(Sql);
        var user = new AccountId((await Store.AddUserAsync("alice")).Value);
        await Sessions.AddAsync(new([1], user.Value, 1, false, Now, Now), null, Now, Token);
        await webmail.SetTicketAsync([1], [2], Now.AddMinutes(1), Token);

        Assert.False(await webmail.RedeemAsync(user, [2], [3], Now.AddMinutes(1), Token));
        Assert.False(await webmail.RedeemAsync(new(user.Value + 1), [2], [3], Now, Token));
        Assert.Empty(await webmail.ListSessionsAsync(user, Token));
        Assert.True(await webmail.RedeemAsync(user, [2], [3], Now, Token));
        Assert.False(await webmail.RedeemAsync(user, [2], [4], Now, Token));

        Assert.Equal([1], await webmail.FindSessionAsync(user, [3], Token));
        Assert.Single(await webmail.ListSessionsAsync(user, Token));
        await Sessions.RemoveAsync([1], Token);
        Assert.Null(await webmail.FindSessionAsync(user, [3], Token));
    }

    [Fact]
    public async Task An_owner_of_webmail_data_is_kept_if_the_account_or_the_person_in_that_tenant_exists()
    {
        var webmail = new WebmailStore(Sql);
        var owner = (await webmail.FindOwnerAsync(new((await Store.AddUserAsync("alice")).Value), Token))!;
        var moved = owner with { Person = -1, Tenant = -1 };
        var returned = owner with { Account = -1 };
        var ofOtherTenant = returned with { Tenant = -1 };

        Assert.Equal([moved, returned], await webmail.ListKeptAsync([moved, returned, ofOtherTenant], Token));
        Assert.NotNull(owner.Added);
        Assert.Empty(await webmail.ListFormerAddressesAsync(new(owner.Account), Token));
        Assert.NotNull(await webmail.FindHistoryAsync(Token));
    }

    [Fact]
    public async Task A_suspension_and_a_removal_delete_only_the_sessions_concerned()
    {
        foreach (var (index, name) in ((string[])["alice", "bob", "carol"]).Index())
        {
            await Sessions.AddAsync(
                new([(byte)index], (await Store.AddUserAsync(name)).Value, 1, false, Now, Now), null, Now, Token);
        }

        await Store.Directory.SetSuspendedAsync("alice", "example.test", true, Token);
        await Store.Directory.RemoveAccountAsync("bob", "example.test", Token);
        Assert.Null(await Sessions.FindAsync([0], Token));
        Assert.Null(await Sessions.FindAsync([1], Token));
        Assert.NotNull(await Sessions.FindAsync([2], Token));

        await Store.Tenants.ChangeAsync("demo", terms => terms with { IsSuspended = true }, Token);
        Assert.Null(await Sessions.FindAsync([2], Token));
    }

    [Fact]
    public async Task Nodes_that_create_the_key_at_once_get_the_same_one()
    {
        var keys = await Task.WhenAll(
            Enumerable.Range(0, 4).Select(node => Sessions.GetKeyAsync(() => $"key {node}", Token)));

        Assert.StartsWith("key ", Assert.Single(keys.Distinct()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Each_node_writes_one_row_an_hour_which_keeps_the_busiest_of_many_sources()
    {
        await using var first = new ActivityRecorder(Activity, () => 3, new(), Time);
        await using var second = new ActivityRecorder(Activity, () => 3, new() { KeepFor = TimeSpan.Zero }, Time);
        await first.FlushAsync();
        Assert.Empty(await Activity.ListAsync(Now, Token));

        // A time in the future keeps all counts in one hour.
        var later = Time.GetUtcNow().AddHours(2);
        for (var number = 0; number < 20_000; number++)
        {
            var source = number % 10 == 0 ? "192.0.2.1" : $"2001:db8::{number:x}";
            first.Count(
                new(default, TraceKind.Refused, Source: source, Reason: $"550 5.7.1 No SPF for {number}.test."), later);
            await (number == 5000 ? first.FlushAsync() : Task.CompletedTask);
        }

        second.Count(new(default, TraceKind.LoginFailed, Source: "192.0.2.2"), later);
        await Task.WhenAll(first.FlushAsync(), second.FlushAsync());

        var rows = (await Activity.ListAsync(Now, Token)).OrderBy(row => row.Reasons[0].Count).ToArray();
        Assert.Equal(2, rows.Length);
        Assert.Empty(rows[0].Refusals);
        Assert.Equal(new("550 5.7.1 No SPF for …", 20_000), Assert.Single(rows[1].Reasons));
        Assert.Equal((new NamedCount("192.0.2.1", 2000), 25, 3),
            (rows[1].Refusals[0], rows[1].Refusals.Length, rows[1].QueuePeak));
    }

    [Fact]
    public async Task Logins_are_written_together_and_only_the_newest_of_each_user_are_kept()
    {
        AccountId alice = new(1), bob = new(2);
        await Activity.AddLoginsAsync([new(bob, "imap", "192.0.2.200", Now.AddYears(-1))], Now.AddYears(-2), Token);
        await using (var recorder = new LoginRecorder(Activity, new(), Time))
        {
            for (var number = 0; number < 90; number++)
            {
                recorder.Add(alice, "pop3", new IPAddress([192, 0, 2, (byte)(number / 3)]));
                recorder.Add(bob, "smtp", IPAddress.Parse("::ffff:192.0.2.9"));
                Time.Move(TimeSpan.FromSeconds(1));
            }

            Assert.Equal(30, recorder.Waiting(alice).Count);
            Assert.Empty(await Activity.ListLoginsAsync(alice, default, Token));
        }

        Assert.Equal(
            Enumerable.Range(10, ActivityStore.LoginsPerUserMax).Reverse().Select(number => $"192.0.2.{number}"),
            (await Activity.ListLoginsAsync(alice, default, Token)).Select(login => login.Source));
        Assert.Equal("192.0.2.9", Assert.Single(await Activity.ListLoginsAsync(bob, default, Token)).Source);
    }

    [Fact]
    public async Task A_search_takes_its_text_literally_pages_across_domains_and_stays_in_its_tenant()
    {
        var search = new DirectorySearch(Sql);
        var all = new SearchFilter(null, null, null, null, 100);
        await Store.DeliverAsync(await Store.AddUserAsync("Zoë_1", "a.test"), 1, "Subject: x\r\n\r\n");
        await Store.AddUserAsync("zoëx1", "b.test");
        await Store.AddUserAsync("gone", "b.test");
        await Store.Directory.RemoveAccountAsync("gone", "b.test", Token);
        await Store.Directory.AddDomainAsync("Other 100%", "zoë.test", Token);
        await Store.Directory.AddAliasAsync("info", "b.test", ["z@b.test", "a@b.test"], Token);
        var demo = all with { Tenant = (await Store.Tenants.FindAsync("demo", Token))!.Id };

        Assert.Equal("Zoë_1@a.test zoëx1@b.test postmaster@zoë.test", await UsersAsync(all with { Text = "ZOË" }));
        Assert.Equal("Zoë_1@a.test", await UsersAsync(all with { Text = "ë_" }));
        Assert.Equal("zoëx1@b.test", await UsersAsync(all with { Text = "1@B." }));
        Assert.Equal("", await UsersAsync(all with { Text = "gone" }));
        Assert.Equal("postmaster@b.test zoëx1@b.test", await UsersAsync(demo with { After = "Zoë_1@a.test" }));
        Assert.Equal(["z@b.test", "a@b.test"], Assert.Single(await search.FindAliasesAsync(demo, Token)).Targets);
        Assert.Equal(
            new("a.test", "demo", 1, 14), Assert.Single(await search.FindDomainsAsync(demo with { Limit = 1 }, Token)));
        Assert.Equal("Other 100%", Assert.Single(await search.FindTenantsAsync(all with { Text = "%" }, Token)).Name);
        Assert.Equal(new(2, 3, 2, 1, 14, 0), await search.SumAsync(null, 202602, Token));
        Assert.Equal(new(1, 2, 2, 1, 14, 0), await search.SumAsync(demo.Tenant, 202602, Token));

        async Task<string> UsersAsync(SearchFilter filter) =>
            string.Join(' ', (await search.FindUsersAsync(filter, Token)).Select(user => user.Address));
    }
}
