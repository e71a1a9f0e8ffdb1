using System.Text;
using MailCluster.Messages;
using MailCluster.Shared.Imap;
using MimeKit;
using Xunit;

namespace MailCluster.Frontend.Tests.Imap;

/// <summary>
/// Tests the text that SEARCH, PREVIEW and BINARY extract from mislabelled and irregularly encoded mail.
/// </summary>
public sealed class DecodingTests
{
    /// <summary>Each row has the declared charset, the actual charset and the text.</summary>
    public static TheoryData<string, string, string> Labels => new()
    {
        { "us-ascii", "utf-8", "Sicherung für Köln" },
        { "ANSI_X3.4-1968", "utf-8", "Köln" },
        { "iso-8859-1", "utf-8", "Köln" },
        { "gb2312", "utf-8", "Köln" },
        { "gb2312", "utf-8", "会议记录" },
        { "unknown-8bit", "utf-8", "Привет" },
        { "us-ascii", "windows-1252", "Köln für 5 €" },
        { "utf-8", "windows-1252", "Köln café" },
        { "iso-8859-1", "windows-1252", "Œuvre à 5 €" },
        { "iso-8859-9", "windows-1254", "“İzmir”" },
        { "cp-1251", "windows-1251", "Привет" },
        { "win1251", "windows-1251", "Привет" },
        { "KOI8R", "koi8-r", "Привет" },
        { "cp866", "cp866", "Привет" },
        { "ISO8859_2", "iso-8859-2", "Łódź" },
        { "latin-9", "iso-8859-15", "5 €" },
        { "iso-8859-8-i", "windows-1255", "שלום" },
        { "tis-620", "windows-874", "สวัสดี" },
        { "macintosh", "macintosh", "Köln" },
        { "gb2312", "gb18030", "朱镕基" },
        { "gb2312", "gb18030", "毛" },
        { "euc-kr", "ks_c_5601-1987", "똠방각하" },
        { "x-sjis", "shift_jis", "表示①" },
        { "euc-jp", "euc-jp", "会議" },
        { "big5", "big5", "會議" },
        { "us-ascii", "iso-2022-jp", "会議の資料" },
        { "iso-2022-jp", "shift_jis", "会議の資料" },
        { "iso-2022-jp", "euc-jp", "会議の資料" },
        { "iso-8859-6-i", "iso-8859-6", "مرحبا" },
        { "iso-2022-kr", "iso-2022-kr", "한글" },
        { "hz-gb-2312", "hz-gb-2312", "会议" },
        { "utf-16", "utf-16", "hello Köln" },
        { "utf-16", "utf-16BE", "hello Köln" },
    };

    [Theory]
    [MemberData(nameof(Labels))]
    public async Task Text_is_read_in_the_charset_that_it_really_has(string label, string charset, string text)
    {
        var encoding = CodePagesEncodingProvider.Instance.GetEncoding(charset) ?? Encoding.GetEncoding(charset);
        var base64 = Convert.ToBase64String(encoding.GetBytes(text));

        var (searched, preview) = await ReadAsync(
            $"Subject: =?{label}?B?{base64}?=\r\nContent-Type: text/plain; charset=\"{label}\"\r\n"
            + $"Content-Transfer-Encoding: base64\r\n\r\n{base64}\r\n");

        Assert.Equal((text, text, text), (searched.First("Subject"), searched.Body, preview));
    }

    [Theory]
    [InlineData("Content-Type: text/plain; charset=unicode-1-1-utf-7\r\n\r\nK+APY-ln", "Köln")]
    [InlineData("Content-Type: text/plain; charset=iso-8859-16\r\n\r\nBra\u00BAov", "Brașov")]
    [InlineData("Content-Type: text/plain; charset=utf-8\r\n\r\nK\u00C3\u00B6ln f\u00FCr", "Köln für")]
    [InlineData("Content-Type: text/plain; charset=iso-2022-jp\r\n\r\n\e$B2q5D\e(B\u00B1", "会議ｱ")]
    [InlineData("Content-Type: text; charset=koi8-r (c)\r\n\r\n\u00C4\u00C1", "да")]
    [InlineData("Subject: =?koi8-r?q?=C4?=\r\n\r\n\u00C4\u00C1", "да")]
    [InlineData("Content-Type: text/html\r\n\r\n<meta charset=\"koi8-r\"><p>\u00C4\u00C1", "да")]
    [InlineData("Content-Type: multipart/mixed; boundary=lost\r\n\r\nonly text", "only text")]
    [InlineData("Content-Transfer-Encoding: quoted-printable (c)\r\n\r\nin= \r\nvoice", "invoice")]
    public async Task Search_and_preview_see_the_same_words(string message, string text)
    {
        var (searched, preview) = await ReadAsync(message + "\r\n");

        Assert.Equal((text, text), (searched.Body!.Trim(), preview));
    }

