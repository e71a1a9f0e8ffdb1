using System.Text.Json.Nodes;
using MailCluster.Admin.Access.SecondFactors;
using MailCluster.Admin.Access.Tokens;
using MailCluster.Admin.Accounts.Onboarding;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;
using Xunit;
using static MailCluster.Frontend.Tests.Migration.TenantMove;

namespace MailCluster.Frontend.Tests.Access.SingleSignOn;

/// <summary>Leavers, namesakes, returning users and permanent ids.</summary>
public abstract partial class ScimSuite
{
    private const string OfTenant = "tenant = (SELECT id FROM tenant WHERE name = $1)";

    private string Ann => $"ann@{_domain}";

    [Theory]
    [InlineData("user suspend ann@#", "user suspend ann@# --undo", false)]
    [InlineData("user contain ann@#", "user contain ann@# --undo", true)]
    [InlineData("user contain ann@#", "user contain ann@# --undo;tenant add to.#;domain move # to.#", true)]
    [InlineData("user remove ann@#", "user restore ann@#", false)]
    [InlineData("user rename ann@# lee@# --no-alias;user add ann@#;user remove lee@#", "user restore lee@#", false)]
    [InlineData("domain rename # new.#;user suspend ann@new.#", "user suspend ann@new.# --undo", false)]
    [InlineData("user remove ann@# --for-good;user add ann@#", "admin link ann@# none", true)]
    [InlineData("shared-mailbox convert ann@#", "admin link ann@# bob@#", true)]
    [Trait("Tier", "full")]
    public async Task An_administrator_is_locked_with_the_user_and_so_are_her_tokens_and_invitations(
        string leave, string undo, bool endsTokens)
    {
        var caller = (await AddAdministratorAsync()).Caller;
        var first = await TokenOfAsync(caller, "first");
        var second = await TokenOfAsync((await CallerOfAsync(first))!, "second");
        var (link, hash) = node.Service<Invitations>().NewLink();
        var bob = await node.Service<CallerDirectory>().FindUserAsync(caller, $"bob@{_domain}", Cancelled);
        await node.Service<InvitationStore>()
            .AddAsync([(new(bob) { Maker = caller.Maker }, hash)], DateTimeOffset.MaxValue, Cancelled);

        await RunAsync(leave);

        Assert.Null(await LogInAsAdministratorAsync());
        Assert.False((await CallerOfAsync(first))!.May(Permission.ReadTenant));
        Assert.False((await CallerOfAsync(second))!.May(Permission.ReadTenant));
        Assert.True((await node.Service<Invitations>().FindAsync(link.Split('=')[1], Cancelled)).IsRefused);
        Has("(locked)", await RunAsync("admin list --tenant #"));
        await RunAsync(undo);
        Assert.NotNull(await LogInAsAdministratorAsync());
        Assert.Equal(!endsTokens, (await CallerOfAsync(second))?.May(Permission.ReadTenant) == true);
    }

    [Theory]
    [InlineData("admin add ann@#", "user suspend ann@#")]
    [InlineData("admin add ann@# --tenant #", "user rename ann@# lee@# --no-alias;user add ann@#;user remove ann@#")]
    [InlineData("admin add ann@# --tenant #", "admin link ann@# none;user suspend ann@#")]
    [InlineData("admin add ann@# --tenant #", "tenant add to.#;user rename ann@# lee@#;domain move # to.#")]
    [InlineData("user remove ann@#;admin add ann@# --tenant #", "shared-mailbox add ann@#;user remove ann@#")]
    public async Task An_administrator_who_has_not_left_is_not_locked(string add, string change)
    {
        await RunAsync(add);

        await RunAsync(change);

        Assert.NotNull(await LogInAsAdministratorAsync());
    }

    [Fact]
    public async Task A_leavers_token_only_deactivates_and_ends_with_her_administrator()
    {
        var caller = (await AddAdministratorAsync()).Caller;
        var (ann, bob) = (await IdOfAsync("ann"), await IdOfAsync("bob"));
        _client.DefaultRequestHeaders.Authorization = new("Bearer", await TokenOfAsync(caller, "hers"));
        Assert.NotNull(await node.Service<UserOperations>().SuspendAsync(caller, Ann, true, Cancelled));
        Assert.NotNull(await node.Service<UserOperations>().RemoveAsync(caller, Ann, false, Cancelled));

        await ReplaceAsync(200, ann, "'active':false");

        await ReplaceAsync(403, ann, "'active':true");
        await SendAsync(403, "POST Users", "{'userName':'cy@D'}");
        await SendAsync(403, "POST Groups", TeamOf(bob));
        await SendAsync(403, $"DELETE Users/{bob}");
        Assert.Equal([ann, bob], await IdsAsync("Users?filter=active eq false"));
        await RunAsync("admin remove ann@#");
        await SendAsync(401, "GET Users");
    }

