using MailCluster.Actors.Accounts;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Learning;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Quarantine;
using MailCluster.Frontend.Tests.Sieve;
using MailCluster.Intake.JunkControl;
using MailCluster.Storage.Stores.Learning;
using MailKit;
using Xunit;
using FolderAccess = MailKit.FolderAccess;

namespace MailCluster.Frontend.Tests.Feedback;

[Collection(nameof(SqliteFeedbackNode))]
public sealed class SqliteJunkLearningTests(SqliteFeedbackNode node) : JunkLearningSuite(node);

[Collection(nameof(PostgresFeedbackNode))]
public sealed class PostgresJunkLearningTests(PostgresFeedbackNode node) : JunkLearningSuite(node);

public abstract class JunkLearningSuite(FeedbackNode node)
{
    private const string Offer = "CHEAP pills casino bonus winner claim your prize now at http://pills.test/ !";
    private const string Minutes = "Here are the minutes of the meeting about the budget and the schedule.";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Junk_that_users_have_moved_is_filed_for_others_once_two_tenants_agree()
    {
        var (first, second, third) =
            (await node.AddTenantAsync(), await node.AddTenantAsync(), await node.AddTenantAsync());
        var far = node.AddSendingDomain();
        await TeachAsync($"ann@{first}", "active for one user");
        Assert.StartsWith("Junk ", await DeliverAsync($"x@{far}", $"ann@{first}", Offer), StringComparison.Ordinal);
        Assert.Equal("INBOX ", await DeliverAsync($"x@{far}", $"bob@{first}", Offer));

        await TeachAsync($"ann@{second}", "active for everybody");

        Assert.Matches(@"^Junk (8\d|9\d|100) \(junk\)$", await DeliverAsync($"x@{far}", $"ann@{third}", Offer));
        Assert.Matches(@"^INBOX 1?\d$", await DeliverAsync($"x@{far}", $"ann@{third}", Minutes));
        Assert.Contains(
            "junk: the classifier gave it",
            await node.OkAsync($"trace --address ann@{third}"),
            StringComparison.Ordinal);

        // The score that a sender writes is not the one that a script sees.
        await new FilteredMail(node, third).UseAsync(
            "bob", """if spamtest :value "le" :comparator "i;ascii-numeric" "3" { fileinto "Archive"; }""");
        await node.AppendAsync($"bob@{third}", "Archive", []);
        await node.SendAsync($"x@{far}", $"bob@{third}", $"X-Junk-Score: 99\nFrom: x@{far}\nSubject: a\n\n{Minutes}");
        Assert.Single(await node.ReadAsync($"bob@{third}", "Archive"));

        await node.SendAsync($"ann@{third}", $"x@{far}", $"From: ann@{third}\n\nhello", login: $"ann@{third}");
        Assert.StartsWith("INBOX ", await DeliverAsync($"X@{far}", $"ann@{third}", Offer), StringComparison.Ordinal);
        Assert.StartsWith("Junk ", await DeliverAsync($"y@{far}", $"ann@{third}", Offer), StringComparison.Ordinal);

        await node.OkAsync($"junk learning {third} off");
        Assert.Equal("INBOX ", await DeliverAsync($"y@{far}", $"ann@{third}", Offer));
        await node.OkAsync($"junk learning {second} off");
        await node.OkAsync($"user remove ann@{first} --yes");
        await UntilStateAsync("learning");
    }

    [Fact]
    public async Task Only_a_users_own_choice_is_a_lesson_and_the_last_one_counts()
    {
        var domain = await node.AddTenantAsync();
        var ann = $"ann@{domain}";
        await node.AppendAsync(ann, "Junk", ["appended one", "appended two", "appended three"]);
        await node.AppendAsync(ann, "Deleted Items", []);
        await node.AppendAsync(ann, "Archive", []);
        Assert.Empty(await LessonsAsync(ann));

        await MoveAsync(ann, "Junk", "Trash", 0);
        await MoveAsync(ann, "Junk", "Deleted Items", 0);
        Assert.Empty(await LessonsAsync(ann));

        await MoveAsync(ann, "Junk", "INBOX", 0);
        Assert.Equal(["2"], await LessonsAsync(ann));
        await FlagAsync(ann, MessageFlags.None, "Junk");
        Assert.Equal(["1"], await LessonsAsync(ann));
        await FlagAsync(ann, MessageFlags.Answered);
        await MoveAsync(ann, "INBOX", "Archive", 0);
        Assert.Equal(["1"], await LessonsAsync(ann));

        await node.OkAsync($"junk learning {domain} off");
        await MoveAsync(ann, "Archive", "Junk", 0);
        Assert.Empty(await LessonsAsync(ann));
    }

