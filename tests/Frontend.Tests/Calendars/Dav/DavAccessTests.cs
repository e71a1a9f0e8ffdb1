using System.Text.Json.Nodes;
using MailCluster.Actors.Limits;
using MailCluster.Shared;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Calendars.Dav;

[Collection(nameof(DavNode))]
public sealed class DavAccessTests(DavNode node)
{
    [Fact]
    [Trait("Requirement", "EX07-RFC-4918")]
    public async Task A_client_finds_its_collections_from_the_well_known_path()
    {
        using var ann = await node.NewUserAsync();
        await node.AdminAsync("POST", "aliases", new { address = "boss@example.org", targets = new[] { ann.Address } });

        var redirect = await ann.SendAsync("PROPFIND", "/.well-known/carddav");
        var root = await ann.FindAsync("/dav", "<current-user-principal/>");
        var principal = await ann.FindAsync(
            ann.Principal, "<C:calendar-home-set/><A:addressbook-home-set/><C:calendar-user-address-set/><X:other/>");
        var home = await ann.FindAsync(ann.Home, "<resourcetype/><current-user-privilege-set/>", "1");
        var options = await ann.SendAsync("OPTIONS", ann.Home);

        Assert.Equal((301, "/dav/"), (redirect.Status, redirect.Headers["Location"]));
        Assert.Equal(ann.Principal, root["current-user-principal"]);
        Assert.Equal(ann.Home, principal["calendar-home-set"]);
        Assert.Equal(ann.Book, principal["addressbook-home-set"] + "default/");
        Assert.Equal(
            $"mailto:{ann.Address}mailto:boss@example.org{ann.Principal}", principal["calendar-user-address-set"]);
        Assert.Equal("404", principal.StatusOf("other"));
        Assert.Equal(
            "collection collection calendar collection schedule-inbox collection schedule-outbox",
            home.NamesIn("resourcetype"));
        Assert.Equal(4, home.All("write").Count());
        Assert.Contains("calendar-access", options.Headers["DAV"], StringComparison.Ordinal);
        Assert.Contains("MKCALENDAR", options.Headers["Allow"], StringComparison.Ordinal);
        Assert.Equal("403 propfind-finite-depth", (await ann.SendAsync("PROPFIND", ann.Home)).Outcome);
        Assert.Equal("405", (await ann.SendAsync("LOCK", ann.Calendar)).Outcome);
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-2617")]
    public async Task Basic_needs_TLS_and_a_revoked_password_or_a_suspension_applies_to_an_open_connection()
    {
        using var ann = await node.NewUserAsync();
        async Task<int> StatusAsync() => (await ann.SendAsync("OPTIONS", "/dav/")).Status;
        var user = $"users/{ann.Address}";

        ann.Password = null;
        var challenge = await ann.SendAsync("OPTIONS", "/dav/");
        Assert.StartsWith("Basic realm=", challenge.Headers["WWW-Authenticate"], StringComparison.Ordinal);
        ann.Password = (string?)JsonNode.Parse(
            await node.AdminAsync("POST", $"{user}/app-passwords", new { name = "phone" }))!["password"];
        Assert.Equal(200, await StatusAsync());
        await node.AdminAsync("DELETE", $"{user}/app-passwords/phone");
        Assert.Equal(401, await StatusAsync());
        (ann.Password, ann.Scheme) = (DavClient.FirstPassword, "http");
        Assert.Equal(403, await StatusAsync());
        ann.Scheme = "https";
        Assert.Equal(200, await StatusAsync());
        await node.AdminAsync("PUT", $"{user}/password", new { password = "another password" });
        Assert.Equal(401, await StatusAsync());
        ann.Password = "another password";
        Assert.Equal(200, await StatusAsync());
        await node.AdminAsync("PUT", $"{user}/suspension", new { suspended = true });
        Assert.Equal(401, await StatusAsync());
    }

    [Fact]
    public async Task The_switch_applies_to_an_open_connection()
    {
        using var ann = await node.NewUserAsync();
        string[] dav = ["dav"];
        Assert.Equal(200, (await ann.SendAsync("OPTIONS", "/dav/")).Status);
        await node.AdminAsync("PATCH", $"users/{ann.Address}/switches", new { off = dav });
        Assert.Equal(403, (await ann.SendAsync("OPTIONS", "/dav/")).Status);
        await node.AdminAsync("PATCH", $"users/{ann.Address}/switches", new { on = dav });
        Assert.Equal(200, (await ann.SendAsync("OPTIONS", "/dav/")).Status);
    }

    [Fact]
    public async Task Failed_logins_count_toward_the_limits_of_the_mail_protocols()
    {
        using var ann = await node.NewUserAsync();
        ann.Password = "wrong";
        for (var attempt = 0; attempt < DavNode.FailuresPerUser; attempt++)
        {
            Assert.Equal(401, (await ann.SendAsync("OPTIONS", "/dav/")).Status);
        }

        ann.Password = DavClient.FirstPassword;
        Assert.Equal(429, (await ann.SendAsync("OPTIONS", "/dav/")).Status);
        var limits = node.Running.Node.Services.GetRequiredService<SourceLimits>();
        Assert.True((await limits.Logons.JudgeAsync(LogonName.Of(ann.Address), SourceKey.Of([10, 0, 0, 1]))).IsRefused);
    }

    [Fact]
    public async Task Nobody_reaches_another_users_items_or_another_tenants_principals()
    {
        using var ann = await node.NewUserAsync("findme");
        using var bob = await node.NewUserAsync("findme");
        using var eve = await node.NewUserAsync("findme", "example.net");
        await ann.PutAsync($"{ann.Calendar}a.ics", DavClient.Event("a"));
        await bob.PutAsync($"{bob.Calendar}a.ics", DavClient.Event("a"));

        foreach (var method in (string[])["GET", "PUT", "DELETE", "PROPFIND", "REPORT", "MOVE", "MKCALENDAR"])
        {
            Assert.Equal("403 need-privileges", (await bob.SendAsync(method, $"{ann.Calendar}a.ics")).Outcome);
        }

        Assert.Equal("403 need-privileges", (await bob.SendAsync("GET", "/dav/calendars/no@example.org/")).Outcome);
        Assert.Equal(
            "403 need-privileges",
            (await bob.SendAsync("COPY", $"{bob.Calendar}a.ics", "", $"Destination: {ann.Calendar}b.ics")).Outcome);
        Assert.Equal(
            "a.ics:404",
            (await bob.ReportAsync(bob.Calendar, "C:calendar-multiget", $"<href>{ann.Calendar}a.ics</href>")).Members);
        Assert.Equal(404, (await bob.ReportAsync(ann.Calendar, "C:free-busy-query", "")).Status);
        Assert.Equal(ann.Address, (await bob.FindAsync(ann.Principal, "<displayname/>"))["displayname"]);
        Assert.Equal(404, (await eve.FindAsync(ann.Principal, "<displayname/>")).Status);
        var found = await bob.ReportAsync(
            "/dav/principals/", "principal-property-search",
            "<property-search><prop><displayname/></prop><match>FindMe</match></property-search><prop><owner/></prop>",
            "0");
        Assert.Equal([.. new[] { ann.Address, bob.Address }.Order(StringComparer.Ordinal)], found.Members.Split(' '));
    }

    [Fact]
    public async Task Principal_reports_follow_hrefs_within_a_bound()
    {
        using var ann = await node.NewUserAsync();
        const string Owner = "<property name='owner'>";
        var doubling = Enumerable.Range(0, 12)
            .Aggregate("", (inner, _) => $"{Owner}{inner}</property>{Owner}{inner}</property>");

        var expanded = await ann.ReportAsync(
            ann.Calendar, "expand-property", $"{Owner}<property name='displayname'/></property>", "0");

        Assert.Equal(ann.Address, expanded["displayname"]);
        Assert.Equal(507, (await ann.ReportAsync(ann.Calendar, "expand-property", doubling, "0")).Status);
        await ann.SetAsync(ann.Book, $"<large>{new string('x', 60_000)}</large>");
        var repeated = string.Concat(Enumerable.Repeat("<property name='large'/>", 100));
        Assert.Equal(507, (await ann.ReportAsync(ann.Book, "expand-property", repeated, "0")).Status);
        Assert.Equal(400, (await ann.ReportAsync(ann.Home, "expand-property", "<property name='a b'/>", "0")).Status);
        Assert.Equal(
            ann.Address, (await ann.ReportAsync("/dav/principals/", "principal-match", "<self/>", "0")).Members);
        Assert.Equal(ann.Address, (await ann.ReportAsync(ann.Book, "acl-principal-prop-set", "", "0")).Members);
        Assert.NotEmpty(
            (await ann.ReportAsync("/dav/principals/", "principal-search-property-set", "", "0")).All("displayname"));
    }
}
