using MailCluster.Actors.Accounts;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.AppPasswords;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Containment;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Shared.Sasl;
using MailCluster.Shared.Smtp;
using MailCluster.Testing.Dns;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Net.Pop3;
using MailKit.Net.Smtp;
using MailKit.Security;
using MimeKit;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms;

[Collection(nameof(SqliteNode))]
public sealed class SqliteSwitchTests(SqliteNode node) : SwitchSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresSwitchTests(PostgresNode node) : SwitchSuite(node);

/// <summary>Tests the switches, and the containment of a stolen account, which turns them all off.</summary>
public abstract partial class SwitchSuite(ManagedNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_tenants_default_ends_one_protocol_except_for_a_user_who_has_it_on()
    {
        var d = await node.AddTenantAsync();
        using var ann = await node.LogInAsync($"ann@{d}");
        using var bob = await node.LogInAsync($"bob@{d}");
        using var pop3 = await ConnectAsync<Pop3Client>("pop3", $"ann@{d}");

        await node.OkAsync($"user switches bob@{d} --imap on");
        await node.OkAsync($"tenant switches {d} --imap off");

        await Assert.ThrowsAnyAsync<Exception>(() => ann.NoOpAsync(Cancelled));
        await bob.NoOpAsync(Cancelled);
        await pop3.NoOpAsync(Cancelled);
        await Assert.ThrowsAsync<AuthenticationException>(() => ConnectAsync<ImapClient>("imap", $"ann@{d}"));
        Assert.Contains(
            "imap: off (default)", await node.OkAsync($"user switches bob@{d} --imap default"),
            StringComparison.Ordinal);
        await node.OkAsync($"tenant switches {d} --imap on");
        using var again = await node.LogInAsync($"ann@{d}");
    }

    [Fact]
    public async Task Without_sending_an_open_session_is_refused_and_no_reply_leaves()
    {
        var d = await AddTenantAsync();
        using var smtp = await ConnectAsync<SmtpClient>("submission", $"ann@{d}");
        await SetScriptAsync(d, "require \"vacation\"; vacation \"Away.\";");
        await node.OkAsync($"user switches ann@{d} --sending off");

        var refusal = await Assert.ThrowsAsync<SmtpCommandException>(() => SendAsync(smtp, $"ann@{d}", $"bob@{d}"));
        Assert.Contains("Sending is turned off", refusal.Message, StringComparison.Ordinal);
        await ReceiveAsync(d);
        await WaitForMessagesAsync(d, 1);
        Assert.Empty(await QueuedAsync(d));
    }

    [Fact]
    public async Task Without_outside_forwarding_forwards_and_redirects_stay_in_the_mailbox()
    {
        var (d, other) = (await AddTenantAsync(), await node.AddTenantAsync());
        await node.OkAsync($"alias add out@{d} list@far.{d}");
        await node.OkAsync($"alias add inner@{d} out@{d}");
        await node.OkAsync($"alias add all@{d} ann@{d} inner@{d}");
        await node.OkAsync($"user forward ann@{d} x@far.{d} out@{d} ann@{other} bob@{d}");
        await SetScriptAsync(
            d, $"""
            require "enotify"; notify "mailto:n@far.{d}";
            redirect "y@far.{d}"; redirect "out@{d}"; redirect "ann@{other}";
            """);
        await node.OkAsync($"tenant switches {d} --outside-forwarding off");

        await ReceiveAsync(d);

        await WaitForMessagesAsync(d, 1);
        Assert.Empty(await QueuedAsync(d));
        Assert.Empty(await node.DescribeAsync($"ann@{other}"));
        await WaitForMessagesAsync(d, 1, "bob");
        var list = await node.Service<AccountDirectory>().ResolveAsync("all", d, Cancelled);
        Assert.Equal($"list@far.{d}", Assert.Single(Assert.IsType<RecipientVerdict.Local>(list).Elsewhere).Address);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_contained_account_loses_its_access_and_its_queued_spam_but_no_incoming_mail()
    {
        var d = await AddTenantAsync();
        var phone =
            await node.Service<AppPasswordOperations>().AddAsync(Caller.Host, $"ann@{d}", new("phone"), Cancelled);
        using var imap = await node.LogInAsync($"ann@{d}", phone.Value!.Password);
        using var ann = await ConnectAsync<SmtpClient>("submission", $"ann@{d}");
        using var bob = await ConnectAsync<SmtpClient>("submission", $"bob@{d}");
        await SendAsync(ann, $"ann@{d}", $"victim@far.{d}");
        await SendAsync(bob, $"bob@{d}", $"friend@far.{d}");
        await node.OkAsync($"user forward ann@{d} thief@far.{d}");
        await SetScriptAsync(d, "keep;");
        await ReceiveAsync(d);

        var shown = await node.OkAsync($"user contain ann@{d}");
        Assert.Matches($"ann@{d}.*contained", await node.OkAsync($"user list {d} --long"));

        Assert.All(
            [$"  thief@far.{d}", "main (active)", $"to <victim@far.{d}>", $"to <thief@far.{d}>"],
            text => Assert.Contains(text, shown, StringComparison.Ordinal));
        await Assert.ThrowsAnyAsync<Exception>(() => imap.NoOpAsync(Cancelled));
        var verifier = node.Service<PasswordVerifier>();
        Assert.True(
            await verifier.FindAccountAsync(new($"ann@{d}"), Cancelled) is SaslAnswer.Account { Identity: null });
        var gate = new SenderStatusCheck(
            node.Service<AccountDirectory>(), node.Service<MailboxOwners>(), node.Service<IShareStore>());
        foreach (var row in await QueuedAsync(d))
        {
            Assert.Equal(row.Envelope.Sender == $"bob@{d}", await gate.FindObstacleAsync(row) is null);
        }

        await ReceiveAsync(d);
        await node.OkAsync($"user contain ann@{d} --remove-queued");
        await WaitForMessagesAsync(d, 2);
        var left = Assert.Single(await QueuedAsync(d));
        Assert.Equal($"bob@{d}", left.Envelope.Sender);

        var boss = new Caller(Role.TenantAdministrator, left.Remote!.Queue.Tenant, "boss");
        Assert.Null(await node.Service<ContainmentOperations>().ContainAsync(boss, $"ann@{d}", Cancelled));
        Assert.NotNull(await node.Service<ContainmentOperations>().ReleaseAsync(boss, $"ann@{d}", Cancelled));
        await node.OkAsync($"user contain ann@{d} --undo");
        foreach (var old in (string[])[ManagedNode.Password, phone.Value.Password])
        {
            Assert.IsType<SaslAnswer.PasswordRefused>(await verifier.CheckAsync(new("", $"ann@{d}", old), Cancelled));
        }

        await node.OkAsync($"user passwd ann@{d} --password", "another long password");
        using var again = await node.LogInAsync($"ann@{d}", "another long password");
        await node.OkAsync($"user contain bob@{d} --remove-queued");
    }

    private static async Task SendAsync(SmtpClient client, string from, string to, string? sender = null)
    {
        using var message = new MimeMessage { Subject = "Hello", Body = new TextPart { Text = "Hello." } };
        message.From.AddRange(InternetAddressList.Parse(from));
        message.To.Add(MailboxAddress.Parse(to));
        await client.SendAsync(message, MailboxAddress.Parse(sender ?? from), message.To.Mailboxes, Cancelled);
    }

    /// <summary>Mail to the subdomain "far" stays in the queue.</summary>
    private async Task<string> AddTenantAsync()
    {
        var d = await node.AddTenantAsync();
        node.Dns.SetFault($"far.{d}", DnsFault.ServerFailure);
        return d;
    }

    private async Task<SpoolRow[]> QueuedAsync(string d) =>
        [.. await node.Service<ISpoolStore>().ListAsync(new(Domain: $"far.{d}"), default, 100, Cancelled)];

    private async Task SetScriptAsync(string d, string script) => Assert.Null(await node.Service<SieveOperations>()
        .PutAsync(Caller.Host, new($"ann@{d}"), "main", new(script, Activate: true), null, Cancelled));

    private async Task ReceiveAsync(string d, string user = "ann")
    {
        using var client = await ConnectAsync<SmtpClient>("gateway", null);
        await SendAsync(client, $"customer@far.{d}", $"{user}@{d}");
    }

    private async Task WaitForMessagesAsync(string d, int count, string user = "ann")
    {
        var account = await node.Service<AccountDirectory>().FindLoginAsync($"{user}@{d}", Cancelled);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(Cancelled);
        deadline.CancelAfter(TimeSpan.FromMinutes(1));
        using var polls = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while ((await node.SqlAsync("SELECT 'x' FROM message WHERE mailbox = $1", account!.Id.Value)).Length != count)
        {
            await polls.WaitForNextTickAsync(deadline.Token);
        }
    }

    private async Task<T> ConnectAsync<T>(string binding, string? user)
        where T : MailService, new()
    {
        var endpoint = node.Running.Node.Listeners.First(listener => listener.Binding == binding).Endpoint;
#pragma warning disable CA5359 // The node has a self-signed certificate.
        var client = new T { ServerCertificateValidationCallback = (_, _, _, _) => true };
#pragma warning restore CA5359
        client.LocalEndPoint = TestClient.EndPoint;
        await client.ConnectAsync(endpoint.Address.ToString(), endpoint.Port, SecureSocketOptions.StartTls, Cancelled);
        if (user is not null)
        {
            await client.AuthenticateAsync(new SaslMechanismScramSha256(user, ManagedNode.Password), Cancelled);
        }

        return client;
    }
}
