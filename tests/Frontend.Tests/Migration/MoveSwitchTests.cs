using System.Text.Json.Nodes;
using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.UserImports;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Frontend.Commands;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Testing;
using MailKit;
using Xunit;
using static MailCluster.Frontend.Tests.Migration.TenantMove;

namespace MailCluster.Frontend.Tests.Migration;

/// <summary>Switches users from Maildirs. Their door leads to a closed port, because no login has to pass it.</summary>
/// <remarks>The class has its own node, because a door changes what all clients are offered.</remarks>
public sealed class MoveSwitchTests(SqliteNode node) : IClassFixture<SqliteNode>, IAsyncLifetime
{
    private const string First = "the first long secret";
    private const string Second = "the second long secret";
    private const string AnnAndBob = $"ann:{{PLAIN}}{First}\nbob:{{PLAIN}}{First}\n";

    private readonly string _domain = node.NewName();
    private readonly string _top = node.NewPath();

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private string Ann => $"ann@{_domain}";

    private string Bob => $"bob@{_domain}";

    private string UserFile => $"{_top}/users";

    private string Source => $"--maildir {_top}/vmail/%n --cache {_top}/cache";

    private string Options => $"{Source} --users {UserFile} --users-domain {_domain} --late-after 0";

    public async ValueTask InitializeAsync()
    {
        Deliver("ann", "one", "two", "three");
        Deliver("bob", "one");
        await File.WriteAllTextAsync(UserFile, AnnAndBob, Cancelled);
        await node.OkAsync($"import users {UserFile} --domain {_domain}");
        await node.OkAsync($"move start {_domain}");
        await node.OkAsync($"door set {_domain} --imap imaps://{FreePort.OnLoopback()} --force");
    }

    public async ValueTask DisposeAsync() => await node.OkAsync($"door remove {_domain} --force");

    [Fact]
    public async Task Adding_moving_users_spares_a_postmaster_who_works_here_and_warns_without_a_relay_host()
    {
        await node.SqlAsync(
            """
            INSERT INTO last_login (account, at) SELECT a.id, 1 FROM account a JOIN domain d ON d.id = a.domain
            WHERE d.name = $1 AND a.folded = 'postmaster'
            """,
            _domain);
        await File.WriteAllTextAsync(UserFile, $"postmaster:{{PLAIN}}{First}\ncy:{{PLAIN}}{First}\n", Cancelled);

        var output = await node.OkAsync($"import users {UserFile} --domain {_domain} --start-move");

        Assert.Contains($"{_domain} has no relay host", output, StringComparison.Ordinal);
        Assert.Matches(@"\smoving\s", await node.OkAsync($"move status cy@{_domain}"));
        Assert.Matches(@"\snone\s", await node.OkAsync($"move status postmaster@{_domain}"));
    }

