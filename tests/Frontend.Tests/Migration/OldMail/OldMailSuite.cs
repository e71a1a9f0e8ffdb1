using System.Text;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Admin.Operations;
using MailCluster.Import.OldMail;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Filters.Learning;
using MailCluster.Testing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;
using static MailCluster.Frontend.Tests.Migration.OldMail.OldMailNode;

namespace MailCluster.Frontend.Tests.Migration.OldMail;

[Trait("Tier", "full")]
public sealed class SqliteOldMailTests(SqliteOldMailNode node) : OldMailSuite(node), IClassFixture<SqliteOldMailNode>;

public sealed class PostgresOldMailTests(PostgresOldMailNode node)
    : OldMailSuite(node), IClassFixture<PostgresOldMailNode>
{
    [Fact]
    public async Task Another_node_continues_an_import_whose_node_stops_halfway()
    {
        var user = await Node.AddUserAsync();
        Old.Folders["INBOX"] = new("", Numbered(300));
        var downloads = 0;
        Old.Intercept = (command, _) => IsDownload(command) && Interlocked.Increment(ref downloads) == 3;
        await Node.BeginAsync(user, LoginAt(Old));
        await Node.WaitAsync(user, view => view.Copied == 128 && downloads == 3);

        await Node.ReplaceAsync("b");

        Assert.Equal(300, (await Node.WaitAsync(user, OldMailState.Following)).Copied);
        Assert.Equal(Enumerable.Range(1, 300).Select(id => $"INBOX {id} None").Order(), await Node.ListMailAsync(user));
        await Node.StopAsync(user);
    }
}

/// <summary>Users import from a scripted server, on either engine.</summary>
public abstract class OldMailSuite(OldMailNode node) : IAsyncLifetime
{
    protected OldMailNode Node => node;

    protected OldImapServer Old { get; } = new(node.Certificate);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await node.SqlAsync("DELETE FROM old_mail_import RETURNING server");
        Old.Dispose();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task A_test_shows_the_folders_and_their_size_against_the_quota()
    {
        var user = await node.AddUserAsync();
        await node.OkAsync($"quota set {user} --storage 1000");
        Old.Folders["INBOX"] = new("", new(1, 1, Padding: 983), new(2, 2));
        Old.Folders["Gesendet"] = new("\\Sent", new OldMessage(5, 3));

        var preview = await node.TestAsync(user, LoginAt(Old));

        Assert.Equal([new("INBOX", null, 2, 1017), new OldMailFolder("Gesendet", "\\Sent", 1, 17)], preview.Folders);
        Assert.Equal((3, 1034, 1000, false), (preview.Messages, preview.Octets, preview.QuotaOctets, preview.Fits));
    }

    [Fact]
    public async Task Mail_arrives_with_flags_and_dates_beside_the_own_mail_and_the_source_is_only_read()
    {
        var user = await node.AddUserAsync();
        await node.AppendAsync(user, "INBOX", ["mine"]);
        var own = Assert.Single(await node.DescribeAsync(user, withUids: true));
        await node.OkAsync($"user forward {user} {user.Replace("ann", "bob", StringComparison.Ordinal)}");
        Old.Folders["INBOX"] = new("", new(1, 1, "\\Seen work"), new(2_000_000_000, 2, Padding: 5_000_000));
        Old.Folders["Gesendet"] = new("\\Sent", new OldMessage(5, 3, "\\Answered"));
        Old.Folders["Spam"] = new("\\Junk", new OldMessage(5, 4));

        await node.BeginAsync(user, LoginAt(Old));

        var view = await node.WaitAsync(user, OldMailState.Following);
        Assert.Equal((4, 4, 5_000_068), (view.Messages, view.Copied, view.CopiedOctets));
        string[] mail = ["Gesendet 3 Answered", "INBOX 1 Seen work", "INBOX 2 None", "INBOX mine None", "Spam 4 None"];
        Assert.Equal(mail, await node.ListMailAsync(user));
        var described = await node.DescribeAsync(user, withUids: true);
        Assert.Contains(own, described);
        Assert.Equal(4, described.Count(line => line.Contains(" 1704103200 ", StringComparison.Ordinal)));
        Assert.Empty(await node.ListMailAsync(user.Replace("ann", "bob", StringComparison.Ordinal)));
        Assert.Empty(await node.SqlAsync("SELECT 'lesson' FROM junk_lesson"));
        Assert.All(Old.Commands, command => Assert.Matches(
            @"^(CAPABILITY|AUTHENTICATE|LIST|LSUB|STATUS|EXAMINE|(UID )?FETCH (?!.*(BODY\[|RFC822[ )])))", command));
        await node.WaitForNoticeAsync(user, "Your old mail has been copied");
    }

