using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Sasl;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

/// <summary>
/// Sends mail the way devices, scripts and other servers do, and checks what the user retrieves with POP3.
/// </summary>
public sealed class ForeignMailTests(RunningNode node) : IClassFixture<RunningNode>
{
    private static int _users;

    private readonly string _user = $"user{Interlocked.Increment(ref _users)}@foreign.test";

    [Theory]
    [InlineData("Disk full\r\nreplace it\r\n")]
    [InlineData("   Disk full\r\n   replace it\r\n")]
    [InlineData("ERROR: backup failed\r\n")]
    [InlineData("From now on the disk is full\r\nreplace it\r\n")]
    public async Task A_text_without_a_header_is_the_body(string text)
    {
        await SendAsync(text);

        var (header, body) = await FetchAsync();
        Assert.Equal(text, body);
        Assert.Equal(["Return-Path", "Delivered-To", "X-Original-To", "Received"], Names(header));
    }

    [Fact]
    public async Task Text_directly_after_the_fields_becomes_the_body()
    {
        await SendAsync("Subject: alert\r\nDisk full\r\n\r\nreplace it\r\n");

        var (header, body) = await FetchAsync();
        Assert.Equal("Disk full\r\n\r\nreplace it\r\n", body);
        Assert.Equal(["Return-Path", "Delivered-To", "X-Original-To", "Received", "Subject"], Names(header));
    }

    [Fact]
    public async Task A_broken_line_of_the_header_is_folded()
    {
        await SendAsync("Subject: a subject\r\nof two lines\r\nMIME-Version: 1.0\r\n\r\nbody\r\n");

        var (header, body) = await FetchAsync();
        Assert.Equal("body\r\n", body);
        Assert.Contains("\r\nSubject: a subject\r\n of two lines\r\nMIME-Version: 1.0\r\n", header, StringComparison.Ordinal);
    }

    /// <summary>
    /// A message has at most one Date and one Message-ID (RFC 5322 §3.6). Missing ones are added (RFC 6409 §8).
    /// </summary>
    [Theory]
    [InlineData(
        "From root Mon Nov 14 23:42 UTC 2016\r\nDate: 1 Dec 2026 10:00 GMT\r\nMessage-ID: <y@z>\r\n\r\ndone\r\n",
        "From,Date,Message-ID")]
    [InlineData(
        "From root Mon Nov 14 23:42 UTC 2016\nSubject: x\nMessage-ID: <y@z>\n\ndone\n", "Date,From,Subject,Message-ID")]
    [InlineData("\uFEFFDate: 1 Dec 2026 10:00 GMT\r\n\r\ndone\r\n", "Message-ID,From,Date")]
    [InlineData("done\r\n", "Date,Message-ID,From")]
    public async Task Existing_fields_of_a_submission_are_not_added_twice(string text, string names)
    {
        await SendAsync(text, isSubmitted: true);

        var (header, body) = await FetchAsync();
        Assert.Equal("done\r\n", body);
        Assert.Equal(
            ["Return-Path", "Delivered-To", "X-Original-To", "Received", .. names.Split(',')], Names(header));
    }

    [Fact]
    [Trait("Requirement", "STANXPOP3-NV-2.1.4")]
    [Trait("Requirement", "STANXPOP3-NV-2.1.5")]
    public async Task The_announced_size_of_mail_with_bare_line_feeds_matches_the_bytes_sent()
    {
        await SendAsync("Subject: nightly\n\n" + string.Concat(Enumerable.Repeat(".row\n", 50)));

        var (_, body) = await FetchAsync();
        Assert.Equal(string.Concat(Enumerable.Repeat(".row\r\n", 50)), body);
    }

    [Fact]
    public async Task A_header_in_UTF8_can_be_read_without_UTF8()
    {
        const string message = "From: Jörg <jörg@exämple.test>\r\nTo: Änne <a@bücher.example>\r\nSubject: Grüße\r\n"
            + "Message-ID: <1@x.test>\r\nContent-Type: text/plain; charset=utf-8\r\n\r\nSchöne Grüße\n";
        await SendAsync(message, mail: "MAIL FROM:<jörg@exämple.test> SMTPUTF8 BODY=8BITMIME");
        await SendAsync("Subject: plain\r\n\r\nsecond\r\n");

        var (header, body) = await FetchAsync(messages: 2);
        Assert.True(Ascii.IsValid(header));
        Assert.Equal("Schöne Grüße\r\n", body);
        Assert.Contains("\r\nSubject: =?utf-8?", header, StringComparison.Ordinal);
        Assert.Contains("<a@xn--bcher-kva.example>\r\n", header, StringComparison.Ordinal);
        Assert.StartsWith("Return-Path: <invalid@internationalized-address.invalid>\r\n", header, StringComparison.Ordinal);

        (header, _) = await FetchAsync(messages: 2, before: "UTF8");
        Assert.StartsWith("Return-Path: <jörg@exämple.test>\r\n", header, StringComparison.Ordinal);
        var original = message[..message.IndexOf("\r\n\r\n", StringComparison.Ordinal)];
        Assert.Contains(original, header, StringComparison.Ordinal);
    }

