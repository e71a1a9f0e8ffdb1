using System.Net;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Sasl;
using MailCluster.Shared.Accounts;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

/// <summary>Tests the header of submitted mail as its recipient sees it (RFC 6409 §8).</summary>
public sealed class SubmissionTests(RunningNode node) : IClassFixture<RunningNode>
{
    private const string Untidy =
        "Return-Path: <old@b.test>\r\nDate: today\r\nBcc: hidden@b.test\r\nMessage-ID: 17\r\nSubject: x\r\n\r\nBcc: text\r\n";

    private const string AddedFields =
        @"\r\nDate: \w{3}, \d+ \w{3} \d{4} [\d:]{8} \+0000\r\nMessage-ID: <\w+\.\w{24}@mx\.example\.test>\r\nFrom: a@b\.test\r\n";

    private static int _users;

    private readonly string _user = $"user{Interlocked.Increment(ref _users)}";

    [Theory]
    [InlineData(SmtpRole.Submission, true, false, false)]
    [InlineData(SmtpRole.Submission, true, false, true)]
    [InlineData(SmtpRole.Relay, false, true, false)]
    [InlineData(SmtpRole.Relay, false, false, true)]
    [InlineData(SmtpRole.Gateway, false, true, false)]
    [InlineData(SmtpRole.Gateway, true, false, false)]
    public async Task Mail_of_users_and_own_hosts_is_cleaned_up(
        SmtpRole role, bool logsIn, bool isTrusted, bool isChunked)
    {
        var stored = await DeliverAsync(node, Untidy, role, logsIn, isTrusted, isChunked);

        Assert.Matches(
            @"^Return-Path: <a@b\.test>\r\nDelivered-To: \S+\r\nX-Original-To: \S+\r\n"
            + $@"Received: [^;]+;\s+[^\r]+{AddedFields}Subject: x\r\n\r\nBcc: text\r\n$", stored);
    }

    [Fact]
    public async Task Mail_of_other_servers_is_not_changed()
    {
        var stored = await DeliverAsync(node, Untidy, SmtpRole.Gateway);

        Assert.EndsWith(" +0000\r\n" + Untidy, stored, StringComparison.Ordinal);
        Assert.DoesNotContain("\nFrom:", stored, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Fields_after_the_first_64_KiB_are_cleaned_up(bool isChunked)
    {
        var padding = string.Concat(Enumerable.Range(0, 1200).Select(field => $"X-{field}: {new string('x', 60)}\r\n"));

        var stored = await DeliverAsync(node, padding + Untidy, SmtpRole.Relay, isChunked: isChunked);

        Assert.Matches(AddedFields + "X-0: ", stored);
        Assert.EndsWith(padding + "Subject: x\r\n\r\nBcc: text\r\n", stored, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_resent_message_gets_the_missing_resent_fields()
    {
        const string original = "From: c@d.test\r\nDate: 1 Dec 2026 10:00 GMT\r\nMessage-ID: <1@d.test>\r\n\r\ntext\r\n";

        var stored = await DeliverAsync(node, "Resent-Bcc: hidden@b.test\r\n" + original, SmtpRole.Relay);

        Assert.Matches(AddedFields.Replace(@"\n", @"\n(Resent-)?", StringComparison.Ordinal) + "From: c@", stored);
        Assert.EndsWith("\r\nResent-From: a@b.test\r\n" + original, stored, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Two_fresh_installations_give_different_message_ids()
    {
        var ids = new HashSet<string>();
        for (var installation = 0; installation < 2; installation++)
        {
            await using var fresh = new RunningNode();
            await fresh.InitializeAsync();
            var stored = await DeliverAsync(fresh, "Subject: x\r\n\r\ntext\r\n", SmtpRole.Submission, logsIn: true);
            ids.Add(stored.Split("\r\n").Single(line => line.StartsWith("Message-ID:", StringComparison.Ordinal)));
        }

        Assert.Equal(2, ids.Count);
    }

    private async Task<string> DeliverAsync(
        RunningNode to, string message, SmtpRole role, bool logsIn = false, bool isTrusted = false,
        bool isChunked = false)
    {
        var stop = TestContext.Current.CancellationToken;
        await to.Node.Store.Directory.AddDomainAsync("submitted", "submitted.test", stop);
        var keys = ScramSha256.Derive("secret", RandomNumberGenerator.GetBytes(16), 4096);
        await to.Node.Store.Directory.AddAccountsAsync("submitted.test", [(_user, keys)], stop);
        var options = SmtpBindingOptions.Demo("submitted", SmtpRole.Submission, BindingTls.None, 0) with
        {
            Role = role,
            RequireTlsForPlaintextAuth = false,
            MessageRateLimit = null,
            RelayFrom = isTrusted ? [IPNetwork.Parse("127.0.0.0/8")] : [],
        };
        var sasl = to.Node.Services.GetRequiredService<SaslOffer>();
        var client = new PipeClient(to, EdgeEndpoints.Smtp(options, "mx.example.test", sasl, canTls: false));
        await client.ReadAsync();
        await client.SendAsync("EHLO client\r\n");
        await client.ReadRepliesAsync(1);
        if (logsIn)
        {
            var plain = Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{_user}@submitted.test\0secret"));
            Assert.StartsWith("235", await client.AskAsync($"AUTH PLAIN {plain}"), StringComparison.Ordinal);
        }

        await client.AskAsync("MAIL FROM:<a@b.test>");
        await client.AskAsync($"RCPT TO:<{_user}@submitted.test>");
        if (isChunked)
        {
            // The first chunk ends inside the name of the Bcc field.
            var split = message.IndexOf("Bcc", StringComparison.Ordinal) + 2;
            await client.SendAsync($"BDAT {split}\r\n{message[..split]}");
            await client.ReadAsync();
            await client.SendAsync($"BDAT {message.Length - split} LAST\r\n{message[split..]}");
        }
        else
        {
            await client.AskAsync("DATA");
            await client.SendAsync(message + ".\r\n");
        }

        Assert.StartsWith("250", await client.ReadAsync(), StringComparison.Ordinal);
        var reader = PipeClient.Pop3(to);
        await reader.ReadAsync();
        await reader.AskAsync($"USER {_user}@submitted.test");
        await reader.AskAsync("PASS secret");
        var reply = await reader.AskAsync("RETR 1", "\r\n.\r\n");
        var stored = reply[(reply.IndexOf('\n') + 1)..^3];
        Assert.StartsWith($"+OK {stored.Length} ", reply, StringComparison.Ordinal);
        await client.AskAsync("QUIT");
        await reader.AskAsync("QUIT");
        return stored;
    }
}
