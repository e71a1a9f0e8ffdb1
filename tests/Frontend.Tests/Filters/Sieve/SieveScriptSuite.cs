using System.Text;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Shared;
using MailCluster.Shared.Sieve;
using MailCluster.Storage.Stores.Filters.Sieve;
using Xunit;

namespace MailCluster.Frontend.Tests.Filters.Sieve;

[Collection(nameof(SqliteNode))]
public sealed class SqliteSieveScriptTests(SqliteNode node) : SieveScriptSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresSieveScriptTests(PostgresNode node) : SieveScriptSuite(node);

public abstract class SieveScriptSuite(ManagedNode node)
{
    private const string Script = "\uFEFF# Grüße\r\nrequire [\"fileinto\", \"mailbox\"];\nfileinto :create \"Work\"; ";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_commands_manage_and_test_scripts_and_name_the_line_of_an_error()
    {
        var mail = await FilteredMail.NewAsync(node);
        var (ann, file) = ($"ann@{mail.Domain}", Write("my rules.sieve", Script));
        var message = Write("a.eml", "From di@x.test Fri Jan  2 2026\nFrom: di@x.test\nSubject: hi\n\ntext");

        await node.OkAsync($"sieve put {ann}", file);
        await node.RefusedAsync("is active. Name one", $"sieve get {ann}");
        await node.OkAsync($"sieve activate {ann}", "my rules");
        await node.OkAsync(
            $"sieve put --tenant {mail.Domain} --activate", Write("all", "redirect \"a@x.test\"; keep;"));

        Assert.Equal(Script, await node.OkAsync($"sieve get {ann}"));
        Assert.StartsWith("my rules\tactive\t", await node.OkAsync($"sieve list {ann}"), StringComparison.Ordinal);
        Assert.Equal(
            "redirect\ta@x.test\t\nfileinto\tWork\tcreates the folder\n",
                await node.OkAsync($"sieve test {ann}", message));
        Assert.Equal(
            "fileinto\tINBOX\tthe folder \"X\" does not exist\n",
            await node.OkAsync(
                $"sieve test {ann}", message, "--file", Write("x", "require \"fileinto\"; fileinto \"X\";")));
        await mail.AssertHasAsync("ann");
        await node.RefusedAsync("starts with its header", $"sieve test {ann}", file);
        await node.RefusedAsync("line 2: ", $"sieve put {ann}", Write("bad", "keep;\nfileinto \"X\";"));
        await node.RefusedAsync(
            "line 2: The script is not valid UTF-8", $"sieve put {ann}", Write("l", "\nkeep \"ü\";", Encoding.Latin1));
        await node.RefusedAsync("UTF-16", $"sieve put {ann}", Write("wide", "\uFEFFkeep;", Encoding.Unicode));
        await node.RefusedAsync("at most 1048576 bytes", $"sieve put {ann}", Write("huge", new string('#', 2_000_000)));
        await node.RefusedAsync(
            "nested", $"sieve put {ann}", Write("deep", string.Concat(Enumerable.Repeat("if true {", 50_000))));
        await node.RefusedAsync("Deactivate it first", $"sieve remove {ann}", "my rules");
        await node.RefusedAsync("Give one of an address", $"sieve list {ann} --host");
        await node.OkAsync($"sieve deactivate {ann}");
        await node.OkAsync($"sieve remove {ann}", "my rules");
        Assert.Equal("", await node.OkAsync($"sieve list {ann}"));
    }

    [Fact]
    public async Task The_store_bounds_scripts_and_marks()
    {
        var (mail, scripts) = (await FilteredMail.NewAsync(node), node.Service<ISieveScripts>());
        var mailbox =
            (await node.Running.Node.Store.Directory.FindAccountAsync("ann", mail.Domain, Cancelled))!.Id.Mailbox;
        var (owner, largest) =
            (SieveOwner.Of(mailbox), Encoding.ASCII.GetBytes(new string('#', SieveLimits.ScriptBytes)));
        foreach (var name in (string[])["a", "A", "b", "c", "c"])
        {
            Assert.True((await scripts.PutAsync(owner, name, largest, Cancelled)).IsDone);
        }

        await scripts.ActivateAsync(owner, "a", Cancelled);
        Assert.Equal(
            [
                SieveStatus.OverQuota, SieveStatus.BadName, SieveStatus.AlreadyExists, SieveStatus.Done,
                SieveStatus.Active, SieveStatus.NotFound,
            ],
            [
                (await scripts.HaveSpaceAsync(owner, "d", 1, Cancelled)).Status,
                (await scripts.PutAsync(owner, "a\0", largest, Cancelled)).Status,
                (await scripts.RenameAsync(owner, "a", "A", Cancelled)).Status,
                (await scripts.RenameAsync(owner, "a", "z", Cancelled)).Status,
                (await scripts.DeleteAsync(owner, "z", Cancelled)).Status,
                (await scripts.PutAsync(SieveOwner.Of(new MailboxId(987_654)), "a", largest, Cancelled)).Status,
            ]);

        var (marks, now) = (node.Service<ISieveDeliveryStore>(), DateTimeOffset.UnixEpoch);
        await node.SqlAsync(
            "WITH RECURSIVE n (i) AS (SELECT CAST(1 AS bigint) UNION ALL SELECT i + 1 FROM n WHERE i < $2) "
            + "INSERT INTO sieve_mark SELECT $1, CAST(i AS text), i FROM n",
            mailbox.Value, SieveDeliveryStore.MarksMax + 2);
        var unit = new CommitUnit(1);
        unit.Contribute(
            node.Service<ICommitter>(), null,
                new StoreOperation.RecordSieveMarks(mailbox, [new("new", now.AddDays(1))], now));
        Assert.Equal(CommitOutcome.Committed, await unit.Completion);
        Assert.Equal(
            (false, true, true, false),
            (await marks.HasMarkAsync(mailbox, "2", now), await marks.HasMarkAsync(mailbox, "3", now),
                await marks.HasMarkAsync(mailbox, "new", now),
                    await marks.HasMarkAsync(mailbox, "new", now.AddDays(1))));
    }

