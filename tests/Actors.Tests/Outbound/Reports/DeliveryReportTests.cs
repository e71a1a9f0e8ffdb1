using System.Diagnostics;
using System.Text;
using System.Text.Json;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Shared.Smtp;
using MimeKit;
using Xunit;

namespace MailCluster.Actors.Tests.Outbound.Reports;

[Trait("Requirement", "EX07-RFC-3464")]
public sealed class DeliveryReportTests
{
    private const string Header = "Return-Path: <alice@example.test>\r\nMessage-ID: <1@example.test>\r\n"
        + "References: <0@other.test>\r\nSubject: Lunch on Friday\r\nTo: bob@elsewhere.test\r\n\r\n";

    /// <summary>
    /// A script that parses a DSN with Python's email package and prints its parts and the fields of the second part.
    /// </summary>
    private const string Reader = """
        import email, email.policy, json, sys
        message = email.message_from_bytes(sys.stdin.buffer.read(), policy=email.policy.default)
        parts = list(message.iter_parts())
        print(json.dumps({
            "type": message.get_content_type(),
            "report": message["Content-Type"].params["report-type"],
            "to": message["To"].addresses[0].addr_spec,
            "types": [part.get_content_type() for part in parts],
            "text": parts[0].get_content(),
            "status": [dict(group.items()) for group in parts[1].get_payload()],
            "defects": [str(defect) for part in message.walk() for defect in part.defects],
        }))
        """;

    private static readonly DateTimeOffset Now = new(2026, 11, 21, 12, 0, 0, TimeSpan.Zero);
    private static readonly FormatOptions Lines = new() { NewLineFormat = NewLineFormat.Dos };
    private static readonly RemoteReply Unknown = new(550, "5.1.1", "User unknown");

    private static readonly ReportedRecipient Bob =
        new("bob@elsewhere.test", ReportedAction.Failed, Unknown, NotifyOn.None)
        {
            OriginalRecipient = "rfc822;Bob+tag@elsewhere.test", Host = "mx.elsewhere.test", LastAttempt = Now,
        };

    [Fact]
    [Trait("Requirement", "EX07-RFC-3462")]
    public void A_DSN_has_a_human_readable_and_a_machine_readable_part()
    {
        var carol = new ReportedRecipient(
            "carol@far.test", ReportedAction.Delayed, new(0, "4.4.1", "No host of far.test answers"), NotifyOn.Delay)
        {
            TriedUntil = Now.AddDays(2),
        };

        using var report = Parse(DeliveryReport.Write(
            Message(Header) with { EnvelopeId = "QQ=1 x" }, [Bob, carol], new(255), Now));

        Assert.Equal("<>", report.Headers[HeaderId.ReturnPath]);
        Assert.Equal("auto-replied", report.Headers[HeaderId.AutoSubmitted]);
        Assert.Equal("\"Mail delivery\" <postmaster@mx.example.test>", report.From.ToString());
        Assert.Equal("alice@example.test", report.To.ToString());
        Assert.Equal("Not delivered: Lunch on Friday", report.Subject);
        Assert.Equal("answer.FF.1A1FDFA4600@mx.example.test", report.MessageId);
        Assert.Equal("1@example.test", report.InReplyTo);
        Assert.Equal(["0@other.test", "1@example.test"], report.References);
        Assert.Equal("delivery-status", Assert.IsType<MultipartReport>(report.Body).ReportType);
        var text = report.TextBody!.ReplaceLineEndings("\n");
        Assert.Contains(
            "could not be delivered to\n\n    bob@elsewhere.test\n\nbecause the server mx.elsewhere.test said:\n\n"
            + "    550 5.1.1 User unknown\n\nNo further attempts will be made.\n", text, StringComparison.Ordinal);
        Assert.Contains(
            "    carol@far.test\n\nbecause:\n\n    No host of far.test answers\n\nYou do not need to resend it. "
            + "The server will keep trying\nuntil 23 November 2026, 12:00 UTC.\n", text, StringComparison.Ordinal);

        Assert.Equal(
            """
            Original-Envelope-Id: QQ=1 x
            Reporting-MTA: dns; mx.example.test
            Arrival-Date: Sat, 21 Nov 2026 11:00:00 +0000
            X-MailCluster-Queue-Id: Q1
            -
            Original-Recipient: rfc822;Bob+tag@elsewhere.test
            Final-Recipient: rfc822;bob@elsewhere.test
            Action: failed
            Status: 5.1.1
            Remote-MTA: dns; mx.elsewhere.test
            Diagnostic-Code: smtp; 550 5.1.1 User unknown
            Last-Attempt-Date: Sat, 21 Nov 2026 12:00:00 +0000
            -
            Final-Recipient: rfc822;carol@far.test
            Action: delayed
            Status: 4.4.1
            Diagnostic-Code: x-mailcluster; No host of far.test answers
            Will-Retry-Until: Mon, 23 Nov 2026 12:00:00 +0000
            """.ReplaceLineEndings("\n"), Status(report));
    }