    [Fact]
    public async Task Imported_mail_is_not_collected_as_kept_mail_for_the_junk_classifier()
    {
        var tenant = await node.AddTenantAsync();
        await node.AppendAsync($"bob@{tenant}", "INBOX", ["kept"], MailKit.MessageFlags.Seen);
        Old.Folders["INBOX"] = new("", new OldMessage(1, 1, "\\Seen"));
        await node.BeginAsync($"ann@{tenant}", LoginAt(Old));
        await node.WaitAsync($"ann@{tenant}", OldMailState.Following);
        var later = TimeProvider.System.GetUtcNow().AddDays(30);

        await new KeptMailStore(node.Service<ISqlEngine>()).CollectAsync(0, later, later, Cancel);

        var teachers = await node.SqlAsync(
            "SELECT a.local_part || '@' || d.name FROM junk_lesson l JOIN account a ON a.id = l.mailbox "
            + "JOIN domain d ON d.id = a.domain WHERE d.name = $1", tenant);
        await node.SqlAsync("DELETE FROM junk_lesson RETURNING 'deleted'");
        Assert.Equal([$"bob@{tenant}"], teachers);
    }

    [Fact]
    public async Task The_work_is_charged_to_the_user()
    {
        var user = await node.Service<CallerDirectory>().FindUserAsync(Caller.Host, await node.AddUserAsync(), Cancel);

        var payer = await node.Service<OldServers>().UseAsync(
            user!, LoginAt(Old), isProven: false,
            account => account.AskAsync(static _ => Task.FromResult(CommandWaits.Current?.Turn?.Owner), Cancel));

        Assert.Equal(user!.Id, payer?.User);
    }

    [Fact]
    public async Task Later_passes_add_new_mail_and_copies_but_not_mail_that_has_moved()
    {
        var user = await node.AddUserAsync();
        Old.Folders["INBOX"] = new("", Numbered(3));
        Old.Folders["Old"] = new("", new OldMessage(1, 9));
        await node.BeginAsync(user, LoginAt(Old));
        await node.WaitAsync(user, OldMailState.Following);

        Old.Folders["INBOX"] = new("", new(2, 2), new(3, 3), new(4, 4));
        Old.Folders["Old"] = new("", new(1, 9), new(2, 1), new(3, 2));
        await node.WaitAsync(user, view => view.Copied == 6);
        Old.Folders["Old"] = new("", new(1, 9), new(2, 1), new(3, 2), new(4, 8)) { UidValidity = 8 };
        await node.WaitAsync(user, view => view.Copied >= 7);

        Assert.Equal(
            ["INBOX 1 None", "INBOX 2 None", "INBOX 3 None", "INBOX 4 None", "Old 2 None", "Old 8 None", "Old 9 None"],
            await node.ListMailAsync(user));
    }

