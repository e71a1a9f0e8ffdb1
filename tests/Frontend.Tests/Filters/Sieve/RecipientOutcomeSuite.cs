using System.Globalization;
using System.Text.Json;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Quotas;
using MailCluster.Frontend.Tests.Support;
using MailKit;
using MailKit.Search;
using Xunit;

namespace MailCluster.Frontend.Tests.Filters.Sieve;

[Collection(nameof(SqliteNode))]
public sealed class SqliteRecipientOutcomeTests(SqliteNode node) : RecipientOutcomeSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresRecipientOutcomeTests(PostgresNode node) : RecipientOutcomeSuite(node);

/// <summary>Invariant I14.</summary>
public abstract class RecipientOutcomeSuite(ManagedNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1, false)]
    [InlineData(1, true)]
    [InlineData(10_870, false)]
    [InlineData(50_000, false)]
    [InlineData(50_000, true)]
    public async Task Each_copy_names_only_its_own_recipient_and_the_body_is_stored_once(int lines, bool isSpooled)
    {
        var mail = await FilteredMail.NewAsync(node);
        var body = string.Concat(Enumerable.Repeat("line\r\n", lines)) + "end";
        await node.OkAsync($"alias add sales@{mail.Domain} bob@{mail.Domain}");
        if (isSpooled)
        {
            await mail.UseAsync("ann", "fileinto :create \"New\";");
        }

        var id = (await mail.SendAsync("ann+x Sales", "both", body: body)).Split(' ')[^1].Trim();
        await mail.SendAsync("cy", "alone", body: body);

        foreach (var (user, recipient) in ((string, string)[])[("ann", "ann+x"), ("bob", "Sales"), ("cy", "cy")])
        {
            var copy = Assert.Single(await mail.ReadAsync(user));
            Assert.StartsWith(
                $"Return-Path: <di@{mail.Domain}>\r\n{mail.FieldsOf(user, recipient)}Received: ", copy.Text,
                StringComparison.Ordinal);
            Assert.EndsWith($"\r\n\r\n{body}\r\n", copy.Text, StringComparison.Ordinal);
            Assert.Equal(copy.Text.Length, (int)copy.WireOctets);
            Assert.Equal(user == "bob", copy.Text.Contains("Sales@", StringComparison.Ordinal));
            var quota = JsonElement.Parse(await node.OkAsync($"quota show {user}@{mail.Domain} --json"));
            Assert.Equal(copy.Text.Length, quota.GetProperty("usedOctets").GetInt32());
        }

        var heads = await node.SqlAsync(
            "SELECT CAST(length(head) AS text) FROM body_tail t JOIN body b ON b.id = t.body WHERE source = $1",
            Convert.ToInt64(id, 16));
        Assert.Equal(2, heads.Length);
        Assert.All(heads, static length => Assert.InRange(int.Parse(length, CultureInfo.InvariantCulture), 60, 200));
    }

    [Fact]
    public async Task A_shared_copy_is_fetched_searched_traced_and_restored_with_its_fields()
    {
        var domain = await node.AddTenantAsync();
        var mail = new FilteredMail(node, domain);
        var id = (await mail.SendAsync("ann+blind bob", "shared", from: "")).Split(' ')[^1].Trim();
        var sent = Assert.Single(await mail.ReadAsync("ann")).Text;
        var backup = await node.BackUpAsync();

        using var client = await node.LogInAsync($"ann@{domain}");
        var inbox = client.Inbox!;
        await inbox.OpenAsync(FolderAccess.ReadWrite, Cancelled);
        Assert.Single(await inbox.SearchAsync(SearchQuery.HeaderContains("X-Original-To", "+blind"), Cancelled));
        Assert.Empty(await inbox.SearchAsync(SearchQuery.MessageContains("bob@"), Cancelled));
        Assert.Equal(sent.Length, (int)(await inbox.FetchAsync([0], MessageSummaryItems.Size, Cancelled))[0].Size!);
        using (var fetched = new StreamReader(await inbox.GetStreamAsync(0, "", Cancelled)))
        {
            Assert.Equal(sent, await fetched.ReadToEndAsync(Cancelled));
        }

        await inbox.StoreAsync([0], new StoreFlagsRequest(StoreAction.Add, MessageFlags.Deleted), Cancelled);
        await inbox.ExpungeAsync(Cancelled);
        Assert.Equal(
            [$"delivered ann+blind@{domain}", $"delivered bob@{domain}"],
            (await OutcomesAsync($"--id {id}")).Where(static line => line[0] == 'd'));

        await node.OkAsync($"mailbox restore-backup ann@{domain}", backup);
        Assert.Equal(sent, Assert.Single(await mail.ReadAsync("ann")).Text);
    }

    [Fact]
    public async Task A_DSN_does_not_show_the_mailbox_behind_an_alias()
    {
        var mail = await FilteredMail.NewAsync(node);
        await node.OkAsync($"alias add sales@{mail.Domain} bob@{mail.Domain}");
        mail.RecipientParameters = " NOTIFY=SUCCESS";

        await mail.SendAsync("sales", "receipt");

        Assert.Contains("Delivered-To: bob@", (await mail.ReadAsync("bob"))[0].Text, StringComparison.Ordinal);
        Assert.DoesNotContain("bob@", Assert.Single(await mail.ReadAsync("di")).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Scripts_run_for_each_recipient_and_equal_results_are_merged()
    {
        var mail = await FilteredMail.NewAsync(node);
        await mail.UseAsync("ann", """
            if envelope :detail "to" "noise" { discard; stop; }
            if header :is "x-original-to" "ann+no@@" { reject "No"; stop; }
            if envelope :detail "to" "list" { addflag ["\\Seen", "List"]; }
            if envelope :detail "to" "shop" { fileinto "Archive"; }
            if header :is "delivered-to" "ann@@" { redirect :copy "bob@@"; }
            """);

        var id = (await mail.SendAsync("ann+noise ann+list ann+no ann+shop ann", "all")).Split(' ')[^1].Trim();

        await mail.AssertHasAsync("ann", "INBOX: all List", "Archive: all");
        Assert.Contains(
            mail.FieldsOf("ann", "ann+shop"), (await mail.ReadAsync("ann"))[1].Text, StringComparison.Ordinal);
        var redirected = Assert.Single(await mail.ReadAsync("bob")).Text;
        Assert.DoesNotContain("X-Original-To: ann", redirected, StringComparison.Ordinal);
        var bounce = Assert.Single(await mail.ReadAsync("di")).Text;
        Assert.Contains($"ann+no@{mail.Domain}", bounce, StringComparison.Ordinal);
        Assert.Equal(
            ["delivered ann+list", "delivered ann+shop", "delivered ann", "removed ann+noise", "returned ann+no"],
            (await OutcomesAsync($"--id {id}")).Select(static line => line.Split('@')[0]));
        await mail.AssertTracedAsync("ann+noise", "sieve: discarded by \"main\", line 3");
    }

    [Theory]
    [InlineData("fileinto :flags \"\\\\Deleted\" \"Archive\";")]
    [InlineData("deleteheader \"subject\"; addheader \"Subject\" \"other\"; fileinto \"Archive\";")]
    [InlineData("fileinto \"Trash\"; fileinto \"Sent\"; fileinto \"Drafts\"; fileinto \"Junk\";")]
    [InlineData("discard;")]
    [InlineData(null)]
    public async Task A_users_script_does_not_change_the_tenants_copies(string? script)
    {
        var mail = await FilteredMail.NewAsync(node);
        await mail.PutAsync(new(Tenant: mail.Domain), "main", """
            if allof (envelope "to" "ann@@", not duplicate :uniqueid "key") {
                fileinto :copy "Archive"; redirect :copy "cy@@";
            }
            """);
        await mail.UseAsync("ann", script ?? string.Concat(
            Enumerable.Range(0, 9).Select(static n => $"addheader \"X\" \"1\"; fileinto :create \"F{n}\";")));
        await node.Service<QuotaOperations>().ChangeAsync(
            Caller.Host, QuotaLevel.Mailbox, $"ann@{mail.Domain}", new("100K"), Cancelled);

        await mail.SendAsync("ann", "kept", body: string.Concat(Enumerable.Repeat("line\r\n", 5000)));

        Assert.Equal("Archive: kept", (await mail.ReadAsync("ann"))[0].ToString());
        await mail.AssertHasAsync("cy", "INBOX: kept");
    }

    [Fact]
    public async Task A_made_up_Delivered_To_does_not_stop_the_tenants_redirect_and_a_real_loop_ends()
    {
        var mail = await FilteredMail.NewAsync(node);
        await mail.PutAsync(new(Tenant: mail.Domain), "main", "redirect :copy \"cy@@\";");
        await mail.UseAsync("cy", "redirect :copy \"bob@@\";");
        const string Claim = "Message-ID: <1@a.test>\r\nDelivered-To: ann@@\r\nDelivered-To: cy@@\r\n";

        await mail.SendAsync("ann", "forged", Claim, "one");
        await mail.SendAsync("ann", "forged", Claim, "two");
        await mail.SendAsync("ann", "forged", Claim, "two");
        await mail.SendAsync("ann", "circle");

        await mail.AssertHasAsync("cy", "INBOX: forged", "INBOX: forged", "INBOX: circle");
        await mail.AssertHasAsync("bob", "INBOX: circle");
        await mail.AssertTracedAsync("ann", "not redirected to <cy@@>: it would be a loop");
    }

    private async Task<List<string>> OutcomesAsync(string filter) =>
    [
        .. JsonElement.Parse(await node.OkAsync($"trace {filter} --json")).EnumerateArray()
            .Where(static what => what.GetProperty("event").GetString() is "delivered" or "removed" or "returned")
            .Select(static what => $"{what.GetProperty("event")} {what.GetProperty("recipient")}")
            .Order(StringComparer.Ordinal),
    ];
}
