using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Admin.Access.Audit;
using MailCluster.Admin.Http;
using MailCluster.Admin.Operations;
using MailCluster.Shared;
using MailCluster.Testing.Dns;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Admin;

/// <summary>Calls every route as every role, on the caller's own tenant and on another (invariant I9).</summary>
public sealed partial class RoleTableTests(RoleTableTests.Api api) : IClassFixture<RoleTableTests.Api>
{
    private static readonly Who[] s_roles =
    [
        Who.Host, Who.HostReadToken, Who.HostHelpDesk, Who.Tenant, Who.TenantReadToken, Who.TenantHelpDesk, Who.User,
    ];

    public static TheoryData<string> Routes => [.. RoleTable.Rows.Select(row => row.Route)];

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public void Every_route_has_one_row_in_the_table()
    {
        var listed = RoleTable.Rows.Select(row => row.Route).ToArray();

        Assert.True(
            !api.Routes.Except(listed).Any(), $"Add to RoleTable: {string.Join(", ", api.Routes.Except(listed))}");
        Assert.Equal(api.Routes.Order(), listed.Order());
    }

    [Theory]
    [MemberData(nameof(Routes))]
    [Trait("Tier", "full")]
    public async Task Only_the_listed_roles_can_call_a_route_and_a_change_is_audited(string route)
    {
        var row = RoleTable.Rows.Single(one => one.Route == route);
        var (own, other) = (await api.AddTenantAsync(row.Before), api.Other);
        var before = await api.NewestEntryAsync();
        foreach (var role in s_roles.Where(role => !row.Allowed.HasFlag(role)))
        {
            AssertRefused(row, role, await api.SendAsync(own.CallerAs(role), row, own));
        }

        // The last caller is a neighbour: another user of the same tenant.
        foreach (var caller in s_roles.Where(role => role >= Who.Tenant).Select(other.CallerAs)
            .Append(own.CallerAs(Who.User) with { Account = new AccountId(own.Account.Value - 1) }))
        {
            var answer = await api.SendAsync(caller, row, own);
            if (answer.Status != 200 || (row.Path ?? row.Route).Contains('{') || row.Body is not null)
            {
                AssertRefused(row, caller, answer);
            }
            else
            {
                Assert.DoesNotContain(own.Tenant, answer.Body, StringComparison.Ordinal);
            }
        }

        Assert.Equal(before.Id, (await api.NewestEntryAsync()).Id);
        foreach (var role in s_roles.Where(role => row.Allowed.HasFlag(role)))
        {
            await AssertAllowedAsync(row, role, own);
            own = row.Audit is null ? own : await api.AddTenantAsync(role == Last(row) ? [] : row.Before);
        }
    }

    private static Who Last(RoleRow row) => s_roles.Last(role => row.Allowed.HasFlag(role));

    private static void AssertRefused(RoleRow row, object caller, (int Status, string Body) answer) => Assert.True(
        answer.Status is 403 or 404 && answer.Status != row.Status, $"{caller} got {answer.Status} {answer.Body}");

    private async Task AssertAllowedAsync(RoleRow row, Who role, World own)
    {
        var (caller, before) = (own.CallerAs(role), await api.NewestEntryAsync());
        var (status, body) = await api.SendAsync(caller, row, own);

        Assert.True(row.Status is null ? status is >= 200 and < 300 : status == row.Status, $"{role}: {status} {body}");
        var entry = await api.NewestEntryAsync();
        if (row.Audit is null)
        {
            Assert.True(caller.CanWrite || entry.Id == before.Id, $"{role} changed something: {entry}");
            return;
        }

        Assert.True(entry.Id > before.Id, $"{role} left no audit entry.");
        Assert.StartsWith(row.Audit, entry.Action, StringComparison.Ordinal);
        Assert.Equal((caller.Name, caller.Source), (entry.Actor, entry.Source));
        Assert.True(
            role == Who.Host || entry.Tenant?.Contains(own.Tenant, StringComparison.Ordinal) == true, $"{entry}");
        Assert.DoesNotContain(RoleTable.Secret, $"{entry} {string.Join(' ', entry.Changes)}", StringComparison.Ordinal);
    }

    /// <summary>A tenant with one domain and one user.</summary>
    internal sealed partial record World(string Tenant, TenantId Id, AccountId Account)
    {
        public string Responses { get; set; } = "";

        public Caller CallerAs(Who who) => (who switch
        {
            Who.Host or Who.HostReadToken => Caller.Host,
            Who.HostHelpDesk => new(Role.HelpDesk, null, ""),
            Who.TenantHelpDesk => new(Role.HelpDesk, Id, ""),
            Who.User => new(Role.User, Id, "") { Account = Account },
            _ => new(Role.TenantAdministrator, Id, ""),
        }) with
        {
            Name = who.ToString(), Source = "192.0.2.1",
            CanWrite = who is not (Who.HostReadToken or Who.TenantReadToken),
        };