    [Theory]
    [InlineData(ReturnedPart.Full, ReportedAction.Failed, "message/rfc822")]
    [InlineData(ReturnedPart.Full, ReportedAction.Delayed, "text/rfc822-headers")]
    [InlineData(ReturnedPart.Headers, ReportedAction.Failed, "text/rfc822-headers")]
    [InlineData(ReturnedPart.Unsaid, ReportedAction.Failed, "text/rfc822-headers")]
    [Trait("Requirement", "EX07-RFC-3461")]
    public void A_DSN_returns_the_content_that_RET_requests(ReturnedPart wanted, ReportedAction action, string type)
    {
        var returned = Returned(Message(Header + "Pizza?\r\n") with { Return = wanted }, Bob with { Action = action });

        Assert.Equal(type, returned.Type);
        Assert.Equal(Header.TrimEnd() + (type == "message/rfc822" ? "\r\n\r\nPizza?" : ""), returned.Text.TrimEnd());
    }

    [Theory]
    [InlineData("a\0b")]
    [InlineData("a\rb")]
    [InlineData("<999>")]
    [InlineData("<size>")]
    [InlineData("<tls>")]
    [InlineData("<cut>")]
    public void A_DSN_returns_only_the_header_if_the_full_message_cannot_be_returned(string body)
    {
        var message = body switch
        {
            "<999>" => Message(Header + new string('x', 999)),
            "<size>" => Message(Header + string.Concat(Enumerable.Repeat("1234567\n", ReturnedMessage.OctetsMax / 8))),
            "<tls>" => Message(Header) with { RequiresTls = true },
            "<cut>" => Message(Header) with { IsWhole = false },
            _ => Message(Header + body),
        };

        var returned = Returned(message with { Return = ReturnedPart.Full }, Bob);

        Assert.Equal("text/rfc822-headers", returned.Type);
        Assert.Equal(Header.TrimEnd(), returned.Text.TrimEnd());
    }

    [Theory]
    [InlineData("alice@example.test", SmtpBodyKind.SevenBit)]
    [InlineData("älice@example.test", SmtpBodyKind.EightBitMime)]
    public void UTF8_addresses_produce_an_internationalized_DSN(string sender, SmtpBodyKind kind)
    {
        const string header = "Subject: Grüße\r\n\r\n";
        var jörg = Bob with
        {
            Address = "jörg@exämple.test", OriginalRecipient = "utf-8;jörg@exämple.test",
            Reply = new(550, "5.1.1", "Kein Empfänger"),
        };

        var written = DeliveryReport.Write(
            Message(header) with { Sender = sender, IsSmtpUtf8 = true, Return = ReturnedPart.Full },
            [jörg], new(1), Now);
        using var report = Parse(written);

        Assert.Equal(kind, written.Body);
        Assert.Equal(kind != SmtpBodyKind.SevenBit, written.IsSmtpUtf8);
        Assert.Equal(sender, Assert.IsType<MailboxAddress>(Assert.Single(report.To)).Address);
        var parts = Assert.IsType<MultipartReport>(report.Body);
        Assert.Equal(
            ["text/plain", "message/global-delivery-status", "message/global"],
            parts.Select(x => x.ContentType.MimeType));
        var status = Encoding.UTF8.GetString(Decoded(parts[1]));
        Assert.Contains("Original-Recipient: utf-8;jörg@exämple.test\r\n", status, StringComparison.Ordinal);
        Assert.Contains("Final-Recipient: utf-8;jörg@exämple.test\r\n", status, StringComparison.Ordinal);
        Assert.Contains("smtp; 550 5.1.1 Kein Empfänger\r\n", status, StringComparison.Ordinal);
        Assert.Contains("jörg@exämple.test", report.TextBody, StringComparison.Ordinal);
        Assert.Equal("Not delivered: Grüße", report.Subject);
    }

