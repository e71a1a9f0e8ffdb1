using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Frontend.Tests.Admin;
using MailCluster.Frontend.Tests.Jmap;
using MailCluster.Frontend.Tests.RoundTrips;
using MailCluster.Storage.Stores.Accounts.Ldap;
using MailCluster.Storage.Stores.Sharing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Profiles;

/// <summary>The changes that do not come through the admin API.</summary>
public sealed partial class PostgresNoticeTests
{
    [Fact]
    public async Task Changes_by_ManageSieve_reach_the_other_node()
    {
        var world = await nodes.AddTenantAsync(TwoWarmNodes.EveryFeature);
        using var client = new LineClient(nodes.Changing, "sieve");
        var login = Encoding.UTF8.GetBytes($"\0{world.Fill("{address}")}\0{RoleTable.Secret}");
        await client.ReadAsync("OK");
        await client.AskAsync($"AUTHENTICATE \"PLAIN\" \"{Convert.ToBase64String(login)}\"", "OK");
        string[] commands =
        [
            "PUTSCRIPT 'main' 'discard;'", "SETACTIVE 'main'", "SETACTIVE ''", "DELETESCRIPT 'main'",
            "RENAMESCRIPT 'own' 'main'",
        ];
        foreach (var command in commands)
        {
            await AssertNoticedAsync(world, () => client.AskAsync(command.Replace('\'', '"'), "OK"));
        }
    }

    [Fact]
    public async Task Changes_by_JMAP_reach_the_other_node()
    {
        var world = await nodes.AddTenantAsync(TwoWarmNodes.EveryFeature);
        using var client = await IndexedMailbox.ConnectAsync(nodes.Changing, world.Fill("{address}"), RoleTable.Secret);
        var blobId = await client.UploadAsync("discard;"u8.ToArray(), "application/sieve");
        var create = new { one = new { name = "main", blobId } };
        (string Method, object Arguments)[] calls =
        [
            ("VacationResponse/set", new { update = new { singleton = new { isEnabled = false } } }),
            ("VacationResponse/set", new { update = new { singleton = new { isEnabled = true } } }),
            ("SieveScript/set", new { create, onSuccessActivateScript = "#one" }),
            ("SieveScript/set", new { onSuccessDeactivateScript = true }),
        ];
        foreach (var (method, arguments) in calls)
        {
            await AssertNoticedAsync(world, () => client.CallAsync(method, arguments));
        }
    }

    [Fact]
    public async Task Changes_by_SCIM_reach_the_other_node()
    {
        var world = await nodes.AddTenantAsync(
            [.. TwoWarmNodes.EveryFeature, """POST tokens {"name":"{domain}","tenant":"{tenant}"}"""]);
        var web = nodes.Changing.Node.Listeners.First(one => one.Binding == "web").Endpoint;
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        client.DefaultRequestHeaders.Authorization = new("Bearer", world.Fill("{token}"));
        var ann = await FindAsync("Users", "userName eq \"{address}\"");
        var staff = await FindAsync("Groups", "displayName eq \"Staff\"");
        string[] requests =
        [
            "POST Users {'userName':'cy@{domain}'}",
            $"PATCH {ann} {Replace("displayName", "'Ann Lee'")}",
            $"PATCH {ann} {Replace("active", "false")}",
            $"PATCH {ann} {Replace("active", "true")}",
            $"PATCH {ann} {Replace("userName", "'lee@{domain}'")}",
            $"PATCH {staff} {Replace("members", "[]")}",
            $"DELETE {staff}",
            $"DELETE {ann}",
        ];
        foreach (var request in requests)
        {
            await AssertNoticedAsync(world, () => SendAsync(request.Split(' ', 3)));
        }

        static string Replace(string path, string value) =>
            $"{{'Operations':[{{'op':'replace','path':'{path}','value':{value}}}]}}";

        async Task<string> FindAsync(string kind, string filter) =>
            $"{kind}/{JsonNode.Parse(await SendAsync(["GET", $"{kind}?filter={filter}"]))!["Resources"]![0]!["id"]}";

        async Task<string> SendAsync(string[] parts)
        {
            using var request = new HttpRequestMessage(new(parts[0]), world.Fill($"http://{web}/scim/v2/{parts[1]}"));
            if (parts is [_, _, var body])
            {
                request.Content = new StringContent(world.Fill(body).Replace('\'', '"'), null, "application/scim+json");
            }

            using var response = await client.SendAsync(request, Token);
            var text = await response.Content.ReadAsStringAsync(Token);
            Assert.True(response.IsSuccessStatusCode, text);
            return text;
        }
    }

    [Fact]
    public async Task Every_step_of_a_directory_sync_reaches_the_other_node()
    {
        var world = await nodes.AddTenantAsync(TwoWarmNodes.EveryFeature);
        var directories = nodes.Changing.Node.Services.GetRequiredService<TenantDirectoryStore>();
        var syncs = nodes.Changing.Node.Services.GetRequiredService<DirectorySyncStore>();
        var domain = (await nodes.Changing.Node.Store.Directory.FindDomainAsync(world.Fill("{domain}"), Token))!;
        await directories.SetAsync(world.Id, "{}", null, null, Token);
        TenantContents stored = null!;
        Func<SyncStep>[] steps =
        [
            () => Step(SyncAction.Add, "cy") with { Key = "cy" },
            () => Step(SyncAction.Link, "ann") with { Key = "ann" },
            () => Step(SyncAction.SetName, "ann") with { DisplayName = "Ann Lee" },
            () => Step(SyncAction.Suspend, "ann"),
            () => Step(SyncAction.Resume, "ann"),
            () => Step(SyncAction.Forward, "cy") with { Targets = ["cy@far.test"] },
            () => Step(SyncAction.SetGroup, "") with { Group = new(null, "team", "Team", []) },
            () => Step(SyncAction.SetAlias, "team") with { Targets = ["a@b.test"], IsGroup = true, GroupKey = "team" },
            () => Step(SyncAction.SetGroup, "") with { Group = new(Team(), "team", "Crew") },
            () => Step(SyncAction.RemoveGroup, "") with { Group = new(Team(), "team", "Crew") },
            () => Step(SyncAction.RemoveAlias, "cy"),
            () => Step(SyncAction.Rename, "ann") with { Address = new(domain, "lee") },
            () => Step(SyncAction.SetLogin, "lee") with { HasNoLogin = true },
        ];
        var untested = Enum.GetValues<SyncAction>().ToHashSet();
        var claim = (await directories.ClaimAsync(world.Id, onlyIfDue: false, Token))!;
        foreach (var next in steps)
        {
            stored = await syncs.ReadAsync(world.Id, Token);
            var step = next();
            untested.Remove(step.Action);
            await AssertNoticedAsync(world, () => syncs.WriteAsync(claim, [step], _ => { }, Token));
        }

        Assert.Empty(untested);

        StoredGroup Team() => stored.Groups.Single(group => group.Key == "team");

        SyncStep Step(SyncAction action, string name) =>
            new(action, new(domain, name)) { User = stored.Users.FirstOrDefault(user => user.Address.Name == name) };
    }

    /// <summary>Also fails if the change sends no notice, which means that it was refused.</summary>
    private async Task AssertNoticedAsync(RoleTableTests.World world, Func<Task> change)
    {
        var version = 0L;
        AssertNone(await nodes.CheckAsync(world, "cy@{domain} lee@{domain} team@{domain}", sparesNeighbour: true, () =>
        {
            version = nodes.Warm.Cache.Version;
            return change();
        }));
        Assert.NotEqual(version, nodes.Warm.Cache.Version);
    }
}