    [Theory]
    [InlineData("\u00C4\u00C1\r\nContent-Type: text/plain; charset=koi8-r", "да")]
    [InlineData("\e$B2q5D\e(B", "会議")]
    [InlineData("=?utf-8?q?K=C3?=\r\n =?UTF-8?Q?=B6ln_?= =?iso-8859-1?q?f=FCr?= dich", "Köln für dich")]
    [InlineData("Re:=?utf-8*de?b?S8O2bG4?= =?utf-8?q? a b ?=c", "Re:Köln a b c")]
    [InlineData("=?utf-8?b?w6Q=?= =?utf-8?b?w7Y=?=", "äö")]
    [InlineData("what =? is this ?=", "what =? is this ?=")]
    public async Task A_subject_is_searched_as_a_reader_sees_it(string field, string text) =>
        Assert.Equal(text, (await ReadAsync($"Subject: {field}\r\n\r\nx\r\n")).Searched.First("Subject"));

    [Fact]
    public async Task A_preview_that_is_cut_inside_a_character_stays_UTF8()
    {
        var body = Encoding.Latin1.GetString(Encoding.UTF8.GetBytes("x" + new string('ö', 5000)));

        var (_, preview) = await ReadAsync($"Content-Type: text/plain; charset=iso-8859-1\r\n\r\n{body}\r\n");

        Assert.Equal("x" + new string('ö', 199), preview);
    }

    [Theory]
    [InlineData(ContentEncoding.QuotedPrintable, "first  \r\nin= \t\r\nvoice=20\r\n \r\n", "first\r\ninvoice \r\n\r\n")]
    [InlineData(ContentEncoding.QuotedPrintable, "a =\r\nb=c3=A4 ", "a b\u00C3\u00A4")]
    [InlineData(ContentEncoding.QuotedPrintable, "1 = 1, a=zz==41 =4", "1 = 1, a=zz=A =4")]
    [InlineData(ContentEncoding.QuotedPrintable, "end= ", "end")]
    [InlineData(ContentEncoding.Base64, "YW Jj\r\nZA", "abcd")]
    [InlineData(ContentEncoding.Base64, "YWJjZGU\r\n", "abcde")]
    [InlineData(ContentEncoding.Base64, "YQ==\r\nYmM=\r\nZA=", "abcd")]
    public async Task A_part_is_decoded_alike_wherever_a_read_ends(ContentEncoding encoding, string text, string plain)
    {
        for (var shift = 0; shift <= text.Length; shift++)
        {
            var filler = new string(encoding == ContentEncoding.Base64 ? ' ' : 'x', (32 * 1024) - shift);
            var bodies = new StoredMessages();
            var stored = new MessageText(bodies, bodies.Add(filler + text + "\r\n"));
            var part = new DecodedPart(0, filler.Length + text.Length, encoding);

            var layout = await part.MeasureAsync(stored);
            part.Seek(layout.PointBefore(0));
            var decoded = new StringBuilder();
            while (await part.ReadAsync(stored, decoded.Length) is { IsEmpty: false } piece)
            {
                decoded.Append(Encoding.Latin1.GetString(piece.Span));
            }

            Assert.Equal((plain, layout.Length), (decoded.ToString().TrimStart('x'), decoded.Length));

            var point = layout.Points[^1];
            part.Seek(point);
            var rest = await part.ReadAsync(stored, point.Decoded);
            Assert.Equal(decoded.ToString()[(int)point.Decoded..], Encoding.Latin1.GetString(rest.Span));
        }
    }

    private static async Task<(SearchedMessage Searched, string Preview)> ReadAsync(string message)
    {
        var bodies = new StoredMessages();
        var text = new MessageText(bodies, bodies.Add(message));
        return (
            (await SearchedMessage.ReadAsync(text, SearchDepth.Body))!,
            (await MessageStructure.ReadAsync(text)).Preview);
    }
}
