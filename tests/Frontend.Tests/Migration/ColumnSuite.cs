using System.Text.Json.Nodes;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

[Collection(nameof(SqliteNode))]
public sealed class SqliteColumnTests(SqliteNode node) : ColumnSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresColumnTests(PostgresNode node) : ColumnSuite(node);

/// <summary>The columns of "import users" for a plan, a language and a recovery address.</summary>
public abstract class ColumnSuite(ManagedNode node) : IAsyncLifetime
{
    private const string Option = "--other-column-names";

    /// <summary>The name of the tenant, of its domain and of a plan. In a table, "$" stands for it.</summary>
    private string _name = "";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _name = await node.AddTenantAsync();
        await node.OkAsync($"plan set {_name} --off dav");
    }

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData("Recovery Email", "home@far.test", "cy||home@far.test|")]
    [InlineData("recovery_address", "home@far.test", "cy||home@far.test|")]
    [InlineData("RecoveryMail", "home@far.test", "cy||home@far.test|")]
    [InlineData("Recovery E-Mail Address [Optional]", "home@far.test", "cy||home@far.test|")]
    [InlineData("Plan Name", "$", "cy|$||")]
    [InlineData("ServicePlan", "$", "cy|$||")]
    public async Task Another_programs_column_counts_only_with_the_option(string heading, string value, string stored)
    {
        var table = $"Email,{heading}\ncy@$,{value}";

        var run = await ImportAsync(table);

        Assert.Equal(["cy|||"], await NewUsersAsync());
        TenantMove.Has($"Ignored columns: {heading}", run.Output);
        TenantMove.Has($"line 1: the column {heading} is ignored", run.Error);
        TenantMove.Has(Option, run.Error);

        await node.OkAsync($"user remove cy@{_name}");
        run = await ImportAsync(table, Option);

        Assert.Equal([stored], await NewUsersAsync());
        Assert.DoesNotContain("gnored", run.Output + run.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("address,plan,language,recovery\ncy@$,$,de,home@far.test")]
    [InlineData("Address; PLAN ;Preferred Language; Recovery \ncy@$; $ ;de-AT; home@far.test")]
    [InlineData("Recovery Email,ServicePlan,Email,Plan,Locale,Recovery\nold@far.test,E3,cy@$,$,de_DE,home@far.test")]
    [InlineData("address,plan,plan,lang,recovery,recovery,\ncy@$,,$,Deutsch,,home@far.test,")]
    public async Task The_own_column_names_need_no_option(string table)
    {
        await ImportAsync(table);

        Assert.Equal(["cy|$|home@far.test|de"], await NewUsersAsync());
    }

    [Fact]
    public async Task An_empty_column_of_another_program_gets_no_warning() =>
        Assert.Equal("", (await ImportAsync("Email,Recovery Email,Plan\ncy@$,,none\ndee@$,NULL,")).Error);

    [Theory]
    [InlineData("Plan", "Business Mail", "--skip-existing")]
    [InlineData("plan", "gold", "--skip-existing --update-moving")]
    [InlineData("Plan", "5 € / month", "")]
    [InlineData("ServicePlan", "EXCHANGE_S_STANDARD", Option)]
    public async Task A_column_without_any_plan_is_ignored_with_a_warning(string heading, string plan, string options)
    {
        var table = $"Email,{heading},Quota\ncy@$,{plan},1G\ndee@$,,\neve@$,none,";

        var dry = JsonNode.Parse((await ImportAsync(table, $"{options} --dry-run --json")).Output)!;
        var run = await ImportAsync(table, options);

        Assert.Equal(["cy|||", "dee|||", "eve|||"], await NewUsersAsync());
        TenantMove.Has($"Ignored columns: {heading}", run.Output);
        var warning = (string)Assert.Single(dry["warnings"]!.AsArray())!["reason"]!;
        TenantMove.Has($"the column {heading} is ignored, because none of its values", warning);
        TenantMove.Has(warning, run.Error);
    }

    [Fact]
    public async Task An_unknown_plan_beside_a_known_one_is_an_error_unless_its_user_is_skipped()
    {
        var run = await RunAsync("Email,Plan\ncy@$,$\ndee@$,gold\neve@$,Business Mail", "--skip-existing");

        Assert.NotEqual(0, run.Code);
        Assert.Matches("(?s)line 3: there is no plan gold.*line 4: there is no plan business mail", run.Error);
        Assert.Empty(await NewUsersAsync());

        await ImportAsync("Email,Plan\ncy@$,$\nann@$,gold\nbob@$,Business Mail", "--skip-existing");

        Assert.Equal(["cy|$||"], await NewUsersAsync());
    }

    [Theory]
    [InlineData("gold")]
    [InlineData("a\0b")]
    public async Task The_API_refuses_an_unknown_plan(string plan)
    {
        using var api = node.Running.Client();
        var body = new { users = new[] { new { address = $"cy@{_name}", plan } }, aliases = Array.Empty<string>() };

        using var answer = await api.PostAsJsonAsync("/admin/v1/imports", body, Cancelled);

        TenantMove.Has("there is no plan", await answer.Content.ReadAsStringAsync(Cancelled));
        Assert.Empty(await NewUsersAsync());
    }

    [Fact]
    public async Task Values_that_cannot_be_used_do_not_stop_a_tenants_import()
    {
        var token = (await node.OkAsync($"token add panel --tenant {_name}")).Split()
            .First(static word => word.StartsWith("mct_", StringComparison.Ordinal));
        var table = "Email,Plan,Language,Recovery,Recovery Email\n"
            + "cy@$,Business Mail,Klingon,yes,home@far.test\ndee@$,$,1033,+49 170 1234567,\neve@$,,*,eve@$,";

        var run = await CommandRun.AsPersonAsync(
            null, "import", "users", Write(table), "--url", node.Running.Url.ToString(), "--token-file", Write(token));

        Assert.True(run.Code == 0, run.Error);
        Assert.Equal(["cy|||", "dee|||", "eve|||"], await NewUsersAsync());
    }

    [Fact]
    public async Task A_recovery_address_counts_as_imported_until_a_link_confirms_it()
    {
        await node.OkAsync($"user add typed@{_name} --name Typed --password", ManagedNode.Password);
        await node.SqlAsync(
            "INSERT INTO recovery_address SELECT a.id, 'own@far.test', 0, 0 FROM account a "
            + "JOIN domain d ON d.id = a.domain WHERE d.folded = $1", _name);
        Assert.Empty(await ListImportedAsync());
        await node.OkAsync($"user remove typed@{_name}");

        string[] names = ["kept", "reset", "confirmed", "invited", "mailed", "removed"];
        await ImportAsync("address,recovery\n" + string.Concat(names.Select(static name => $"{name}@$,x@far.test\n")));
        await node.OkAsync($"user passwd reset@{_name} --password", ManagedNode.Password);
        await AuditAsync("reset", "recovery.request");
        await AuditAsync("confirmed", "recovery.confirm");
        await AuditAsync("invited", "invitation.mail", useForRecovery: true);
        await AuditAsync("mailed", "invitation.mail", useForRecovery: false);
        await node.OkAsync($"user remove removed@{_name}");

        Assert.Equal(["kept False", "reset True", "mailed False"], await ListImportedAsync());
        Assert.Single(await new ImportedRecoveryStore(node.Service<ISqlEngine>()).ListAsync(1, Cancelled));
    }

    private async Task AuditAsync(string name, string action, bool? useForRecovery = null)
    {
        var user = await node.Running.Node.Store.Directory.FindAccountAsync(name, _name, Cancelled);
        using var audit = Caller.Host.Audit(action, user!).Set("useForRecovery", null, useForRecovery);
        var auditLog = node.Service<AuditLog>();
        await auditLog.RecordAsync(audit, Cancelled);
    }

    /// <summary>Returns each user's name, and whether a reset link was sent.</summary>
    private async Task<IEnumerable<string>> ListImportedAsync() =>
        (await new ImportedRecoveryStore(node.Service<ISqlEngine>()).ListAsync(1000, Cancelled))
        .Where(each => each.User.EndsWith($"@{_name}", StringComparison.Ordinal))
        .Select(static each => $"{each.User.Split('@')[0]} {each.LastLink is not null}");

    private string Write(string text)
    {
        var file = Path.Combine(Directory.CreateDirectory(node.NewPath()).FullName, "users.csv");
        File.WriteAllText(file, text.Replace("$", _name, StringComparison.Ordinal));
        return file;
    }

    private Task<CommandRun> RunAsync(string table, string options) =>
        node.RunAsync("import users", [Write(table), .. options.Split(' ', StringSplitOptions.RemoveEmptyEntries)]);

    private async Task<CommandRun> ImportAsync(string table, string options = "")
    {
        var run = await RunAsync(table, options);
        Assert.True(run.Code == 0, run.Error);
        return run;
    }

    /// <summary>Returns "name|plan|recovery address|language" for each imported user.</summary>
    private Task<string[]> NewUsersAsync() => node.SqlAsync(
        """
        SELECT a.folded || '|' || replace(coalesce(a.plan, ''), $1, '$') || '|' || coalesce(r.address, '') || '|'
            || coalesce(a.language, '')
        FROM account a JOIN domain d ON d.id = a.domain LEFT JOIN recovery_address r ON r.owner = a.id
        WHERE d.folded = $1 AND a.folded NOT IN ('ann', 'bob', 'postmaster') ORDER BY a.folded
        """,
        _name);
}
