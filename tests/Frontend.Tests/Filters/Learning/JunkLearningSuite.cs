using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Filters.Quarantine;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Filters.Sieve;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Intake.JunkControl;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Filters.Learning;
using MailKit;
using Xunit;

namespace MailCluster.Frontend.Tests.Filters.Learning;

[Collection(nameof(SqliteFeedbackNode))]
public sealed class SqliteJunkLearningTests(SqliteFeedbackNode node) : JunkLearningSuite(node);

[Collection(nameof(PostgresFeedbackNode))]
public sealed class PostgresJunkLearningTests(PostgresFeedbackNode node) : JunkLearningSuite(node)
{
    [Fact]
    public async Task Opting_out_also_deletes_a_lesson_that_a_job_has_locked()
    {
        var domain = await Node.AddTenantAsync();
        var ann = $"ann@{domain}";
        await Node.AppendAsync(ann, "INBOX", ["offer"]);
        await MoveAsync(ann, "INBOX", "Junk", 0);
        var account = await AccountAsync(ann);
        var (locked, release) = (new TaskCompletionSource<long?>(), new TaskCompletionSource<bool>());
        var job = Node.Service<ISqlEngine>().WriteAsync(
            async session =>
            {
                locked.SetResult(await session.NumberAsync(
                    "SELECT id FROM junk_lesson WHERE mailbox = $1 FOR UPDATE", account.Id.Value));
                return await release.Task;
            },
            Cancelled);
        Assert.NotNull(await locked.Task);

        var optOut = Node.Service<JunkModelStore>().SetOptedOutAsync(account.Tenant, isOut: true, Cancelled);
        await Until.TrueAsync(async () =>
            await Node.SqlAsync("SELECT '' FROM tenant_junk_opt_out WHERE tenant = $1", account.Tenant.Value) is [_]);
        release.SetResult(true);
        await Task.WhenAll(job, optOut);

        Assert.Empty(await LessonsAsync(ann));
    }
}

public abstract class JunkLearningSuite(FeedbackNode node) : LearningUsers(node)
{
    [Fact]
    [Trait("Tier", "full")]
    public async Task Junk_that_users_have_moved_is_filed_for_others_once_two_tenants_agree()
    {
        var (first, second, third) =
            (await Node.AddTenantAsync(), await Node.AddTenantAsync(), await Node.AddTenantAsync());
        var far = Node.AddSendingDomain();
        await TeachAsync($"ann@{first}", far, "active for one user");
        Assert.StartsWith("Junk ", await DeliverAsync($"x@{far}", $"ann@{first}", Offer), StringComparison.Ordinal);
        Assert.Equal("INBOX ", await DeliverAsync($"x@{far}", $"bob@{first}", Offer));

        await TeachAsync($"ann@{second}", far, "active for everybody");

        Assert.Matches(@"^Junk (8\d|9\d|100) \(junk\)$", await DeliverAsync($"x@{far}", $"ann@{third}", Offer));
        Assert.Matches(@"^INBOX 1?\d$", await DeliverAsync($"x@{far}", $"ann@{third}", Minutes));
        Assert.Contains(
            "junk: the classifier gave it",
            await Node.OkAsync($"trace --address ann@{third}"),
            StringComparison.Ordinal);

        // The score that a sender writes is not the one that a script sees.
        await new FilteredMail(Node, third).UseAsync(
            "bob", """if spamtest :value "le" :comparator "i;ascii-numeric" "3" { fileinto "Archive"; }""");
        await Node.AppendAsync($"bob@{third}", "Archive", []);
        await Node.SendAsync($"x@{far}", $"bob@{third}", $"X-Junk-Score: 99\nFrom: x@{far}\nSubject: a\n\n{Minutes}");
        Assert.Single(await Node.ReadAsync($"bob@{third}", "Archive"));

        await Node.SendAsync($"ann@{third}", $"x@{far}", $"From: ann@{third}\n\nhello", login: $"ann@{third}");
        Assert.StartsWith("INBOX ", await DeliverAsync($"X@{far}", $"ann@{third}", Offer), StringComparison.Ordinal);
        Assert.StartsWith("Junk ", await DeliverAsync($"y@{far}", $"ann@{third}", Offer), StringComparison.Ordinal);

        await Node.OkAsync($"junk learning {third} off");
        Assert.Equal("INBOX ", await DeliverAsync($"y@{far}", $"ann@{third}", Offer));
        await Node.OkAsync($"junk learning {second} off");
        await Node.OkAsync($"user remove ann@{first} --yes");
        await UntilStateAsync("learning");
    }

