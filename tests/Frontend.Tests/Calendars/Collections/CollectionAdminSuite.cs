using System.IO.Compression;
using System.Net;
using System.Text;
using MailCluster.Admin.Calendars.Collections;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Quotas;
using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests.Calendars.Collections;

[Collection(nameof(SqliteNode))]
public sealed class SqliteCollectionAdminTests(SqliteNode node) : CollectionAdminSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresCollectionAdminTests(PostgresNode node) : CollectionAdminSuite(node);

/// <summary>Imports, exports, restores and publishes calendars and contacts with the command line.</summary>
public abstract class CollectionAdminSuite(ManagedNode node)
{
    /// <summary>The photo makes the change larger than one message between nodes.</summary>
    private static readonly string Cards =
        $"BEGIN:VCARD\nVERSION:4.0\nFN:Photo\nPHOTO:data:image/png;base64,{new string('A', 400_000)}\nEND:VCARD\n"
        + "BEGIN:VCARD\nVERSION:3.0\nUID:a/b\nFN:Second\nEND:VCARD\n";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_import_sends_nothing_names_what_it_skips_and_makes_no_duplicates()
    {
        var d = await node.AddTenantAsync();
        var (ann, archive) = ($"ann@{d}", Save(""));
        await using (var zip = new ZipArchive(File.Create(archive), ZipArchiveMode.Create))
        {
            await zip.CreateEntryFromFileAsync(Save(Calendar(d)), "Takeout/Calendar/a.ics", Cancelled);
            await zip.CreateEntryFromFileAsync(Save("junk"), "__MACOSX/._a.ics", Cancelled);
            await zip.CreateEntryFromFileAsync(
                Save("BEGIN:VCALENDAR\nBEGIN:VEVENT\nSUMMARY:Leap\u001B\nDTSTART:20260230\nEND:VEVENT\nEND:VCALENDAR"),
                "b.ics", Cancelled);
        }

        var import = $"import calendar {archive} --mailbox {ann}";
        Has("2 items would be imported", (await node.RunAsync(import, "--dry-run")).Output);
        Assert.Equal(["default Calendar 0", "default Contacts 0"], await ListAsync(ann));
        var first = await node.RunAsync(import);
        Assert.Equal((1, "Büro: 2 items imported, 0 already there, 1 skipped.\n"), (first.Code, first.Output));
        Has("b.ics: line 2: Leap : DTSTART has the invalid", first.Error);
        Has("0 items imported, 2 already there", (await node.RunAsync(import)).Output);
        Has("2 replaced", (await node.RunAsync(import, "--replace")).Output);
        Has("in another calendar", (await node.RunAsync($"import calendar {Save(Calendar(d))} --mailbox {ann}")).Error);

        // A request may carry the archive itself.
        using var client = node.Running.Client();
        using var content = new ByteArrayContent(await File.ReadAllBytesAsync(archive, Cancelled));
        using var answer =
            await client.PostAsync($"/admin/v1/users/{ann}/collections/calendars/import", content, Cancelled);
        Has("\"alreadyThere\":2,\"skippedCount\":1", await answer.Content.ReadAsStringAsync(Cancelled));
        Assert.Equal(["default Calendar 1", "buro Büro 2", "default Contacts 0"], await ListAsync(ann));
        Assert.Empty(await node.SqlAsync("SELECT sender FROM spool WHERE sender = $1", ann));
        Assert.Equal(["default Calendar 0", "default Contacts 0"], await ListAsync($"bob@{d}"));

        await node.Service<QuotaOperations>().ChangeAsync(Caller.Host, QuotaLevel.Mailbox, ann, new("100K"), Cancelled);
        await node.RefusedAsync("quota is used up", $"import contacts {Save(Cards)} --mailbox {ann}");
        await node.RefusedAsync("as contacts", $"import calendar {Save(Cards)} --mailbox {ann}");
    }

