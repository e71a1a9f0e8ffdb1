using System.Net;
using MailCluster.Admin.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Admin;

/// <summary>This class has only one test, because it needs a node that has not received any request yet.</summary>
public sealed class AdminRoutesTests(RunningNode node) : IClassFixture<RunningNode>
{
    [Fact]
    public async Task A_probe_maps_no_admin_route_and_first_requests_that_come_together_are_all_answered()
    {
        var cancelled = TestContext.Current.CancellationToken;
        using var client = node.Client();
        await client.GetStringAsync("/health/live", cancelled);
        Assert.Equal(
            ["/health/live", "/health/ready", "/metrics"],
            node.Node.Services.GetRequiredService<EndpointDataSource>().Endpoints.OfType<RouteEndpoint>()
                .Select(static endpoint => endpoint.RoutePattern.RawText).Order(StringComparer.Ordinal));

        string[] paths = [$"{AdminEndpoints.Prefix}/domains", "/ADMIN/v1/domains", "/health/live"];
        var answers = await Task.WhenAll(
            Enumerable.Range(0, 30).Select(i => client.GetAsync(paths[i % paths.Length], cancelled)));

        Assert.All(answers, static answer => Assert.Equal(HttpStatusCode.OK, answer.StatusCode));
    }
}
