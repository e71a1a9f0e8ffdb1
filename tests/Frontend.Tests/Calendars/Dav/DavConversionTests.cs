using System.Text;
using Xunit;
using static MailCluster.Frontend.Tests.Calendars.Dav.DavClient;

namespace MailCluster.Frontend.Tests.Calendars.Dav;

[Collection(nameof(DavNode))]
public sealed class DavConversionTests(DavNode node)
{
    [Fact]
    public async Task A_card_is_served_in_the_requested_version_and_keeps_its_bytes()
    {
        using var ann = await node.NewUserAsync();
        var path = $"{ann.Book}a.vcf";
        var four = Card("a", "FN:Kim\nN:Lee;Kim;;;\nBDAY:19960415").Replace("3.0", "4.0", StringComparison.Ordinal);
        var three = Card("a", "FN:Kim\nN:Lee;Kim;;;\nBDAY:1996-04-15");
        var tag = (await ann.PutAsync(path, four)).Headers["ETag"];

        var converted =
            await ann.SendAsync("GET", path, "", "Accept: text/vcard;version=4.0;q=0.5, text/vcard; version=3.0");

        Assert.Equal((three, tag, "Accept"), (converted.Text, converted.Headers["ETag"], converted.Headers["Vary"]));
        Assert.Equal(four, (await ann.SendAsync("GET", path, "", "Accept: text/vcard, */*")).Text);
        foreach (var (version, text) in new[] { ("", three), ("version='3.0'", three), ("version='4.0'", four) })
        {
            var report = await ann.ReportAsync(
                ann.Book, "A:addressbook-multiget", $"<prop><A:address-data {version}/></prop><href>{path}</href>");
            Assert.Equal(text, report["address-data"]);
        }

        var head = await ann.SendAsync("HEAD", path, "", "Accept: text/vcard; version=3.0");
        Assert.Equal($"{three.Length}", head.Headers["Content-Length"]);
        var synced = await ann.SendAsync(
            "REPORT", ann.Book,
            "<addressbook-multiget xmlns='urn:ietf:params:xml:ns:carddav' xmlns:D='DAV:'><D:prop><address-data/>"
                + $"</D:prop><D:href>{path}</D:href></addressbook-multiget>",
            "Content-Type: application/xml", "User-Agent: Mozilla/5.0 Gecko/20100101 Thunderbird/140.0");
        Assert.Equal(four, synced["address-data"]);
    }

    [Theory]
    [InlineData("a.vcf", "BEGIN:VCARD|VERSION:2.1|FN:NAME|END:VCARD")]
    [InlineData("a.vcf", "BEGIN:VCARD|VERSION:3.0|FN:NAME|END:VCARD")]
    [InlineData("a.ics", "BEGIN:VCALENDAR|METHOD:PUBLISH|BEGIN:VTODO|SUMMARY:NAME|END:VTODO|END:VCALENDAR")]
    public async Task An_item_without_a_UID_can_be_stored_and_changed(string name, string lines)
    {
        using var ann = await node.NewUserAsync();
        var path = (name == "a.vcf" ? ann.Book : ann.Calendar) + name;
        var text = lines.Replace("|", "\r\n", StringComparison.Ordinal);

        await ann.PutAsync(path, text);
        var first = (await ann.SendAsync("GET", path)).Text;
        await ann.PutAsync(path, text.Replace("NAME", "Kim", StringComparison.Ordinal));

        Assert.Contains("\r\nUID:", first, StringComparison.Ordinal);
        Assert.Equal(
            first.Replace("NAME", "Kim", StringComparison.Ordinal).Split("\r\n").Order(StringComparer.Ordinal),
            (await ann.SendAsync("GET", path)).Text.Split("\r\n").Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_flaw_that_an_import_repairs_is_repaired_and_the_client_gets_no_etag()
    {
        using var ann = await node.NewUserAsync();
        const string Start = "DTSTART:20300107T100000Z\nSUMMARY:";
        byte[][] flawed =
        [
            Encoding.Unicode.GetBytes(Event("a", Start + "é\\nb")),
            Encoding.Latin1.GetBytes(Event("a", Start + "é\vb")),
        ];

        foreach (var data in flawed)
        {
            var stored = await ann.SendAsync("PUT", $"{ann.Calendar}a", data);

            Assert.InRange(stored.Status, 201, 204);
            Assert.DoesNotContain("ETag", stored.Headers.Keys);
            Assert.Equal(Event("a", Start + "é\\nb"), (await ann.SendAsync("GET", $"{ann.Calendar}a")).Text);
        }
    }
}