    [Fact]
    public async Task A_second_import_downloads_nothing_that_the_first_has_copied()
    {
        var user = await node.AddUserAsync();
        Old.Folders["INBOX"] = new("", Numbered(300));
        await node.BeginAsync(user, LoginAt(Old));
        await node.WaitAsync(user, OldMailState.Following);
        Assert.Equal(
            ErrorCodes.InUse, (await node.Imports.StartAsync(Caller.Host, user, LoginAt(Old), Cancel)).Refusal?.Code);
        await node.StopAsync(user);
        Old.Commands.Clear();

        await node.BeginAsync(user, LoginAt(Old));

        Assert.Equal(300, (await node.WaitAsync(user, OldMailState.Following)).Copied);
        Assert.DoesNotContain(Old.Commands, IsDownload);
        Assert.Equal(300, (await node.ListMailAsync(user)).Length);
    }

    [Fact]
    public async Task A_Gmail_message_is_stored_once_with_its_labels_although_the_server_throttles()
    {
        var user = await node.AddUserAsync();
        using var gmail = new OldImapServer(node.Certificate) { IsGmail = true };
        OldMessage[] all = [new(1, 1, Labels: "\\Inbox Work"), new(2, 2, Labels: "Work Zoo"), new(3, 3)];
        gmail.Folders["INBOX"] = new("", all[0]);
        gmail.Folders["Work"] = new("", all[0], all[1]);
        gmail.Folders["Zoo"] = new("", all[1]);
        gmail.Folders["[Gmail]/All Mail"] = new("\\All", all);
        gmail.Folders["[Gmail]/Starred"] = new("\\Flagged", all[2]);
        var downloads = 0;
        gmail.Intercept = (command, output) => IsDownload(command) && Interlocked.Increment(ref downloads) == 2
            && Refuse(command, output, "Account exceeded command or bandwidth limits. (Failure)");
        await node.BeginAsync(user, LoginAt(gmail));

        var paused = await node.WaitAsync(user, OldMailState.Paused);
        Assert.Equal((OldMailProblem.Throttled, 1), (paused.Problem, paused.Copied));
        Assert.True(paused.NextRun >= paused.Started.AddHours(1));
        await ChangeImportAsync("due = started");
        var view = await node.WaitAsync(user, OldMailState.Following);
        Assert.Equal((3, 3), (view.Messages, view.Copied));

        // The user moves the archived message back to the inbox, and then gets a new one.
        gmail.Folders["INBOX"] = new("", all[0], new(2, 3), new(3, 4));
        await node.WaitAsync(user, later => later.Copied == 4);
        Assert.Equal(
            ["Archive 3 None", "INBOX 1 None Work", "INBOX 4 None", "Work 2 None Zoo"], await node.ListMailAsync(user));
    }

    [Fact]
    public async Task A_full_mailbox_pauses_the_import_until_there_is_room()
    {
        var user = await node.AddUserAsync();
        await node.OkAsync($"quota set {user} --storage 350000");
        Old.Folders["INBOX"] = new("", [.. Numbered(5).Select(static each => each with { Padding = 100_000 })]);
        await node.BeginAsync(user, LoginAt(Old));

        var view = await node.WaitAsync(user, OldMailState.Paused);
        Assert.Equal((OldMailProblem.MailboxFull, 3), (view.Problem, view.Copied));
        await node.WaitForNoticeAsync(user, "is paused");
        await node.OkAsync($"quota set {user} --storage 9000000");

        Assert.Equal(5, (await node.WaitAsync(user, OldMailState.Following)).Copied);
    }

    [Fact]
    public async Task What_cannot_be_copied_is_named_and_the_rest_arrives()
    {
        var user = await node.AddUserAsync();
        Old.Folders["INBOX"] = new("", new(1, 1, Padding: 10_000_000), new(2, 2), new(3, 3));
        Old.Folders["Broken"] = new("", new OldMessage(1, 4));
        Old.Intercept = (command, output) =>
            (command.Contains("EXAMINE Broken", StringComparison.Ordinal)
                || (IsDownload(command) && command.Contains("FETCH 2", StringComparison.Ordinal)))
            && Refuse(command, output, "damaged");

        await node.BeginAsync(user, LoginAt(Old));

        var view = await node.WaitAsync(user, OldMailState.Following);
        Assert.Equal(
            ["Broken FolderUnreadable", "INBOX MessageTooLarge", "INBOX MessageUnreadable"],
            view.Skipped.Select(skip => $"{skip.Folder} {skip.Reason}").Order(StringComparer.Ordinal));
        Assert.Equal(["INBOX 3 None"], await node.ListMailAsync(user));
    }

