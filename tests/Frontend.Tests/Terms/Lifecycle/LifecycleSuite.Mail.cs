using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Frontend.Wiring;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Filters;
using MailCluster.Storage.Stores.Terms;
using MailCluster.Testing.Dns;
using MailKit.Net.Smtp;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms.Lifecycle;

public abstract partial class LifecycleSuite
{
    [Theory]
    [InlineData("tenant", "")]
    [InlineData("user", "ann@")]
    public async Task Forwarded_and_redirected_mail_waits_for_the_end_of_a_lock(string kind, string prefix)
    {
        var d = await node.AddTenantAsync();
        using var far = node.MoveMx($"far.{d}");
        await node.OkAsync($"user forward ann@{d} x@far.{d} bob@{d}");
        var script = $"""
            require ["enotify", "vacation"]; notify "mailto:n@far.{d}"; vacation "Away.";
            redirect "y@far.{d}"; redirect "bob@{d}"; discard;
            """;
        Assert.Null(await node.Service<SieveOperations>()
            .PutAsync(Caller.Host, new($"ann@{d}"), "main", new(script, Activate: true), null, Cancelled));
        await node.OkAsync($"{kind} lock {prefix}{d}");

        await node.ReceiveAsync($"ann@{d}", from: $"customer@far.{d}");

        await node.WaitForMessagesAsync($"ann@{d}", 1);
        await OutlastAsync($"far.{d}", 2);
        await OutlastAsync(d, 2);
        await node.WaitForMessagesAsync($"bob@{d}", 0);
        Assert.Empty(far.Taken);

        await node.OkAsync($"{kind} unlock {prefix}{d}");

        await ArrivesAsync(far, $"x@far.{d}", $"y@far.{d}");
        await node.WaitForMessagesAsync($"bob@{d}", 2);
    }

    [Fact]
    public async Task Copies_for_aliases_relay_hosts_and_archives_outlast_the_queue_lifetime_and_then_leave()
    {
        var (d, other) = (await node.AddTenantAsync(), await node.AddTenantAsync());
        await using var sink = new RunningNode
        {
            Resolver = node.Dns.EndPoint,
            Settings = { ["Smtp:Bindings:0:Endpoint"] = node.Sink },
        };
        await sink.InitializeAsync();
        foreach (var domain in (string[])["sink.test", d])
        {
            _ = await CommandRun.ToAsync(sink, ["domain", "add", domain]);
            _ = await CommandRun.ToAsync(sink, ["alias", "add", $"*@{domain}", $"postmaster@{domain}"]);
        }

        await node.OkAsync($"alias add out@{d} list@sink.test ann@{other}");
        await node.OkAsync($"relay set {d} {node.Sink}");
        await node.OkAsync($"tenant archive {d} archive@sink.test");
        await node.OkAsync($"tenant lock {d}");

        await node.ReceiveAsync($"out@{d}");
        await node.ReceiveAsync($"relayed@{d}");

        await OutlastAsync(other, 1);
        await node.WaitForMessagesAsync($"postmaster@{d}", 0);
        await node.WaitForMessagesAsync($"ann@{other}", 0);
        await OutlastAsync("sink.test", 3);
        await OutlastAsync(d, 1);
        Assert.Equal(0, await ArrivedAsync());
        await node.OkAsync($"tenant unlock {d}");
        await Until.TrueAsync(async () => await ArrivedAsync() == 4);
        await node.WaitForMessagesAsync($"ann@{other}", 1);

        ValueTask<long?> ArrivedAsync() => sink.Node.Services.GetRequiredService<ISqlEngine>()
            .ReadAsync(static session => session.NumberAsync("SELECT count(*) FROM message"), Cancelled);
    }

