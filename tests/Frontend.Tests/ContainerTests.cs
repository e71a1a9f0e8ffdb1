using MailCluster.Intake;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests;

public sealed class ContainerTests
{
    /// <summary>Many services are created on first use, so a node starts even if they lack a dependency.</summary>
    [Fact]
    public async Task Every_service_of_a_node_can_be_created()
    {
        await using var running = new RunningNode();
        await running.InitializeAsync();
        var node = running.Node;

        await using var validated = node.Registrations.BuildServiceProvider(
            new ServiceProviderOptions { ValidateOnBuild = true, ValidateScopes = true });

        // That validation cannot look into factories, so they are run. Scoped services need a request.
        var own = node.Registrations.Where(static service => service.Lifetime != ServiceLifetime.Scoped)
            .Where(static service => service.ServiceType.FullName!.Contains("MailCluster.", StringComparison.Ordinal))
            .ToList();
        Assert.Contains(own, static service => service.ServiceType == typeof(MailIntake));
        Assert.All(own, service => Assert.NotNull(
            node.Services.GetRequiredKeyedService(service.ServiceType, service.ServiceKey)));
    }
}
