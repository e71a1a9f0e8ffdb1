using System.Globalization;
using MailCluster.Storage.Stores;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Calendars.Dav;

/// <summary>Each test has a tenant of its own.</summary>
public sealed class TenantBookTests(DavNode node) : IClassFixture<DavNode>
{
    private const string Cards = "<prop><getetag/><A:address-data/></prop>";

    [Fact]
    public async Task A_sync_follows_new_renamed_suspended_and_removed_users_of_the_own_tenant()
    {
        using var ann = await AddTenantAsync("sync.test");
        using var bob = await node.NewUserAsync(domain: "sync.test");
        using var stranger = await node.NewUserAsync();
        var book = BookOf(ann);
        var first = await ann.SyncAsync(book, "", Cards);
        Assert.Equal([ann.Address, bob.Address], AddressesIn(first));
        var (card, token) = (first.All("href").Last().Value, first["sync-token"]);
        Assert.Equal("404", await stranger.GetAsync(BookOf(stranger) + card.Split('/')[^1]));
        await node.AdminAsync("PUT", $"users/{stranger.Address}/name", new { name = "Other" });
        Assert.Equal(token, (await ann.SyncAsync(book, token))["sync-token"]);

        await node.AdminAsync("PUT", $"users/{bob.Address}/name", new { name = "Bö; <b>, Jr" });

        var named = await NextAsync();
        Assert.Contains(
            "FN:Bö\\; <b>\\, Jr\r\nN:Jr;Bö\\; <b>\\,;;;", named["address-data"], StringComparison.Ordinal);
        Assert.NotEqual(first.All("getetag").Last().Value, named["getetag"]);
        Assert.Equal(named["getetag"], (await ann.SendAsync("GET", card)).Headers["ETag"]);
        await node.AdminAsync("PUT", $"users/{bob.Address}/suspension", new { suspended = true });
        Assert.Equal($"{card.Split('/')[^1]}:404", (await NextAsync()).Members);
        await node.AdminAsync("PUT", $"users/{bob.Address}/suspension", new { suspended = false });
        Assert.Equal([bob.Address], AddressesIn(await NextAsync()));
        await node.AdminAsync("DELETE", $"users/{bob.Address}");
        Assert.Equal($"{card.Split('/')[^1]}:404", (await NextAsync()).Members);
        Assert.Equal("404", await ann.GetAsync(card));

        async Task<DavAnswer> NextAsync()
        {
            var answer = await ann.SyncAsync(book, token, Cards);
            token = answer["sync-token"];
            Assert.Equal(token, $"data:,{(await ann.FindAsync(book, "<S:getctag/>"))["getctag"]}");
            return answer;
        }
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task The_book_is_read_only_and_disappears_when_it_is_turned_off()
    {
        using var ann = await AddTenantAsync("off.test");
        var (book, home) = (BookOf(ann), $"/dav/addressbooks/{ann.Address}/");
        var listed = await ann.SyncAsync(book);
        var card = listed["href"];

        Assert.DoesNotContain("write", await ann.PrivilegesAsync(book), StringComparison.Ordinal);
        Assert.All(
            [
                (await ann.SendAsync("PUT", card, DavClient.Card("x"))).Outcome,
                (await ann.SendAsync("DELETE", card)).Outcome, (await ann.SendAsync("DELETE", book)).Outcome,
                await ann.TransferAsync("MOVE", card, $"{ann.Book}a.vcf"),
                await ann.TransferAsync("MOVE", book, $"{home}mine/"),
            ],
            static outcome => Assert.Equal("403 need-privileges", outcome));
        Assert.Equal("403", (await ann.SetAsync(book, "<displayname>x</displayname>")).StatusOf("displayname"));
        Assert.Equal("201", await ann.TransferAsync("COPY", card, $"{ann.Book}a.vcf"));
        foreach (var name in new[] { "user-0.vcf", "user-99999999999999999999.vcf", "group--1.vcf", "x" })
        {
            Assert.Equal("404", await ann.GetAsync(book + name));
        }

        foreach (var token in new[] { "data:,1", "data:,1.1", "data:,x.y.z", listed["sync-token"] + ".x" })
        {
            Assert.Equal("403 valid-sync-token", (await ann.SyncAsync(book, token)).Outcome);
        }

        Assert.Equal($"default tenant~directory {ann.Address}", (await ann.FindAsync(home, "", "1")).Members);
        await node.AdminAsync("PUT", "tenants/off.test/address-book", new { enabled = false });
        Assert.Equal($"default {ann.Address}", (await ann.FindAsync(home, "", "1")).Members);
        Assert.Equal("404", await ann.GetAsync(card));
        await node.AdminAsync("PUT", "tenants/off.test/address-book", new { enabled = true });
        Assert.Equal("403 valid-sync-token", (await ann.SyncAsync(book, listed["sync-token"])).Outcome);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_large_tenant_is_searched_and_listed_in_parts_and_its_log_stays_bounded()
    {
        const int Users = 6000;
        using var ann = await AddTenantAsync("large.test");
        var (book, engine) = (BookOf(ann), node.Running.Node.Services.GetRequiredService<ISqlEngine>());
        var old = (await ann.SyncAsync(book))["sync-token"];
        var logged = await engine.WriteAsync(
            async session =>
            {
                await session.RunAsync(
                    "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < $1) "
                    + "INSERT INTO account (id, tenant, domain, local_part, folded, display_name) SELECT 1000000 + i, "
                    + "tenant, id, 'p' || i, 'p' || i, 'Zoë Number' || i FROM n, domain WHERE name = 'large.test'",
                    Users);
                return await session.NumberAsync(
                    "SELECT count(*) FROM tenant_book_change WHERE tenant = (SELECT id FROM tenant WHERE name = $1)",
                    "large.test");
            },
            TestContext.Current.CancellationToken);

        Assert.Equal(5001, logged);
        Assert.Equal("403 valid-sync-token", (await ann.SyncAsync(book, old)).Outcome);
        Assert.Equal(["p4711@large.test"], await SearchAsync("FN", "ZOË number4711"));
        Assert.Equal(["p4711@large.test"], await SearchAsync("EMAIL", "P4711@large"));
        Assert.Equal([ann.Address], await SearchAsync("FN", "number", " negate-condition='yes'"));
        Assert.Empty(await SearchAsync("FN", "%"));
        var (token, names) = ("", new HashSet<string>());
        foreach (var count in new[] { 2500, 2500, Users + 1 - 5000 })
        {
            var part = await ann.SyncAsync(book, token, "<limit><nresults>2500</nresults></limit><prop/>");
            token = part["sync-token"];
            Assert.Equal(count, part.All("href").Count(href => href.Value != book && names.Add(href.Value)));
            Assert.Equal(count == 2500, part.Members.Contains(":507", StringComparison.Ordinal));
        }

        Assert.Equal("", (await ann.SyncAsync(book, token)).Members);
        var wanted = string.Create(CultureInfo.InvariantCulture, $"{book}user-{1_000_000 + Users}.vcf");
        Assert.Equal(
            ["p6000@large.test"],
            AddressesIn(await ann.ReportAsync(book, "A:addressbook-multiget", $"{Cards}<href>{wanted}</href>")));

        async Task<string[]> SearchAsync(string property, string text, string attributes = "") =>
            AddressesIn(await ann.ReportAsync(
                book, "A:addressbook-query",
                $"{Cards}<A:filter><A:prop-filter name='{property}'><A:text-match{attributes}>{text}</A:text-match>"
                + "</A:prop-filter></A:filter>"));
    }

    private static string BookOf(DavClient user) => $"/dav/addressbooks/{user.Address}/tenant~directory/";

    private static string[] AddressesIn(DavAnswer answer) =>
    [
        .. answer.All("address-data").SelectMany(static card => card.Value.Split("\r\n"))
            .Where(static line => line.StartsWith("EMAIL", StringComparison.Ordinal))
            .Select(static line => line.Split(':')[1]),
    ];

    private async Task<DavClient> AddTenantAsync(string domain)
    {
        await node.Running.Node.Store.Directory.AddDomainAsync(domain, domain, CancellationToken.None);
        return await node.NewUserAsync(domain: domain);
    }
}
