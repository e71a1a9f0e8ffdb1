namespace MailCluster.Integration.WebConsole;

internal static partial class PageTable
{
    private static PageRow[] SendingPages =>
    [
        new("/sending", Who.HostStaff,
            new FormRow("save", Who.Host, "destinationConnections=19"),
            new FormRow("destination", Who.Host, "domain=far.{domain}&rate=60"),
            new FormRow("remove", Who.Host, "domain=slow.example.test"))
        {
            Prepare = static tenant => tenant.Site.ApiAsync(
                HttpMethod.Patch, "sending/destinations/slow.example.test", new { destinationConnections = "2" }),
        },
        new("/pools", Who.HostStaff,
            new FormRow("save", Who.Host, "name=new.{domain}&addresses=127.0.0.9+out.{domain}"),
            new FormRow("remove", Who.Host, "name={domain}"))
        {
            Prepare = static tenant => tenant.Site.ApiAsync(
                HttpMethod.Put, $"pools/{tenant.Domain}",
                new { addresses = new[] { new { address = "192.0.2.10", heloName = $"out.{tenant.Domain}" } } }),
        },
        new("/tenant/sending?tenant={tenant}", Who.Staff,
            new FormRow("save", Who.Admins, "tenantRecipientsPerDay=9000&hideClientAddress=on")),
        new("/domain/sending?domain={domain}", Who.Staff, new FormRow("save", Who.Host, "pool=none")),
        new("/user/sending?address={user}", Who.LoggedIn,
            new FormRow("save", Who.Admins, "userRecipientsPerHour=100"),
            new FormRow("grant", Who.Admins, "sender=boss@{domain}"),
            new FormRow("revoke", Who.Admins, "sender=sales@{domain}"))
        {
            Prepare = static tenant => tenant.Site.ApiAsync(
                HttpMethod.Put, $"users/{tenant.User}/send-as/sales@{tenant.Domain}", new { }),
        },
    ];
}
