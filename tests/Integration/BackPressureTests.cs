using System.Text.Json;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration;

/// <summary>Tests back pressure (OXSMTP-EV-12) with a real full disk and a real memory limit.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "quick")]
public sealed class BackPressureTests
{
    private const string Refusal = "452 4.3.1";
    private const long Mebibyte = 1024 * 1024;

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-12")]
    public void A_disk_that_fills_refuses_new_mail_with_452_and_serves_everything_else_until_it_is_emptied()
    {
        Tool.RequireRoot();
        using Workplace workplace = new();
        using SmallDisk disk = new(workplace, "64m");
        NodeSettings settings = new(workplace) { SeedUsers = 1 };
        settings.Root["Node"]!["DataDirectory"] = disk.Folder;
        settings.BackPressure["MinFreeDisk"] = 16 * Mebibyte;
        using Node node = Node.Start(settings);
        using Dialogue open = Dialogue.Smtp(node.Smtp);
        Node.Deliver(open, 1, "Subject: before\r\n\r\nbody\r\n");
        using Dialogue inTransaction = Dialogue.Smtp(node.Smtp);
        inTransaction.Ask("MAIL FROM:<sender@elsewhere.test>", "250");

        // Leave some space: the trace is still being written, and a failing store makes the node not ready.
        disk.FillUpTo(freeOctets: 8 * Mebibyte);
        AwaitHealth(node, "degraded");

        open.Ask("MAIL FROM:<sender@elsewhere.test>", Refusal);
        open.Ask("NOOP", "250");
        AssertGreetedWithRefusal(node);
        // An open transaction continues, because only MAIL is refused.
        inTransaction.Ask($"RCPT TO:<{Node.User(1)}>", "250");
        Assert.Single(node.Mailbox(1));
        node.WaitForLog(Refusal);
        Assert.Contains("mailcluster_resource_short{resource=\"disk\"} 1", Get(node, "metrics"),
            StringComparison.Ordinal);

        disk.Free();
        AwaitHealth(node, "ready");

        Node.Deliver(open, 1, "Subject: after, on the session that was refused\r\n\r\nbody\r\n");
        node.Deliver(1, "Subject: after, on a new one\r\n\r\nbody\r\n");
        Assert.Equal(3, node.Mailbox(1).Count);
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-12")]
    [Trait("Tier", "full")]
    public void A_node_in_a_small_container_refuses_while_its_memory_is_above_the_share_of_the_limit()
    {
        using MemoryGroup? group = MemoryGroup.TryMake(2048 * Mebibyte, out string problem);
        Assert.SkipWhen(group is null, $"no control group can be created here: {problem}");

        using Workplace workplace = new();
        using Node node = Node.Start(new NodeSettings(workplace) { SeedUsers = 1, Wrapper = group!.Wrapper });
        using Dialogue open = Dialogue.Smtp(node.Smtp);
        open.Ask("MAIL FROM:<sender@elsewhere.test>", "250");
        open.Ask("RSET", "250");

        // The process uses over 85 % of this limit, but has enough headroom to avoid the OOM killer.
        group.Limit(node.Memory("VmRSS") * 1024 * 110 / 100);
        AwaitHealth(node, "degraded");
        open.Ask("MAIL FROM:<sender@elsewhere.test>", Refusal);
        AssertGreetedWithRefusal(node);

        group.Limit(2048 * Mebibyte);
        AwaitHealth(node, "ready");
        Node.Deliver(open, 1, "Subject: after\r\n\r\nbody\r\n");
        Assert.Single(node.Mailbox(1));
    }

    [Fact]
    [Trait("Requirement", "OXSMTP-EV-12")]
    public void A_process_above_MaxProcessMemory_refuses()
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 1 };
        settings.BackPressure["MaxProcessMemory"] = 64 * Mebibyte; // the runtime alone takes more
        using Node node = Node.Start(settings);
        AwaitHealth(node, "degraded");

        AssertGreetedWithRefusal(node);
        Assert.Empty(node.Mailbox(1));
    }

    /// <summary>Expects 452 instead of 220. QUIT works, and all other commands are refused.</summary>
    private static void AssertGreetedWithRefusal(Node node)
    {
        using Dialogue refused = Dialogue.Connect(node.Smtp);
        refused.Expect(Refusal);
        Assert.True(refused.Ask("MAIL FROM:<sender@elsewhere.test>").Split(' ')[0] is "503" or "452");
        refused.Ask("QUIT", "221");
        refused.ExpectEnd();
    }

    /// <summary>Waits for a health status. The probe returns 200 even when a resource is low.</summary>
    private static void AwaitHealth(Node node, string status) => Until.True(
        () =>
        {
            using JsonDocument report = JsonDocument.Parse(Get(node, "health/ready"));
            return report.RootElement.GetProperty("status").GetString() == status;
        },
        $"the node is {status}");

    private static string Get(Node node, string path)
    {
        using HttpClient client = new();
        return client.GetStringAsync(new Uri(node.Http, path)).GetAwaiter().GetResult();
    }
}
