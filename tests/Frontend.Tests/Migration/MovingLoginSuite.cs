using System.Security.Cryptography;
using System.Text;
using MailCluster.Frontend.Tests.Support;
using MailKit.Security;
using Xunit;
using static MailCluster.Frontend.Tests.Migration.TenantMove;

namespace MailCluster.Frontend.Tests.Migration;

public sealed class SqliteMovingLoginTests(SqliteNode node) : MovingLoginSuite(node), IClassFixture<SqliteNode>;

public sealed class PostgresMovingLoginTests(PostgresNode node) : MovingLoginSuite(node), IClassFixture<PostgresNode>;

public sealed class SealedMovingLoginTests(EncryptedNode node) : MovingLoginSuite(node), IClassFixture<EncryptedNode>;

/// <summary>Imports a passwd-file again while its users are moving.</summary>
/// <remarks>Each class has its own node, because an imported hash turns SCRAM off for all users.</remarks>
public abstract class MovingLoginSuite(ManagedNode node)
{
    private const string First = "the first long secret";
    private const string Second = "the second long secret";
    private const string Lock = "::::::nologin";
    private const string Update = "--update-moving";

    private readonly string _domain = node.NewName();

    private string Ann => $"ann@{_domain}";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_changed_password_is_named_or_carried_also_after_a_login(bool isClear)
    {
        Func<string, string> line = isClear ? static text => $"ann:{{PLAIN}}{text}" : LineOf;
        await ImportAsync(line(First));
        Assert.True(await LogsInAsync(First));
        await node.OkAsync($"move hold {Ann} --force");

        Assert.DoesNotContain(Ann, await ImportAsync(line(First), Update), StringComparison.Ordinal);
        Has($"{Ann} has another password", await ImportAsync(line(Second), "--skip-existing"));
        Has("1 changes of logins would be", await ImportAsync(line(Second), Update, "--dry-run"));
        Has("1 changes of logins were", await ImportAsync(line("a third long secret"), Update));
        Has($"{Ann} gets the password", await ImportAsync(line(Second), Update));

        Assert.Equal((true, false), (await LogsInAsync(Second), await LogsInAsync(First)));
    }

    [Fact]
    public async Task A_password_that_was_set_here_stays()
    {
        await BeginAsync();
        await node.OkAsync($"user passwd {Ann} --password", ManagedNode.Password);

        Has("the one here stays", await ImportAsync(LineOf(Second), Update));
        Assert.True(await LogsInAsync(ManagedNode.Password));
    }

    [Theory]
    [InlineData("finish")]
    [InlineData("cancel")]
    public async Task A_user_who_works_here_is_not_changed(string command)
    {
        await BeginAsync();
        await node.OkAsync($"move {command} {Ann}");

        Has("0 changes", await ImportAsync(LineOf(Second) + Lock, Update));
        Assert.True(await LogsInAsync(First));
    }

    [Fact]
    public async Task An_imported_suspension_that_was_repeated_here_stays()
    {
        await BeginAsync();
        await ImportAsync(LineOf(First) + Lock, Update);
        await node.OkAsync($"user suspend {Ann}");

        Has("suspended here; that stays", await ImportAsync(LineOf(First), Update));
        Assert.False(await LogsInAsync(First));
    }

    [Fact]
    public async Task A_lock_follows_the_file_until_it_is_changed_here()
    {
        await BeginAsync();
        var named = await ImportAsync(LineOf(First) + Lock, "--skip-existing");
        Has($"{Ann} is locked in the file", named);
        Assert.DoesNotContain("as suspended", named, StringComparison.Ordinal);

        Has($"{Ann} is suspended", await ImportAsync(LineOf(First) + Lock, Update));
        Has($"{Ann} is resumed", await ImportAsync(LineOf(First), Update));
        Has("2 changes", await ImportAsync(LineOf(Second) + Lock, Update));
        await node.OkAsync($"user suspend {Ann} --undo");
        Has("active here; that stays", await ImportAsync(LineOf(Second) + Lock, Update));
        await node.OkAsync($"user suspend {Ann}");
        Has("suspended here; that stays", await ImportAsync(LineOf(Second), Update));
        await ImportAsync(LineOf(Second) + Lock, Update);
        Has("suspended here; that stays", await ImportAsync(LineOf(Second), Update));
        Assert.False(await LogsInAsync(Second));
    }

    [Fact]
    public async Task A_table_without_a_status_column_ends_no_lock()
    {
        await BeginAsync();
        await ImportAsync(LineOf(First) + Lock, Update);
        var row = LineOf(Second).Replace(':', ',');

        Has("1 changes", await ImportAsync($"address,password\n{row}", Update));
        Has($"{Ann} is resumed", await ImportAsync($"address,password,active\n{row},1", Update));
    }

    [Theory]
    [InlineData("ann:!$6$salt$hash", false)]
    [InlineData("ann:*", false)]
    [InlineData("ann:x", true)]
    [InlineData("ann:", true)]
    [InlineData("bob:x", true)]
    public async Task A_locked_hash_ends_the_password_and_an_absent_one_is_only_named(string line, bool logsIn)
    {
        await BeginAsync();

        var said = await ImportAsync(line, Update);

        Has(Ann, said);
        Assert.DoesNotContain("gets no password", said, StringComparison.Ordinal);
        Assert.Equal(logsIn, await LogsInAsync(First));
    }

    [Fact]
    public async Task An_update_adds_users_only_on_request_and_stays_in_its_tenant()
    {
        await BeginAsync();
        var lines = $"{LineOf(Second)}\nbob:x";

        Has("0 changes", await ImportAsync(lines, Update, "--tenant", await node.AddTenantAsync()));
        Has($"bob@{_domain} is not a user here", await ImportAsync(lines, Update));
        Has("1 users, 0 aliases", await ImportAsync(lines, Update, "--skip-existing"));
    }

    [Fact]
    public async Task An_untouched_user_of_the_previous_version_is_updated()
    {
        await BeginAsync();
        await node.SqlAsync(
            "UPDATE account SET imported_login = 0 WHERE domain IN (SELECT id FROM domain WHERE name = $1)", _domain);

        Has("2 changes", await ImportAsync(LineOf(Second) + Lock, Update));
        Has("2 changes", await ImportAsync(LineOf(First), Update));
    }

    private static string LineOf(string password) =>
        $"ann:{{SHA256}}{Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(password)))}";

    private async Task BeginAsync()
    {
        await ImportAsync(LineOf(First));
        await node.OkAsync($"move start {Ann}");
    }

    private Task<string> ImportAsync(string lines, params string[] options)
    {
        var file = Path.Combine(Directory.CreateDirectory(node.NewPath()).FullName, "users");
        File.WriteAllText(file, lines + "\n");
        return node.OkAsync($"import users {file} --domain {_domain}", options);
    }

    /// <summary>Opens the mailbox first.</summary>
    private async Task<bool> LogsInAsync(string password)
    {
        await node.OkAsync($"move cancel {Ann}");
        try
        {
            (await node.LogInAsync(Ann, password)).Dispose();
            return true;
        }
        catch (AuthenticationException)
        {
            return false;
        }
    }
}
