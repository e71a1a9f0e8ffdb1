using System.Reflection;
using MailCluster.Admin;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Domains;
using MailCluster.Admin.Operations;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Admin;

/// <summary>Calls the operations without HTTP, as a caller who is limited to one tenant.</summary>
public sealed class CallerTests(RunningNode node) : IClassFixture<RunningNode>
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private static IEnumerable<MethodInfo> Operations => AdminFeatures.All.SelectMany(feature => feature.Services)
        .Where(type => type.Name.EndsWith("Operations", StringComparison.Ordinal))
        .SelectMany(type => type.GetMethods(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly));

    [Fact]
    public void Every_operation_takes_the_caller_and_no_http_type()
    {
        Assert.NotEmpty(Operations);
        Assert.All(Operations, operation =>
        {
            var parameters = operation.GetParameters().Select(parameter => parameter.ParameterType).ToArray();
            Assert.Equal(typeof(Caller), parameters[0]);
            Assert.DoesNotContain(
                "AspNetCore.Http", string.Join<Type>(' ', [.. parameters, operation.ReturnType]),
                StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task A_tenant_administrator_manages_the_users_of_that_tenant()
    {
        var caller = await CallerOfAsync("own.test");
        var users = Get<UserOperations>();

        Assert.False((await users.AddAsync(caller, new("bob@own.test", "secret"), Cancelled)).IsRefused);
        Assert.Null(await users.SuspendAsync(caller, "bob@own.test", true, Cancelled));
        Assert.True((await users.FindAsync(caller, "bob@own.test", Cancelled)).Value!.Suspended);
        Assert.Null(await users.RemoveAsync(caller, "bob@own.test", forGood: false, Cancelled));
    }

    private T Get<T>()
        where T : notnull => node.Node.Services.GetRequiredService<T>();

    private async Task<Caller> CallerOfAsync(string domain)
    {
        await Get<DomainOperations>().AddAsync(Caller.Host, new(domain), Cancelled);
        return new Caller(
            Role.TenantAdministrator, (await node.Node.Store.Directory.FindDomainAsync(domain, Cancelled))!.Tenant,
            "t");
    }
}
