using System.Security.Cryptography;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Maintenance.Sites;

/// <summary>Plays the PostgreSQL commands of backup.md, with the role that postgresql.md creates.</summary>
[Collection(nameof(Serial))]
[Trait("Group", "objects")]
public sealed class DatabaseRestoreTests : IDisposable
{
    private const string Page = "backup.md";

    private readonly Site _site = new("mx1", RandomNumberGenerator.GetHexString(64));
    private readonly AcknowledgedMail _mail = new();

    public void Dispose() => _site.Dispose();

    [Fact]
    [Trait("Tier", "drill")]
    public void A_dump_restores_a_tenant_and_the_whole_database()
    {
        _site.Install(users: 1);
        _mail.Deliver(_site.Node, 1, "before", isLarge: true);
        _site.Play(ManualBlock.Find(Page, "Back up PostgreSQL", "pg_dump"));
        _mail.Deliver(_site.Node, 1, "after");
        _mail.CheckIds(_site.Node);
        DeleteFirstMessage();

        _site.RestoreTenantFromDump();
        Assert.Empty(_mail.FindLost(_site.Node));
        _mail.CheckIds(_site.Node);

        _site.StopNode();
        _site.Play(ManualBlock.Find(Page, "Restore PostgreSQL", "RENAME"));
        _site.Play(ManualBlock.Find(Page, "Restore PostgreSQL", "pg_restore"));
        AssertOnlyLaterMailIsLost();
    }

    [Fact]
    [Trait("Tier", "drill")]
    public void A_point_in_time_recovery_has_the_mail_of_that_moment_although_its_pack_was_replaced()
    {
        _site.Play(ManualBlock.Find(Page, "Point-in-time recovery", "pg_basebackup"));
        _site.Install(users: 1);
        _mail.Deliver(_site.Node, 1, "before", isLarge: true);
        _site.WaitUntilPacked();
        string moment = (string)_site.Machine.Query("SELECT clock_timestamp()::text")!;
        _mail.Deliver(_site.Node, 1, "after");
        _site.WaitUntilPacked();
        _mail.CheckIds(_site.Node);
        DeleteFirstMessage();

        _site.StopNode();
        string recovery = ManualBlock.Find(Page, "Point-in-time recovery", "recovery.signal");
        _site.Play(recovery.Replace("2026-12-18 14:05:00+00", moment, StringComparison.Ordinal));
        AssertOnlyLaterMailIsLost();
    }

    private void DeleteFirstMessage()
    {
        using Dialogue pop3 = Dialogue.Pop3(_site.Node.Pop3, Node.User(1), Node.Password(1));
        pop3.Ask("DELE 1", "+OK");
        pop3.Ask("QUIT", "+OK");
    }

    private void AssertOnlyLaterMailIsLost()
    {
        _site.StartNode();
        _site.Node.Admin("store", "claim", "--force");
        _mail.Deliver(_site.Node, 1, "restored");
        Assert.Equal(["after"], _mail.FindLost(_site.Node));
        _mail.CheckIds(_site.Node);
        _site.Node.Admin("store", "audit");
    }
}