    /// <summary>The server must process the message once it has the end of the data (RFC 5321 §4.1.1.4).</summary>
    [Fact]
    public async Task A_message_is_accepted_if_the_client_disconnects_after_the_final_dot()
    {
        var client = await AddressedAsync(isSubmitted: false, "MAIL FROM:<a@b.test>");
        await client.HangUpAsync("DATA", "Subject: code\r\n\r\n1234\r\n.\r\n");
        Assert.Equal(ConnectionEndReason.ClientClosed, await client.Ended);

        Assert.Equal("1234\r\n", (await FetchAsync()).Body);
    }

    private static IEnumerable<string> Names(string header) => header.Split("\r\n")
        .Where(line => line.Length > 0 && line[0] is not (' ' or '\t')).Select(line => line[..line.IndexOf(':')]);

    private async Task SendAsync(string message, bool isSubmitted = false, string mail = "MAIL FROM:<a@b.test>")
    {
        var client = await AddressedAsync(isSubmitted, mail);
        Assert.StartsWith("354", await client.AskAsync("DATA"), StringComparison.Ordinal);
        var text = message.TrimEnd('\r', '\n').Replace("\r\n.", "\r\n..", StringComparison.Ordinal);
        Assert.StartsWith("250", await client.AskAsync(text + "\r\n."), StringComparison.Ordinal);
    }

    private async Task<PipeClient> AddressedAsync(bool isSubmitted, string mail)
    {
        var store = node.Node.Store.Directory;
        await store.AddDomainAsync("foreign", "foreign.test", TestContext.Current.CancellationToken);
        ImmutableArray<(string, ScramKeys?)> users =
            [(_user.Split('@')[0], ScramSha256.Derive("secret", RandomNumberGenerator.GetBytes(16), 4096))];
        await store.AddAccountsAsync("foreign.test", users, TestContext.Current.CancellationToken);

        var client = isSubmitted ? await SubmittingAsync() : PipeClient.Smtp(node);
        await client.ReadAsync();
        await client.SendAsync("EHLO SCAN STATION 2\r\n");
        Assert.StartsWith("250", await client.ReadRepliesAsync(1), StringComparison.Ordinal);
        if (isSubmitted)
        {
            var plain = Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{_user}\0secret"));
            Assert.StartsWith("235", await client.AskAsync($"AUTH PLAIN {plain}"), StringComparison.Ordinal);
        }

        Assert.StartsWith("250", await client.AskAsync(mail), StringComparison.Ordinal);
        Assert.StartsWith("250", await client.AskAsync($"RCPT TO:{_user}"), StringComparison.Ordinal);
        return client;
    }

    private Task<PipeClient> SubmittingAsync()
    {
        var options = SmtpBindingOptions.Demo("foreign", SmtpRole.Submission, BindingTls.None, 0) with
        {
            RequireTlsForPlaintextAuth = false,
        };
        var sasl = node.Node.Services.GetRequiredService<SaslOffer>();
        var binding = EdgeEndpoints.Smtp(options, "mx.example.test", sasl, canTls: false);
        return Task.FromResult(new PipeClient(node, binding));
    }

    /// <summary>Fetches the first message and checks that its size matches what LIST and RETR announce.</summary>
    private async Task<(string Header, string Body)> FetchAsync(int messages = 1, string before = "NOOP")
    {
        var client = PipeClient.Pop3(node);
        await client.ReadAsync();
        await client.AskAsync(before);
        await client.AskAsync($"USER {_user}");
        Assert.StartsWith("+OK", await client.AskAsync("PASS secret"), StringComparison.Ordinal);
        Assert.StartsWith($"+OK {messages} ", await client.AskAsync("STAT"), StringComparison.Ordinal);
        var listed = int.Parse((await client.AskAsync("LIST 1")).Split(' ')[2], CultureInfo.InvariantCulture);
        var reply = await client.AskAsync("RETR 1", "\r\n.\r\n");
        var status = reply.IndexOf("\r\n", StringComparison.Ordinal) + 2;
        var message = reply[status..^3].Replace("\r\n..", "\r\n.", StringComparison.Ordinal);
        Assert.Equal($"+OK {listed} octets\r\n", reply[..status]);
        Assert.Equal(listed, Encoding.UTF8.GetByteCount(message));

        var top = await client.AskAsync("TOP 1 0", "\r\n.\r\n");
        var end = message.IndexOf("\r\n\r\n", StringComparison.Ordinal) + 2;
        Assert.Equal(message[..(end + 2)], top[(top.IndexOf("\r\n", StringComparison.Ordinal) + 2)..^3]);
        return (message[..end], message[(end + 2)..]);
    }
}