    [Theory]
    [InlineData(409, "{'op':'replace','path':'userName','value':'bob@D'}")]
    [InlineData(409, "{'op':'replace','value':{'userName':'lee@D','externalId':'of bob'}}")]
    [InlineData(400, "{'op':'replace','path':'userName','value':'ann@far.test'}")]
    [InlineData(400, "{'op':'move'}")]
    public async Task A_refused_request_changes_nothing_but_a_deactivation(int status, string refused)
    {
        await ReplaceAsync(200, await IdOfAsync("bob"), "'externalId':'of bob'");
        var user = $"Users/{await IdOfAsync("ann")}";
        var expected = await SendAsync(200, $"GET {user}");
        expected["active"] = false;

        foreach (var active in (string[])["false", "true"])
        {
            var valid = $"{{'op':'replace','value':{{'displayName':'X','name.givenName':'Y','active':{active}}}}}";
            await SendAsync(status, $"PATCH {user}", $"{{'Operations':[{refused},{valid}]}}");
            Assert.Equal(expected.ToJsonString(), (await SendAsync(200, $"GET {user}")).ToJsonString());
        }
    }

    [Fact]
    public async Task A_refused_name_keeps_the_members_and_a_former_user_blocks_no_change()
    {
        var (ann, bob) = (await IdOfAsync("ann"), await IdOfAsync("bob"));
        var team = await SendAsync(201, "POST Groups", TeamOf(ann));
        var crew = await SendAsync(201, "POST Groups", $"{{'displayName':'Crew','members':[{{'value':'{ann}'}}]}}");

        await SendAsync(409, $"PUT Groups/{crew["id"]}", TeamOf(bob));

        Assert.True(JsonNode.DeepEquals(crew, await SendAsync(200, $"GET Groups/{crew["id"]}")));
        await RunAsync("shared-mailbox convert ann@#");
        team = await SendAsync(200, $"PUT Groups/{team["id"]}", TeamOf(ann, bob));
        Assert.Equal(bob, (string?)team["members"]!.AsArray().Single()!["value"]);
    }

    [Fact]
    public async Task Parallel_changes_of_one_user_all_arrive()
    {
        var id = await IdOfAsync("ann");
        string[] changes = ["'name.givenName':'A'", "'name.familyName':'L'", "'externalId':'e'", "'userName':'lee@D'"];

        await Task.WhenAll(changes.Select(change => ReplaceAsync(200, id, change)));

        var user = await SendAsync(200, $"GET Users/{await IdOfAsync("lee")}");
        Assert.Equal("A L e", $"{user["displayName"]} {user["externalId"]}");
    }

    [Fact]
    public async Task A_namesake_cannot_take_a_leaver_over_until_an_administrator_unlinks_her()
    {
        var id = await IdOfAsync("ann");
        await ReplaceAsync(200, id, "'externalId':'first'");
        await SendAsync(200, $"PUT Users/{id}", "{'userName':'ann@D','active':false}");

        await ReplaceAsync(409, id, "'externalId':'second','active':true");
        await ReplaceAsync(200, id, $"'userName':'{Guid.Empty:N}ann@D'");

        Assert.Empty(await IdsAsync("Users?filter=userName eq 'ann@D'"));
        await SendAsync(409, "POST Users", "{'userName':'ann@D','externalId':'second'}");
        await RunAsync("sso unlink ann@#");
        await ReplaceAsync(200, await IdOfAsync("ann"), "'externalId':'second','active':true");
    }

    [Theory]
    [InlineData(0, 409)]
    [InlineData(61, 200)]
    public async Task Another_external_id_soon_after_a_reactivation_undoes_it(int minutes, int status)
    {
        var id = await IdOfAsync("ann");
        await ReplaceAsync(200, id, "'externalId':'first','active':false");
        await ReplaceAsync(200, id, "'active':true");
        await node.SqlAsync(
            $"UPDATE account SET reactivated = reactivated - {minutes * 60_000} WHERE {OfTenant}", _domain);

        await SendAsync(status, $"PUT Users/{id}", "{'userName':'ann@D','externalId':'second','active':true}");

        Assert.Equal(status == 200, (bool)(await SendAsync(200, $"GET Users/{id}"))["active"]!);
    }

