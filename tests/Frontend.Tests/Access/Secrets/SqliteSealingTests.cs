using System.Diagnostics;
using System.Net;
using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Limits;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Options;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Access;
using MailCluster.Web.Sessions;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace MailCluster.Frontend.Tests.Access.Secrets;

public sealed class SqliteSealingNode() : SealingNode(isCluster: false)
{
    protected override void Configure(Dictionary<string, string> settings)
    {
        base.Configure(settings);
        (settings["Accounts:MaxLogonFailuresPerSource"], settings["Accounts:MaxLogonDelay"]) = ("4", "00:00:00");
    }
}

public sealed class SqliteSealingTests(SqliteSealingNode node) : SealingSuite(node), IClassFixture<SqliteSealingNode>
{
    [Fact]
    public async Task Rewriting_the_tables_changes_neither_the_schema_nor_the_totals()
    {
        const string State = "SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL "
            + "UNION ALL SELECT 'users ' || sum(users) FROM usage_total ORDER BY 1";
        var before = await Node.SqlAsync(State);

        await Node.OkAsync("passwords seal");

        Assert.Equal(before, await Node.SqlAsync(State));
        Assert.DoesNotMatch(@"REFERENCES (account|administrator|web_session)\b", string.Concat(before));
        Assert.Equal("ok", Assert.Single(await Node.SqlAsync("PRAGMA integrity_check")));
    }

    [Fact]
    public async Task A_full_queue_of_console_logins_judges_no_password_and_stops_neither_mail_nor_other_tenants()
    {
        var (passwords, tenant) = (Node.Service<AdministratorPasswords>(), (await FindAsync("ann")).Tenant);
        var other = await Node.AddTenantAsync();
        var taken = Enumerable.Repeat(tenant, AdministratorPasswords.SlotsMax).Where(passwords.TryEnter).ToList();

        Assert.Equal(RefusalKind.Unavailable, (await VerifyAsync("ann", Password)).Refusal?.Kind);
        Assert.Equal(RefusalKind.Unavailable, (await VerifyAsync("ann", "wrong")).Refusal?.Kind);
        (await Node.LogInAsync($"ann@{Domain}")).Dispose();
        Assert.Null((await Node.Service<Authenticator>().VerifyAsync($"ann@{other}", Password, Cancelled)).Refusal);
        taken.ForEach(passwords.Leave);
        Assert.Null((await VerifyAsync("ann", Password)).Refusal);
    }

    [Fact]
    public async Task Simultaneous_console_logins_of_one_client_wait_until_its_failures_are_counted()
    {
        var attempts = new LoginAttempts(
            Node.Service<SourceLimits>(), Node.Service<AdministratorStore>(), Node.Service<AccountDirectory>(),
            Node.Service<FailedLogins>(), TimeProvider.System);
        var slow = new TaskCompletionSource<Outcome<string>>(TaskCreationOptions.RunContinuationsAsynchronously);
        var many = Task.WhenAll(Enumerable.Range(0, 48).Select(_ => TryAsync("127.0.0.2", slow.Task)));

        Assert.Null((await TryAsync("127.0.0.3", Task.FromResult<Outcome<string>>("right"))).Refusal);
        slow.SetResult(Authenticator.Wrong);

        Assert.InRange(
            (await many).Count(one => one.Refusal == Authenticator.Wrong), 4, 2 * LoginAttempts.ChecksPerSource);

        Task<Outcome<string>> TryAsync(string client, Task<Outcome<string>> check) => attempts.RunAsync(
            new(new DefaultHttpContext { Connection = { RemoteIpAddress = IPAddress.Parse(client) } }, "/login", new()),
            $"ann@{Domain}", () => check);
    }

    [Fact]
    public async Task Administrators_get_600000_iterations_by_default_and_every_failure_costs_as_many()
    {
        var count = ConfigurationLoader.Load(null).Options.Accounts.AdministratorIterations;
        var keys = await new NewPasswords(new() { AdministratorIterations = count })
            .HashForAdministratorAsync(Caller.Host, Password, Cancelled);
        await Node.OkAsync($"admin add boss@{Domain} --tenant {Domain} --password", Password);

        Assert.Equal(600_000, keys.Iterations);
        Assert.Equal(
            [0, 595_904, 600_000],
            new[] { keys, keys with { Iterations = 4096 }, null }
                .Select(stored => AdministratorPasswords.PaddingFor(stored, count)));
        Assert.Equal(
            ["5000"], await Node.SqlAsync("SELECT iterations FROM administrator WHERE name = $1", $"boss@{Domain}"));
    }

    [Fact]
    public void Raising_a_count_keeps_both_forms_of_a_password()
    {
        var keys = PasswordHasher.Hash("x²", 4096);

        Assert.Null(ScramSha256.Raise(keys, "x2", 4097));
        Assert.Equal(keys.ServerKey.Length, ScramSha256.Raise(keys, "x²", 4097)!.ServerKey.Length);
    }

    protected override async Task<int> CountInCopiesAsync(List<Verifier> verifiers)
    {
        // Closing a file in this process would drop SQLite's locks on it, so another process reads the files.
        string[] files =
            [.. Directory.GetFiles(Node.Running.DataDirectory, "mailcluster.db*"), (await Node.BackUpAsync())[1]];
        using var cat = Process.Start(new ProcessStartInfo("cat", files) { RedirectStandardOutput = true })!;
        using var content = new MemoryStream();
        await cat.StandardOutput.BaseStream.CopyToAsync(content, Cancelled);
        return CountIn(
            Encoding.Latin1.GetString(content.ToArray()),
            [.. verifiers.Select(one => Encoding.Latin1.GetString(one.Bytes))]);
    }
}