    [Fact]
    public void Without_SMTPUTF8_the_delivery_status_part_is_ASCII()
    {
        var bob = Bob with
        {
            OriginalRecipient = "utf-8;jörg@example.test", Reply = new(550, "nonsense", "Kein Empfänger"),
        };

        using var report = Parse(DeliveryReport.Write(Message(Header), [bob], new(1), Now));

        Assert.Equal("message/delivery-status", ((MultipartReport)report.Body!)[1].ContentType.MimeType);
        var status = Status(report);
        Assert.Contains("Original-Recipient: utf-8;j\\x{F6}rg@example.test\n", status, StringComparison.Ordinal);
        Assert.Contains("Status: 5.0.0\n", status, StringComparison.Ordinal);
        Assert.Contains("Kein Empf?nger\n", status, StringComparison.Ordinal);
        Assert.Contains("Kein Empfänger", report.TextBody, StringComparison.Ordinal);
    }

    [Fact]
    public void Untrusted_text_cannot_inject_a_field_or_a_part()
    {
        const string evil = "x\r\n\r\nAction: delivered\r\n--b\r\nBcc: all@example.test\u2028\u0085\u202Ey\0";
        var seed = TestSeed.Get();
        var random = new Random(seed);
        for (var i = 0; i < 200; i++)
        {
            string Foreign() => string.Concat(Enumerable.Range(0, random.Next(40)).Select(_ => random.Next(3) == 0
                ? evil : ((char)random.Next(0x3000)).ToString()));
            var recipient = new ReportedRecipient(Foreign(), ReportedAction.Failed, new(550, Foreign(), Foreign()), 0)
            {
                OriginalRecipient = Foreign(), Host = Foreign(),
            };
            var message = Message($"Subject: {Foreign()}\r\n\r\n") with
            {
                EnvelopeId = Foreign(), QueueId = Foreign(), IsSmtpUtf8 = random.Next(2) == 0,
            };

            var written = DeliveryReport.Write(message, [recipient], new(1), Now);

            using var report = Parse(written);
            var why = $"MAILCLUSTER_SEED={seed}, round {i}";
            Assert.False(report.Headers.Contains(HeaderId.Bcc), why);
            var parts = Assert.IsType<MultipartReport>(report.Body);
            Assert.True(parts.Count == 3, why);
            var groups = Encoding.UTF8.GetString(Decoded(parts[1])).TrimEnd().Split("\r\n\r\n");
            Assert.True(groups.Length == 2, why);
            var fields = groups[1].Split("\r\n");
            Assert.True(fields.Count(x => x.StartsWith("Action:", StringComparison.Ordinal)) == 1, why);
            Assert.All(Encoding.Latin1.GetString(written.Octets).Split("\r\n"), x => Assert.InRange(x.Length, 0, 998));
        }
    }