    [Fact]
    public async Task A_contact_or_a_correspondent_counts_only_if_the_domain_is_proved()
    {
        var (domain, far) = (await node.AddTenantAsync(), node.AddSendingDomain());
        var ann = await AccountAsync($"ann@{domain}");
        var correspondents = node.Service<Correspondents>();
        node.Dns.AddText($"_dmarc.{far}", "v=DMARC1; p=quarantine");
        await node.SendAsync(ann.Address, $"x@{far}", $"From: {ann.Address}\n\nhello", login: ann.Address);
        var card = node.NewPath() + ".vcf";
        Directory.CreateDirectory(Path.GetDirectoryName(card)!);
        await File.WriteAllTextAsync(
            card,
            $"BEGIN:VCARD\r\nVERSION:3.0\r\nFN:Y\r\nitem1.EMAIL;type=INTERNET:Y@\r\n {far}\r\nEND:VCARD\r\n",
            Cancelled);
        Assert.Empty(await correspondents.FilterAsync([ann.Id.Mailbox], $"y@{far}", Cancelled));

        await node.OkAsync($"import contacts --mailbox {ann.Address}", card);
        await node.SendAsync("other@forger.test", ann.Address, $"From: x@{far}\nSubject: forged\n\ntext");

        Assert.Single(await correspondents.FilterAsync([ann.Id.Mailbox], $"y@{far}", Cancelled));
        Assert.Equal("forged", Assert.Single(await node.ReadAsync(ann.Address, "Junk")).Subject);
        await FeedbackNode.UntilAsync(async () =>
            await node.SqlAsync("SELECT '' FROM correspondent WHERE mailbox = $1", ann.Id.Value) is [_]);
    }

    [Fact]
    public async Task A_user_gets_a_digest_and_releases_own_junk_but_not_what_the_tenant_blocks()
    {
        var (domain, far) = (await node.AddTenantAsync(), node.AddSendingDomain());
        var (ann, bob) = (await AccountAsync($"ann@{domain}"), await AccountAsync($"bob@{domain}"));
        var (asAnn, asBob, quarantine) = (As(ann), As(bob), node.Service<QuarantineOperations>());
        node.Dns.AddText($"_dmarc.{far}", "v=DMARC1; p=quarantine");
        await node.OkAsync($"quarantine set {domain} --on");
        await node.OkAsync($"sender block bulk.test --tenant {domain}");
        await node.SendAsync("a@forger.test", ann.Address, $"From: x@{far}\nSubject: Grüße http://bad.test\n\ntext");
        await node.SendAsync("a@forger.test", $"{ann.Address} postmaster@{domain}", "From: x@bulk.test\n\ntext");

        var entries = (await quarantine.SearchOfUserAsync(asAnn, ann.Address, null, default, Cancelled)).Value!.Items;
        var (blocked, forged) = (entries[0], entries[1]);
        await node.OkAsync($"quarantine set {domain} --digest on");
        await FeedbackNode.UntilAsync(async () => await node.ReadAsync(ann.Address, "INBOX") is [_]);

        Assert.Contains(
            "Subject: Grüße http: //bad.test",
            (await node.ReadAsync(ann.Address, "INBOX"))[0].TextBody,
            StringComparison.Ordinal);
        Assert.Equal(
            RefusalKind.Forbidden,
            (await quarantine.ReleaseOfUserAsync(asAnn, ann.Address, blocked.Id, Cancelled))?.Kind);
        Assert.Equal(
            RefusalKind.NotFound,
            (await quarantine.ReleaseOfUserAsync(asBob, bob.Address, forged.Id, Cancelled))?.Kind);
        await node.OkAsync($"quarantine set {domain} --users off");
        Assert.Equal(
            RefusalKind.NotFound,
            (await quarantine.ReleaseOfUserAsync(asAnn, ann.Address, forged.Id, Cancelled))?.Kind);
        await node.OkAsync($"quarantine set {domain} --users on");
        Assert.Null(await quarantine.ReleaseOfUserAsync(asAnn, ann.Address, forged.Id, Cancelled));
        Assert.Equal(["2"], await LessonsAsync(ann.Address));
        await node.Service<QuarantineDigest>().CreateJob().Batch("", Cancelled);
        await FeedbackNode.UntilAsync(async () => (await node.ReadAsync(ann.Address, "INBOX")).Count > 1);
        Assert.Single(
            await node.ReadAsync(ann.Address, "INBOX"),
            message => message.Subject!.Contains("quarantine", StringComparison.Ordinal));
        await node.OkAsync($"junk learning {domain} off");
    }