        public string Fill(string text) => Placeholder().Replace(text, match => match.Groups[1].Value switch
        {
            "tenant" => Tenant,
            "domain" => $"{Tenant}.test",
            "address" => $"ann@{Tenant}.test",
            var field => Regex.Match(Responses, $"\"{field}\":\"?([^\",}}]*)") is { Success: true } found
                ? found.Groups[1].Value : throw new InvalidOperationException($"No earlier response has \"{field}\"."),
        });

        [GeneratedRegex(@"\{([a-z][A-Za-z]*)\}")]
        private static partial Regex Placeholder();
    }

    /// <summary>Serves the routes in memory, because a mailbox user has no token to send.</summary>
    public sealed class Api : IAsyncLifetime
    {
        private readonly LoopbackDns _dns = new();
        private RunningNode _node = null!;
        private RequestDelegate _pipeline = null!;
        private int _tenants = 1000;

        public string[] Routes { get; private set; } = [];

        internal World Other { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            _node = new RunningNode { MayChangeHost = true, Resolver = _dns.EndPoint };
            _node.Settings["Acme:DirectoryUrl"] = "https://ca.invalid/directory";
            _node.Settings["Web:Bindings:0:Endpoint"] = "127.0.0.1:0";
            _node.Settings["Web:Bindings:0:Tls"] = "None";
            _node.Settings["Import:Enabled"] = "true";
            await _node.InitializeAsync();
            await ServeAsync(_node);
        }

        /// <summary>Serves the routes of this node, and stops it at the end.</summary>
        internal async Task ServeAsync(RunningNode node)
        {
            _node = node;
            _pipeline = new ApplicationBuilder(_node.Node.Services).UseRouting().UseEndpoints(routes =>
            {
                routes.MapAdmin();
                Routes =
                [
                    .. routes.DataSources.SelectMany(source => source.Endpoints).OfType<RouteEndpoint>().Select(route =>
                        $"{route.Metadata.GetRequiredMetadata<HttpMethodMetadata>().HttpMethods[0]} "
                        + route.RoutePattern.RawText![(AdminEndpoints.Prefix.Length + 1)..]),
                ];
            }).Build();
            Other = await AddTenantAsync([]);
        }

        public async ValueTask DisposeAsync()
        {
            await _node.DisposeAsync();
            await _dns.DisposeAsync();
        }

        internal async Task<World> AddTenantAsync(string[] before)
        {
            var name = $"tenant{Interlocked.Increment(ref _tenants)}";
            var directory = _node.Node.Store.Directory;
            await directory.AddDomainAsync(name, $"{name}.test", Cancelled);
            await directory.AddAccountsAsync($"{name}.test", [("ann", null)], Cancelled);
            var ann = (await directory.FindAccountAsync("ann", $"{name}.test", Cancelled))!;
            var world = new World(name, ann.Tenant, ann.Id);
            foreach (var step in before)
            {
                if (step == PolicyRoles.Quarantine)
                {
                    world.Responses = await PolicyRoles.QuarantineAsync(_node.Node.Services, ann);
                    continue;
                }

                var byTenant = step.StartsWith("tenant ", StringComparison.Ordinal);
                var parts = step[(byTenant ? "tenant ".Length : 0)..].Split(' ', 3);
                var (status, body) = await SendAsync(
                    world.CallerAs(byTenant ? Who.Tenant : Who.Host),
                    new RoleRow($"{parts[0]} {parts[1]}", Who.Host, Body: parts.ElementAtOrDefault(2)), world);
                Assert.True(status < 300, $"{step}: {status} {body}");
                world.Responses = body + world.Responses;
            }

            return world;
        }

        internal async Task<AuditView> NewestEntryAsync() =>
            (await _node.Node.Services.GetRequiredService<AuditOperations>()
                .ListAsync(Caller.Host, default, new(null, 1), Cancelled)).Value!.Items is [var entry]
                ? entry : new(0, default, "", "", null, "", null, "", []);

        internal async Task<(int Status, string Body)> SendAsync(Caller caller, RoleRow row, World target)
        {
            await using var scope = _node.Node.Services.CreateAsyncScope();
            scope.ServiceProvider.GetRequiredService<RequestCaller>().Caller = caller;
            using var request = new MemoryStream(Encoding.UTF8.GetBytes(target.Fill(row.Body ?? "")));
            using var response = new MemoryStream();
            var context = new DefaultHttpContext { RequestServices = scope.ServiceProvider };
            var (route, http) = (row.Route.Split(' '), context.Request);
            var url = target.Fill(row.Path ?? route[1]).Split('?');
            (http.Method, http.Path) = (route[0], $"{AdminEndpoints.Prefix}/{url[0]}");
            http.QueryString = new QueryString(url is [_, var query] ? $"?{query}" : null);
            (http.Body, http.ContentType) = (request, row.Body is null ? null : row.ContentType);
            context.Features.Set<IHttpRequestBodyDetectionFeature>(new BodyDetection(row.Body is not null));
            context.Response.Body = response;
            await _pipeline(context);
            await context.Response.CompleteAsync();
            return (context.Response.StatusCode, Encoding.UTF8.GetString(response.ToArray()));
        }

        private sealed record BodyDetection(bool CanHaveBody) : IHttpRequestBodyDetectionFeature;
    }
}
