using System.Net;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests.Access.SingleSignOn;

/// <summary>Tests the API tokens that work only for SCIM, and those that expire.</summary>
[Collection(nameof(SqliteSignOnNode))]
public sealed class TokenScopeTests(SqliteSignOnNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_token_for_SCIM_has_no_other_permission_even_if_its_row_loses_the_scope()
    {
        var (d, bearers) = (await node.AddTenantAsync(), node.Service<BearerTokens>());
        var token = (await node.RunAsync($"token add {d} --tenant {d} --scope scim")).Output.Trim();
        Assert.Contains("\tscim\t", await node.OkAsync($"token list --tenant {d}"), StringComparison.Ordinal);
        await node.SqlAsync("UPDATE api_token SET is_for_scim = 0 WHERE name = $1 RETURNING name", d);
        using var client = new HttpClient { BaseAddress = node.Web };
        client.DefaultRequestHeaders.Authorization = new("Bearer", token);

        using var scim = await client.GetAsync("scim/v2/Users", Cancelled);
        using var api = await client.GetAsync($"{AdminEndpoints.Prefix}/users/ann@{d}", Cancelled);

        Assert.Equal((HttpStatusCode.OK, HttpStatusCode.Forbidden), (scim.StatusCode, api.StatusCode));
        Assert.DoesNotContain(Enum.GetValues<Permission>(), (await bearers.FindAsync(token, true, Cancelled))!.May);

        // Version 0.7.0 takes only tokens of 68 characters.
        Assert.NotEqual(68, token.Length);
        Assert.Null(await bearers.FindAsync($"mct_{token[^64..]}", true, Cancelled));
        await node.RefusedAsync("needs a tenant", "token add other --scope scim");
        await node.RefusedAsync("tenant-admin", $"token add other --scope scim --tenant {d} --role help-desk");
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_token_that_expires_restores_all_but_administrators_tokens_and_providers()
    {
        var (d, file) = (await node.AddTenantAsync(), Path.Combine(node.Running.DataDirectory, "brief-token"));
        await File.WriteAllTextAsync(file, (await node.RunAsync($"token add {d} --expires 1d")).Output, Cancelled);
        var (plain, strict) = (await node.AddTenantAsync(), await node.AddTenantAsync());
        await node.SetAsync(strict, new("https://id.far.test", "console", Required: true));
        await node.OkAsync($"admin add boss@{d} --tenant {d} --password", ManagedNode.Password);
        await node.OkAsync($"token add lasting --tenant {d}");
        await node.SetAsync(d, new("https://id.far.test", "console"));
        string[][] sources = [await node.BackUpAsync(), ["--backup", ManagedNode.BackupName]];
        Assert.False(await IsRefusedAsync(["tenant", "restore-backup", d, .. sources[0]]));
        foreach (var tenant in (string[])[d, plain, strict])
        {
            await node.OkAsync($"domain remove {tenant} --with-users");
            await node.OkAsync($"tenant remove {tenant}");
        }

        foreach (var source in sources)
        {
            Assert.True(await IsRefusedAsync(["tenant", "restore-backup", d, .. source]));
            Assert.False(await IsRefusedAsync(["tenant", "restore-backup", d, "--dry-run", .. source]));
        }

        Assert.False(await IsRefusedAsync(["tenant", "restore-backup", plain, .. sources[0]]));
        Assert.True(await IsRefusedAsync(["mailbox", "restore-backup", $"ann@{strict}", .. sources[0]]));
        Assert.False(await IsRefusedAsync(["mailbox", "restore-backup", $"ann@{d}", .. sources[0]]));
        (await node.LogInAsync($"ann@{d}")).Dispose();
        Assert.DoesNotContain("boss@", await node.OkAsync($"admin list --tenant {d}"), StringComparison.Ordinal);
        Assert.DoesNotContain("lasting", await node.OkAsync($"token list --tenant {d}"), StringComparison.Ordinal);
        await node.RefusedAsync("No login provider", $"sso show --tenant {d}");

        async Task<bool> IsRefusedAsync(string[] line)
        {
            var run = await CommandRun.AsPersonAsync(
                null, [.. line, "--url", $"{node.Running.Url}", "--token-file", file]);
            Assert.True(run.Code == 0 || run.Error.Contains("that expires", StringComparison.Ordinal), run.Error);
            return run.Code != 0;
        }
    }
}
