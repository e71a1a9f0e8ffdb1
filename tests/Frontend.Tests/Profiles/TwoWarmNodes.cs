using System.Text.RegularExpressions;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Profiles;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Admin;
using MailCluster.Storage.Stores;
using MailCluster.Testing;
using MailCluster.Testing.Dns;
using Microsoft.Extensions.DependencyInjection;
using Xunit;
using World = MailCluster.Frontend.Tests.Admin.RoleTableTests.World;

namespace MailCluster.Frontend.Tests.Profiles;

/// <summary>A cluster of two nodes without jobs. One makes a change, and the other one's cache is checked.</summary>
public sealed partial class TwoWarmNodes : IAsyncLifetime
{
    /// <summary>The user ann uses every cached feature, and the settings of bob and of the tenant name her.</summary>
    internal static readonly string[] EveryFeature =
    [
        """PUT plans/{domain} {"mailboxStorage":"2G","sending":{"userRecipientsPerHour":"99"}}""",
        """PATCH tenants/{tenant} {"plan":"{domain}"}""",
        $$"""PUT users/{address}/password {"password":"{{RoleTable.Secret}}"}""",
        """POST users {"address":"bob@{domain}","password":"correct horse"}""",
        """POST domains {"name":"second.{domain}","tenant":"{tenant}"}""",
        """POST aliases {"address":"list@second.{domain}","targets":["{address}"]}""",
        """POST tenants/{tenant}/groups {"name":"Staff","address":"staff@second.{domain}","members":["{address}"]}""",
        """PUT users/{address}/sieve/own {"content":"keep;","activate":true}""",
        """PUT tenants/{tenant}/sieve/own {"content":"keep;","activate":true}""",
        """PUT users/{address}/reply {"text":"Away."}""",
        """PUT users/{address}/forwarding {"targets":["bob@{domain}"]}""",
        "PUT users/{address}/send-as/staff@second.{domain}",
        "PUT users/bob@{domain}/send-as/ann+shop@{domain}",
        """PUT tenants/{tenant}/archive {"address":"{address}"}""",
        LoginNameRoles.Add,
    ];

    private const string ListAddresses = """
        SELECT n.folded || '@' || d.folded FROM domain d JOIN (
            SELECT domain, folded FROM account UNION SELECT domain, folded FROM alias) n ON n.domain = d.id
        WHERE d.tenant = $1
        """;

    private readonly LoopbackDns _dns = new();
    private readonly RoleTableTests.Api _api = new();
    private World _stranger = null!;

    public RunningNode Changing { get; private set; } = null!;

    internal WarmNode Warm { get; private set; } = null!;

    internal ISqlEngine Engine => Changing.Node.Services.GetRequiredService<ISqlEngine>();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        Assert.SkipWhen(PostgresServer.Missing is not null, PostgresServer.Missing ?? "");
        var database = await MigratedStore.NewDatabaseAsync(PostgresServer.Shared);
        Changing = await StartAsync("a", database);
        await _api.ServeAsync(Changing);
        Warm = new(await StartAsync("b", database));
        _stranger = await AddTenantAsync(EveryFeature);
    }

    public async ValueTask DisposeAsync()
    {
        if (Warm is not null)
        {
            await Warm.Running.DisposeAsync();
            await _api.DisposeAsync();
        }

        await _dns.DisposeAsync();
    }

    /// <summary>Adds a tenant. No change names its user "neighbour".</summary>
    internal Task<World> AddTenantAsync(params string[] before) =>
        _api.AddTenantAsync(["""POST users {"address":"neighbour@{domain}","password":"correct horse"}""", .. before]);

    internal Task<(int Status, string Body)> SendAsync(RoleRow row, World world) =>
        _api.SendAsync(Caller.Host, row, world);

    /// <summary>Makes a change while the other node has everything cached, and returns the faults.</summary>
    /// <param name="request">A text with the addresses and domains that the change may add.</param>
    /// <param name="sparesNeighbour">The change must not cost the other users of the domain a lookup either.</param>
    internal async Task<List<string>> CheckAsync(World world, string request, bool sparesNeighbour, Func<Task> change)
    {
        await Warm.CatchUpAsync(Engine);
        Warm.Cache.Clear();
        await Warm.UseHostAsync();
        await UseStrangerAsync();
        await UseTenantAsync(world, request);

        await change();

        await Warm.CatchUpAsync(Engine);
        var faults = await Warm.ListStaleAsync();
        if (faults.Count > 0)
        {
            // Some routes continue in the background, and may have committed during the comparison.
            await Warm.CatchUpAsync(Engine);
            faults = await Warm.ListStaleAsync();
        }

        await Warm.UseHostAsync();
        faults.AddRange((await Warm.ListReadsAsync(UseStrangerAsync)).Select(table => $"Another tenant reads {table}"));
        if (sparesNeighbour)
        {
            var reads = await Warm.ListReadsAsync(() => Warm.UseAddressAsync(world.Fill("neighbour@{domain}")));
            faults.AddRange(reads.Select(table => $"Another user reads {table}"));
        }

        return faults;
    }

    [GeneratedRegex(@"(?:([\w.+-]+)@)?([\w.-]+\.test)")]
    private static partial Regex Name();

    private async Task UseStrangerAsync()
    {
        await Warm.UseDomainAsync(_stranger.Fill("{domain}"));
        await Warm.UseAddressAsync(_stranger.Fill("{address}"));
        await Warm.UseAddressAsync(_stranger.Tenant);
    }

    private async Task UseTenantAsync(World world, string request)
    {
        var present = await Engine.ReadAsync(
            session => session.ListAsync(ListAddresses, row => row.Text(0), world.Id.Value), Token);
        var names = Name().Matches(string.Join(' ', [world.Fill($"{{address}} {request}"), .. present]));
        await Warm.Service<MailProfiles>().FindAsync(world.Account.Mailbox);
        await Warm.UseAddressAsync(world.Tenant);
        await Warm.UseAddressAsync($"{world.Tenant}-2");
        foreach (var domain in names.Select(name => name.Groups[2].Value).Distinct())
        {
            await Warm.UseDomainAsync(domain);
        }

        foreach (var address in names.Where(name => name.Groups[1].Success).Select(name => name.Value).Distinct())
        {
            await Warm.UseAddressAsync(address);
        }
    }

    private async Task<RunningNode> StartAsync(string name, string database)
    {
        var node = new RunningNode
        {
            MayChangeHost = true,
            Resolver = _dns.EndPoint,
            Settings =
            {
                ["Node:Name"] = name,
                ["Store:Kind"] = "PostgreSql",
                ["Store:ConnectionString"] = database,
                ["Cluster:Endpoint"] = FreePort.OnLoopback().ToString(),
                ["Acme:DirectoryUrl"] = "https://ca.invalid/directory",
                ["Web:Bindings:0:Endpoint"] = "127.0.0.1:0",
                ["Web:Bindings:0:Tls"] = "None",
                ["Import:Enabled"] = "true",
                ["Jmap:Enabled"] = "true",
                ["Jmap:AllowPlainHttp"] = "true",
                ["Sieve:Bindings:0:Name"] = "sieve",
                ["Sieve:Bindings:0:Endpoint"] = "127.0.0.1:0",
                ["Sieve:LoginType"] = "PlainTextLogin",
            },
        };
        await node.InitializeAsync();
        await node.Node.Services.GetRequiredService<JobRunner>().DisposeAsync();
        return node;
    }
}
