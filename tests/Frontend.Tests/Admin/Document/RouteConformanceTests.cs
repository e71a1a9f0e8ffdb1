using Xunit;

namespace MailCluster.Frontend.Tests.Admin.Document;

/// <summary>Calls each route of <see cref="RoleTable"/>, and compares the exchange with the OpenAPI document.</summary>
[Trait("Tier", "full")]
public sealed class RouteConformanceTests(RouteConformanceTests.Fixture fixture, RoleTableTests.Api api)
    : IClassFixture<RouteConformanceTests.Fixture>, IClassFixture<RoleTableTests.Api>
{
    /// <summary>This row sends a short spelling, which the node accepts although the document omits it.</summary>
    private const string ShortSpelling = "PUT domains/{domain}/dkim";

    public static TheoryData<string> Routes => RoleTableTests.Routes;

    [Theory]
    [MemberData(nameof(Routes))]
    public async Task A_route_takes_and_returns_what_the_document_says(string route)
    {
        var row = RoleTable.Rows.Single(one => one.Route == route);
        var own = await api.AddTenantAsync(row.Before);
        var host = own.CallerAs(Who.Host);
        List<string> faults = [];
        if (row.Body is not null && route != ShortSpelling)
        {
            faults.AddRange(fixture.Document.FaultsOfRequest(route, own.Fill(row.Body)));
        }

        // Another tenant is refused. The host's second call finds the object changed or gone.
        foreach (var caller in new[] { api.Other.CallerAs(Who.Tenant), host, host })
        {
            var (status, body) = await api.SendAsync(caller, row, own);
            faults.AddRange(fixture.Document.FaultsOfResponse(route, status, mediaType: null, body));
        }

        Assert.True(faults.Count == 0, string.Join('\n', faults.Distinct()));
    }

    public sealed class Fixture : IAsyncLifetime
    {
        internal ApiDocument Document { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            await using var node = new RunningNode { MayChangeHost = true };
            await node.InitializeAsync();
            Document = new ApiDocument(await ApiDocument.FetchAsync(node));
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
