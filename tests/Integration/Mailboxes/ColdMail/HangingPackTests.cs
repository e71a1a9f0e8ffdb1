using System.Globalization;
using System.Text.RegularExpressions;
using MailCluster.Integration.Mailboxes.ObjectStorage;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ColdMail;

/// <summary>Tests packs in a real S3 server that accepts connections and does not answer.</summary>
[Trait("Group", "objects")]
public sealed class HangingPackTests : IDisposable
{
    private const int Messages = 40;

    private readonly Bucket _bucket = new();
    private readonly PackingNode _host = new();

    public void Dispose()
    {
        _host.Dispose();
        _bucket.Dispose();
    }

    [Fact]
    public void A_command_waits_for_a_few_timeouts_however_many_packed_messages_it_meets()
    {
        _bucket.Configure(_host.Settings);
        _host.Settings.Environment.Clear();
        _host.Objects["CredentialsFile"] = _bucket.Server.CredentialsFile;
        _host.Objects["PackAfter"] = "00:00:01";
        _host.Objects["Timeout"] = "00:00:01";
        _host.Start();
        using ImapDialogue imap = _host.OpenInbox(1);
        for (int number = 1; number <= Messages; number++)
        {
            PackedMail.Append(imap, PackedMail.WithUtf8Header($"old{number}"));
        }

        _host.WaitUntilPacked(Messages);
        _bucket.Server.Pause();
        imap.Ask("NOOP");

        AssertTimeoutsAtMost(1, () => _host.OpenMaildrop(1).Dispose());
        AssertTimeoutsAtMost(2, () => ImapOutcome.Unavailable(imap, "FETCH 1:* BODY.PEEK[]"));
        AssertTimeoutsAtMost(1, () => ImapOutcome.Unavailable(imap, "SEARCH BODY attachment"));
        AssertTimeoutsAtMost(0, () => imap.Ask(@"STORE 1:* +FLAGS (\Seen)"));

        _bucket.Server.Resume();
        Assert.NotEqual(0, CountFailedReads());
        Assert.Equal(Messages, _host.Node.Mailbox(1).Count);
    }

    private void AssertTimeoutsAtMost(int max, Action command)
    {
        long before = CountFailedReads();
        command();
        Assert.InRange(CountFailedReads() - before, 0, max);
    }

    private long CountFailedReads()
    {
        string metrics = Tool.Run("curl", "-sS", $"{_host.Node.Http}metrics");
        Match found = Regex.Match(metrics, @"\nmailcluster_objects_read_failures_total\S*unavailable\S* (\d+)");
        return found.Success ? long.Parse(found.Groups[1].Value, CultureInfo.InvariantCulture) : 0;
    }
}
