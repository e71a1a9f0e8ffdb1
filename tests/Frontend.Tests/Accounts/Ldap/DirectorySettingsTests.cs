using MailCluster.Admin.Accounts.Ldap;
using MailCluster.Admin.Operations;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Accounts.Ldap;

/// <summary>Saving settings looks nothing up and contacts no server.</summary>
public sealed class DirectorySettingsTests(RunningNode node) : IClassFixture<RunningNode>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public void Each_invalid_setting_is_named()
    {
        (DirectoryRequest Request, string Title)[] cases =
        [
            (new(Servers: ["http://x.test"]), "server"), (new(Domain: "a b"), "domain"),
            (new(BaseDn: "x.test"), "base"),
            (new(CaCertificates: "MIIB"), "CA"), (new(UserFilter: "(uid=%u)"), "user filter"),
            (new(GroupFilter: "(a"), "group filter"), (new(MailAttribute: "a)(b"), "attribute"),
            (new(Interval: "5"), "interval"), (new(Interval: "1s"), "interval"), (new(SuspendLimit: -2), "limit"),
        ];

        Assert.All(cases, one => Assert.Contains(
            one.Title, DirectoryRequestRules.Apply(null, one.Request, "x.test").Refusal?.Title,
            StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_tenant_cannot_send_the_stored_password_to_another_server()
    {
        await node.Node.Store.Directory.AddDomainAsync("smith", "smith.test", Token);
        var tenant = (await node.Node.Store.Tenants.FindAsync("smith", Token))!.Id;
        var administrator = new Caller(Role.TenantAdministrator, tenant, "boss");
        var directories = node.Node.Services.GetRequiredService<DirectoryOperations>();

        Assert.Null(
            await SetAsync(new(["a.smith.test"], BindDn: "cn=reader", BindPassword: "secret", Interval: "off")));
        Assert.Null(await SetAsync(new(UserFilter: "(a=b)")));
        Assert.Equal("The bind password is missing", await SetAsync(new(["b.smith.test"])));
        Assert.Null(await SetAsync(new(["b.smith.test"], BindPassword: "secret")));

        async Task<string?> SetAsync(DirectoryRequest request) =>
            (await directories.SetAsync(administrator, "smith", request, Token)).Refusal?.Title;
    }
}
