using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration;

/// <summary>Acknowledged mail survives a power loss (invariant I1). strace shows the order of system calls.</summary>
[Trait("Group", "crashes")]
public sealed partial class PowerLossTests
{
    private const string EndOfMessage = "last-octets-of-this-message";

    [Fact]
    public void The_write_ahead_log_is_synced_between_the_last_octet_of_a_message_and_its_250()
    {
        string[] between = BetweenMessageAndReply();
        Assert.Contains(between, IsCompletedSyncOf("-wal"));
    }

    [Fact]
    public void The_sync_check_fails_for_a_build_that_does_not_sync()
    {
        // eatmydata makes every fsync and fdatasync return without a system call.
        Tool.Require("eatmydata");
        string[] between = BetweenMessageAndReply("eatmydata");
        Assert.DoesNotContain(between, IsCompletedSyncOf("-wal"));
    }

    /// <summary>
    /// The system calls that returned after the message had been read and before its reply was written.
    /// </summary>
    private static string[] BetweenMessageAndReply(params string[] wrapper)
    {
        Tool.Require("strace");
        using Workplace workplace = new();
        string trace = workplace.File("trace");
        NodeSettings settings = new(workplace)
        {
            SeedUsers = 1,
            Wrapper =
            [
                "strace", "-f", "-y", "--seccomp-bpf", "-s", "600", "-o", trace,
                "-e", "trace=fsync,fdatasync,sync_file_range,read,readv,recvfrom,recvmsg,write,writev,sendto,sendmsg",
                .. wrapper,
            ],
        };
        using Node node = Node.Start(settings);
        node.Deliver(1, "Subject: before\r\n\r\nmakes the second delivery the usual case\r\n");
        node.Deliver(1, $"Subject: traced\r\n\r\n{EndOfMessage}\r\n");
        Assert.Equal(0, node.Stop());

        string[] calls = File.ReadAllLines(trace);
        int read = Array.FindLastIndex(
            calls, call => Receive().IsMatch(call) && call.Contains(EndOfMessage, StringComparison.Ordinal));
        Assert.True(read >= 0, "strace saw nobody read the message");
        int last = Array.FindIndex(
            calls, read, call => Receive().IsMatch(call) && call.Contains(@".\r\n", StringComparison.Ordinal));
        int reply = Array.FindIndex(
            calls, last + 1, call => Send().IsMatch(call) && call.Contains("\"250 ", StringComparison.Ordinal));
        Assert.True(reply > last, "strace saw nobody send the 250");
        return calls[(last + 1)..reply];
    }

    /// <summary>
    /// Matches "fdatasync(7&lt;/data/mail.db-wal&gt;) = 0". If another thread interrupts, strace prints the end of the
    /// call on a separate line.
    /// </summary>
    private static Predicate<string> IsCompletedSyncOf(string file)
    {
        HashSet<string> begun = [];
        return call =>
        {
            string thread = call.Split(' ')[0];
            if (!call.Contains("sync(", StringComparison.Ordinal)
                && !call.Contains("sync resumed", StringComparison.Ordinal))
            {
                return false;
            }

            bool ours = call.Contains(file + ">", StringComparison.Ordinal);
            if (call.Contains("<unfinished", StringComparison.Ordinal))
            {
                if (ours)
                {
                    begun.Add(thread);
                }

                return false;
            }

            return (ours || (call.Contains("resumed", StringComparison.Ordinal) && begun.Contains(thread)))
                && call.EndsWith("= 0", StringComparison.Ordinal);
        };
    }

    [GeneratedRegex(@"\b(read|readv|recvfrom|recvmsg)(\(|\s+resumed)")]
    private static partial Regex Receive();

    [GeneratedRegex(@"\b(write|writev|sendto|sendmsg)(\(|\s+resumed)")]
    private static partial Regex Send();
}
