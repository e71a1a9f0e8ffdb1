using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Ldap;
using MailCluster.Storage.Stores.Accounts.Ldap;
using Xunit;

namespace MailCluster.Frontend.Tests.Accounts.Ldap;

public sealed class SyncEventTests
{
    [Fact]
    public void The_event_of_a_rename_by_a_sync_has_both_addresses()
    {
        var domain = new DomainRecord(new(1), new(1), "a.test");
        var entry = new AuditEntry(new("sync", 0, ""), "directory.rename", domain.Tenant, "lee@a.test", null);

        SyncReports.Record(entry, new(SyncAction.Rename, new(domain, "lee")) { User = new(1, new(domain, "ann"), "") });

        var changes = Assert.IsType<AuditChange[]>(Assert.Single(WebhookEvent.Of(entry, default)).Data[^1].Value);
        Assert.Equal(new("address", "ann@a.test", "lee@a.test"), Assert.Single(changes));
    }
}
