using System.Globalization;
using Xunit;

namespace MailCluster.Integration.MailModel;

/// <summary>Applies the settings of one generated host through the admin API.</summary>
internal sealed class ModelSetup(ModelNode node, ModelHost host)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public async Task SetUpAsync()
    {
        foreach (ModelTenant tenant in host.Tenants)
        {
            await node.AddDomainAsync(tenant.Domain, tenant.Domain);
            foreach (ModelUser user in tenant.Users)
            {
                await PutAsync($"users/{user.Address}", new { password = ModelNode.Password });
            }
        }

        foreach (ModelTenant tenant in host.Tenants)
        {
            await SetUpAsync(tenant);
        }

        foreach (ModelUser user in host.Users)
        {
            await SetUpAsync(user);
        }

        foreach (ModelTenant tenant in host.Tenants.Where(tenant => tenant.Membership != ModelMembership.NotShared))
        {
            await ShareAsync(tenant);
        }
    }

    public async Task SetSuspendedAsync(bool suspended)
    {
        foreach (ModelUser user in host.Users.Where(user => user.WillBeSuspended))
        {
            await PutAsync($"users/{user.Address}/suspension", new { suspended });
        }

        foreach (ModelTenant tenant in host.Tenants.Where(tenant => tenant.WillBeSuspended))
        {
            await node.CallAsync(HttpMethod.Patch, $"tenants/{tenant.Domain}", new { suspended });
        }
    }

    public Task SetMoveAsync(ModelUser user, string state) =>
        node.CallAsync(HttpMethod.Post, "moves", new { state, users = new[] { user.Address }, force = true });

    public Task SetLimitAsync(ModelTenant tenant, int limit) => node.CallAsync(
        HttpMethod.Patch, $"sending/tenants/{tenant.Domain}",
        new { userRecipientsPerDay = limit.ToString(CultureInfo.InvariantCulture) });

    private static string ScriptOf(ModelUser user) =>
        """require ["copy", "editheader", "enotify", "envelope", "fileinto", "reject", "vacation"];"""
        + user.Script switch
        {
            ModelScript.Redirect => $"redirect \"{user.ScriptAddress}\";",
            ModelScript.RedirectCopy => $"redirect :copy \"{user.ScriptAddress}\";",
            ModelScript.Vacation => $"vacation :from \"{user.ScriptAddress}\" \"{user.Text}\";",
            // A reason that is not ASCII cannot be given in the SMTP session, so it causes a bounce.
            ModelScript.Reject => $"reject \"{user.Text} ü\";",
            ModelScript.Notify => $"notify \"mailto:{user.FarAddress}\";",
            ModelScript.DiscardAliasMail => "if envelope :localpart \"to\" \"info\" { discard; }",
            _ => string.Concat(Enumerable.Range(0, 9).Select(n => $"addheader \"X-{n}\" \"1\"; fileinto \"F{n}\";")),
        };

    private Task<HttpContent> PutAsync(string path, object? body = null) => node.CallAsync(HttpMethod.Put, path, body);

    private async Task ShareAsync(ModelTenant tenant)
    {
        (string path, string member) = ($"shared-mailboxes/{tenant.Users[1].Address}", tenant.Users[0].Address);
        await node.CallAsync(HttpMethod.Post, $"{path}/convert");
        await node.CallAsync(
            HttpMethod.Patch, path, new { copySent = tenant.Membership != ModelMembership.Sends });
        if (tenant.Membership == ModelMembership.GroupSendsWithCopy)
        {
            await node.CallAsync(
                HttpMethod.Post, $"tenants/{tenant.Domain}/groups", new { name = "team", members = new[] { member } });
            member = "$team";
        }

        await PutAsync(
            $"{path}/members/{member}", new { write = true, send = tenant.Membership >= ModelMembership.Sends });
    }

    private async Task SetUpAsync(ModelTenant tenant)
    {
        if (tenant.HasRelayHost)
        {
            await PutAsync($"domains/{tenant.Domain}/relay", new { hosts = (string[])[node.RelayHost] });
        }

        await node.CallAsync(
            HttpMethod.Post, $"tenants/{tenant.Domain}/groups",
            new
            {
                name = "staff", address = tenant.Staff, writers = tenant.StaffWriters,
                members = tenant.Aliases["staff"],
            });

        // Only an import accepts an alias that names itself, as Postfix's tables do to keep a copy.
        var aliases = tenant.Aliases.Where(alias => alias.Key != "staff").Select(
            alias => new { address = $"{alias.Key}@{tenant.Domain}", targets = alias.Value });
        HttpContent imported =
            await node.CallAsync(HttpMethod.Post, "imports", new { users = Array.Empty<object>(), aliases });
        Assert.Contains("\"faults\":[]", await imported.ReadAsStringAsync(Cancelled), StringComparison.Ordinal);
        if (tenant.WildcardTarget is not null)
        {
            await node.AddDomainAsync(tenant.WildcardDomain, tenant.Domain);
            await PutAsync(
                $"aliases/*@{tenant.WildcardDomain}", new { targets = (string[])[$"*@{tenant.WildcardTarget}"] });
        }

        if (tenant.HasArchive)
        {
            string content = $"require \"copy\"; redirect :copy \"{tenant.Archive}\";";
            await PutAsync($"tenants/{tenant.Domain}/sieve/main", new { content, activate = true });
        }

        if (tenant.Vault is { } vault)
        {
            if (ModelRoutes.DomainOf(vault) == tenant.Domain)
            {
                await PutAsync($"users/{vault}", new { password = ModelNode.Password });
                await PutAsync($"users/{vault}/sieve/main", new { content = "discard;", activate = true });
                await PutAsync($"users/{vault}/reply", new { subject = "Away", text = vault });
            }

            await PutAsync($"tenants/{tenant.Domain}/archive", new { address = vault });
        }

        if (tenant.Limit is { } limit)
        {
            await SetLimitAsync(tenant, limit);
        }

        if (tenant.HasQuarantine)
        {
            await PutAsync($"tenants/{tenant.Domain}/quarantine", new { enabled = true });
        }
    }

    private async Task SetUpAsync(ModelUser user)
    {
        string path = $"users/{user.Address}";
        if (user.Forwards.Length > 0)
        {
            await PutAsync($"{path}/forwarding", new { targets = user.Forwards, keepsCopy = user.KeepsCopy });
        }

        if (user.Script != ModelScript.None)
        {
            await PutAsync($"{path}/sieve/main", new { content = ScriptOf(user), activate = true });
        }

        if (user.IsOutOfOffice)
        {
            await PutAsync($"{path}/reply", new { subject = "Away", text = user.Text });
        }

        if (user.Grant is not null)
        {
            await PutAsync($"{path}/send-as/{user.Grant}");
        }

        if (user.Blocks is not null)
        {
            await node.CallAsync(
                HttpMethod.Post, $"{path}/senders", new { action = "block", senders = (string[])[user.Blocks] });
        }
    }
}
