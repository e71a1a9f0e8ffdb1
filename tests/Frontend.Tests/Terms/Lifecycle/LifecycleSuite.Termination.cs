using System.Net;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Declarations;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms.Lifecycle;

public abstract partial class LifecycleSuite
{
    [Fact]
    public async Task A_tenant_with_every_feature_returns_whole_and_is_erased_only_after_its_time()
    {
        var d = (await FullTenant.AddAsync(node)).Name;
        await node.OkAsync($"tenant lock {d} --message Pay.");
        await node.OkAsync($"tenant suspend {d}");
        var (before, owners) = (await FullTenant.DescribeAsync(node, d), await FullTenant.ListOwnersAsync(node, d));
        var tenant = (await FindAsync($"ann@{d}")).Tenant.Value;

        await node.OkAsync($"tenant terminate {d}");
        await AgeAsync(13);
        await node.OkAsync($"tenant terminate {d} --undo");
        Assert.Equal(before, await FullTenant.DescribeAsync(node, d));

        await node.OkAsync($"tenant terminate {d}");
        await AgeAsync(14);
        await FinishJobAsync("removed-users");
        await node.RefusedAsync("no tenant", $"tenant terminate {d} --undo");
        foreach (var owner in owners)
        {
            foreach (var table in Features.Tables.Where(
                one => one.Owner == owner.Kind && one.Transfer is Transfer.Rows or Transfer.Files))
            {
                Assert.Empty(await node.SqlAsync(
                    $"SELECT '{table.Name}' FROM {table.Name} WHERE {table.Where}", table.IsByName ? d : owner.Id));
            }
        }

        Assert.Single(await node.SqlAsync("SELECT actor FROM audit WHERE action = 'tenant.remove' AND target = $1", d));

        async Task AgeAsync(long days)
        {
            await node.SqlAsync("UPDATE termination SET since = since - $2 WHERE tenant = $1", tenant, days * 86400000);
            await FinishJobAsync("terminated-tenants");
        }
    }

    [Fact]
    public async Task Orders_for_a_terminated_tenants_names_are_refused_until_it_is_erased()
    {
        var d = await node.AddTenantAsync();
        await node.AppendAsync($"ann@{d}", "INBOX", ["mail"]);
        await node.OkAsync($"tenant terminate {d}");
        using var api = node.Running.Client();

        foreach (var (path, json) in ((string, string)[])
        [
            ($"tenants/{d}", "{}"), ($"domains/{d}", """{"tenant":"next"}"""),
            ($"domains/new.{d}", $$"""{"tenant":"{{d}}"}"""), ($"users/ann@{d}", """{"password":"a new password"}"""),
            ($"users/cy@{d}", """{"password":"a new password"}"""),
            ($"administrators/boss@{d}", $$"""{"tenant":"{{d}}","password":"a new password"}"""),
        ])
        {
            using var body = new StringContent(json, Encoding.UTF8, "application/json");
            using var answer = await api.PutAsync($"/admin/v1/{path}", body, Cancelled);
            Assert.Equal(HttpStatusCode.Conflict, answer.StatusCode);
            Has("\"terminated\"", await answer.Content.ReadAsStringAsync(Cancelled));
        }

        using var import = new StringContent(
            $$"""{"tenant":"{{d}}","users":[{"address":"cy@new.{{d}}","password":"{PLAIN}a secret"}],"aliases":[]}""",
            Encoding.UTF8, "application/json");
        using var imported = await api.PostAsync("/admin/v1/imports", import, Cancelled);
        Has("is terminated", await imported.Content.ReadAsStringAsync(Cancelled));
        await node.RefusedAsync("terminated", $"tenant resume {d}");
        Has("terminated", await node.OkAsync($"search tenants {d}"));
        await node.OkAsync($"tenant terminate {d} --for-good");
        Assert.NotEmpty((await node.RunAsync($"tenant terminate {d} --undo")).Error);
        await FinishJobAsync("terminated-tenants");
        await node.AddTenantAsync(d);
        Assert.Empty(await node.DescribeAsync($"ann@{d}"));
    }

    [Fact]
    public async Task A_backup_is_not_restored_into_a_tenant_that_will_be_erased()
    {
        var d = await node.AddTenantAsync();
        await node.AppendAsync($"ann@{d}", "INBOX", ["mail"]);
        var backup = await node.BackUpAsync();
        await node.OkAsync($"tenant terminate {d}");

        await node.RefusedAsync("would be erased", $"tenant restore-backup {d}", backup);

        await node.OkAsync($"tenant terminate {d} --for-good");
        await FinishJobAsync("terminated-tenants");
        Has("1 messages were restored", await node.OkAsync($"tenant restore-backup {d}", backup));
    }

    [Fact]
    public async Task A_tenant_with_more_users_than_one_batch_is_erased()
    {
        var d = await node.AddTenantAsync();
        var tenant = (await FindAsync($"ann@{d}")).Tenant.Value;
        _ = await node.Service<IDirectoryStore>().AddAccountsAsync(
            d, [.. Enumerable.Range(0, 500).Select(static n => ($"u{n}", (ScramKeys?)null))], Cancelled);

        await node.OkAsync($"tenant terminate {d} --for-good");
        await FinishJobAsync("terminated-tenants");

        await node.RefusedAsync("no tenant", $"tenant show {d}");
        Assert.Empty(await node.SqlAsync(
            "SELECT folded FROM account WHERE abs(tenant) = $1 AND coalesce(removed, 0) <> -1", tenant));

        // Other tests would spend seconds on erasing these empty mailboxes.
        await node.SqlAsync("DELETE FROM account WHERE tenant = $1", -tenant);
    }

    [Fact]
    public async Task Removing_a_tenant_names_the_users_who_can_no_longer_be_restored()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"domain remove {d} --with-users");

        Assert.Matches($"(?s)ann@{d}.*cannot be restored", await node.OkAsync($"tenant remove {d}"));
    }

    private Task FinishJobAsync(string name) => Until.TrueAsync(async () => !await RunJobAsync(name));
}
