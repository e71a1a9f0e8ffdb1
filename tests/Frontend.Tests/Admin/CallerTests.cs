using System.Reflection;
using MailCluster.Frontend.Admin;
using Microsoft.AspNetCore.WebUtilities;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Admin;

/// <summary>Calls the operations without HTTP, as a caller who is limited to one tenant.</summary>
public sealed class CallerTests(RunningNode node) : IClassFixture<RunningNode>
{
    private const string User = "ann@theirs.test";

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

    [Fact]
    public async Task Every_operation_refuses_the_objects_of_another_tenant()
    {
        var (caller, owner) = (await CallerOfAsync("other.test"), await CallerOfAsync("theirs.test"));
        await Get<UserOperations>().AddAsync(owner, new(User, "secret"), Cancelled);
        await Get<ForwardingOperations>().SetAsync(owner, User, new(["bob@theirs.test"]), Cancelled);
        var keys = await Get<DomainRecordOperations>().AddKeysAsync(owner, "theirs.test", Cancelled);

        foreach (var operation in Operations)
        {
            object?[] arguments =
                [caller, .. operation.GetParameters()[1..].Select(one => Argument(one, keys.Value!.Keys[0].Selector))];
            var task = (Task)operation.Invoke(node.Node.Services.GetService(operation.DeclaringType!), arguments)!;
            await task;

            var result = task.GetType().GetProperty("Result")!.GetValue(task);
            var refusal = result as Refusal ?? (Refusal?)result?.GetType().GetProperty("Refusal")!.GetValue(result);
            Assert.True(
                refusal?.Kind is RefusalKind.Forbidden or RefusalKind.NotFound,
                $"{operation.DeclaringType!.Name}.{operation.Name}: {refusal}");
        }
    }

    /// <summary>Returns a valid argument that refers to the tenant, domain or user "theirs.test".</summary>
    private static object? Argument(ParameterInfo parameter, string selector) => parameter.ParameterType.Name switch
    {
        nameof(String) => parameter.Name switch { "address" => User, "selector" => selector, _ => "theirs.test" },
        nameof(NewTenant) => new NewTenant("new"),
        nameof(TenantChange) => new TenantChange(Suspended: true),
        nameof(NewDomain) => new NewDomain("new.test", "theirs.test"),
        nameof(NewUser) => new NewUser("new@theirs.test", "secret"),
        nameof(NewPassword) => new NewPassword("secret"),
        nameof(NewAppPassword) => new NewAppPassword("phone"),
        nameof(ReplyView) => new ReplyView("away"),
        nameof(NewForwarding) => new NewForwarding(["a@other.test"], Replaces: true),
        nameof(AliasView) => new AliasView("new@theirs.test", [User]),
        nameof(WantedMessages) => new WantedMessages(),
        nameof(NewImport) => new NewImport([new("new@theirs.test")], []),
        nameof(MultipartReader) => new MultipartReader("b", Stream.Null),
        nameof(MessageKeys) => new MessageKeys([]),
        nameof(WantedFolders) => new WantedFolders([]),
        nameof(EndedFolders) => new EndedFolders([]),
        nameof(NewLimits) => new NewLimits("1G"),
        nameof(UsageRequest) => new UsageRequest("theirs.test", null, null),
        _ => Activator.CreateInstance(parameter.ParameterType),
    };

    private T Get<T>()
        where T : notnull => node.Node.Services.GetRequiredService<T>();

    private async Task<Caller> CallerOfAsync(string domain)
    {
        await Get<DomainOperations>().AddAsync(Caller.Host, new(domain), Cancelled);
        return new Caller(
            Role.TenantAdministrator, (await node.Node.Store.Directory.FindDomainAsync(domain, Cancelled))!.Tenant, "t");
    }
}
