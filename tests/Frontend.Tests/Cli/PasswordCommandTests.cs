using MailCluster.Frontend.Commands;
using MailCluster.Shared.Accounts;
using Xunit;

namespace MailCluster.Frontend.Tests.Cli;

/// <summary>Passwords of other servers, app passwords, and whole domains.</summary>
public sealed class PasswordCommandTests(RunningNode node) : IClassFixture<RunningNode>
{
    /// <summary>Of "secret", by doveadm pw.</summary>
    private const string Hash = "{SHA256}K7gNU3sdo+OL0wNhqoVWhr3g6s1xYv72ol/pe/Unols=";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_hash_is_taken_and_named_until_the_user_has_logged_in()
    {
        await Run("domain", "add", "hash.test");
        var added = await Run("user", "add", "ann@hash.test", "--hash", Hash);
        await Run("user", "add", "bob@hash.test", "--password", "x");
        var set = await Run("user", "passwd", "bob@hash.test", "--hash", Hash);
        var listed = await Run("user", "list", "hash.test");

        Assert.Equal((0, "User ann@hash.test was added with the imported password hash.\n"),
            (added.Code, added.Output));
        Assert.Equal(0, set.Code);
        Assert.Equal(
            "ann@hash.test\tactive, SHA256 until the next login\nbob@hash.test\tactive, SHA256 until the next login\n"
            + "postmaster@hash.test\tno password\n", listed.Output);
        Assert.Equal(1, (await Run("user", "add", "ann@hash.test", "--hash", Hash)).Code);
    }

    [Fact]
    public async Task A_hash_that_is_not_taken_is_refused_with_those_that_are()
    {
        await Run("domain", "add", "bad.test");

        var unknown = await Run("user", "add", "ann@bad.test", "--hash", "{CRAM-MD5}00");
        var both = await Run("user", "add", "ann@bad.test", "--hash", Hash, "--password", "x");

        Assert.Equal(ExitCode.Refused, unknown.Code);
        Assert.Contains(
            "{CRAM-MD5} is not supported. Supported schemes: PLAIN, SCRAM-SHA-256", unknown.Error, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Usage, both.Code);
    }

    [Fact]
    public async Task An_app_password_is_shown_once_listed_and_revoked()
    {
        await Run("domain", "add", "app.test");
        await Run("user", "add", "ann@app.test", "--password", "own");

        Assert.Equal(0, (await Run("app-password", "add", "ann@app.test", "a/b?%")).Code);
        Assert.Equal(0, (await Run("app-password", "revoke", "ann@app.test", "a/b?%")).Code);
        var made = await Run("app-password", "add", "ann@app.test", "My phone");
        var password = made.Output.Trim().Split(' ')[^1];
        Assert.Equal($"The app password My phone of ann@app.test is {password}\n", made.Output);
        Assert.Equal(1, (await Run("app-password", "add", "ann@app.test", "my PHONE")).Code);
        Assert.Matches("^My phone\t.* UTC\tnever\n$", (await Run("app-password", "list", "ann@app.test")).Output);

        // The user's own password goes on with the same salt.
        await Run("user", "passwd", "ann@app.test", "--password", "new");
        var account = (await node.Node.Store.Directory.FindAccountAsync("ann", "app.test", Cancelled))!;
        Assert.True(ScramSha256.Matches(account.Keys!, "new"));
        Assert.True(ScramSha256.Matches(account.AppPasswords[0].Keys, password));
        Assert.Equal(account.Keys!.Salt.AsEnumerable(), account.AppPasswords[0].Keys.Salt);

        Assert.Equal(0, (await Run("app-password", "revoke", "ann@app.test", "My phone")).Code);
        Assert.Equal("", (await Run("app-password", "list", "ann@app.test")).Output);
        Assert.Equal(1, (await Run("app-password", "revoke", "ann@app.test", "My phone")).Code);
    }

    [Fact]
    public async Task A_file_of_users_is_imported_whole()
    {
        using var file = new UserFile(
            $"email;password;aliases\r\nann@bulk.test;{Hash};info@bulk.test\r\nbob@bulk.test;in clear;\r\n");

        var tried = await Run("import", "users", file.Path, "--tenant", "Bulk", "--dry-run");
        var none = await node.Node.Store.Directory.FindDomainAsync("bulk.test", Cancelled);
        var done = await Run("import", "users", file.Path, "--tenant", "Bulk");
        var again = await Run("import", "users", file.Path);
        var kept = await Run("import", "users", file.Path, "--skip-existing");

        Assert.Equal(
            "2 users, 1 aliases and 1 new domains would be imported; nothing was written.\n", tried.Output);
        Assert.Null(none);
        Assert.Equal((0, "2 users, 1 aliases and 1 new domains were imported.\n"), (done.Code, done.Output));
        Assert.Equal("Warning: the tenant \"Bulk\" did not exist; a new tenant was created.\n", done.Error);
        Assert.Equal(ExitCode.NoInput, again.Code);
        Assert.Contains("line 3: the user bob@bulk.test already exists\n", again.Error, StringComparison.Ordinal);
        Assert.Equal("0 users, 0 aliases and 0 new domains were imported. 3 were there already.\n", kept.Output);
        var bob = (await node.Node.Store.Directory.FindAccountAsync("bob", "bulk.test", Cancelled))!;
        Assert.True(ScramSha256.Matches(bob.Keys!, "in clear"));
    }

