using MailCluster.Actors.Outbound;
using MailCluster.Testing.Dns;
using MailKit.Net.Smtp;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms.Lifecycle;

public abstract partial class LifecycleSuite
{
    [Fact]
    public async Task Undoing_a_termination_retries_the_waiting_copies()
    {
        var d = await AddLockedWithCopyAsync();
        await node.OkAsync($"tenant terminate {d}");
        await node.OkAsync($"tenant unlock {d}");
        await OutlastAsync($"far.{d}", 1);

        await node.OkAsync($"tenant terminate {d} --undo");

        await Until.TrueAsync(
            async () => await node.SqlAsync("SELECT domain FROM domain_trouble WHERE domain = $1", $"far.{d}") is [_]);
    }

    [Fact]
    public async Task The_erasure_of_a_tenant_includes_its_queued_mail()
    {
        var (d, other) = (await AddLockedWithCopyAsync(), await AddLockedWithCopyAsync());

        await node.OkAsync($"tenant terminate {d} --for-good");
        await FinishJobAsync("terminated-tenants");

        Assert.Empty(await QueuedAsync($"far.{d}"));
        Assert.Single(await QueuedAsync($"far.{other}"));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Mail_for_remote_targets_is_deferred_while_a_locked_tenants_queue_is_full()
    {
        var (d, other) = (await AddLockedWithCopyAsync(), await AddLockedWithCopyAsync());
        await node.SqlAsync("UPDATE spool SET octets = 1073741824 WHERE destination = $1", $"far.{d}");
        _ = await RunJobAsync("locked-mail");

        var refusal = await Assert.ThrowsAsync<SmtpCommandException>(() => node.ReceiveAsync($"out@{d}"));
        Assert.Equal(SmtpStatusCode.InsufficientStorage, refusal.StatusCode);
        await node.ReceiveAsync($"ann@{d}");
        await node.ReceiveAsync($"out@{other}");
        using var http = node.Running.Client();
        Assert.Matches("mailcluster_locked_full_tenants 1\n", await http.GetStringAsync("/metrics", Cancelled));

        await node.OkAsync($"tenant unlock {d}");
        _ = await RunJobAsync("locked-mail");
        await node.ReceiveAsync($"out@{d}");
    }

    /// <summary>Adds a locked tenant whose alias "out" has one copy waiting for the subdomain "far".</summary>
    private async Task<string> AddLockedWithCopyAsync()
    {
        var d = await node.AddTenantAsync();
        node.Dns.SetFault($"far.{d}", DnsFault.ServerFailure);
        await node.OkAsync($"alias add out@{d} x@far.{d}");
        await node.OkAsync($"tenant lock {d}");
        await node.ReceiveAsync($"out@{d}", from: "customer@nowhere.test");
        await Until.TrueAsync(
            async () => await QueuedAsync($"far.{d}") is [var row] && row.LastError == LockedMail.Reply.ToString());
        return d;
    }
}
