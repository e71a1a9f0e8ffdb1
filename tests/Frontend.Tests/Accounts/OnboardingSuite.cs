using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.AutoReplies;
using MailCluster.Admin.Accounts.Onboarding;
using MailCluster.Admin.Accounts.Search;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailKit.Security;
using Xunit;

namespace MailCluster.Frontend.Tests.Accounts;

[Collection(nameof(SqliteNode))]
public sealed class SqliteOnboardingTests(SqliteNode node) : OnboardingSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresOnboardingTests(PostgresNode node) : OnboardingSuite(node);

public abstract class OnboardingSuite(ManagedNode node)
{
    private const string Chosen = "words of my own";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_invitation_survives_being_opened_and_is_accepted_only_once()
    {
        var d = await node.AddTenantAsync();
        var code = CodeIn(await node.OkAsync($"user add cy@{d} --invite --name", "Cy  Young "));

        var opened = await node.Service<Invitations>().FindAsync(code, Cancelled);
        Assert.Equal("Cy Young", opened.Value!.User!.DisplayName);
        Assert.Equal("cy", await ListAsync(d, null, "invited"));
        Assert.Equal(RefusalKind.Invalid, (await AcceptAsync(code, "1")).Refusal?.Kind);
        Assert.Single(await Task.WhenAll(AcceptAsync(code), AcceptAsync(code)), one => !one.IsRefused);

        using var client = await node.LogInAsync($"cy@{d}", Chosen);
        Assert.Equal("", await ListAsync(d, null, "invited"));
    }

    [Theory]
    [InlineData("user passwd ann@{d}")]
    [InlineData("user invite ann@{d}")]
    [InlineData("user bulk revoke-invitation ann@{d}")]
    [InlineData("user bulk suspend ann@{d};user bulk resume ann@{d}")]
    [InlineData("user bulk remove ann@{d};user add ann@{d}")]
    [InlineData("tenant add other.{d};domain move {d} other.{d}")]
    public async Task An_invitation_ends_when_its_account_changes(string commands)
    {
        var d = await node.AddTenantAsync();
        var code = CodeIn(await node.OkAsync($"user invite ann@{d}"));

        foreach (var command in commands.Replace("{d}", d, StringComparison.Ordinal).Split(';'))
        {
            await node.OkAsync(command);
        }

        Assert.Equal(RefusalKind.NotFound, (await AcceptAsync(code)).Refusal?.Kind);
    }

