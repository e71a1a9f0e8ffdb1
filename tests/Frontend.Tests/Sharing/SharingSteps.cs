using MailCluster.Actors.Accounts;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Calendars.Dav;
using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests.Sharing;

/// <summary>Acts as a user of the console, or of CalDAV.</summary>
internal static class SharingSteps
{
    public static async Task<Caller> CallerAsync(this ManagedNode node, string address)
    {
        var user = await node.Service<AccountDirectory>()
            .FindLoginAsync(address, TestContext.Current.CancellationToken);
        return new(Role.User, user!.Tenant, user.Address) { Account = user.Id };
    }

    public static DavClient DavOf(this ManagedNode node, string address) => new(
        new Uri($"http://{node.Running.Node.Listeners.First(static one => one.Binding == "web").Endpoint}"), address,
        "127.0.0.1")
    {
        Password = ManagedNode.Password,
    };
}
