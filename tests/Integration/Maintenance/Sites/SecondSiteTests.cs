using System.Diagnostics;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using MailCluster.Integration.Mailboxes.ColdMail;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Maintenance.Sites;

/// <summary>
/// Plays second-site.md. Mail whose name starts with "old" was acknowledged before the standby and the bucket's copy
/// began to lag. The times are reported and not asserted, because they depend on the machine.
/// </summary>
[Collection(nameof(Alone))]
[Trait("Group", "objects")]
[Trait("Tier", "drill")]
public sealed class SecondSiteTests : IDisposable
{
    private const string Page = "second-site.md";
    private const int Users = 4;

    private readonly ITestOutputHelper _output;
    private readonly AcknowledgedMail _mail = new();
    private readonly OtherHosts _hosts;
    private readonly Receiver _remote;
    private readonly Site _first;
    private readonly Site _second;
    private volatile bool _isRemoteUp;

    public SecondSiteTests(ITestOutputHelper output)
    {
        Tool.Require("rclone");
        _output = output;
        string masterKey = RandomNumberGenerator.GetHexString(64);
        _first = new("first", masterKey);
        _second = new("second", masterKey);

        // A process that has run another node would shorten the takeover.
        _second.Settings.HasOwnProcess = true;
        _hosts = new();
        _remote = _hosts.Add("remote.test", _ => new(_isRemoteUp ? null : "421 4.3.2 Try again later"));
    }

    public void Dispose()
    {
        _second.Dispose();
        _first.Dispose();
        _hosts.Dispose();
    }

    [Theory]
    [InlineData(true, new[] { "new-large", "new-last" })]
    [InlineData(false, new[] { "new-small", "new-large", "new-last" })]
    public void The_second_site_has_all_old_mail_and_the_first_returns_as_its_standby(
        bool isStandbyAhead, string[] expectedLost)
    {
        SetUp(copyLag: "01:00:00");
        StoreOldMail();
        LagAndLoseFirstSite(isStandbyAhead);

        // Without an answer from the other site, the copy deletes nothing.
        string[] copied = ListBucket(_second);
        Assert.NotEqual(0, _second.Machine.TryInstalled("copy-bucket prune").ExitCode);
        Assert.Equal(copied, ListBucket(_second));

        Assert.Equal(expectedLost, TakeOver());
        WaitUntilPacksAreInBucket();
        string audit = _second.Play(ManualBlock.Find(Page, "Take over", "--confirm-losses"));
        Assert.Contains(isStandbyAhead ? "Missing: 1." : "Missing: 0.", audit, StringComparison.Ordinal);
        DeliverToEachUser();
        _mail.CheckIds(_second.Node);

        ReturnFenced();
        GetLostMailBack();
        MakeFirstSiteStandby();
        Assert.Single(_remote.Taken);
    }

    [Fact]
    public void Without_the_setting_old_mail_is_lost_and_without_the_check_the_first_site_sends_again()
    {
        SetUp(copyLag: "00:00:00");
        StoreOldMail();
        LagAndLoseFirstSite(isStandbyAhead: true);

        string[] lost = TakeOver();
        Assert.Equal(
            ["old-continued", "old-rewritten", "old-packed", "old-moved", "new-small", "new-large", "new-last"], lost);

        _first.S3.Start();
        _first.Machine.Server.Start();
        _first.StartNode();
        Until.True(() => _remote.Taken.Length == 2, "the first site has sent its queue too");
    }