    [Fact]
    public async Task An_import_of_an_export_refuses_to_start_the_move_itself()
    {
        NewImport import = new([new($"cy@{_domain}", null)], []) { Export = "0123456789abcdef", StartsMove = true };

        var outcome = await node.Service<ImportOperations>().ImportAsync(Caller.Host, import, Cancelled);

        Assert.Contains("startsMove", outcome.Refusal?.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_switch_carries_passwords_locks_and_deletions_and_a_second_one_changes_nothing()
    {
        await node.OkAsync($"move run {_domain} {Source}");
        File.Delete($"{_top}/vmail/ann/new/two");
        await File.WriteAllTextAsync(UserFile, $"ann:{{PLAIN}}{Second}\nbob:{{PLAIN}}{First}::::::nologin", Cancelled);

        var output = await node.OkAsync($"move switch --tenant {_domain} {Options}");

        Has($"{Ann} gets the password", output);
        Has($"{Bob} is suspended", output);
        Assert.DoesNotContain("is not in the file", output, StringComparison.Ordinal);
        Assert.Equal("finished finished", await StatesAsync());
        Assert.Equal(["one", "three"], await SubjectsAsync(Second));
        await File.WriteAllTextAsync(UserFile, AnnAndBob, Cancelled);
        Has("0 of 0 moving users", await node.OkAsync($"move switch {_domain} {Options}"));
        Assert.Equal(["one", "three"], await SubjectsAsync(Second));
    }

    [Fact]
    public async Task A_password_that_changes_while_the_command_runs_is_carried()
    {
        var run = await SwitchAsync(
            $"{_domain} --parallel 1", $"{Ann}: finished",
            () => File.WriteAllText(UserFile, $"ann:{{PLAIN}}{First}\nbob:{{PLAIN}}{Second}"));

        Has($"{Bob} gets the password", run.Error);
        using var client = await node.LogInAsync(Bob, Second);
    }

    [Fact]
    public async Task A_user_whom_the_old_server_knows_by_a_login_name_switches_and_keeps_that_name()
    {
        await File.WriteAllTextAsync(UserFile, $"web12p3:{{PLAIN}}{Second}::::::user={Ann}", Cancelled);
        await node.OkAsync($"login-name add web12p3 {Ann}");
        Directory.Move($"{_top}/vmail/ann", $"{_top}/web12p3");
        Directory.CreateSymbolicLink($"{_top}/vmail/ann", $"{_top}/web12p3");

        await node.OkAsync($"move switch {Ann} {Options} --login-names");

        using var client = await node.LogInAsync("web12p3", Second);
        Assert.Equal(["one", "three", "two"], await SubjectsAsync(Second));
    }

    [Theory]
    [InlineData("bob:{PLAIN}" + First, "no longer has the user")]
    [InlineData("ann:\nbob:{PLAIN}" + First, "No list and no login through the door has confirmed the password")]
    public async Task A_user_whose_password_is_in_doubt_is_named_and_the_others_switch(string list, string reason)
    {
        await File.WriteAllTextAsync(UserFile, list, Cancelled);

        var run = await node.RunAsync($"move switch {_domain} {Options} --json");

        Assert.Equal((1, "moving finished"), (run.Code, await StatesAsync()));
        Has(reason, (string)JsonNode.Parse(run.Output)![0]!["problem"]!);
        await node.OkAsync($"move switch {_domain} {Options} --accept-passwords");
        Assert.Equal("finished finished", await StatesAsync());
    }

    [Fact]
    public async Task A_password_that_was_set_here_stops_the_switch()
    {
        await node.OkAsync($"user passwd {Ann} --password", Second);

        await node.RefusedAsync("could not be carried", $"move switch {Ann} {Options}");

        Assert.Equal("moving moving", await StatesAsync());
    }

    [Fact]
    public async Task A_user_whose_copy_differs_goes_back_to_the_old_server()
    {
        await node.OkAsync($"move run {Ann} {Source}");
        var file = $"{_top}/vmail/ann/new/two";
        var delivered = File.GetLastWriteTimeUtc(file);
        await File.AppendAllTextAsync(file, "more\n", Cancelled);
        File.SetLastWriteTimeUtc(file, delivered);

        await node.RefusedAsync("The user works at the old server again.", $"move switch {_domain} {Options}");

        Assert.Equal("moving finished", await StatesAsync());
        Has("different: message", await node.OkAsync($"move switch {Ann} {Options} --accept-differences"));
    }

    [Fact]
    public async Task A_source_that_has_lost_all_mail_is_followed_only_with_yes()
    {
        await node.OkAsync($"move run {Ann} {Source}");
        Array.ForEach(Directory.GetFiles($"{_top}/vmail/ann/new"), File.Delete);

        await node.RefusedAsync("3 of 3 messages are gone", $"move switch {Ann} {Options}");

        Assert.Equal("moving moving", await StatesAsync());
        await node.OkAsync($"move switch {Ann} {Options} --yes");
        Assert.Empty(await SubjectsAsync());
    }

    [Fact]
    public async Task A_user_who_was_left_held_comes_first_and_is_released_after_a_failure()
    {
        await node.OkAsync($"move hold {Bob}");
        Directory.Delete($"{_top}/vmail/bob", recursive: true);

        var run = await node.RunAsync($"move switch {_domain} {Options} --parallel 1");

        Has($"[1/2] {Bob}", run.Error);
        Assert.Equal((1, "finished moving"), (run.Code, await StatesAsync()));
    }

    [Fact]
    public async Task Late_mail_is_fetched_once_and_no_change_of_the_user_is_undone()
    {
        var run = await SwitchAsync(Ann, $"{Ann}: finished", () => Deliver("ann", "queued"));
        Has("late messages fetched: 1", run.Error);
        using (var client = await node.LogInAsync(Ann, First))
        {
            await client.Inbox!.OpenAsync(FolderAccess.ReadWrite, Cancelled);
            await client.Inbox.AddFlagsAsync([0, 3], MessageFlags.Deleted, silent: true, Cancelled);
            await client.Inbox.ExpungeAsync(Cancelled);
        }

        Assert.Equal(["three", "two"], await SubjectsAsync());
        File.Delete($"{_top}/vmail/ann/new/two");
        Deliver("ann", "later");
        await node.OkAsync($"move run {Ann} {Source} --late");
        File.Move($"{_top}/vmail/ann/new/later", $"{_top}/vmail/ann/cur/later:2,");
        await node.OkAsync($"move run {Ann} {Source} --late");

        Assert.Equal(["later", "three", "two"], await SubjectsAsync());
    }

    [Fact]
    public async Task A_mailbox_at_the_source_whose_user_is_missing_here_is_named()
    {
        Deliver("cat", "one");

        var run = await node.RunAsync($"move switch {_domain} {Options}");

        Has($"missing: user cat@{_domain}", run.Output);
        Assert.Equal((1, "finished finished"), (run.Code, await StatesAsync()));
    }

    [Fact]
    public async Task Without_a_door_no_state_is_changed()
    {
        await node.OkAsync($"move hold {Bob}");
        await node.OkAsync($"door remove {_domain} --force");

        await node.RefusedAsync("The domain has no door", $"move switch {_domain} {Options}");

        Assert.Equal("moving held", await StatesAsync());
    }

    [Theory]
    [InlineData("--max-hold 0", "--max-hold: use 1 to 3600.")]
    [InlineData("--late-after -1", "--late-after: use 0 to 3600.")]
    [InlineData("--imap 127.0.0.1:9", "Give --maildir or --imap.")]
    [InlineData("--users-domain example.test", "--users-domain is used only with --users.")]
    [InlineData("--users {top}/missing", "/missing: Could not find file")]
    [InlineData("--users {top}/users", "line 1: ann has no domain")]
    public async Task An_unusable_option_is_refused_before_any_user_is_held(string options, string message)
    {
        await node.RefusedAsync(
            message, $"move switch {_domain} {Source} {options.Replace("{top}", _top, StringComparison.Ordinal)}");

        Assert.Equal("moving moving", await StatesAsync());
    }

    /// <summary>Writes messages in the order of their arrival. Each file is named after its subject.</summary>
    private void Deliver(string user, params string[] subjects)
    {
        Directory.CreateDirectory($"{_top}/vmail/{user}/cur");
        var folder = Directory.CreateDirectory($"{_top}/vmail/{user}/new");
        foreach (var subject in subjects)
        {
            var file = $"{folder.FullName}/{subject}";
            File.WriteAllText(file, $"Subject: {subject}\n\ntext\n");
            File.SetLastWriteTimeUtc(file, DateTime.UnixEpoch.AddYears(55).AddDays(folder.GetFiles().Length));
        }
    }

    private async Task<string> StatesAsync()
    {
        var users = JsonNode.Parse(await node.OkAsync($"move status {Ann} {Bob} --json"))!.AsArray();
        return string.Join(' ', users.Select(static user => (string?)user!["state"]));
    }

    private async Task<string[]> SubjectsAsync(string password = First)
    {
        using var client = await node.LogInAsync(Ann, password);
        await client.Inbox!.OpenAsync(FolderAccess.ReadOnly, Cancelled);
        var messages = await client.Inbox.FetchAsync(0, -1, MessageSummaryItems.Envelope, Cancelled);
        return [.. messages.Select(static message => message.Envelope!.Subject!).Order(StringComparer.Ordinal)];
    }

    /// <summary>Runs a switch that succeeds, and changes the old server when a line of its progress appears.</summary>
    private async Task<CommandRun> SwitchAsync(string selection, string progress, Action change)
    {
        using var output = new StringWriter();
        using var error = new WatchedWriter(progress, change);
        var code = await CommandLine.RunAsync(
            CommandRun.To(node.Running, $"move switch {selection} {Options}".Split(' ')),
            new Terminal(TextReader.Null, output, error, isInteractive: false));
        Assert.True(code == ExitCode.Done, error.ToString());
        return new(code, output.ToString(), error.ToString());
    }

    private sealed class WatchedWriter(string text, Action action) : StringWriter
    {
        public override void WriteLine(string? value)
        {
            base.WriteLine(value);
            if (value?.Contains(text, StringComparison.Ordinal) == true)
            {
                action();
            }
        }
    }
}
