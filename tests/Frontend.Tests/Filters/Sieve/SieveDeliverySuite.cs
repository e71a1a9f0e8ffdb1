using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Quotas;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Remote.Origin;
using MailCluster.Shared.Mailboxes.Folders;
using MimeKit;
using Xunit;

namespace MailCluster.Frontend.Tests.Filters.Sieve;

[Collection(nameof(SqliteNode))]
public sealed class SqliteSieveDeliveryTests(SqliteNode node) : SieveDeliverySuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresSieveDeliveryTests(PostgresNode node) : SieveDeliverySuite(node);

public abstract class SieveDeliverySuite(ManagedNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Messages_are_filed_with_their_flags_for_each_recipient()
    {
        var mail = await FilteredMail.NewAsync(node);
        await mail.UseAsync("ann", """
            if header :contains "subject" "Grüße" { fileinto :create :flags "\\Seen Paid" "Lists/Grüße"; }
            elsif envelope :detail "to" "shop" { addflag "\\Flagged"; fileinto :specialuse "\\Archive" "x"; keep; }
            elsif header :is "subject" "dots" { fileinto "INBOX.Lists.Grüße"; fileinto "Lists/Grüße"; }
            elsif body :text :contains "für Sie" { fileinto "Trash"; }
            elsif header :is "subject" "gone" { discard; }
            """);
        await mail.UseAsync("bob", "addflag \"New\";");
        const string Greeting = "=?iso-8859-1?q?Gr=FC=DFe?=";
        const string Html =
            "Content-Type: text/html; charset=iso-8859-1\r\nContent-Transfer-Encoding: quoted-printable\r\n";

        await mail.SendAsync("ann", Greeting);
        await mail.SendAsync("ann bob cy", Greeting);
        await mail.SendAsync("ann+shop", "order");
        await mail.SendAsync("ann", "dots");
        await mail.SendAsync("ann", "small", Html, "f=FCr <b>Sie</b>");
        await mail.SendAsync("ann", "large", Html, string.Concat(Enumerable.Repeat("line\r\n", 40_000)) + "f=FCr Sie");
        await mail.SendAsync("ann bob", "gone");
        await mail.SendAsync("ann", "other");

        await mail.AssertHasAsync(
            "ann", $"Lists/Grüße: {Greeting} Seen Paid", $"Lists/Grüße: {Greeting} Seen Paid", "Archive: order Flagged",
            "INBOX: order Flagged", "Lists/Grüße: dots", "Trash: small", "Trash: large", "INBOX: other");
        await mail.AssertHasAsync("bob", $"INBOX: {Greeting} New", "INBOX: gone New");
        await mail.AssertHasAsync("cy", $"INBOX: {Greeting}");
        await mail.AssertTracedAsync("ann", "sieve: filed into \"Trash\"", "sieve: discarded");
        using var http = node.Running.Client();
        Assert.Matches("mailcluster_sieve_actions_total.result=\"filed\". [1-9]",
            await http.GetStringAsync("/metrics", Cancelled));
    }

    [Theory]
    [InlineData("""foreverypart { if header :mime :matches :subtype "Content-Type" "*" { set "x" "${x}-${1}"; } }""",
        "-mixed-plain-rfc822-alternative-html-pdf")]
    [InlineData("""
        foreverypart :name "a" { if header :mime :type "Content-Type" "message" { foreverypart {
            set "x" "${x}."; if header :mime :contenttype "Content-Type" "text/html" { break :name "a"; }
        } } set "x" "${x}-"; }
        """, "--..")]
    [InlineData("""
        if header :mime :anychild :param "filename" :is "Content-Disposition" "Grüße.pdf" { set "x" "a"; }
        if header :mime :anychild :param "name" :is "Content-Type" "für.pdf" { set "x" "${x}b"; }
        if address :mime :anychild :domain "from" "inner.test" { set "x" "${x}c"; }
        if anyof (exists :mime "Content-Disposition", header :mime :type "Content-Type" "text") { set "x" "no"; }
        """, "abc")]
    [InlineData("""
        foreverypart { if header :mime :type "Content-Type" "text" { extracttext :upper :first 5 "y"; break; } }
        if string "${y}" "SCHöN" { set "x" "text"; }
        """, "text")]
    public async Task Scripts_test_and_visit_MIME_parts(string script, string expected)
    {
        var mail = await FilteredMail.NewAsync(node);
        await mail.UseAsync("ann", script + "addflag \"${x}\";");

        await mail.SendAsync("ann", "parts", "Content-Type: multipart/mixed; boundary=a\r\n", """
            --a
            Content-Type: text/plain; charset=iso-8859-1
            Content-Transfer-Encoding: quoted-printable

            Sch=F6ne Tage
            --a
            Content-Type: message/rfc822

            From: x@inner.test
            Content-Type: multipart/alternative; boundary=b

            --b
            Content-Type: text/html

            <p>Text</p>
            --b--
            --a
            Content-Type: application/pdf; name="=?iso-8859-1?q?f=FCr.pdf?="
            Content-Disposition: attachment; filename*0*=utf-8''Gr%C3%BC; filename*1*=%C3%9Fe.pdf

            data
            --a--
            """.ReplaceLineEndings("\r\n"));

        await mail.AssertHasAsync("ann", $"INBOX: parts {expected}");
    }

    [Fact]
    public async Task Dotted_names_find_and_create_folders_with_levels()
    {
        var mail = await FilteredMail.NewAsync(node);
        await mail.UseAsync("ann", """
            if header :is "subject" "first" { fileinto "INBOX.Trash"; fileinto :create "INBOX.Lists.dev"; }
            if mailboxexists "Lists.dev" { fileinto :create "Lists.ops"; fileinto :create "example.com"; }
            """);

        await mail.SendAsync("ann", "first");
        await mail.SendAsync("ann", "next");

        await mail.AssertHasAsync("ann", "Trash: first", "Lists/dev: first", "Lists/ops: next", "example.com: next");
    }

    [Fact]
    public async Task A_failing_script_or_action_keeps_the_message_and_the_trace_says_why()
    {
        var mail = await FilteredMail.NewAsync(node);
        await mail.PutAsync(new($"ann@{mail.Domain}"), "again", "include \"again\";", activates: false);
        await mail.UseAsync("ann", """
            if header :is "subject" "missing" { fileinto "Nowhere"; }
            if header :is "subject" "recursive" { fileinto "Trash"; include "again"; }
            if header :is "subject" "nobody" { redirect "nobody@@"; }
            if header :is "subject" "copies" { fileinto "Trash"; fileinto "Archive"; fileinto "Sent"; }
            if header :regex "x-long" "^(a+)+$" { discard; }
            """);
        await node.Service<QuotaOperations>().ChangeAsync(
            Caller.Host, QuotaLevel.Mailbox, $"ann@{mail.Domain}", new("100K"), Cancelled);

        await mail.SendAsync("ann", "missing");
        await mail.SendAsync("ann", "recursive");
        await mail.SendAsync("ann", "nobody");
        await mail.SendAsync("ann", "copies", body: string.Concat(Enumerable.Repeat("line\r\n", 7000)));
        await mail.SendAsync("ann", "pattern", $"X-Long: {new string('a', 900)}b\r\n");

        await mail.AssertHasAsync(
            "ann", "INBOX: missing", "INBOX: recursive", "INBOX: nobody", "INBOX: copies", "INBOX: pattern");
        await mail.AssertTracedAsync(
            "ann", "the folder \"Nowhere\" does not exist", "again: line 3: The script \"again\" includes itself",
            "not redirected to <nobody@@>: that address accepts no mail", "3 copies would exceed the quota");
    }

    [Fact]
    public async Task The_scripts_of_the_host_and_the_tenant_run_first_and_only_for_their_users()
    {
        var (mail, other) = (await FilteredMail.NewAsync(node), await FilteredMail.NewAsync(node));
        await mail.PutAsync(SieveScope.Host, "shared", "addflag \"Shared\";", activates: false);
        await mail.PutAsync(
            SieveScope.Host, "main", "if header :is \"subject\" \"for the host\" { fileinto \"Junk\"; }");
        await mail.PutAsync(
            new(Tenant: mail.Domain), "main",
                "if header :contains \"subject\" \"for\" { discard; } addflag \"Tenant\";");
        await mail.UseAsync("ann", "include :global \"shared\"; fileinto \"Archive\";");

        foreach (var subject in (string[])["for the host", "for the tenant", "own"])
        {
            await mail.SendAsync("ann bob", subject);
            await other.SendAsync("ann", subject);
        }

        await node.OkAsync("sieve deactivate --host");
        await other.SendAsync("ann", "for the host");

        await mail.AssertHasAsync("ann", "Junk: for the host", "Archive: own Tenant Shared");
        await mail.AssertHasAsync("bob", "Junk: for the host", "INBOX: own Tenant");
        await other.AssertHasAsync(
            "ann", "Junk: for the host", "INBOX: for the tenant", "INBOX: own", "INBOX: for the host");
    }

    [Fact]
    public async Task Users_who_redirect_to_each_other_neither_lose_nor_multiply_a_message()
    {
        var mail = await FilteredMail.NewAsync(node);
        await mail.UseAsync("ann", "redirect \"bob@@\";");
        await mail.UseAsync("bob", "redirect \"ann+again@@\";");

        await mail.SendAsync("ann", "circle");

        var kept = Assert.Single([.. await mail.ReadAsync("ann"), .. await mail.ReadAsync("bob")]);
        Assert.StartsWith(
            $"Return-Path: <di@{mail.Domain}>\r\n{mail.FieldsOf("ann", "ann+again")}"
            + $"Delivered-To: bob@{mail.Domain}\r\nDelivered-To: ann@", kept.Text, StringComparison.Ordinal);
        await mail.AssertTracedAsync("ann", "redirected to <bob@@>");

        await mail.UseAsync("cy", "redirect :copy \"di@@\";");
        await mail.UseAsync("di", "redirect :copy \"cy@@\"; redirect \"DI@@\";");
        await mail.SendAsync("cy", "copies", from: "");
        await mail.AssertHasAsync("cy", "INBOX: copies");
        await mail.AssertHasAsync("di", "INBOX: copies");
        await mail.AssertTracedAsync("di", "not redirected to <cy@@>: it would be a loop");
    }

    [Fact]
    public async Task A_redirected_copy_can_get_only_the_users_own_address_in_From()
    {
        var mail = await FilteredMail.NewAsync(node);
        await mail.UseAsync("ann", """
            if header :is "subject" "own" { deleteheader "From"; addheader "From" "Di via Ann <ann@@>"; }
            if header :is "subject" "other" { deleteheader "From"; addheader "From" "cy@@"; }
            if header :is "subject" "second" { addheader "From" "cy@@"; }
            addheader "X-Note" "redirected";
            redirect "bob@@";
            """);

        foreach (var subject in (string[])["own", "other", "second", "unchanged"])
        {
            await mail.SendAsync("ann", subject);
        }

        await mail.AssertHasAsync("bob", "INBOX: own", "INBOX: unchanged");
        await mail.AssertHasAsync("ann", "INBOX: other", "INBOX: second");
        await mail.AssertTracedAsync("ann", "not redirected to <bob@@>: From was changed");
    }

    [Fact]
    public async Task Vacation_answers_once_with_a_clean_header_and_notify_does_not_loop()
    {
        var mail = await FilteredMail.NewAsync(node);
        await mail.UseAsync("ann", "vacation :from \"bob@@\" :subject \"Away\r\nBcc: cy@@\" \"Zurück am Montag\";");
        await mail.UseAsync("cy", "notify :importance \"1\" :message \"New mail\" \"mailto:bob@@\";");
        await mail.UseAsync("bob", "notify \"mailto:cy@@\";");

        await mail.SendAsync("ann", "list", "List-Id: <news.test>\r\n");
        await mail.SendAsync("ann", "first");
        await mail.SendAsync("ann", "second");
        await mail.SendAsync("cy", "news");

        var reply = Parse(Assert.Single(await mail.ReadAsync("di")));
        Assert.Equal(
            ($"ann@{mail.Domain}", $"Away Bcc: cy@{mail.Domain}", 0, "auto-replied", "Zurück am Montag"),
            (reply.From.ToString(), reply.Subject, reply.Bcc.Count, reply.Headers["Auto-Submitted"],
                reply.TextBody?.Trim()));
        var notice = Parse(Assert.Single(await mail.ReadAsync("bob")));
        Assert.Equal(
            ("New mail", MessageImportance.High, $"auto-notified; owner-email=\"cy@{mail.Domain}\""),
            (notice.Subject, notice.Importance, notice.Headers["Auto-Submitted"]));
        await mail.AssertHasAsync("cy", "INBOX: news");
        await mail.AssertHasAsync("ann", "INBOX: list", "INBOX: first", "INBOX: second");
        await mail.AssertTracedAsync("ann", "list or bulk mail", "vacation reply sent", "the sender has had it");

        await mail.UseAsync("ann", "vacation :mime \"Content-Type: text/html\r\nTo: cy@@\r\n\r\n<p>Away</p>\";");
        await mail.SendAsync("ann", "third");
        reply = Parse((await mail.ReadAsync("di"))[1]);
        Assert.Equal(("Auto: third", $"di@{mail.Domain}"), (reply.Subject, reply.To.ToString()));
        Assert.Equal("<p>Away</p>", reply.HtmlBody?.Trim());
    }

    [Fact]
    public async Task Reject_refuses_a_single_recipient_in_the_session_and_bounces_otherwise()
    {
        var mail = await FilteredMail.NewAsync(node);
        await mail.UseAsync("ann", "reject \"No thanks.\r\nTry Bob.\";");
        await mail.UseAsync("cy", "reject \"Nicht für mich\";");

        Assert.Contains("550 5.7.1 Try Bob.", await mail.SendAsync("ann", "alone"), StringComparison.Ordinal);
        await mail.AssertHasAsync("di");
        Assert.StartsWith("250", await mail.SendAsync("ann bob", "both"), StringComparison.Ordinal);
        Assert.StartsWith("250", await mail.SendAsync("cy", "umlaut"), StringComparison.Ordinal);

        await mail.AssertHasAsync("ann");
        await mail.AssertHasAsync("bob", "INBOX: both");
        await mail.AssertHasAsync("di", "INBOX: Not delivered: both", "INBOX: Not delivered: umlaut");
        Assert.Contains("für mich", Parse((await mail.ReadAsync("di"))[1]).TextBody, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_rejected_message_goes_to_the_junk_folder_and_is_not_bounced_if_its_sender_failed_SPF()
    {
        var mail = await FilteredMail.NewAsync(node);
        await mail.UseAsync("ann", "reject \"No\";");
        const string Claim = "Authentication-Results: other.test;\r\n\tspf=fail;\r\n\tarc=none\r\n";

        Assert.StartsWith("550", await mail.SendAsync("ann", "one", spf: OriginResult.Fail), StringComparison.Ordinal);
        await mail.SendAsync("ann bob", "fail", spf: OriginResult.Fail);
        await mail.SendAsync("ann bob", "soft", spf: OriginResult.SoftFail);
        await mail.SendAsync("ann bob", "pass", Claim, spf: OriginResult.Pass);
        await mail.SendAsync("ann bob", "unchecked", Claim);

        await mail.AssertHasAsync("ann", "Junk: fail", "Junk: soft");
        await mail.AssertHasAsync("di", "INBOX: Not delivered: pass", "INBOX: Not delivered: unchecked");
        await mail.AssertTracedAsync("ann", "sieve: not bounced: the sender failed SPF; filed into \"Junk\"");
    }

    [Fact]
    public async Task A_folder_is_remembered_until_it_is_renamed_or_deleted()
    {
        var mail = await FilteredMail.NewAsync(node);
        var (store, folders) = (node.Running.Node.Store, node.Service<OpenFolders>());
        var ann = (await store.Directory.FindAccountAsync("ann", mail.Domain, Cancelled))!.Id.Mailbox;
        await mail.UseAsync("ann", "fileinto :create \"Bills\";");
        await mail.SendAsync("ann", "created");
        await mail.SendAsync("ann", "found");
        var bills = await IdAsync("Bills");

        // Only a delivery without a query can miss a change that bypasses the mailbox.
        await node.SqlAsync("UPDATE folder SET name = 'Hidden' WHERE mailbox = $1 AND name = 'Bills'", ann.Value);
        await mail.SendAsync("ann", "remembered");
        await folders.ChangeAsync(ann, new MailboxChange.RenameFolders([(bills, "Old")]), []);
        await mail.SendAsync("ann", "renamed");
        await mail.SendAsync("ann", "again");
        string[] old = ["Old: created", "Old: found", "Old: remembered"];
        await mail.AssertHasAsync("ann", [.. old, "Bills: renamed", "Bills: again"]);

        await folders.ChangeAsync(ann, new MailboxChange.DeleteFolder(await IdAsync("Bills")), []);
        await mail.SendAsync("ann", "deleted");
        await mail.AssertHasAsync("ann", [.. old, "Bills: deleted"]);

        async Task<Shared.FolderId> IdAsync(string name) =>
            (await folders.ListAsync(ann, withCounts: false, Cancelled))!.Find(name)!.Id;
    }

    [Fact]
    public async Task Junk_is_never_redirected_answered_or_bounced()
    {
        var mail = await FilteredMail.NewAsync(node);
        await mail.UseAsync("ann", "redirect \"di@@\"; vacation \"Away\"; notify \"mailto:di@@\";");
        await mail.UseAsync("bob", "reject \"No\";");
        await mail.UseAsync("cy", """
            if allof (spamtest :value "ge" :comparator "i;ascii-numeric" "9", header :is "subject" "bad") {
                fileinto "Trash";
            } else { addflag "\\Seen"; }
            """);

        await mail.SendAsync("ann bob cy", "bad", isJunk: true);
        await mail.SendAsync("cy", "worse", isJunk: true);
        await mail.SendAsync("cy", "bad");

        await mail.AssertHasAsync("di");
        await mail.AssertHasAsync("ann", "Junk: bad");
        await mail.AssertHasAsync("bob", "Junk: bad");
        await mail.AssertHasAsync("cy", "Trash: bad", "Junk: worse Seen", "INBOX: bad Seen");
    }

    [Fact]
    public async Task Duplicates_that_arrive_together_are_found_and_an_edit_changes_only_that_users_copy()
    {
        var mail = await FilteredMail.NewAsync(node);
        await mail.UseAsync("ann", "if duplicate { discard; }");
        await mail.UseAsync("bob", """
            addheader "X-Note" "one
            Bcc: two";
            deleteheader "X-Secret"; deleteheader "Received";
            """);
        var body = string.Concat(Enumerable.Range(0, 40_000).Select(number => $"{number}\r\n"));

        await Task.WhenAll(
            Enumerable.Range(0, 5).Select(_ => mail.SendAsync("ann", "same", "Message-ID: <1@a.test>\r\n")));
        await mail.SendAsync("ann bob cy", "large", "Message-ID: <2@a.test>\r\nX-Secret: 1\r\n", body);

        await mail.AssertHasAsync("ann", "INBOX: same", "INBOX: large");
        var (edited, original) =
            (Assert.Single(await mail.ReadAsync("bob")), Assert.Single(await mail.ReadAsync("cy")));
        Assert.Equal(
            original.Text.Replace(
                mail.FieldsOf("cy"), mail.FieldsOf("bob") + "X-Note: one Bcc: two\r\n", StringComparison.Ordinal)
                .Replace("X-Secret: 1\r\n", "", StringComparison.Ordinal),
            edited.Text);
        Assert.Equal(edited.Text.Length, (int)edited.WireOctets);
    }

    private static MimeMessage Parse(FiledMessage message) =>
        MimeMessage.Load(new MemoryStream(System.Text.Encoding.UTF8.GetBytes(message.Text)), Cancelled);
}