    [Fact]
    public async Task A_returning_user_gets_her_mail_and_after_the_erasure_only_her_id()
    {
        const string Again = "{'userName':'ann@D','externalId':'e-1'}";
        await AddAdministratorAsync();
        await node.AppendAsync(Ann, "Work", ["kept"]);
        var (id, mail) = (await IdOfAsync("ann"), await node.DescribeAsync(Ann));
        await ReplaceAsync(200, id, "'externalId':'e-1','active':false");
        await SendAsync(204, $"DELETE Users/{id}");

        await SendAsync(409, "POST Users", "{'userName':'ann@D'}");
        await SendAsync(409, "POST Users", "{'userName':'lee@D','externalId':'e-1'}");
        Assert.Equal(id, (string?)(await SendAsync(201, "POST Users", Again))["id"]);

        Assert.Equal(mail, await node.DescribeAsync(Ann));
        Assert.NotNull(await LogInAsAdministratorAsync());
        await RunAsync("user remove ann@# --for-good");
        Assert.Equal(id, (string?)(await SendAsync(201, "POST Users", Again))["id"]);
        Assert.Null(await LogInAsAdministratorAsync());
        Assert.DoesNotContain(id, await RunAsync("user former --tenant #"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_nickname_restores_nobody_and_a_removed_user_can_be_deactivated()
    {
        var id = await IdOfAsync("ann");
        await ReplaceAsync(200, id, "'externalId':'Ann'");
        await RunAsync("user remove ann@#");

        await SendAsync(409, "POST Users", "{'userName':'ann@D','externalId':'Ann'}");
        await ReplaceAsync(404, id, "'active':false");

        Has("State: suspended", await RunAsync("user restore ann@#;user show ann@#"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_leavers_token_does_not_open_the_next_mailbox_until_she_is_forgotten(bool expires)
    {
        await using var provider = await ConnectAsync();
        Assert.Equal("OK", await node.TryAsync(Ann, provider.TokenOf(Ann)));
        await RunAsync("user remove ann@# --for-good;user add ann@#");
        var (store, now) = (node.Service<FormerUserStore>(), TimeProvider.System.GetUtcNow());
        await store.SweepBatchAsync(now.AddDays(179), Cancelled);

        Assert.Equal("REFUSED", await node.TryAsync(Ann, provider.TokenOf(Ann)));

        Has(Ann, await RunAsync("user former --tenant #"));
        await (expires ? (Task)store.SweepBatchAsync(now.AddDays(181), Cancelled)
            : RunAsync("user forget ann@# --tenant #"));
        Assert.Equal("OK", await node.TryAsync(Ann, provider.TokenOf(Ann)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "full")]
    public async Task A_token_from_before_a_containment_or_a_deactivation_stays_void(bool isContained)
    {
        await using var provider = await ConnectAsync();
        var (stolen, id) = (IssuedAgo(isContained ? 0 : 600), await IdOfAsync("ann"));
        Assert.Equal("OK", await node.TryAsync(Ann, stolen));

        await (isContained ? (Task)RunAsync("user contain ann@#") : ReplaceAsync(200, id, "'active':false"));
        Assert.Equal("REFUSED", await node.TryAsync(Ann, IssuedAgo(0)));
        await (isContained ? (Task)RunAsync("user contain ann@# --undo") : ReplaceAsync(200, id, "'active':true"));

        Assert.Equal("REFUSED", await node.TryAsync(Ann, stolen));
        Assert.Equal("REFUSED", await node.TryAsync(Ann, provider.TokenOf(Ann, """{"iat":null}""")));
        Assert.Equal("OK", await node.TryAsync(Ann, IssuedAgo(0)));

        string IssuedAgo(int seconds) =>
            provider.TokenOf(Ann, $$"""{"iat":{{TimeProvider.System.GetUtcNow().ToUnixTimeSeconds() - seconds}}}""");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "full")]
    public async Task Ids_the_redirect_URI_and_recovery_codes_survive_an_export(bool areRowNumbers)
    {
        await using var provider = await ConnectAsync();
        var (path, key, factors) = (node.NewPath(), node.NewPath(), node.Service<OwnFactorOperations>());
        if (areRowNumbers)
        {
            await node.SqlAsync($"UPDATE account SET permanent_id = NULL WHERE {OfTenant}", _domain);
            await node.SqlAsync("UPDATE tenant SET permanent_id = NULL WHERE name = $1", _domain);
        }

        var passkey = new FactorRow("AA", FactorKind.Passkey, "Key", DateTimeOffset.UnixEpoch);
        var codes = await factors.AddPasskeyAsync((await AddAdministratorAsync()).Caller, passkey, Cancelled);
        var team = await SendAsync(201, "POST Groups", TeamOf(await IdOfAsync("bob")));
        await RunAsync("user rename ann@# zoe@#");
        var (zoe, shown) = (await IdOfAsync("zoe"), await RunAsync("sso show --tenant #"));
        Directory.CreateDirectory(Path.GetDirectoryName(key)!);
        await File.WriteAllTextAsync(key, ManagedNode.Password, Cancelled);

        await RunAsync($"export tenant # {path} --passphrase-file {key};domain remove # --with-users;tenant remove #;"
            + $"import export {path} --trust --passphrase-file {key}");

        Assert.Equal((zoe, shown), (await IdOfAsync("zoe"), await RunAsync("sso show --tenant #")));
        Assert.Equal(areRowNumbers, zoe.Length < 19);
        Assert.True(JsonNode.DeepEquals(team, await SendAsync(200, $"GET Groups/{team["id"]}")));
        foreach (var row in await node.SqlAsync($"SELECT '' || id FROM account WHERE {OfTenant}", _domain))
        {
            await SendAsync(404, $"GET Users/{row}");
        }

        var caller = (await LogInAsAdministratorAsync())!.Caller;
        Assert.Null(await factors.VerifyCodeAsync(caller, codes.Value!.Codes[0], Cancelled));
        await ReplaceAsync(200, zoe, "'active':false");
        Assert.Null(await LogInAsAdministratorAsync());
    }

    [Fact]
    public async Task An_older_export_brings_an_erased_leaver_back_deactivated()
    {
        var (id, path) = (await IdOfAsync("ann"), node.NewPath());
        await RunAsync($"export mailbox ann@# {path}");
        await ReplaceAsync(200, id, "'externalId':'e-1','active':false");

        await RunAsync($"user remove ann@# --for-good;import export {path} --tenant #");

        Assert.Equal([id], await IdsAsync("Users?filter=active eq false"));
    }

    [Fact]
    public async Task An_id_never_names_two_users_of_a_tenant()
    {
        var (id, other, path) = (await IdOfAsync("ann"), await node.AddTenantAsync(), node.NewPath());
        await node.SqlAsync($"UPDATE account SET permanent_id = {id} WHERE folded = 'bob' AND {OfTenant}", other);

        Has("another user of the tenant has this id", await RunAsync(
            $"export tenant # {path};user rename ann@# lee@# --no-alias;import export {path} --trust"));
        await RunAsync($"domain move {other} #");

        Assert.Equal($"lee@{_domain}", (string?)(await SendAsync(200, $"GET Users/{id}"))["userName"]);
        Assert.Distinct(await IdsAsync("Users"));
    }

    private static string TeamOf(params string[] members) =>
        $"{{'displayName':'Team','members':[{string.Join(',', members.Select(id => $"{{'value':'{id}'}}"))}]}}";

    private Task<JsonNode> ReplaceAsync(int status, string user, string values) =>
        SendAsync(status, $"PATCH Users/{user}", $"{{'Operations':[{{'op':'replace','value':{{{values}}}}}]}}");

    /// <summary>Runs commands that are separated by ";", in which "#" is the domain. Returns the last output.</summary>
    private async Task<string> RunAsync(string lines)
    {
        var output = "";
        foreach (var line in lines.Replace("#", _domain, StringComparison.Ordinal).Split(';'))
        {
            output = await node.OkAsync(line);
        }

        return output;
    }

    private async Task<TestProvider> ConnectAsync()
    {
        var provider = await TestProvider.StartAsync();
        await node.SetAsync(_domain, new(provider.Issuer, "console", TestProvider.Secret, "mail"));
        return provider;
    }

    private async Task<Login> AddAdministratorAsync()
    {
        await RunAsync("admin add ann@# --tenant #");
        return (await LogInAsAdministratorAsync())!;
    }

    /// <summary>Takes the step that every way into the console ends with.</summary>
    private async Task<Login?> LogInAsAdministratorAsync() => await node.Service<Authenticator>().FindAsync(
        -(await node.Service<AdministratorStore>().FindAsync(Ann, Cancelled))!.Id, Cancelled);

    private async Task<string> TokenOfAsync(Caller caller, string name) =>
        (await node.Service<TokenOperations>().AddAsync(caller, new(name), Cancelled)).Value!.Token!;

    private ValueTask<Caller?> CallerOfAsync(string token) =>
        node.Service<BearerTokens>().FindAsync(token, isPublic: true, Cancelled);
}
