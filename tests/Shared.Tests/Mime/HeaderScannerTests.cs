using System.Text;
using MailCluster.Shared.Mime;
using Xunit;

namespace MailCluster.Shared.Tests.Mime;

/// <summary>Tests header scanning (RFC 5322 §2.2, RFC 5321 §6.3, OXSMTP-EV-05, EV-06, EV-09).</summary>
public sealed class HeaderScannerTests
{
    [Theory]
    [InlineData("", 0, 0, 0)]
    [InlineData("\r\nbody", 2, 0, 0)]
    [InlineData("A: b\r\n\r\nReceived: x\r\n", 8, 0, 0)]
    [InlineData("Subject: b\r\nC: d", 16, 0, 0)]
    [InlineData("no header\r\n\r\n", 0, 0, 0)]
    [InlineData("Subject: b\r\nno field\r\n\r\n", 12, 0, 0)]
    [InlineData(" folded first\r\n\r\n", 0, 0, 0)]
    [InlineData("Received: by mx.test;\r\nRECEIVED:by MX.TEST\r\n\r\n", 46, 2, 2)]
    [InlineData("Received: from x by\r\n\tmx.test with y\r\n\r\n", 40, 1, 1)]
    [InlineData("Received: (by mx.test) by other\r\n\r\n", 35, 1, 0)]
    [InlineData("Received: \"x by mx.test\" by other by mx.test\r\n\r\n", 48, 1, 0)]
    [InlineData("Received: from a; by mx.test\r\n\r\n", 32, 1, 0)]
    [InlineData("Received: by mx.test.evil\r\n\r\n", 29, 1, 0)]
    [InlineData("X-Received: by mx.test\r\n\r\n", 26, 0, 0)]
    [InlineData("Received : by mx.test\n\nbody", 23, 1, 1)]
    public void Header_is_measured_and_hops_are_counted(string text, long octets, int received, int local)
    {
        foreach (var step in (int[])[1, 2, 3, 1000])
        {
            var scanner = Scan(text, step);
            Assert.Equal(octets, scanner.HeaderOctets);
            Assert.Equal((received, local), (scanner.ReceivedFields, scanner.LocalReceivedFields));
        }
    }

    /// <summary>"|" marks a missing empty line, and "~" marks the missing space of a folded line.</summary>
    [Theory]
    [InlineData("|Disk full\r\nreplace it\r\n")]
    [InlineData("|Alarm")]
    [InlineData("|   Disk full\r\n  replace it\r\n")]
    [InlineData("|\tDisk full\r\n\r\nreplace it\r\n")]
    [InlineData("|ERROR: backup failed\r\n")]
    [InlineData("|23:42 disk full\n23:43 disk empty\n")]
    [InlineData("|Status: failed\r\nplease look at it\r\n")]
    [InlineData("|Status: failed\r\nplease look at it\r\n\r\nthanks")]
    [InlineData("|From now on the disk is full\r\nreplace it\r\n")]
    [InlineData("|From 12:30 on the disk is full\r\n\r\nreplace it\r\n")]
    [InlineData("|From root Mon Nov 14 23:42 2016\r\nthe disk was full\r\n")]
    [InlineData("|\uFEFFDisk full\r\n")]
    [InlineData("|\rDisk full\r\n")]
    [InlineData("Subject: x\r\n|Disk full\r\n")]
    [InlineData("Subject: x\r\n|Disk full\r\nreplace it\r\n")]
    [InlineData("Subject: x\n|Disk\nreplace it\n")]
    [InlineData("Subject: x\r\n|Disk full\r\n\r\nreplace it\r\n")]
    [InlineData("Subject: x\r\n|Disk full\r\nHost: server7\r\n\r\nreplace it\r\n")]
    [InlineData("Subject: x\r\n|See below:\r\nSubject: y\r\n\r\nreplace it\r\n")]
    [InlineData("Subject: x\r\n|Hello,\r\nDate: tomorrow\r\nthanks\r\n\r\n")]
    [InlineData("Subject: x\r\n|Alarm")]
    [InlineData("Subject: a subject\r\n~of two lines\r\nDate: today\r\n\r\nbody")]
    [InlineData("")]
    [InlineData("\r\nbody")]
    [InlineData("Subject: x\r\n")]
    [InlineData("Subject: x\r\nHost: server7\r\n")]
    [InlineData("X-Alarm: 7\r\n")]
    [InlineData("Status: failed\r\n\r\nlook at it\r\n")]
    public void A_missing_separator_before_the_body_is_detected(string marked)
    {
        var at = marked.AsSpan().IndexOfAny('|', '~');
        var text = at < 0 ? marked : marked.Remove(at, 1);
        foreach (var step in (int[])[1, 2, 3, 1000])
        {
            var scanner = Scan(text, step);
            Assert.Equal(at < 0 ? null : at, scanner.MissingAt);
            Assert.Equal(0, scanner.LeadOctets);
            Assert.Equal(at >= 0 && marked[at] == '~' ? " " : "\r\n", Encoding.ASCII.GetString(scanner.Missing));
        }
    }