    [Theory]
    [InlineData("export")]
    [InlineData("backup")]
    public async Task Scripts_follow_a_rename_and_come_back_with_an_erased_tenant(string source)
    {
        var (mail, path) = (await FilteredMail.NewAsync(node), node.NewPath());
        var d = mail.Domain;
        await node.OkAsync($"sieve put ann@{d} --activate --name", "a\\b: ü?%", Write("a", Script));
        await mail.PutAsync(new(Tenant: d), "all", "addflag \"All\";");
        await node.OkAsync($"user rename ann@{d} lee@{d}");
        await mail.SendAsync("lee", "before");
        await node.OkAsync($"export tenant {d}", path);
        var backup = source == "backup" ? await node.BackUpAsync() : [];

        await node.OkAsync($"domain remove {d} --with-users");
        await node.OkAsync($"tenant remove {d}");
        Assert.Empty(await node.SqlAsync(
            "SELECT name FROM sieve_script WHERE mailbox NOT IN (SELECT id FROM mailbox) AND mailbox <> 0"));
        await (source == "backup"
            ? node.OkAsync($"tenant restore-backup {d}", backup) : node.OkAsync("import export", path));
        await mail.SendAsync("lee", "after");

        Assert.Equal(Script, await node.OkAsync($"sieve get lee@{d}", "a\\b: ü?%"));
        await mail.AssertHasAsync("lee", "Work: before All", "Work: after All");
    }

    [Fact]
    public async Task The_import_of_a_maildir_takes_dovecots_scripts_along_and_replaces_none()
    {
        var (mail, home) = (await FilteredMail.NewAsync(node), node.NewPath());
        var (ann, maildir) = ($"ann@{mail.Domain}", Path.Combine(home, "Maildir"));
        foreach (var directory in (string[])["Maildir/cur", "Maildir/new", "sieve/tmp"])
        {
            Directory.CreateDirectory(Path.Combine(home, directory));
        }

        const string Active = "require \"include\"; include \"work\"; # Grüße";
        File.WriteAllText(Path.Combine(home, "sieve/roundcube.sieve"), Active, Encoding.Latin1);
        File.WriteAllText(Path.Combine(home, "sieve/work.sieve"), Script);
        File.WriteAllText(Path.Combine(home, "sieve/pipe.sieve"), "\nrequire \"vnd.dovecot.pipe\";");
        File.WriteAllText(Path.Combine(home, "sieve/work.svbin"), "\0");
        File.CreateSymbolicLink(Path.Combine(home, ".dovecot.sieve"), "/old/users/ann/sieve/roundcube.sieve");

        await node.OkAsync($"import maildir --dry-run --mailbox {ann}", maildir);
        Assert.Equal("", await node.OkAsync($"sieve list {ann}"));
        var output = await node.OkAsync($"import maildir --mailbox {ann}", maildir);
        await mail.SendAsync("ann", "first");
        await mail.PutAsync(new(ann), "work", "fileinto \"Trash\";", activates: false);
        await node.OkAsync($"import maildir --mailbox {ann}", maildir);
        await mail.SendAsync("ann", "second");

        Assert.Contains("Sieve scripts: work, roundcube (active).", output, StringComparison.Ordinal);
        Assert.Matches("the Sieve script pipe cannot run here.*line 2: .*vnd.dovecot.pipe", output);
        Assert.Equal(Active, await node.OkAsync($"sieve get {ann}"));
        Assert.Contains("pipe\toff", await node.OkAsync($"sieve list {ann}"), StringComparison.Ordinal);
        await node.RefusedAsync("line 2: ", $"sieve activate {ann} pipe");
        Assert.NotNull(await node.Service<SieveOperations>().PutAsync(
            Caller.Host, new(ann), "roundcube", new("broken", Unchecked: true), null, Cancelled));
        await mail.AssertHasAsync("ann", "Work: first", "Trash: second");
    }