    [Fact]
    public async Task A_contained_account_is_skipped_instead_of_getting_a_link_that_cannot_work()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"user contain ann@{d}");

        var list = await node.Service<AccessOperations>().GrantAsync(Caller.Host, new([$"ann@{d}"]), Cancelled);

        Assert.Empty(list.Value!.Items);
        Assert.Equal($"ann@{d}", Assert.Single(list.Value.Skipped).Address);
    }

    [Fact]
    public async Task An_invitation_expires_no_later_than_the_token_that_made_it()
    {
        var (d, token) = (await node.AddTenantAsync(), Caller.Host with { Expires = DateTimeOffset.UnixEpoch });

        var list = await node.Service<AccessOperations>().GrantAsync(token, new([$"ann@{d}"]), Cancelled);

        Assert.Equal(RefusalKind.NotFound, (await AcceptAsync(CodeIn(list.Value!.Items[0].Link!))).Refusal?.Kind);
    }

    [Fact]
    public async Task An_import_makes_temporary_passwords_only_for_new_users_without_one()
    {
        var (d, folder) = (await node.AddTenantAsync(), Directory.CreateDirectory(node.NewPath()).FullName);
        var (file, access) = (Path.Combine(folder, "users.csv"), Path.Combine(folder, "access.csv"));
        await File.WriteAllTextAsync(file, $"Email;Name;Password\nann;;\ncy;=1+1;\ndi;Di;{Chosen}\n", Cancelled);
        var command = $"import users {file} --domain {d} --skip-existing --access temporary --access-file {access}";

        await node.OkAsync(command);

        var cells = Assert.Single((await File.ReadAllLinesAsync(access, Cancelled))[1..]).Trim('"').Split("\",\"");
        Assert.Equal([$"cy@{d}", "'=1+1"], cells[..2]);
        await node.RefusedAsync("exists already", command);
        await Assert.ThrowsAsync<AuthenticationException>(() => node.LogInAsync(cells[0], cells[2]));
        var login = (await node.Service<Authenticator>().VerifyAsync(cells[0], cells[2], Cancelled)).Value!;
        Assert.True(login.MustChangePassword);
        var users = node.Service<UserOperations>();
        Assert.NotNull(await users.SetPasswordAsync(login.Caller, cells[0], new(cells[2]), Cancelled));
        Assert.Null(await users.SetPasswordAsync(login.Caller, cells[0], new(Chosen), Cancelled));
        using var client = await node.LogInAsync(cells[0], Chosen);
    }

    [Fact]
    public async Task A_customer_is_added_completely_or_not_at_all()
    {
        var (first, second) = (node.NewName(), node.NewName());
        var code = CodeIn(await node.OkAsync($"tenant setup {first} {first} it@{first} --max-users 5"));

        await node.RefusedAsync($"The domain {first} already", $"tenant setup {second} {first} it@{second}");
        await node.RefusedAsync($"administrator IT@{first} already", $"tenant setup {second} {second} IT@{first}");
        await node.OkAsync($"tenant setup {second} {second} it@{second}");

        var admin = (await AcceptAsync(code)).Value!.Caller;
        var domains = await node.Service<SearchOperations>().FindDomainsAsync(admin, default, default, Cancelled);
        Assert.Equal((Role.TenantAdministrator, first), (admin.Role, Assert.Single(domains.Value!.Items).Name));
        Assert.True((await AcceptAsync(code)).IsRefused);
    }

    [Fact]
    public async Task The_list_sorts_and_filters_across_pages_and_keeps_a_login_that_the_trace_forgot()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"user name ann@{d}", "Zoë Östlund");
        var bob = await node.Service<CallerDirectory>().FindUserAsync(Caller.Host, $"bob@{d}", Cancelled);
        var time = DateTimeOffset.UnixEpoch.AddDays(1);
        await node.Service<IActivityStore>()
            .AddLoginsAsync([new(bob!.Id, "imap", "::1", time)], time.AddDays(1), Cancelled);

        Assert.Equal("bob postmaster ann", await ListAsync(d, "name"));
        Assert.Equal("ann postmaster bob", await ListAsync(d, "last-login"));
        Assert.Equal("postmaster ann", await ListAsync(d, "address-desc", "no-login"));
        Assert.Equal("postmaster", await ListAsync(d, null, "no-password"));
        Assert.Equal("ann", await ListAsync(d, null, "no-second-factor", "ZOË ö"));
        await node.AppendAsync($"ann@{d}", "INBOX", ["some text"]);
        await node.OkAsync($"user bulk suspend bob@{d}");
        Assert.Equal("ann postmaster", await ListAsync(d, "storage-desc", "active"));
        Assert.StartsWith(
            $"bob@{d}\t-\tsuspended\t1970-01-02", await node.OkAsync($"user list {d} --state suspended"),
            StringComparison.Ordinal);
        await node.RefusedAsync("control characters", $"user name ann@{d}", "Ann\r\nBcc: x@y.test");
    }

    [Fact]
    public async Task A_very_large_domain_is_listed_but_not_sorted()
    {
        var d = await node.AddTenantAsync();
        await node.SqlAsync(
            "UPDATE usage_total SET users = users + 50001 WHERE scope = (SELECT id FROM domain WHERE name = $1)", d);

        await node.RefusedAsync("at most 50000 users", $"user list {d} --sort storage");
        Assert.Equal("ann bob postmaster", await ListAsync(d, null));
    }

    [Fact]
    public async Task A_bulk_action_stops_at_an_unknown_user_and_names_a_skipped_one()
    {
        var d = await node.AddTenantAsync();

        await node.RefusedAsync($"There is no user eve@{d}", $"user bulk remove ann@{d} eve@{d}");
        await node.RefusedAsync($"postmaster@{d} was skipped", $"user bulk remove postmaster@{d} bob@{d}");

        Assert.Equal("ann postmaster", await ListAsync(d, null));
    }

    [Fact]
    public async Task A_reply_keeps_its_text_and_local_days_while_it_is_off()
    {
        var ann = $"ann@{await node.AddTenantAsync()}";
        var replies = node.Service<ReplyOperations>();

        // In Havana, summer time skips midnight on this day.
        await node.OkAsync(
            $"user reply {ann} --text Away --from 2024-03-10 --until 2024-03-11 --time-zone America/Havana");
        var set = (await replies.FindAsync(Caller.Host, ann, Cancelled)).Value!;
        Assert.Equal(new DateTimeOffset(2024, 3, 10, 5, 0, 0, TimeSpan.Zero), set.From);
        Assert.Equal(TimeSpan.FromHours(23), set.Until - set.From);

        await node.OkAsync($"user reply {ann} --off");
        Assert.Equal(
            set with { Text = "", SavedText = "Away" }, (await replies.FindAsync(Caller.Host, ann, Cancelled)).Value);
        await node.OkAsync($"user reply {ann} --on");
        Assert.Equal(set, (await replies.FindAsync(Caller.Host, ann, Cancelled)).Value);
        await node.RefusedAsync("IANA", $"user reply {ann} --text Away --time-zone Berlin");
    }

    private static string CodeIn(string text) => text.Split("?code=")[1][..40];

    private Task<Outcome<Login>> AcceptAsync(string code, string password = Chosen) =>
        node.Service<Invitations>().AcceptAsync(code, password, "127.0.0.1", Cancelled);

    /// <summary>Returns the local parts, read in pages of two.</summary>
    private async Task<string> ListAsync(string domain, string? sort, string? state = null, string? text = null)
    {
        var (names, after) = (new List<string>(), (string?)null);
        do
        {
            var page = await node.Service<SearchOperations>()
                .FindUsersAsync(Caller.Host, new(text, null, domain), new(sort, state), new(after, 2), Cancelled);
            names.AddRange(page.Value!.Items.Select(user => user.Address.Split('@')[0]));
            after = page.Value.Next;
        }
        while (after is not null);
        return string.Join(' ', names);
    }
}