    [Fact]
    public async Task Only_a_users_own_choice_is_a_lesson_and_the_last_one_counts()
    {
        var domain = await Node.AddTenantAsync();
        var ann = $"ann@{domain}";
        await Node.AppendAsync(ann, "Junk", ["appended one", "appended two", "appended three"]);
        await Node.AppendAsync(ann, "Deleted Items", []);
        await Node.AppendAsync(ann, "Archive", []);
        Assert.Empty(await LessonsAsync(ann));

        await MoveAsync(ann, "Junk", "Trash", 0);
        await MoveAsync(ann, "Junk", "Deleted Items", 0);
        Assert.Empty(await LessonsAsync(ann));

        await MoveAsync(ann, "Junk", "INBOX", 0);
        Assert.Equal(["2"], await LessonsAsync(ann));
        await FlagAsync(ann, MessageFlags.None, "Junk");
        Assert.Equal(["1"], await LessonsAsync(ann));
        await FlagAsync(ann, MessageFlags.None, "NonJunk", "$NotJunk");
        await FlagAsync(ann, MessageFlags.Answered);
        await MoveAsync(ann, "INBOX", "Archive", 0);
        Assert.Equal(["1"], await LessonsAsync(ann));

        await Node.OkAsync($"junk learning {domain} off");
        await MoveAsync(ann, "Archive", "Junk", 0);
        Assert.Empty(await LessonsAsync(ann));
    }

    [Theory]
    [InlineData("INBOX", "Kuka", "")]
    [InlineData("Junk", "Kuka", "")]
    [InlineData("INBOX", "Archive/Spam samples", "")]
    [InlineData("Projects", "Archive/2026/2026-12", "3")]
    [InlineData("Junk", "Archive", "2")]
    public async Task A_move_teaches_wanted_only_if_its_target_has_a_role(string from, string to, string kind)
    {
        var domain = await Node.AddTenantAsync();
        await Node.AppendAsync($"ann@{domain}", from, ["text"]);
        await Node.AppendAsync($"ann@{domain}", to, []);

        await MoveAsync($"ann@{domain}", from, to, 0);

        Assert.Equal(kind, string.Concat(await LessonsAsync($"ann@{domain}")));
        await Node.OkAsync($"junk learning {domain} off");
    }

    [Fact]
    public async Task Read_mail_is_wanted_once_it_has_stayed_in_the_inbox_for_the_set_time()
    {
        var domain = await Node.AddTenantAsync();
        var (ann, store) = ($"ann@{domain}", Node.Service<KeptMailStore>());
        await Node.AppendAsync(ann, "INBOX", ["opened and then deleted", "kept"], MessageFlags.Seen);
        await Node.AppendAsync(ann, "INBOX", ["unread"]);
        await Node.AppendAsync(ann, "INBOX", ["marked"], MessageFlags.Seen, ["$Junk"]);
        await Node.AppendAsync(ann, "INBOX", ["deleted"], MessageFlags.Seen | MessageFlags.Deleted);
        await Node.AppendAsync(ann, "Kuka", ["in a Hungarian Trash"], MessageFlags.Seen);
        var (before, now) = ((await AccountAsync(ann)).Id.Value - 1, Node.Service<TimeProvider>().GetUtcNow());

        await store.CollectAsync(before, now.AddHours(-1), now, Cancelled);
        Assert.Empty(await LessonsAsync(ann));
        await store.CollectAsync(before, now.AddHours(1), now, Cancelled);
        Assert.Equal(["4", "4"], await LessonsAsync(ann));
        Assert.Equal(0, await CountForRspamdAsync());
        await MoveAsync(ann, "INBOX", "Trash", 0);
        await store.ConfirmAsync(now, now.AddHours(1), Cancelled);

        Assert.Equal(["4"], await LessonsAsync(ann));
        Assert.Equal(1, await CountForRspamdAsync());
        await Node.OkAsync($"junk learning {domain} off");

        async Task<int> CountForRspamdAsync() =>
            (await Node.Service<LessonStore>().ListUnsentAsync(now, 1000, Cancelled))
            .Count(lesson => lesson.Teacher.User.Value == before + 1);
    }