    [Fact]
    public async Task The_console_replaces_only_scripts_that_it_wrote_and_its_rules_take_any_text()
    {
        var (mail, console) = (await FilteredMail.NewAsync(node), node.Service<ConsoleScripts>());
        var ann = new SieveScope($"ann@{mail.Domain}");
        var rule = new FilterRule(
            "*/ \u2028", [new("subject", "contains", "\"a\\\" ${x}"), new("from", "differs", "x@y.test")], false,
                "file",
            "Say \"b\"", true, false, true);

        Assert.Null(await console.ChangeRulesAsync(Caller.Host, ann, "", rules => rules.Add(rule), Cancelled));
        await mail.SendAsync("ann", "1 \"a\\\" ${x}");
        await mail.SendAsync("ann", "2");
        var own = (await console.FindRulesAsync(Caller.Host, ann, Cancelled)).Value!;
        var stale = await console.ChangeRulesAsync(Caller.Host, ann, "", rules => rules.Clear(), Cancelled);
        var changed = "# mine\r\n" + await node.OkAsync($"sieve get {ann}");
        await node.OkAsync($"sieve put {ann} --name console", Write("changed", changed));
        var foreign = await console.SaveTextAsync(Caller.Host, ann, "console", "keep;", own.Version, false, Cancelled);
        Assert.Null(await console.ChangeRulesAsync(Caller.Host, ann, "", rules => rules.Add(rule), Cancelled));

        await mail.AssertHasAsync("ann", "Say \"b\": 1 \"a\\\" ${x} Seen", "INBOX: 2");
        Assert.Equal(rule.Conditions, Assert.Single(own.Rules!).Conditions);
        Assert.Contains("has changed", stale!.Detail, StringComparison.Ordinal);
        Assert.Contains("Another program", foreign!.Detail, StringComparison.Ordinal);
        Assert.Equal(changed, await node.OkAsync($"sieve get {ann}"));
        Assert.Contains("console-2\toff", await node.OkAsync($"sieve list {ann}"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rules_match_a_list_and_a_pasted_address_and_none_deletes_all_mail()
    {
        var (mail, console) = (await FilteredMail.NewAsync(node), node.Service<ConsoleScripts>());
        var ann = new SieveScope($"ann@{mail.Domain}");
        var list = new FilterRule("List", [new("list-id", "is", "news.test")], false, "file", "A", false, false, true);
        var sender = list with { Conditions = [new("from", "is", $"Di <di@{mail.Domain}>")], Target = "B" };

        var refusal = await console.ChangeRulesAsync(
            Caller.Host, ann, "", rules => rules.Add(list with { Conditions = [], Action = "discard" }), Cancelled);
        Assert.Contains("no mail would be kept", refusal?.Detail, StringComparison.Ordinal);
        Assert.Null(
            await console.ChangeRulesAsync(Caller.Host, ann, "", rules => rules.AddRange(list, sender), Cancelled));
        await mail.SendAsync("ann", "1", "List-Id: The news <news.test>\r\n");
        await mail.SendAsync("ann", "2", "List-Id: <other.news.test>\r\n");

        await mail.AssertHasAsync("ann", "A: 1", "B: 2");
    }

    [Fact]
    public async Task A_rule_of_version_0_6_0_takes_more_conditions_and_actions_and_follows_an_address()
    {
        var (mail, console) = (await FilteredMail.NewAsync(node), node.Service<ConsoleScripts>());
        var old = Assert.Single(FilterRule.Read(
            """# rule: {"name":"Old","conditions":[],"matchesAny":true,"action":"file","target":"A","marksRead":"""
            + """false,"flags":false,"stops":true}""")!);
        var rule = old with
        {
            Conditions = [.. "vwxyz".Select(c => new FilterCondition("subject", "is", $"{c}")), new("to", "is", "a@b")],
            More = [new("file", "B"), new("copy", "a@b.test")],
        };

        rule = rule.Readdress(_ => $"bob@{mail.Domain}");
        Assert.Null(await console.ChangeRulesAsync(
            Caller.Host, new($"ann@{mail.Domain}"), "", rules => rules.Add(rule), Cancelled));
        await mail.SendAsync("ann", "z");

        await mail.AssertHasAsync("ann", "A: z", "B: z");
        await mail.AssertHasAsync("bob", "INBOX: z");
        Assert.Equal($"bob@{mail.Domain}", rule.Conditions[^1].Value);
        Assert.NotNull((rule with { More = [new("reject", "No")] }).Check());
    }

    private string Write(string name, string text, Encoding? encoding = null)
    {
        var path = Path.Combine(Directory.CreateDirectory(node.NewPath()).FullName, name);
        File.WriteAllBytes(path, (encoding ?? Encoding.UTF8).GetBytes(text));
        return path;
    }
}