    [Theory]
    [InlineData("address,password\nann@f.test,a\nANN@f.test,b\n", "line 3: the user ANN@f.test already appears in line 2")]
    [InlineData("address,password\nann@f.test,a\nbob@f.te", "line 3: it has 1 columns, the row of column names has 2")]
    [InlineData("address,password\nann@f.test,a\nx@taken.test,b\n", "line 3: the domain taken.test belongs to another tenant, Theirs")]
    [InlineData("address,password\nann@f.test,{SHA257}a\n", "line 2: the password of ann@f.test: {SHA257} is not supported")]
    [InlineData("address,password\na b@f.test,x\n", "line 2: the address a b@f.test")]
    [InlineData("address,targets\ninfo@f.test,x y@f.test\n", "line 2: x has no domain")]
    public async Task A_file_with_a_fault_changes_nothing_and_names_the_line(string text, string reason)
    {
        await Run("domain", "add", "taken.test", "--tenant", "Theirs");
        using var file = new UserFile(text);

        var result = await Run("import", "users", file.Path);

        Assert.Equal(ExitCode.NoInput, result.Code);
        Assert.Contains(reason, result.Error, StringComparison.Ordinal);
        Assert.EndsWith("Nothing was imported.\n", result.Error, StringComparison.Ordinal);
        Assert.Null(await node.Node.Store.Directory.FindDomainAsync("f.test", Cancelled));
    }

    [Fact]
    public async Task A_fault_names_its_own_file_and_cannot_act_on_the_terminal()
    {
        using var users = new UserFile("address,note\e[2J\nann@two.test,x\n");
        using var aliases = new UserFile("# shop\ninfo@two.test ann@two.test\nb\e[31m@two.test ann@two.test\n");

        var text = await Run("import", "users", users.Path, "--aliases", aliases.Path);
        var json = await Run("import", "users", users.Path, "--aliases", aliases.Path, "--json");

        Assert.StartsWith($"{aliases.Path}, line 3: the alias b<U+001B>[31m@", text.Error, StringComparison.Ordinal);
        Assert.Equal("Ignored columns: note<U+001B>[2J\n", text.Output);
        Assert.Contains($"\"line\":3,\"reason\":\"{aliases.Path}: ", json.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_an_import_leaves_out_is_reported_with_its_line()
    {
        using var users = new UserFile(
            "username,password,active\nann@left.test,NULL,t\nbob@left.test,5ebe2294ecd0e0f08eab7690d2a6ee69,f\n");
        using var aliases = new UserFile("address,goto,active\na@left.test,ann@left.test,t\nb@left.test,a@left.test,f\n");

        var done = await Run(
            "import", "users", users.Path, "--aliases", aliases.Path, "--password-scheme", "plain-md5");

        Assert.Equal(
            $"Warning: {users.Path}, line 2: the password of ann@left.test is a placeholder, so the user gets no password\n"
            + $"Warning: {aliases.Path}, line 3: the alias b@left.test is disabled, so it is left out\n", done.Error);
        Assert.Contains("2 users, 1 aliases", done.Output, StringComparison.Ordinal);
        Assert.Contains("ann@left.test\tno password\nbob@left.test\tsuspended", (await Run("user", "list", "left.test")).Output,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_alias_whose_mail_would_not_arrive_is_warned_of()
    {
        await Run("domain", "add", "warn.test");

        var added = await Run(
            "alias", "add", "info@warn.test", "nobody@warn.test", "ann@elsewhere.example", "postmaster@warn.test");

        Assert.Equal(0, added.Code);
        Assert.Equal(
            "Warning: nobody@warn.test has no mailbox. Mail to this target will not be delivered.\n"
            + "Warning: ann@elsewhere.example is at another server, and outbound delivery is off (Outbound.Enabled). "
            + "Mail to this target will not be delivered.\n", added.Error);
    }

    [Theory]
    [InlineData("y\n", true)]
    [InlineData("\n", false)]
    [InlineData("", false)]
    public async Task A_person_is_asked_before_a_user_is_gone(string typed, bool isGone)
    {
        await Run("domain", "add", "ask.test");
        await Run("user", "add", "ann@ask.test", "--password", "x");

        var asked = await CommandRun.AsPersonAsync(typed, CommandRun.To(node, "user", "remove", "ann@ask.test"));

        Assert.StartsWith(
            "Remove ann@ask.test with 0 messages (0 bytes)? [y/N] ", asked.Output, StringComparison.Ordinal);
        Assert.Equal(isGone ? 0 : ExitCode.Refused, asked.Code);
        Assert.Equal(
            isGone, await node.Node.Store.Directory.FindAccountAsync("ann", "ask.test", Cancelled) is null);
        var sure = await CommandRun.AsPersonAsync(
            "", CommandRun.To(node, "domain", "remove", "ask.test", "--with-users", "--yes"));
        Assert.Equal((0, "Domain ask.test was removed.\n"), (sure.Code, sure.Output));
    }

    [Fact]
    public async Task Who_would_go_with_a_domain_is_shown_first()
    {
        await Run("domain", "add", "dry.test");
        await Run("user", "add", "ann@dry.test", "--password", "x");

        Assert.Equal(1, (await Run("domain", "remove", "dry.test", "--dry-run")).Code);
        Assert.Equal(
            "ann@dry.test\npostmaster@dry.test\n",
            (await Run("domain", "remove", "dry.test", "--dry-run", "--with-users")).Output);
        Assert.NotNull(await node.Node.Store.Directory.FindAccountAsync("ann", "dry.test", Cancelled));
    }

    private Task<CommandRun> Run(params string[] arguments) => CommandRun.ToAsync(node, arguments);

    private sealed class UserFile : IDisposable
    {
        public UserFile(string text) => File.WriteAllText(Path, text);

        public string Path { get; } = System.IO.Path.GetTempFileName();

        public void Dispose() => File.Delete(Path);
    }
}
