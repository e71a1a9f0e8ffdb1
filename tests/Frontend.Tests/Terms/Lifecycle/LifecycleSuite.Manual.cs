using System.Diagnostics;
using MailCluster.Admin.Domains.DomainClaims;
using MailCluster.Admin.Operations;
using MailKit;
using MailKit.Net.Smtp;
using MailKit.Security;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms.Lifecycle;

public abstract partial class LifecycleSuite
{
    [Fact]
    [Trait("Tier", "full")]
    public async Task The_manuals_billing_calls_can_be_repeated_and_lose_no_mail()
    {
        const string Domain = "smith.example";
        const string Ann = "ann@smith.example", Secret = "plum kettle orbit";
        var blocks = new Queue<string>(BlocksOf("billing.md", "Orders", "Unpaid bills", "Termination"));
        await node.OkAsync("webhook add https://billing.sink.test/ --events account.changed");
        await PlayTwiceAsync(blocks.Dequeue());
        var eve = $"ann@{await node.AddTenantAsync()}";
        using var former = node.MoveMx(Domain);
        await PlayTwiceAsync(blocks.Dequeue());
        await ProveAsync(Domain);
        List<string> accepted = [];

        foreach (var step in (string[])["order", "upgrade", "lock", "pay", "downgrade", "terminate", "undo"])
        {
            await PlayTwiceAsync(blocks.Dequeue());
            if (step == "terminate")
            {
                Has("5.2.1", (await Assert.ThrowsAsync<SmtpCommandException>(() => node.ReceiveAsync(Ann))).Message);
            }
            else
            {
                await node.ReceiveAsync(Ann, step);
                accepted.Add(step);
            }

            var failure = await Record.ExceptionAsync(async () => (await node.LogInAsync(Ann, Secret)).Dispose());
            Assert.Equal(step is "lock" or "terminate" ? typeof(AuthenticationException) : null, failure?.GetType());
            if (step == "order")
            {
                // The customer has arrived before the MX changes.
                await node.SubmitAsync(eve, Ann);
                await ArrivesAsync(former, Ann);
                PointHere(Domain);
                await node.OkAsync($"domain routing {Domain} auto");
                await node.SubmitAsync(eve, Ann);
                accepted.Add("Hello");
            }
        }

        Assert.Empty(blocks);
        await node.WaitForMessagesAsync(Ann, accepted.Count);
        using var bob = await node.LogInAsync("bob@smith.example", "cedar pocket lantern");
        using var imap = await node.LogInAsync(Ann, Secret);
        await imap.Inbox.OpenAsync(FolderAccess.ReadOnly, Cancelled);
        var messages = await imap.Inbox.FetchAsync(0, -1, MessageSummaryItems.Envelope, Cancelled);
        Assert.Equal(accepted, messages.Select(static message => message.Envelope!.Subject!));
        var events = await node.SqlAsync("SELECT data FROM webhook_event WHERE about = 'c1042'");
        Assert.All(
            ["tenant.add", "tenant.lock", "tenant.unlock", "tenant.terminate", "tenant.reinstate"],
            action => Assert.Single(events, data => data.Contains(action, StringComparison.Ordinal)));
        Assert.Single(await node.SqlAsync("SELECT data FROM webhook_event WHERE data LIKE '%domain.verify%smith%'"));

        await LeaveWithoutNoticeAsync(Domain, eve, Ann);
        await node.WaitForMessagesAsync(Ann, accepted.Count);

        var webhook = await node.SqlAsync("SELECT CAST(id AS text) FROM webhook WHERE url LIKE '%billing.sink.test%'");
        await node.OkAsync($"webhook remove {Assert.Single(webhook)}");
    }

    private async Task LeaveWithoutNoticeAsync(string domain, string sender, string recipient)
    {
        using var next = node.MoveMx(domain);
        await PlayTwiceAsync(BlocksOf("billing.md", "Unpaid bills").First());
        await node.SubmitAsync(sender, recipient);
        await PlayTwiceAsync(BlocksOf("billing.md", "Termination").First());
        await node.SubmitAsync(sender, recipient);
        await ArrivesAsync(next, recipient, recipient);
    }

    private async Task ProveAsync(string domain)
    {
        await FinishJobAsync("domain-proofs");
        var claims = node.Service<DomainClaimOperations>();
        var claim = (await claims.FindAsync(Caller.Host, domain, null, Cancelled)).Value!;
        node.Dns.AddText(claim.RecordName, claim.RecordText);
        await node.SqlAsync("UPDATE domain_claim SET next_check = next_check - 60000");
        await FinishJobAsync("domain-proofs");
    }

    private static IEnumerable<string> BlocksOf(string page, params string[] headings) =>
        from heading in headings
        from block in File.ReadAllText(Path.Combine(RepositoryRoot.Find(), "docs", page))
            .Split($"\n## {heading}\n")[1].Split("\n## ")[0].Split("```bash\n").Skip(1)
        select block.Split("```")[0];

    /// <summary>Each event is committed with an audit entry, so the second call must leave no entry.</summary>
    private async Task PlayTwiceAsync(string block)
    {
        var prelude = BlocksOf("admin-api.md", "Connect").First()
            .Replace("http://127.0.0.1:8080", $"http://{node.At("http")}", StringComparison.Ordinal)
            .Replace("/var/lib/mailcluster/admin.token", node.Running.TokenFile, StringComparison.Ordinal);
        Has(node.At("http").ToString(), prelude);
        foreach (var call in block.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            Assert.Equal(await PlayAsync(call), await PlayAsync(call));
        }

        async Task<string[]> PlayAsync(string call)
        {
            using var shell = Process.Start(new ProcessStartInfo("bash", ["-ec", $"exec 2>&1\n{prelude}{call}"])
            {
                RedirectStandardOutput = true, Environment = { ["no_proxy"] = "127.0.0.1" },
            })!;
            var output = await shell.StandardOutput.ReadToEndAsync(Cancelled);
            await shell.WaitForExitAsync(Cancelled);
            Assert.True(shell.ExitCode == 0, $"{call}: {output}");
            return await node.SqlAsync("SELECT action FROM audit WHERE actor = 'token file' ORDER BY id");
        }
    }
}
