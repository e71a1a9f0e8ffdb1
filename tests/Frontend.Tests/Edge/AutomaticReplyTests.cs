using System.Security.Cryptography;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Sasl;
using MailCluster.Intake.Inspection;
using MailCluster.Shared.Accounts;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

/// <summary>Tests automatic replies end to end, from the operator's setting to the sender's mailbox.</summary>
public sealed class AutomaticReplyTests(RunningNode node) : IClassFixture<RunningNode>
{
    [Fact]
    public async Task Normal_mail_gets_an_automatic_reply_and_junk_does_not()
    {
        var stop = TestContext.Current.CancellationToken;
        var directory = node.Node.Store.Directory;
        await directory.AddDomainAsync("away", "away.test", stop);
        var keys = ScramSha256.Derive("secret", RandomNumberGenerator.GetBytes(16), 4096);
        await directory.AddAccountsAsync(
            "away.test", [("ann", keys), ("first", keys), ("victim", keys), ("last", keys)], stop);
        using var http = node.Client();
        using var content = new StringContent("""{"text":"Back on Monday"}""", null, "application/json");
        using var answer = await http.PutAsync("/admin/v1/users/ann@away.test/reply", content, stop);
        answer.EnsureSuccessStatusCode();

        await WriteUntilAnsweredAsync("first");
        await SendAsync("victim", isJunk: true);

        // Replies are created in order, so all earlier ones are done when this one arrives.
        await WriteUntilAnsweredAsync("last");
        Assert.Equal("+OK 0 0\r\n", await StatAsync("victim"));
    }

    /// <summary>
    /// Sends until a reply arrives, because the node loads the setting and delivers replies in the background.
    /// </summary>
    private async Task WriteUntilAnsweredAsync(string sender)
    {
        do
        {
            TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
            await SendAsync(sender, isJunk: false);
        }
        while (await StatAsync(sender) == "+OK 0 0\r\n");
    }

    private async Task SendAsync(string sender, bool isJunk)
    {
        var options = node.Node.Options.Smtp.Bindings[0] with
        {
            MessageRateLimit = null, TarpitInterval = TimeSpan.Zero,
        };
        var sasl = node.Node.Services.GetRequiredService<SaslOffer>();
        var binding = EdgeEndpoints.Smtp(options, "mx.example.test", sasl, canTls: false, canSend: true);
        var client = new PipeClient(node, binding with { Inspectors = [new Judge(isJunk)] });
        await client.ReadAsync();
        await client.SendAsync("EHLO client\r\n");
        await client.ReadRepliesAsync(1);
        await client.AskAsync($"MAIL FROM:<{sender}@away.test>");

        // Junk gets no success DSN either.
        var recipient = $"RCPT TO:<ann@away.test>{(isJunk ? " NOTIFY=SUCCESS" : "")}";
        Assert.StartsWith("250", await client.AskAsync(recipient), StringComparison.Ordinal);
        await client.AskAsync("DATA");
        Assert.StartsWith(
            "250", await client.AskAsync($"From: {sender}@away.test\r\nTo: ann@away.test\r\nSubject: x\r\n\r\ntext\r\n."),
            StringComparison.Ordinal);
        await client.AskAsync("QUIT");
    }

    private async Task<string> StatAsync(string user)
    {
        var client = PipeClient.Pop3(node);
        await client.ReadAsync();
        await client.AskAsync($"USER {user}@away.test");
        Assert.StartsWith("+OK", await client.AskAsync("PASS secret"), StringComparison.Ordinal);
        var listed = await client.AskAsync("STAT");
        await client.AskAsync("QUIT");
        return listed;
    }

    private sealed class Judge(bool isJunk) : IMessageInspector
    {
        public ValueTask<InspectionVerdict> InspectAsync(
            ArrivedMessage message, CancellationToken cancellationToken) =>
            ValueTask.FromResult<InspectionVerdict>(new InspectionVerdict.Pass { IsJunk = isJunk });
    }
}