    /// <summary>"|" marks the end of the prefix that is not part of the message.</summary>
    [Theory]
    [InlineData("From root Mon Nov 14 23:42 UTC 2016\r\n|Date: x\r\n\r\ndone\r\n")]
    [InlineData("From root@zone7 Mon Nov 14 23:42:07 2016\n|Date: x\n\ndone\n")]
    [InlineData(">From root Mon, 14 Nov 2016 23:42:07 +0100\r\n|Date: x\r\n\r\ndone\r\n")]
    [InlineData("\uFEFF|Date: x\r\n\r\ndone\r\n")]
    [InlineData("\uFEFFFrom root Mon Nov 14 23:42 2016\r\n|Date: x\r\n\r\ndone\r\n")]
    public void Leading_text_is_excluded_from_the_header(string marked)
    {
        var text = Encoding.UTF8.GetBytes(marked[..marked.IndexOf('|')]).Length;
        foreach (var step in (int[])[1, 2, 3, 1000])
        {
            var scanner = Scan(marked.Replace("|", "", StringComparison.Ordinal), step);
            Assert.Equal((text, null), (scanner.LeadOctets, scanner.MissingAt));
            Assert.True(scanner is { HasDate: true, HasNonAscii: false });
        }
    }

    [Fact]
    public void Field_like_lines_in_the_body_are_ignored()
    {
        var scanner = Scan("Subject: x\r\nHello Jörg,\r\nDate: today\r\nReceived: nothing\r\nthank you\r\n", 1000);

        Assert.True(scanner is { HasDate: false, HasNonAscii: false, ReceivedFields: 0, HeaderOctets: 12 });

        scanner = Scan("Subject: a subject\r\nof two lines\r\nReceived: by mx.test\r\n\r\n", 1000);
        Assert.True(scanner is { ReceivedFields: 1, LocalReceivedFields: 1 });
    }

    [Fact]
    public void Fields_of_a_submission_are_noticed()
    {
        var scanner = Scan("DATE: x\r\nmessage-id: <y>\r\nFrom:\r\n z\r\n\r\n", 5);

        Assert.True(scanner is { HasDate: true, HasMessageId: true, HasFrom: true, IsComplete: true });

        scanner = Scan("Subject: x\r\n\r\nDate: y\r\nFrom: z\r\nMessage-ID: <y>\r\n", 5);
        Assert.True(scanner is { HasDate: false, HasMessageId: false, HasFrom: false, IsComplete: true });
    }

    private static HeaderScanner Scan(string text, int step)
    {
        var scanner = new HeaderScanner(["mx.test"]);
        var octets = Encoding.UTF8.GetBytes(text);
        for (var at = 0; at < octets.Length; at += step)
        {
            scanner.Add(octets.AsSpan(at, Math.Min(step, octets.Length - at)));
        }

        return scanner;
    }
}