    [Theory]
    [InlineData("user lock ann@")]
    [InlineData("tenant terminate ")]
    public async Task Mail_that_was_already_queued_does_not_expire_with_its_unreachable_domain(string command)
    {
        var (d, other) = (await node.AddTenantAsync(), await node.AddTenantAsync());
        node.Dns.SetFault($"far.{d}", DnsFault.ServerFailure);
        await SubmitAsync($"ann@{d}");
        await SubmitAsync($"ann@{other}");
        await Until.TrueAsync(
            async () => await node.SqlAsync("SELECT domain FROM domain_trouble WHERE domain = $1", $"far.{d}") is [_]);
        await node.OkAsync(command + d);

        // Only the other tenant's copy is due, so the locked one is met by the expiry of the whole domain.
        await node.SqlAsync(
            "UPDATE spool SET queued = 1, next_attempt = 4000000000000 WHERE destination = $1", $"far.{d}");
        var due = Array.Find(await QueuedAsync($"far.{d}"), row => row.Envelope.Sender == $"ann@{other}")!;
        await node.OkAsync(FormattableString.Invariant($"queue retry {due.Id.Value}"));

        await node.WaitForMessagesAsync($"ann@{other}", 1);
        await OutlastAsync($"far.{d}", 1);
        await node.WaitForMessagesAsync($"ann@{d}", 0);

        async Task SubmitAsync(string from)
        {
            using var client = await node.ConnectAsync<SmtpClient>("submission", from);
            await LifecycleNode.SendAsync(client, from, $"friend@far.{d}");
        }
    }

    [Theory]
    [InlineData("user lock ann@", "user unlock ann@")]
    [InlineData("tenant lock ", "tenant unlock ")]
    [InlineData("tenant terminate ", "tenant terminate --undo ")]
    public async Task Nothing_expires_until_two_weeks_after_a_lock(string begin, string end)
    {
        var d = await node.AddTenantAsync();
        var (ann, later) = (await FindAsync($"ann@{d}"), DateTimeOffset.FromUnixTimeSeconds(4_000_000_000));
        await node.AppendAsync(ann.Address, "INBOX", ["mail"]);
        await node.AppendAsync(ann.Address, "Trash", ["mail"]);
        await node.OkAsync($"tenant expiry {d} --trash 1d");
        var (engine, quarantine) = (node.Service<ISqlEngine>(), node.Service<QuarantineStore>());
        var junk = new SpoolRow(
            node.Service<ISpoolStore>().NextId(), ann.Id.Mailbox, default, 1, 1,
            new("", ann.Address, default, false, null), later, 0, null, null);
        await quarantine.AddAsync([new(junk, ann.Domain, later, "", "", "")], Cancelled);

        await node.OkAsync(begin + d);
        Assert.Equal((false, false, false), await WouldExpireAsync());
        await node.OkAsync(end + d);
        Assert.Equal((false, false, false), await WouldExpireAsync());
        await node.SqlAsync("UPDATE user_lock SET lifted = lifted - 14 * 86400000");
        await node.SqlAsync("UPDATE tenant_lock SET lifted = lifted - 14 * 86400000");
        Assert.Equal((true, true, true), await WouldExpireAsync());

        async Task<(bool Inbox, bool Trash, bool Quarantine)> WouldExpireAsync()
        {
            _ = await RunJobAsync("lifted-locks");
            var inbox = await engine.ReadAsync(
                session => RetentionReads.ListExpiredAsync(session, ann.Id.Mailbox, later, 10), Cancelled);
            var (folders, _, _, _) = await new FolderExpiryStore(engine).FindAsync("", later, Cancelled);
            return (!inbox.Numbers.IsEmpty, folders.Any(folder => folder.Mailbox == ann.Id.Mailbox),
                await quarantine.PostponeLockedAsync([junk], later, Cancelled) == 0);
        }
    }

    private async Task<SpoolRow[]> QueuedAsync(string domain) =>
        [.. await node.Service<ISpoolStore>().ListAsync(new(Domain: domain), default, 100, Cancelled)];

    /// <summary>Makes the copies decades old, and checks that an attempt keeps them and renews their time.</summary>
    private async Task OutlastAsync(string domain, int count)
    {
        await Until.TrueAsync(AreKeptAsync);
        await node.SqlAsync("UPDATE spool SET queued = 1 WHERE destination = $1", domain);
        await node.OkAsync("queue retry --all");
        await Until.TrueAsync(AreKeptAsync);

        async Task<bool> AreKeptAsync() => count == (await QueuedAsync(domain))
            .Count(static row => row.LastError == LockedMail.Reply.ToString() && row.Queued.Year > 1970);
    }

    private async Task<bool> RunJobAsync(string name) =>
        (await node.Running.Node.Services.GetJobs().Single(job => job.Name == name).Batch("", Cancelled)).IsMore;
}