    [Fact]
    public async Task Collections_come_back_from_a_backup_and_an_export_and_follow_a_move()
    {
        var (d, other) = (await node.AddTenantAsync(), await node.AddTenantAsync());
        var (ann, directory) = ($"ann@{d}", node.NewPath());
        await node.OkAsync($"import calendar {Save(Calendar(d))} --mailbox {ann} --into Work");
        await node.OkAsync($"import contacts {Save(Cards)} --mailbox {ann}");
        await node.OkAsync($"contacts add {ann} Empty");
        await node.OkAsync($"calendar invitations {ann} Work");
        string[] expected = ["default Calendar 0", "work Work 2", "default Contacts 2", "empty Empty 0"];
        Assert.Equal(expected, await ListAsync(ann));
        var cards = await ExportAsync(ann);
        var backup = await node.BackUpAsync();

        await node.RefusedAsync("cannot be removed", $"calendar remove {ann} default");
        await node.OkAsync($"calendar remove {ann} work");
        Has("2 events, tasks and contacts were restored", await node.OkAsync($"mailbox restore-backup {ann}", backup));
        await node.OkAsync($"mailbox restore-backup {ann}", backup);
        Assert.Equal(expected, await ListAsync(ann));

        await node.OkAsync($"export mailbox {ann} {directory}");
        await node.OkAsync($"user remove {ann}");
        Assert.Equal(0, await UsageAsync(d));
        await node.OkAsync($"import export {directory}");
        await node.OkAsync($"user rename {ann} lee@{d}");
        Assert.Equal(expected, await ListAsync($"lee@{d}"));
        Assert.Equal(cards, await ExportAsync($"lee@{d}"));
        Assert.StartsWith(
            "work\t", Assert.Single((await node.OkAsync($"calendar list lee@{d}")).Split('\n'), IsChosen),
            StringComparison.Ordinal);

        var octets = await UsageAsync(d);
        Assert.InRange(octets, 400_000, 450_000);
        await node.OkAsync($"domain move {d} {other}");
        Assert.Equal((0, octets), (await UsageAsync(d), await UsageAsync(other)));

        static bool IsChosen(string line) => line.EndsWith("\tyes", StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-2445")]
    public async Task A_published_calendar_shows_only_what_was_chosen_until_it_is_revoked()
    {
        var d = await node.AddTenantAsync();
        var ann = $"ann@{d}";
        await node.OkAsync($"import calendar {Save(Calendar(d))} --mailbox {ann}");
        var (full, busy) = (await PublishAsync(), await PublishAsync("--busy"));
        Assert.Equal(full, await PublishAsync());

        var (_, details, tag) = await GetAsync(full);
        Assert.Equal(["SUMMARY:Busy", "SUMMARY:Moved", "SUMMARY:Team"], Lines(details, "SUMMARY"));
        Assert.DoesNotContain("VALARM", details, StringComparison.Ordinal);
        var times = (await GetAsync(busy)).Text;
        Assert.Equal(["SUMMARY:Busy", "SUMMARY:Busy"], Lines(times, "SUMMARY"));
        Assert.Equal(["EXDATE;TZID=\"Customized Time Zone\":20260309T090000"], Lines(times, "EXDATE"));
        Assert.DoesNotMatch("series|bob@|Café", times);
        Assert.Equal(HttpStatusCode.NotModified, (await GetAsync(full, tag)).Status);
        await node.OkAsync($"import calendar {Save(Calendar(d))} --mailbox {ann} --replace");
        Assert.Equal(HttpStatusCode.OK, (await GetAsync(full, tag)).Status);

        var listed = await node.Service<CollectionOperations>()
            .ListAsync(new Caller(Role.HelpDesk, null, "desk"), ann, Cancelled);
        Assert.Equal([null, null], listed.Value!.Items[0].Published.Select(one => one.Url));
        await node.OkAsync($"user suspend {ann}");
        Assert.Equal(HttpStatusCode.NotFound, (await GetAsync(full)).Status);
        await node.OkAsync($"user suspend {ann} --undo");
        await node.OkAsync($"calendar unpublish {ann} --only full");
        Assert.NotEqual(full, await PublishAsync());
        Assert.Equal(HttpStatusCode.NotFound, (await GetAsync(full)).Status);
        Assert.Equal(HttpStatusCode.OK, (await GetAsync(busy)).Status);
        await node.OkAsync($"user remove {ann}");
        Assert.Equal(HttpStatusCode.NotFound, (await GetAsync(busy)).Status);

        async Task<Uri> PublishAsync(params string[] more) =>
            new((await node.OkAsync($"calendar publish {ann}", more)).Trim());

        static IEnumerable<string> Lines(string text, string name) =>
            text.Split("\r\n").Where(line => line.StartsWith(name, StringComparison.Ordinal)).Order();
    }

    [Fact]
    public async Task A_display_name_that_two_calendars_have_selects_neither()
    {
        var ann = $"ann@{await node.AddTenantAsync()}";
        foreach (var name in (string[])["one", "two"])
        {
            await node.Service<CollectionOperations>()
                .AddAsync(Caller.Host, ann, CollectionKinds.Calendars, new("Work", name), Cancelled);
        }

        await node.RefusedAsync("Use one or two", $"calendar remove {ann} Work");
        await node.RefusedAsync("Use one or two", $"calendar publish {ann} Work");
        await node.OkAsync($"calendar remove {ann} two");

        Assert.Equal(["default Calendar 0", "one Work 0", "default Contacts 0"], await ListAsync(ann));
    }

    private static void Has(string expected, string text) => Assert.Contains(expected, text, StringComparison.Ordinal);

    private static string Calendar(string domain) =>
        ImportFileTests.Outlook.Replace("DOMAIN", domain, StringComparison.Ordinal);

    private string Save(string text)
    {
        var path = node.NewPath();
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text, Encoding.Unicode);
        return path;
    }

    private async Task<IEnumerable<string>> ListAsync(string address) =>
        (await node.OkAsync($"calendar list {address}") + await node.OkAsync($"contacts list {address}"))
        .Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => string.Join(' ', line.Split('\t')[..3]));

    private async Task<string[]> ExportAsync(string address)
    {
        var path = node.NewPath();
        await node.OkAsync($"export contacts {address} {path}");
        return [.. (await File.ReadAllTextAsync(path, Cancelled)).Split("END:VCARD").Select(c => c.Trim()).Order()];
    }

    private async Task<long> UsageAsync(string tenant)
    {
        var store = node.Running.Node.Store;
        return await store.Quotas.UsedByTenantAsync((await store.Tenants.FindAsync(tenant, Cancelled))!.Id, Cancelled);
    }

    private async Task<(HttpStatusCode Status, string Text, string? Tag)> GetAsync(Uri url, string? tag = null)
    {
        var web = node.Running.Node.Listeners.First(static one => one.Binding == "web").Endpoint;
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        client.DefaultRequestHeaders.TryAddWithoutValidation("If-None-Match", tag ?? "\"none\"");
        using var response = await client.GetAsync($"http://{web}{url.AbsolutePath}", Cancelled);
        return (
            response.StatusCode, await response.Content.ReadAsStringAsync(Cancelled),
            response.Headers.ETag?.ToString());
    }
}