    [Fact]
    public void A_long_reply_is_wrapped_in_the_human_readable_part()
    {
        var reply = new RemoteReply(554, "5.7.1", string.Join(' ', Enumerable.Repeat("refused", 30)));

        using var report = Parse(DeliveryReport.Write(Message(Header), [Bob with { Reply = reply }], new(1), Now));

        var lines = report.TextBody!.ReplaceLineEndings("\n").Split('\n');
        Assert.All(lines, line => Assert.InRange(line.Length, 0, 85));
        Assert.Contains(reply.ToString(), string.Join(' ', lines.Select(x => x.Trim())), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\"a b\"@example.test")]
    [InlineData("o'neil+x=y@[192.0.2.1]")]
    [InlineData("alice@[IPv6:2001:db8::1]")]
    public void Senders_with_unusual_addresses_get_a_DSN(string sender)
    {
        var written = DeliveryReport.Write(Message(Header) with { Sender = sender }, [Bob], new(1), Now);
        using var report = Parse(written);

        Assert.Equal(sender, written.Recipient);
        Assert.Equal(sender, Assert.IsType<MailboxAddress>(Assert.Single(report.To)).Address);
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-3462")]
    public async Task Python_parses_a_DSN()
    {
        var longReply = new RemoteReply(554, "5.7.1", string.Join(' ', Enumerable.Repeat("refused", 40)));
        var written = DeliveryReport.Write(
            Message(Header + "Pizza?\r\n") with { Return = ReturnedPart.Full }, [Bob with { Reply = longReply }],
            new(1), Now);

        using var read = JsonDocument.Parse(await PythonAsync(written.Octets, TestContext.Current.CancellationToken));

        var root = read.RootElement;
        Assert.Equal("multipart/report", root.GetProperty("type").GetString());
        Assert.Equal("delivery-status", root.GetProperty("report").GetString());
        Assert.Equal("alice@example.test", root.GetProperty("to").GetString());
        Assert.Equal(
            ["text/plain", "message/delivery-status", "message/rfc822"],
            root.GetProperty("types").EnumerateArray().Select(x => x.GetString()!));
        Assert.Contains(
            "No further attempts will be made.", root.GetProperty("text").GetString(), StringComparison.Ordinal);
        var groups = root.GetProperty("status").EnumerateArray().ToArray();
        Assert.Equal("dns; mx.example.test", groups[0].GetProperty("Reporting-MTA").GetString());
        Assert.Equal("failed", groups[1].GetProperty("Action").GetString());
        Assert.Equal($"smtp; {longReply}", groups[1].GetProperty("Diagnostic-Code").GetString());
        Assert.Empty(root.GetProperty("defects").EnumerateArray());
    }

    private static ReportedMessage Message(string text) => new(
        "mx.example.test", "Q1", "alice@example.test", Now.AddHours(-1), Encoding.UTF8.GetBytes(text), IsWhole: true);

    private static MimeMessage Parse(WrittenMessage written)
    {
        Assert.StartsWith("Return-Path: <>\r\n", Encoding.UTF8.GetString(written.Octets), StringComparison.Ordinal);
        using var stream = new MemoryStream(written.Octets);
        return MimeMessage.Load(stream, TestContext.Current.CancellationToken);
    }

    private static string Status(MimeMessage report)
    {
        var status = Assert.IsType<MessageDeliveryStatus>(((MultipartReport)report.Body!)[1]);
        return string.Join("\n-\n", status.StatusGroups.Select(group =>
            string.Join('\n', group.Select(field => $"{field.Field}: {field.Value}"))));
    }

    private static (string Type, string Text) Returned(ReportedMessage message, ReportedRecipient recipient)
    {
        using var report = Parse(DeliveryReport.Write(message, [recipient], new(1), Now));
        var part = ((MultipartReport)report.Body!)[2];
        return (part.ContentType.MimeType, Encoding.UTF8.GetString(Decoded(part)));
    }

    private static byte[] Decoded(MimeEntity part)
    {
        using var stream = new MemoryStream();
        if (part is MimePart { Content: { } content })
        {
            content.DecodeTo(stream, TestContext.Current.CancellationToken);
        }
        else
        {
            part.WriteTo(Lines, stream, contentOnly: true, TestContext.Current.CancellationToken);
        }

        return stream.ToArray();
    }

    private static async Task<string> PythonAsync(byte[] input, CancellationToken cancellationToken)
    {
        var start = new ProcessStartInfo("python3", ["-c", Reader])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true,
        };
        using var python = Process.Start(start)!;
        await python.StandardInput.BaseStream.WriteAsync(input, cancellationToken);
        python.StandardInput.Close();
        var output = await python.StandardOutput.ReadToEndAsync(cancellationToken);
        await python.WaitForExitAsync(cancellationToken);
        Assert.Equal(0, python.ExitCode);
        return output;
    }
}