    [Fact]
    public async Task The_password_is_sealed_and_is_deleted_after_the_last_pass()
    {
        var user = await node.AddUserAsync();
        await node.OkAsync($"user language {user} de");
        await node.BeginAsync(user, LoginAt(Old));
        await node.WaitAsync(user, OldMailState.Following);
        var stored = await node.Service<ISqlEngine>().ReadAsync(
            session => session.ListAsync("SELECT secret FROM old_mail_import", row => row.Octets(0)), Cancel);
        Assert.DoesNotContain(OldImapServer.Password, Encoding.Latin1.GetString(stored[0]), StringComparison.Ordinal);

        Old.Folders["INBOX"] = new("", Numbered(1));
        await ChangeImportAsync("ends = started, turn = turn + 1");

        Assert.Equal(1, (await node.WaitAsync(user, OldMailState.Finished)).Copied);
        Assert.False(await node.HasPasswordAsync(Old));
        await node.WaitForNoticeAsync(user, "Der Import Ihrer alten E-Mails ist abgeschlossen");
        var records = await node.Running.LogUpToNowAsync() + await node.OkAsync("audit --json");
        Assert.Contains("old-mail.start", records, StringComparison.Ordinal);
        Assert.DoesNotContain(OldImapServer.Password, records, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("user suspend ann@{0}")]
    [InlineData("tenant suspend {0}")]
    [InlineData("user lock ann@{0}")]
    [InlineData("user remove ann@{0} --yes")]
    public async Task Closing_the_account_deletes_the_password_while_the_server_stalls(string command)
    {
        var tenant = await node.AddTenantAsync();
        Old.Folders["INBOX"] = new("", Numbered(1));
        Old.Intercept = static (line, _) => IsDownload(line);
        await node.BeginAsync($"ann@{tenant}", LoginAt(Old));
        await Until.TrueAsync(() => Old.Commands.Any(IsDownload));
        Assert.True(await node.HasPasswordAsync(Old));

        await node.OkAsync(command.Replace("{0}", tenant, StringComparison.Ordinal));

        await Until.TrueAsync(async () => !await node.HasPasswordAsync(Old));
        Assert.Equal(1, Old.Connections);
    }

    [Fact]
    public async Task A_plan_without_the_switch_deletes_the_password_while_the_server_stalls()
    {
        var tenant = await node.AddTenantAsync();
        Old.Intercept = static (_, _) => true;
        await node.BeginAsync($"ann@{tenant}", LoginAt(Old));
        await Until.TrueAsync(() => !Old.Commands.IsEmpty);

        await node.OkAsync("plan set no-import --off import");
        await node.OkAsync($"tenant set {tenant} --plan no-import");

        var view = await node.WaitAsync($"ann@{tenant}", OldMailState.Stopped);
        Assert.Equal(OldMailProblem.AccountClosed, view.Problem);
        Assert.False(await node.HasPasswordAsync(Old));
    }

    [Fact]
    public async Task An_import_follows_a_renamed_user_and_not_the_next_owner_of_the_address()
    {
        var tenant = await node.AddTenantAsync();
        await node.BeginAsync($"ann@{tenant}", LoginAt(Old));
        await node.WaitAsync($"ann@{tenant}", OldMailState.Following);

        await node.OkAsync($"user rename ann@{tenant} lee@{tenant} --no-alias");
        await node.OkAsync($"user add ann@{tenant} --password", Support.ManagedNode.Password);
        Old.Folders["INBOX"] = new("", Numbered(1));

        await node.WaitAsync($"lee@{tenant}", view => view.Copied == 1);
        Assert.Equal(["INBOX 1 None"], await node.ListMailAsync($"lee@{tenant}"));
        Assert.Empty(await node.ListMailAsync($"ann@{tenant}"));
        Assert.True((await node.Imports.ShowAsync(Caller.Host, $"ann@{tenant}", Cancel)).IsRefused);
    }

    [Fact]
    public async Task An_import_that_misses_its_last_turn_ends_with_a_notice()
    {
        var user = await node.AddUserAsync();
        await node.BeginAsync(user, LoginAt(Old));
        await node.WaitAsync(user, OldMailState.Following);

        await ChangeImportAsync("ends = 1, due = 4000000000000, turn = turn + 1");

        Assert.Equal(OldMailProblem.Expired, (await node.WaitAsync(user, OldMailState.Failed)).Problem);
        Assert.False(await node.HasPasswordAsync(Old));
        await node.WaitForNoticeAsync(user, "has ended early");
    }

    [Fact]
    public async Task A_node_with_imports_turned_off_deletes_the_password_at_the_end_time()
    {
        var user = await node.AddUserAsync();
        await node.BeginAsync(user, LoginAt(Old));
        await node.WaitAsync(user, OldMailState.Following);
        await ChangeImportAsync("due = 4000000000000, turn = turn + 1");
        await using var off =
            ActivatorUtilities.CreateInstance<OldMailJob>(node.Running.Node.Services, new OldMailOptions());

        var step = await off.CreateJob().Batch("", Cancel);
        Assert.True(await node.HasPasswordAsync(Old));
        await ChangeImportAsync("ends = started");
        await off.CreateJob().Batch("", Cancel);

        Assert.False(await node.HasPasswordAsync(Old));
        Assert.Equal(TimeSpan.FromMinutes(1), step.Wait);
    }

    [Fact]
    public async Task A_wrong_password_ends_the_import_after_one_login()
    {
        var user = await node.AddUserAsync();

        await node.BeginAsync(user, LoginAt(Old, "wrong"));

        Assert.Equal(OldMailProblem.LoginRefused, (await node.WaitAsync(user, OldMailState.Failed)).Problem);
        Assert.Single(Old.Commands);
        Assert.False(await node.HasPasswordAsync(Old));
        await node.WaitForNoticeAsync(user, "has ended early");
    }

    [Fact]
    public async Task Failed_logins_are_limited_for_the_user_and_the_tenant_and_good_ones_do_not_count()
    {
        var tenant = await node.AddTenantAsync();
        List<OldMailProblem?> problems = [(await node.TestAsync($"ann@{tenant}", LoginAt(Old))).Problem];
        foreach (var name in Enumerable.Repeat("ann", 6).Concat(Enumerable.Repeat("bob", 3)))
        {
            problems.Add((await node.TestAsync($"{name}@{tenant}", LoginAt(Old, "wrong"))).Problem);
        }

        const OldMailProblem Refused = OldMailProblem.LoginRefused;
        const OldMailProblem Limited = OldMailProblem.TooManyFailures;
        Assert.Equal([null, Refused, Refused, Refused, Refused, Refused, Limited, Refused, Refused, Limited], problems);
        Assert.Equal(8, Old.Connections);
        await node.SqlAsync("UPDATE old_mail_failure SET since = since - 3600000 RETURNING subject");
        Assert.Null((await node.TestAsync($"ann@{tenant}", LoginAt(Old))).Problem);
    }

    /// <summary>Changes the times of the import, in place of a wait of hours or days.</summary>
    private Task<int> ChangeImportAsync(string change) => node.Service<ISqlEngine>().ChangeAsync(
        DirectoryScope.Host, session => session.RunAsync($"UPDATE old_mail_import SET {change}"),
        _ => ChangeNotice.OfHost(Actors.Storage.Topics.Jobs), Cancel);
}
