using System.Text;
using MailCluster.Shared.Mime;
using Xunit;

namespace MailCluster.Shared.Tests.Mime;

public sealed class SubmissionFilterTests
{
    private const string Date = "Date: Tue, 1 Dec 2026 10:00:00 +0000\r\n";

    [Theory]
    [InlineData("To: a\r\nBcc: b,\r\n\tc\r\nCc: d\r\n\r\nBcc: text\r\n", "To: a\r\nCc: d\r\n\r\nBcc: text\r\n")]
    [InlineData("BCC : b\nresent-bcc:c\nTo: a\n\nBcc: text\n", "To: a\n\nBcc: text\n")]
    [InlineData("Return-Path: <a@b>\r\nContent-Length: 4\r\nTo: a\r\nBcc: b", "To: a\r\n")]
    [InlineData("\uFEFFBcc: b\r\nTo: a\r\n\r\n", "To: a\r\n\r\n")]
    [InlineData("From root Mon Nov 14 23:42 UTC 2016\nBcc: b\n\n", "From root Mon Nov 14 23:42 UTC 2016\n\n")]
    [InlineData("Subject: a\r\nbroken\r\nBcc: b\r\nTo: c\r\n\r\n", "Subject: a\r\nbroken\r\nTo: c\r\n\r\n")]
    [InlineData("To: a\r\nBcc: b@c,\r\nd@e,\r\nf@g\r\nCc: h\r\n\r\n", "To: a\r\nCc: h\r\n\r\n")]
    [InlineData("Date: yesterday\r\nMessage-ID: 4711\r\nTo: a\r\n\r\n", "To: a\r\n\r\n")]
    [InlineData("Date:\r\n" + Date + Date + "Message-Id:\r\n <a@b>\r\nMessage-ID: <c@d>", Date + "Message-Id:\r\n <a@b>\r\n")]
    [InlineData("Resent-Date: now\r\nResent-" + Date + "Resent-" + Date, "Resent-" + Date + "Resent-" + Date)]
    public void Private_and_invalid_fields_are_removed(string message, string expected) =>
        AssertFiltered(message, expected);

    [Theory]
    [InlineData("X-Bcc: a\r\nBcc-List: b\r\nSubject: x\r\n Bcc: folded\r\nResent-Content-Length: 1\r\n\r\n")]
    [InlineData("Backup failed\r\nDate: yesterday\r\nBcc: nobody\r\n")]
    [InlineData("Subject: alert\r\nDisk full\r\nDate: yesterday\r\nReplace it\r\nBcc: text\r\n")]
    [InlineData("\r\nBcc: text\r\n")]
    [InlineData("Bc")]
    public void Other_fields_and_text_are_kept(string message) => AssertFiltered(message, message);

    [Fact]
    public void Fields_of_any_length_are_filtered()
    {
        var many = string.Concat(Enumerable.Repeat(" someone@example.test,\r\n", 200));
        var text = new string('x', 600);
        AssertFiltered(
            $"To:{many}Bcc:{many}Message-ID: <a@b>{many}\r\n{text}", $"To:{many}\r\n{text}");
        AssertFiltered($"{text}: a\r\nBcc: text\r\n", $"{text}: a\r\nBcc: text\r\n");
    }

    [Theory]
    [InlineData("Tue, 1 Dec 2026 10:00:00 +0000 (UTC (really))", true)]
    [InlineData("\r\n 01 dec 26 10:00 EST", true)]
    [InlineData("Thu,29 Feb 2024 23:59:60 -0330", true)]
    [InlineData("1 Dec 2026 10:00:00 CET", true)]
    [InlineData("29 Feb 2026 10:00:00 +0000", false)]
    [InlineData("1 Dec 2026 10:00:00", false)]
    [InlineData("1 Dec 2026 24:00:00 +0000", false)]
    [InlineData("1 Dec 2026 10:00:00 +01:00", false)]
    [InlineData("1 Dec 2026 10:00:00 +0000 (open", false)]
    [InlineData("1 Dec 2026 10:00:00 +0000 (open\\", false)]
    [InlineData("Di, 1 Dez 2026 10:00:00 +0100", false)]
    [InlineData("Tue Dec  1 10:00:00 2026", false)]
    [InlineData("2026-12-01T10:00:00Z", false)]
    [InlineData("1 Dec 99999999999 10:00 GMT", false)]
    [InlineData("", false)]
    public void Dates_are_checked_by_rfc_5322(string value, bool isValid) =>
        Assert.Equal(isValid, FieldSyntax.IsDate(Encoding.UTF8.GetBytes(value)));

    [Theory]
    [InlineData(" <!&!AA$/b=.c@example.test> (comment)\r\n", true)]
    [InlineData("<1.JavaMail.\"a \\\" b\"@[127.0.0.1]>", true)]
    [InlineData("<größe@bücher.test>", true)]
    [InlineData("<4711>", false)]
    [InlineData("a@b", false)]
    [InlineData("<a@>", false)]
    [InlineData("<@b>", false)]
    [InlineData("<a b@c>", false)]
    [InlineData("<a@b@c>", false)]
    [InlineData("<a@b> <c@d>", false)]
    [InlineData("<\"a@b>", false)]
    [InlineData("", false)]
    public void Message_ids_are_checked_by_rfc_5322(string value, bool isValid) =>
        Assert.Equal(isValid, FieldSyntax.IsMessageId(Encoding.UTF8.GetBytes(value)));

    /// <summary>Filters the message in chunks of several sizes, down to single bytes.</summary>
    private static void AssertFiltered(string message, string expected)
    {
        foreach (var size in (int[])[1, 2, 3, 7, 64, 100_000])
        {
            var filter = new SubmissionFilter();
            var output = new List<byte>();
            foreach (var piece in Encoding.UTF8.GetBytes(message).Chunk(size))
            {
                filter.Add(piece);
                Drain(filter, output);
            }

            filter.End();
            Drain(filter, output);
            Assert.True(filter.IsOver);
            Assert.Equal(expected, Encoding.UTF8.GetString([.. output]));
        }
    }

    private static void Drain(SubmissionFilter filter, List<byte> output)
    {
        Span<byte> room = stackalloc byte[5];
        while (filter.Read(room) is > 0 and var length)
        {
            output.AddRange(room[..length]);
        }
    }
}