    [Fact]
    public async Task A_wanted_lesson_of_the_previous_release_stays_only_if_its_message_justifies_it()
    {
        var domain = await Node.AddTenantAsync();
        var (ann, bob) = ($"ann@{domain}", $"bob@{domain}");
        await Node.AppendAsync(ann, "INBOX", ["passed by the client's filter"], keywords: ["NonJunk"]);
        await Node.AppendAsync(ann, "Trash", ["deleted"], MessageFlags.Seen);
        await Node.AppendAsync(ann, "Kuka", ["deleted"], MessageFlags.Seen);
        await Node.AppendAsync(bob, "Archive", ["archived"]);
        await Node.AppendAsync(bob, "Projects", ["answered"], MessageFlags.Answered);

        await Node.SqlAsync(
            "INSERT INTO junk_lesson (mailbox, body, octets, kind, at, is_read) "
            + "SELECT mailbox, body, octets, 2, 1, 1 FROM message WHERE mailbox IN ($1, $2) RETURNING ''",
            (await AccountAsync(ann)).Id.Value, (await AccountAsync(bob)).Id.Value);

        await Until.TrueAsync(
            async () => await LessonsAsync(ann) is [] && await LessonsAsync(bob) is ["3", "3"]);
        await Node.OkAsync($"junk learning {domain} off");
    }

    [Fact]
    public async Task A_contact_or_a_correspondent_counts_only_if_the_domain_is_proved()
    {
        var (domain, far) = (await Node.AddTenantAsync(), Node.AddSendingDomain());
        var ann = await AccountAsync($"ann@{domain}");
        var correspondents = Node.Service<Correspondents>();
        Node.Dns.AddText($"_dmarc.{far}", "v=DMARC1; p=quarantine");
        await Node.SendAsync(ann.Address, $"x@{far}", $"From: {ann.Address}\n\nhello", login: ann.Address);
        var card = Node.NewPath() + ".vcf";
        Directory.CreateDirectory(Path.GetDirectoryName(card)!);
        await File.WriteAllTextAsync(
            card,
            $"BEGIN:VCARD\r\nVERSION:3.0\r\nFN:Y\r\nitem1.EMAIL;type=INTERNET:Y@\r\n {far}\r\nEND:VCARD\r\n",
            Cancelled);
        Assert.Empty(await correspondents.FilterAsync([ann.Id.Mailbox], $"y@{far}", Cancelled));

        await Node.OkAsync($"import contacts --mailbox {ann.Address}", card);
        await Node.SendAsync("other@forger.test", ann.Address, $"From: x@{far}\nSubject: forged\n\ntext");

        Assert.Single(await correspondents.FilterAsync([ann.Id.Mailbox], $"y@{far}", Cancelled));
        Assert.Equal("forged", Assert.Single(await Node.ReadAsync(ann.Address, "Junk")).Subject);
        await Until.TrueAsync(async () =>
            await Node.SqlAsync("SELECT '' FROM correspondent WHERE mailbox = $1", ann.Id.Value) is [_]);
    }