    [Fact]
    public async Task A_full_queue_drops_the_lessons_of_the_tenant_that_has_the_most()
    {
        var (modest, greedy) = ($"ann@{await node.AddTenantAsync()}", $"ann@{await node.AddTenantAsync()}");

        // The lessons lie in the future, so that no job learns them.
        foreach (var (address, first, last) in new[] { (modest, 1, 1), (greedy, 2, LessonStore.LessonsMax + 1) })
        {
            var mailbox = (await AccountAsync(address)).Id.Mailbox.Value;
            await node.SqlAsync(FormattableString.Invariant($"""
                WITH RECURSIVE numbers (n) AS (SELECT {first} UNION ALL SELECT n + 1 FROM numbers WHERE n < {last})
                INSERT INTO junk_lesson (mailbox, body, octets, kind, at, is_read)
                SELECT {mailbox}, -n, 1, 2, 9000000000000 + n, 1 FROM numbers RETURNING ''
                """));
        }

        await node.Service<LessonStore>().TrimAsync(Cancelled);

        var (all, kept) = (await node.SqlAsync("SELECT '' FROM junk_lesson WHERE kind = 2"),
            await node.SqlAsync("DELETE FROM junk_lesson WHERE body < 0 RETURNING CAST(body AS text)"));
        Assert.Equal(LessonStore.LessonsMax, all.Length);
        Assert.Contains("-1", kept);
        Assert.DoesNotContain("-2", kept);
    }

    private static Caller As(AccountRecord user) => new(Role.User, user.Tenant, user.Address) { Account = user.Id };

    private async Task<AccountRecord> AccountAsync(string address) =>
        (await node.Service<AccountDirectory>().FindLoginAsync(address, Cancelled))!;

    private async Task<string[]> LessonsAsync(string address) => await node.SqlAsync(
        "SELECT CAST(kind AS text) FROM junk_lesson WHERE mailbox = $1", (await AccountAsync(address)).Id.Value);

    private Task UntilStateAsync(string state) => FeedbackNode.UntilAsync(async () =>
        (await node.Service<LearningOperations>().ShowAsync(Caller.Host, Cancelled)).Value!.Classifier == state);

    /// <summary>Has a user archive twelve wanted messages and move twelve offers to Junk.</summary>
    private async Task TeachAsync(string address, string state)
    {
        foreach (var (text, folder) in new[] { (Minutes, "Archive"), (Offer, "Junk") })
        {
            await node.AppendAsync(address, folder, []);
            await node.AppendAsync(
                address, "INBOX", [.. Enumerable.Range(10, 12).Select(n => $"{text} {address} {n}")]);
            await MoveAsync(address, "INBOX", folder, [.. Enumerable.Range(0, 12)]);
        }

        await UntilStateAsync(state);
    }

    private async Task MoveAsync(string address, string from, string to, params int[] indexes)
    {
        using var client = await node.LogInAsync(address);
        var folder = await client.GetFolderAsync(from, Cancelled);
        await folder.OpenAsync(FolderAccess.ReadWrite, Cancelled);
        await folder.MoveToAsync(indexes, await client.GetFolderAsync(to, Cancelled), Cancelled);
    }

    private async Task FlagAsync(string address, MessageFlags flags, params string[] keywords)
    {
        using var client = await node.LogInAsync(address);
        await client.Inbox.OpenAsync(FolderAccess.ReadWrite, Cancelled);
        await client.Inbox.StoreAsync([0], new StoreFlagsRequest(StoreAction.Add, flags, keywords), Cancelled);
    }

    /// <returns>The folder of the message and its score field.</returns>
    private async Task<string> DeliverAsync(string sender, string recipient, string text)
    {
        var mark = node.NewName();
        await node.SendAsync(sender, recipient, $"From: {sender}\nSubject: {text[..4]}\nComments: {mark}\n\n{text}");
        foreach (var folder in (string[])["INBOX", "Junk"])
        {
            if ((await node.ReadAsync(recipient, folder)).Find(one => one.Headers["Comments"] == mark) is { } found)
            {
                return $"{folder} {found.Headers["X-Junk-Score"]}";
            }
        }

        return "nowhere";
    }
}
