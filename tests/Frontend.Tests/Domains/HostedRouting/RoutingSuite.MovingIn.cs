using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Remote.Routing;
using MailCluster.Shared.Sending;
using MailCluster.Testing.Dns;
using MailKit;
using Xunit;

namespace MailCluster.Frontend.Tests.Domains.HostedRouting;

public abstract partial class RoutingSuite
{
    [Fact]
    public async Task A_proved_domain_without_an_mx_is_local_although_it_has_a_web_server()
    {
        var proved = await OrderAsync();
        var unproved = node.NewName();
        using var server = node.MoveMx(proved);
        var address = (await node.Service<MxLocator>().FindAsync(proved)).Addresses[0].ToString();
        node.Dns.Remove(proved);
        node.Dns.Add(proved, address);
        node.Dns.Add(unproved, address);
        await ProveAsync(proved);
        await node.AddTenantAsync(unproved);

        await RelayAsync($"ann@{proved}, ann@{unproved}");

        await node.WaitForMessagesAsync($"ann@{proved}", 1);
        await ArrivesAsync(server, $"ann@{unproved}");
        Has("has no MX record, and its address leads to another host", (await ViewAsync(unproved)).Explanation);
    }

    [Fact]
    public async Task An_ordered_domain_defers_mail_only_while_its_mx_may_lead_here()
    {
        var d = await OrderAsync();
        var failing = await OrderAsync();
        var unknown = node.NewName();
        using var far = node.MoveMx(d);
        node.Dns.SetFault(failing, DnsFault.ServerFailure);
        PointHere(unknown);
        var elsewhere = await AskAsync("gateway", $"ann@{d}");
        PointHere(d);

        var here = await AskAsync("gateway", $"ann@{d.ToUpperInvariant()}", $"ann@{failing}", $"ann@{unknown}");
        await node.OkAsync($"tenant terminate {d}");
        var terminated = await AskAsync("gateway", $"ann@{d}");

        string[] replies = [.. elsewhere, .. here, .. terminated];
        Assert.Equal(["550", "450", "450", "550", "550"], replies.Select(static reply => reply[..3]));
        Has("proof of ownership", here[0]);
        Assert.Equal(0, node.Dns.Questions(unknown, DnsRecordType.Mx));
    }

    [Fact]
    public async Task Our_own_mail_for_an_ordered_domain_waits_for_its_proof()
    {
        var d = await OrderAsync();
        var other = await node.AddTenantAsync();
        PointHere(d);

        await node.SubmitAsync($"ann@{other}", $"ann@{d}");
        await Until.TrueAsync(async () => await QueuedAsync(d) is [{ Attempts: > 0, Remote.HasFailed: false }]);
        await ProveAsync(d);
        await node.OkAsync("queue retry --all");

        await node.WaitForMessagesAsync($"ann@{d}", 1);
        await node.WaitForMessagesAsync($"ann@{other}", 0);
    }

    [Theory]
    [InlineData("mx")]
    [InlineData("gateway")]
    [InlineData("added")]
    [InlineData("renamed")]
    public async Task Whoever_loses_a_recovery_address_or_an_archive_is_told_once(string cause)
    {
        var club = node.NewName();
        var d = await node.AddTenantAsync();
        using var far = node.MoveMx(club);
        await SetRecoveryAsync($"ann@{d}", $"ann@{club.ToUpperInvariant()}");
        await SetRecoveryAsync($"bob@{d}", $"bob@sub.{club}");
        await node.OkAsync($"admin add bob@{d} --tenant {d} --role tenant-admin --password", ManagedNode.Password);
        await node.OkAsync($"tenant archive {d} vault@{club}");

        await MoveHereAsync(club, cause, d);

        await node.WaitForMessagesAsync($"ann@{d}", 1);
        await node.WaitForMessagesAsync($"bob@{d}", 1);
        Has($"ann@{club.ToUpperInvariant()} can no longer reset the password", await ReadFirstAsync($"ann@{d}"));
        Has($"Copies are no longer sent to vault@{club}", await ReadFirstAsync($"bob@{d}"));
        await node.OkAsync($"domain routing {club} local");
        await WaitForChecksAsync();
        await node.WaitForMessagesAsync($"ann@{d}", 1);
        await node.WaitForMessagesAsync($"bob@{d}", 1);
    }

    [Fact]
    public async Task Mail_from_another_server_makes_the_node_look_at_an_mx_that_was_elsewhere()
    {
        var d = node.NewName();
        using var far = node.MoveMx(d);
        await node.AddTenantAsync(d);
        var store = node.Service<IDirectoryStore>();
        await Until.TrueAsync(async () => await LastMxAsync() == MxLocation.Elsewhere);
        PointHere(d);

        await node.ReceiveAsync($"ann@{d}");

        await Until.TrueAsync(async () => await LastMxAsync() == MxLocation.Here);

        async Task<MxLocation> LastMxAsync() => (await store.FindDomainAsync(d, Cancelled))!.LastMx;
    }

    [Fact]
    public async Task More_people_than_one_batch_are_all_told_of_their_lost_address()
    {
        const int Users = 120;
        var club = node.NewName();
        var d = await node.AddTenantAsync();
        var lines = Enumerable.Range(0, Users).Select(n => $"u{n}@{d},u{n}@{club}").Prepend("address,recovery");
        await node.OkAsync("import users", await WriteAsync("users.csv", string.Join('\n', lines)));
        PointHere(club);

        await node.AddTenantAsync(club);

        await Until.TrueAsync(async () => Users == (await node.SqlAsync(
            "SELECT 'x' FROM message m JOIN account a ON a.id = m.mailbox JOIN domain d ON d.id = a.domain "
            + "WHERE d.folded = $1", d)).Length);
    }

    private async Task MoveHereAsync(string club, string cause, string loser)
    {
        if (cause is "mx" or "gateway")
        {
            await node.AddTenantAsync(club);
            await WaitForChecksAsync();
            await node.WaitForMessagesAsync($"ann@{loser}", 0);
        }

        if (cause != "gateway")
        {
            PointHere(club);
        }

        await node.OkAsync(cause switch
        {
            "mx" => $"domain dns {club}",
            "gateway" => $"domain routing {club} gateway",
            "added" => $"domain add {club}",
            _ => $"domain rename {await node.AddTenantAsync()} {club}",
        });
    }

    private Task WaitForChecksAsync() =>
        Until.TrueAsync(async () => await node.SqlAsync("SELECT name FROM domain WHERE address_marks > 0") is []);

    private async Task SetRecoveryAsync(string user, string address)
    {
        var account = await node.Service<AccountDirectory>().FindLoginAsync(user, Cancelled);
        await node.SqlAsync(
            "INSERT INTO recovery_address (owner, address, holder) VALUES ($1, $2, 0)", account!.Id.Value, address);
    }

    private async Task<string> ReadFirstAsync(string user)
    {
        using var imap = await node.LogInAsync(user);
        await imap.Inbox.OpenAsync(FolderAccess.ReadOnly, Cancelled);
        using var message = await imap.Inbox.GetMessageAsync(0, Cancelled);
        return message.TextBody!.ReplaceLineEndings(" ");
    }
}