    [Fact]
    public async Task A_user_gets_a_digest_and_releases_own_junk_but_not_what_the_tenant_blocks()
    {
        var (domain, far) = (await Node.AddTenantAsync(), Node.AddSendingDomain());
        var (ann, bob) = (await AccountAsync($"ann@{domain}"), await AccountAsync($"bob@{domain}"));
        var (asAnn, asBob, quarantine) = (As(ann), As(bob), Node.Service<QuarantineOperations>());
        Node.Dns.AddText($"_dmarc.{far}", "v=DMARC1; p=quarantine");
        await Node.OkAsync($"quarantine set {domain} --on");
        await Node.OkAsync($"sender block bulk.test --tenant {domain}");
        await Node.SendAsync("a@forger.test", ann.Address, $"From: x@{far}\nSubject: Grüße http://bad.test\n\ntext");
        await Node.SendAsync("a@forger.test", $"{ann.Address} postmaster@{domain}", "From: x@bulk.test\n\ntext");

        var entries = (await quarantine.SearchOfUserAsync(asAnn, ann.Address, null, default, Cancelled)).Value!.Items;
        var (blocked, forged) = (entries[0], entries[1]);
        await Node.OkAsync($"quarantine set {domain} --digest on");
        await Until.TrueAsync(async () => await Node.ReadAsync(ann.Address, "INBOX") is [_]);

        Assert.Contains(
            "Subject: Grüße http: //bad.test",
            (await Node.ReadAsync(ann.Address, "INBOX"))[0].TextBody,
            StringComparison.Ordinal);
        Assert.Equal(
            RefusalKind.Forbidden,
            (await quarantine.ReleaseOfUserAsync(asAnn, ann.Address, blocked.Id, Cancelled))?.Kind);
        Assert.Equal(
            RefusalKind.NotFound,
            (await quarantine.ReleaseOfUserAsync(asBob, bob.Address, forged.Id, Cancelled))?.Kind);
        await Node.OkAsync($"quarantine set {domain} --users off");
        Assert.Equal(
            RefusalKind.NotFound,
            (await quarantine.ReleaseOfUserAsync(asAnn, ann.Address, forged.Id, Cancelled))?.Kind);
        await Node.OkAsync($"quarantine set {domain} --users on");
        Assert.Null(await quarantine.ReleaseOfUserAsync(asAnn, ann.Address, forged.Id, Cancelled));
        Assert.Equal(["2"], await LessonsAsync(ann.Address));
        await Node.Service<QuarantineDigest>().CreateJob().Batch("", Cancelled);
        await Until.TrueAsync(async () => (await Node.ReadAsync(ann.Address, "INBOX")).Count > 1);
        Assert.Single(
            await Node.ReadAsync(ann.Address, "INBOX"),
            message => message.Subject!.Contains("quarantine", StringComparison.Ordinal));
        await Node.OkAsync($"junk learning {domain} off");
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task The_digest_is_in_the_users_language()
    {
        var domain = await Node.AddTenantAsync();
        await Node.OkAsync($"user language ann@{domain} de");
        await Node.OkAsync($"quarantine set {domain} --on");
        await Node.OkAsync($"sender block bulk.test --tenant {domain}");
        await Node.SendAsync(
            "a@forger.test", $"ann@{domain} postmaster@{domain}", "From: x@bulk.test\nSubject: Save\n\ntext");

        await Node.OkAsync($"quarantine set {domain} --digest on");

        await Until.TrueAsync(async () => await Node.ReadAsync($"ann@{domain}", "INBOX") is [_]);
        var digest = (await Node.ReadAsync($"ann@{domain}", "INBOX"))[0];
        Assert.Equal("Neue Nachrichten in Ihrer Quarantäne", digest.Subject);
        Assert.Matches(@"Betreff:  Save\s+Läuft ab: \d\d\.\d\d\.\d{4}", digest.TextBody);
    }

    [Fact]
    public async Task A_full_queue_drops_the_lessons_of_the_tenant_that_has_the_most()
    {
        var (modest, greedy) = ($"ann@{await Node.AddTenantAsync()}", $"ann@{await Node.AddTenantAsync()}");

        // The lessons lie in the future, so that no job learns them.
        foreach (var (address, first, last) in new[] { (modest, 1, 1), (greedy, 2, LessonStore.LessonsMax + 1) })
        {
            var mailbox = (await AccountAsync(address)).Id.Mailbox.Value;
            await Node.SqlAsync(FormattableString.Invariant($"""
                WITH RECURSIVE numbers (n) AS (SELECT {first} UNION ALL SELECT n + 1 FROM numbers WHERE n < {last})
                INSERT INTO junk_lesson (mailbox, body, octets, kind, at, is_read, stage)
                SELECT {mailbox}, -n, 1, 2, 9000000000000 + n, 1, 2 FROM numbers RETURNING ''
                """));
        }

        await Node.Service<LessonStore>().TrimAsync(Cancelled);

        var (all, kept) = (await Node.SqlAsync("SELECT '' FROM junk_lesson WHERE kind = 2"),
            await Node.SqlAsync("DELETE FROM junk_lesson WHERE body < 0 RETURNING CAST(body AS text)"));
        Assert.Equal(LessonStore.LessonsMax, all.Length);
        Assert.Contains("-1", kept);
        Assert.DoesNotContain("-2", kept);
    }

    private static Caller As(AccountRecord user) => new(Role.User, user.Tenant, user.Address) { Account = user.Id };
}