    private static string[] ListBucket(Site site) =>
    [
        .. site.Machine.Run("rclone lsf --recursive --files-only here:mail")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal),
    ];

    private static string DescribeRemote(string name, S3Server server) => $"""
        [{name}]
        type = s3
        provider = Other
        env_auth = false
        endpoint = {server.Endpoint}
        region = {S3Server.Region}
        access_key_id = {server.AccessKey}
        secret_access_key = {server.SecretKey}
        no_check_bucket = true

        """;

    private static void CopyBucket(Site site) => site.Machine.Run("sudo -u postgres ./copy-bucket prune");

    private static void WaitForStandby(Site primary, Site standby)
    {
        object? written = primary.Machine.Query("SELECT pg_current_wal_lsn()::text");
        standby.WaitFor($"SELECT pg_last_wal_replay_lsn() >= '{written}'", "the standby has caught up");
    }

    private void SetUp(string copyLag)
    {
        foreach (Site site in (Site[])[_first, _second])
        {
            _hosts.Connect(site.Settings);
            site.Objects["CopyLag"] = copyLag;
            site.Settings.Root["Quota"] = new JsonObject { ["KeepRemovedMessages"] = "00:00:00" };
        }

        _first.Install(Users);
        _first.Play(ManualBlock.Find(Page, "The standby", "createuser"));
        _second.Play(ManualBlock.Find(Page, "The standby", "pg_basebackup"), _first);
        InstallScripts(_first, _second);
        InstallScripts(_second, _first);

        // An ordinary restart of the primary passes the check.
        Assert.Equal(0, _first.Machine.TryInstalled("check-other-site").ExitCode);

        static void InstallScripts(Site site, Site other)
        {
            DatabaseMachine machine = site.Machine;
            machine.Home.Write("rclone.conf", DescribeRemote("here", site.S3) + DescribeRemote("other", other.S3));
            machine.Install("copy-bucket", ManualBlock.Find(Page, "The copy of the bucket", "rclone"));
            string check = ManualBlock.Find(Page, "Keep a returning site down", "standby.signal");
            machine.Install("check-other-site", machine.Localize(check, other.Machine));
        }
    }

    /// <summary>Leaves a small pack, a sparse pack, unpacked mail and a queued message at both sites.</summary>
    private void StoreOldMail()
    {
        _mail.Deliver(_first.Node, 1, "old-continued");
        using (ImapDialogue imap = new(_first.Node.Endpoint("imaps"), 2))
        {
            PackedMail.Append(imap, PackedMail.Large("deleted"));
        }

        _mail.Deliver(_first.Node, 2, "old-rewritten");
        _first.WaitUntilPacked();
        using (Dialogue pop3 = Dialogue.Pop3(_first.Node.Pop3, Node.User(2), Node.Password(2)))
        {
            pop3.Ask("DELE 1", "+OK");
            pop3.Ask("QUIT", "+OK");
        }

        // A node that only reads objects neither packs nor rewrites. The sweeper would wait ten minutes for the body.
        _first.StopNode();
        _first.Objects["ReadOnly"] = true;
        _first.Machine.Query("UPDATE unreferenced SET since = 0");
        _first.StartNode();
        _mail.Deliver(_first.Node, 3, "old-packed");
        _mail.Deliver(_first.Node, 3, "old-moved", isLarge: true);
        Submission.Send(_first.Node, 1, $"From: {Node.User(1)}\r\nSubject: queued\r\n\r\nbody\r\n", "bob@remote.test");
        _first.WaitFor("SELECT count(*) = 1 FROM pack WHERE octets > live_octets * 2", "a pack is sparse");
        _first.StopNode();
        _first.Objects.Remove("ReadOnly");

        CopyBucket(_second);
        WaitForStandby(_first, _second);
    }

    private void LagAndLoseFirstSite(bool isStandbyAhead)
    {
        if (!isStandbyAhead)
        {
            CutOffStandby();
        }

        _first.StartNode();
        _mail.Deliver(_first.Node, 1, "new-small");
        _mail.Deliver(_first.Node, Users, "new-large", isLarge: true);
        _first.WaitUntilPacked();
        _first.WaitFor("SELECT count(*) = 0 FROM pack WHERE octets > live_octets", "the sparse pack is rewritten");
        if (isStandbyAhead)
        {
            WaitForStandby(_first, _second);
            CutOffStandby();
        }
        else
        {
            CopyBucket(_second);
        }

        _mail.Deliver(_first.Node, Users, "new-last");
        _mail.CheckIds(_first.Node);
        _first.Node.KillNow();
        _first.StopNode();
        _first.Machine.Server.Kill();
        _first.S3.Kill();
    }

    private void CutOffStandby()
    {
        _second.Machine.Query("ALTER SYSTEM SET primary_conninfo = ''");
        _second.Machine.Server.Reload();
        _second.WaitFor("SELECT count(*) = 0 FROM pg_stat_wal_receiver", "the standby receives nothing");
    }

    /// <returns>The names of the lost messages.</returns>
    private string[] TakeOver()
    {
        _isRemoteUp = true;
        int acknowledged = _mail.Count;
        long start = Stopwatch.GetTimestamp();
        _second.Play(ManualBlock.Find(Page, "Take over", "pg_promote"));
        _second.Play(ManualBlock.Find(Page, "Take over", "accept-restore"));
        _mail.Deliver(_second.Node, Users, "taken-over");
        TimeSpan serving = Stopwatch.GetElapsedTime(start);
        string[] lost = _mail.FindLost(_second.Node);
        string audit = _second.Play(ManualBlock.Find(Page, "Take over", "store claim"));
        TimeSpan audited = Stopwatch.GetElapsedTime(start);

        _output.WriteLine(FormattableString.Invariant(
            $"Mail was accepted after {serving.TotalSeconds:0.0} s, and audited after {audited.TotalSeconds:0.0} s."));
        _output.WriteLine($"Lost of {acknowledged} acknowledged messages: {string.Join(", ", lost)}\n{audit}");
        Assert.Contains("Subject: queued", _remote.Single().Text, StringComparison.Ordinal);
        return lost;
    }

    private void WaitUntilPacksAreInBucket() => Until.True(
        () =>
        {
            string packs = (string)_second.Machine.Query("SELECT string_agg(name, ' ') FROM pack")!;
            return !packs.Split(' ').Except(ListBucket(_second)).Any();
        },
        "the missing packs are written again from their spares",
        state: _second.Node.LogForFailure);

    private void DeliverToEachUser()
    {
        for (int user = 1; user <= Users; user++)
        {
            _mail.Deliver(_second.Node, user, $"later-{user}", isLarge: true);
        }
    }

    /// <summary>Every machine of the first site boots, and starts its services by itself.</summary>
    private void ReturnFenced()
    {
        // The check also holds while the sites cannot reach each other. The second may restart without the first.
        _second.Machine.Server.Stop();
        Assert.False(_first.Machine.TryStart());
        Assert.True(_second.Machine.TryStart());

        _first.S3.Start();
        Assert.False(_first.Machine.TryStart());
        Assert.NotEqual(0, Node.Refused(_first.Settings).ExitCode);
        Assert.NotEqual(0, _first.Machine.TryInstalled("copy-bucket prune").ExitCode);
        Assert.NotEqual(0, _second.Machine.TryInstalled("copy-bucket prune").ExitCode);
        Assert.Single(_remote.Taken);
        _first.Play(ManualBlock.Find(Page, "When the first site returns", "disable"));
    }

    private void GetLostMailBack()
    {
        _first.Play(ManualBlock.Find(Page, "Get the lost mail back", "pg_dump"));
        File.Copy(_first.Machine.Home.File("mail.dump"), _second.Machine.Home.File("mail.dump"));
        _second.Play(ManualBlock.Find(Page, "Get the lost mail back", "rclone"));
        _second.RestoreTenantFromDump();

        Assert.Empty(_mail.FindLost(_second.Node));
        _mail.CheckIds(_second.Node);
        _second.Node.Admin("store", "audit");
    }

    private void MakeFirstSiteStandby()
    {
        _first.Play(ManualBlock.Find(Page, "The standby", "pg_basebackup"), _second);
        WaitForStandby(_second, _first);
        _second.Play(ManualBlock.Find(Page, "Make it the new standby", "alone"));
        Assert.Equal(0, _second.Machine.TryInstalled("check-other-site").ExitCode);

        string[] objects = ListBucket(_second);
        CopyBucket(_first);
        Assert.Empty(objects.Except(ListBucket(_first)));

        // A node that is started by mistake cannot use a standby.
        Assert.NotEqual(0, Node.Refused(_first.Settings).ExitCode);
    }
}
