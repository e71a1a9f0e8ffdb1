using System.Text;
using MailCluster.Messages;
using MailCluster.Messages.Downgrading;
using MailCluster.Shared.Imap;
using Xunit;

namespace MailCluster.Frontend.Tests.Imap;

/// <summary>
/// Tests ENVELOPE and BODYSTRUCTURE with irregular headers. Each character of a message stands for one byte, and
/// expected responses use apostrophes instead of double quotes.
/// </summary>
public sealed class IrregularFieldTests
{
    private const string PlainText = "'text' 'plain' ('charset' 'us-ascii')";

    [Theory]
    [InlineData("Mail Delivery System <>", "('Mail Delivery System' NIL '' '')")]
    [InlineData("John Smith", "('John Smith' NIL '' '')")]
    [InlineData("root (Cron Daemon)", "('Cron Daemon' NIL 'root' '')")]
    [InlineData("a@xn--bcher-kva.example", "(NIL NIL 'a' 'xn--bcher-kva.example')")]
    [InlineData("a..b@x, a.@x., .a@x..y", "(NIL NIL 'a..b' 'x')(NIL NIL 'a.' 'x.')(NIL NIL '.a' 'x..y')")]
    [InlineData("a@x; b@x c@x", "(NIL NIL 'a' 'x')(NIL NIL 'b' 'x')(NIL NIL 'c' 'x')")]
    [InlineData("Smith, John <j@x>", "('Smith, John' NIL 'j' 'x')")]
    [InlineData("root, John <j@x>", "(NIL NIL 'root' '')('John' NIL 'j' 'x')")]
    [InlineData("a@x <b@x>", "('a@x' NIL 'b' 'x')")]
    [InlineData("Ann a@x", "('Ann' NIL 'a' 'x')")]
    [InlineData("<a@x> Ann", "('Ann' NIL 'a' 'x')")]
    [InlineData("Ann <a@x, b@x", "('Ann' NIL 'a' 'x')(NIL NIL 'b' 'x')")]
    [InlineData("Ann <a@x;b@x>", "('Ann' NIL 'a' 'x')(NIL NIL 'b' 'x')")]
    [InlineData("\"Ann <<a@x>>", "('Ann' NIL 'a' 'x')")]
    [InlineData("Ann :-( <a b@x>", "('Ann :-(' NIL 'a b' 'x')")]
    [InlineData("a@b@x, a@, a@[IPv6:::1]", "(NIL NIL 'a@b' 'x')(NIL NIL 'a' '')(NIL NIL 'a' '[IPv6:::1]')")]
    [InlineData("<undisclosed-recipients:;>", "(NIL NIL 'undisclosed-recipients:;' '')")]
    [InlineData("=?x-odd?q?M=FCller,_J?= <a@x>", "('=?x-odd?q?M=FCller,_J?=' NIL 'a' 'x')")]
    [InlineData("=?utf-8?q?Ann_<a@x>?=", "('=?utf-8?q?Ann_<a@x>?=' NIL '' '')")]
    [InlineData("\u00F7\u00A0 <j\u00F6@x>", "({2}\r\n\u00F7\u00A0 NIL {2}\r\nj\u00F6 'x')")]
    [InlineData("\e$B;3,<\e(B <a@x>", "('\e$B;3,<\e(B' NIL 'a' 'x')")]
    [InlineData("a@x\r\nTo: b@x", "(NIL NIL 'a' 'x')(NIL NIL 'b' 'x')")]
    [InlineData("Pete(A \\) b) <pete(c)@ silly (d) . test>", "('Pete' NIL 'pete' 'silly.test')")]
    [InlineData("G(c):a@x, <b@x>; (end)", "(NIL NIL 'G' NIL)(NIL NIL 'a' 'x')(NIL NIL 'b' 'x')(NIL NIL NIL NIL)")]
    public void An_address_is_shown_as_it_was_written(string field, string expected) =>
        Assert.Equal($"(NIL NIL NIL NIL NIL ({expected}) NIL NIL NIL NIL)", Envelope($"To: {field}\r\n\r\n"));

    [Fact]
    public void Bytes_in_an_unknown_charset_are_left_to_the_client() => Assert.Equal(
        "({3}\r\n(\u00E4) {2}\r\n\u00D1\u00F7 NIL NIL NIL NIL NIL NIL NIL {5}\r\n<\u00E4@x>)",
        Envelope("Date: (\u00E4)\r\nSubject: \u00D1\u00F7\r\nMessage-ID: <\u00E4@x>\r\n\r\n"));

    [Theory]
    [InlineData("Content-Type: text", PlainText + " NIL NIL '7bit' 3 1 NIL NIL NIL NIL")]
    [InlineData("Content-Type:", PlainText)]
    [InlineData("Content-Type: text; charset=koi8-r", "'text' 'plain' ('charset' 'koi8-r')")]
    [InlineData("Content-Type: \"text/html\" charset=utf-8 (c)", "'text' 'html' ('charset' 'utf-8')")]
    [InlineData("Content-Type: text/x;; charset=a format=b;", "'text' 'x' ('charset' 'a' 'format' 'b')")]
    [InlineData("Content-Type: application; name=a (1).pdf", "'application' 'octet-stream' ('name' 'a (1).pdf')")]
    [InlineData("Content-Type: a/b; name=\"a \"b\".c\"; x; y=z", "('name' 'a \\'b\\'.c' 'y' 'z')")]
    [InlineData("Content-Type: a/b; name=\"a;b\" x=\"y", "('name' 'a;b' 'x' 'y')")]
    [InlineData("Content-Type: a/b; name=\"\u00D1\u00F7\"", "('name' {2}\r\n\u00D1\u00F7)")]
    [InlineData("Content-Type: a/b; name==?x-odd?q?=E4?=", "('name' '=?x-odd?q?=E4?=')")]
    [InlineData("Content-Type: a/b; name*=x-odd''%E4", "('name*' 'x-odd''%E4')")]
    [InlineData("Content-Type: a/b; name=x; name*1*=%A4+; name*0*=utf-8''%C3", "('name' '=?utf-8?b?w6Qr?=')")]
    [InlineData("Content-ID: <company logo.png>", " '<company logo.png>' NIL '7bit'")]
    [InlineData("Content-ID: logo", " 'logo' NIL '7bit'")]
    [InlineData("Content-Description: =?x-odd?q?=E4?=", " NIL '=?x-odd?q?=E4?=' '7bit'")]
    [InlineData("Content-Transfer-Encoding: \"Base64\" (c);", " 'base64' 3")]
    [InlineData("Content-Disposition: filename=a.pdf", " ('attachment' ('filename' 'a.pdf')) ")]
    [InlineData("Content-Language: en (c), de\r\nContent-Location: =?a?q?b?=", " ('en' 'de') '=?a?q?b?=')")]
    public async Task A_content_field_is_shown_as_it_was_written(string field, string expected) =>
        Assert.Contains(expected, await StructureAsync(field + "\r\n\r\nx\r\n"), StringComparison.Ordinal);

    [Theory]
    [InlineData("multipart/mixed; boundary=\"b\" charset=utf-8", "b")]
    [InlineData("multipart/mixed; charset; boundary=b", "b")]
    [InlineData("multipart/mixed boundary=b", "b")]
    [InlineData("multipart/mixed; boundary=\"=?utf-8?q?a?=\"", "=?utf-8?q?a?=")]
    public async Task Parts_are_found_in_spite_of_an_irregular_parameter(string type, string boundary) =>
        Assert.StartsWith(
            "(('image' 'png' NIL NIL NIL '7bit' 1 ",
            await StructureAsync(
                $"Content-Type: {type}\r\n\r\n--{boundary}\r\nContent-Type: image/png\r\n\r\nx\r\n--{boundary}--\r\n"),
            StringComparison.Ordinal);

    [Fact]
    public async Task The_envelope_of_an_attached_message_follows_the_same_rules() => Assert.Contains(
        "(NIL {1}\r\n\u00D1 NIL NIL NIL (('X' NIL '' '')) NIL NIL NIL NIL)",
        await StructureAsync("Content-Type: message/rfc822\r\n\r\nSubject: \u00D1\r\nTo: X <>\r\n\r\nx\r\n"),
        StringComparison.Ordinal);

    [Theory]
    [InlineData("Exported message headers\r\n")]
    [InlineData("two\r\nstray lines\r\n")]
    [InlineData("X-A: b\r\ntwo\r\nstray lines\r\n")]
    [InlineData(" folded\r\n")]
    [InlineData(">From somebody\r\n")]
    [InlineData("\u00EF\u00BB\u00BF")]
    public async Task A_header_goes_on_after_stray_lines(string lead)
    {
        var header = lead + "Subject: contract\r\nContent-Type: application/pdf\r\n\r\n";
        var text = Stored(header + "x\r\n");

        var read = Encoding.Latin1.GetString((await text.ReadHeaderAsync())!.Value.Span);
        var structure = await MessageStructure.ReadAsync(text);

        Assert.Equal(header, read);
        Assert.StartsWith("(NIL 'contract' ", Envelope(read), StringComparison.Ordinal);
        Assert.Equal("('application' 'pdf' NIL NIL NIL '7bit' 3)", Shown(structure.Plain));
        Assert.Equal((0, header.Length), (structure.Root.Start, structure.Root.Text));
    }

    [Theory]
    [InlineData("Date: 1 Jun 2020 10:00 +0200 (ä)", "Date: 1 Jun 2020 10:00 +0200 (=?utf-8?b?w6Q=?=)")]
    [InlineData("Date: 1 Jun 2020 10:00 +0200 ä", "Date: 1 Jun 2020 10:00 +0200 =?utf-8?b?w6Q=?=")]
    [InlineData("Message-ID: <1@x> (ä)", "Message-ID: <1@x> (=?utf-8?b?w6Q=?=)")]
    [InlineData("Message-ID: <ä>", "Downgraded-Message-ID: =?utf-8?b?PMOkPg==?=")]
    [InlineData("References: <ä> <1@x>", "Downgraded-References: =?utf-8?b?PMOkPg==?= <1@x>\r\nReferences: <1@x>")]
    [InlineData("List-Id: ä <l.x>", "List-Id: =?utf-8?b?w6Q=?= <l.x>")]
    [InlineData("Content-Transfer-Encoding: base64 (ä)", "Content-Transfer-Encoding: base64 (=?utf-8?b?w6Q=?=)")]
    [InlineData("Content-Type: text; name=ä x.txt", "Content-Type: text; name*=utf-8''%C3%A4%20x.txt")]
    [InlineData("To: ä <>, a..b@x, root", "To: =?utf-8?b?w6Q=?= <>, <a..b@x>, <root>")]
    [InlineData("To: ä: \"a b\"@x;", "To: =?utf-8?b?w6Q=?=: <\"a b\"@x>;")]
    [InlineData("stray ä\r\nTo: a@x", "stray =?utf-8?b?w6Q=?=\r\nTo: a@x")]
    public void A_field_with_UTF8_keeps_its_meaning_for_older_clients(string field, string expected) => Assert.Equal(
        expected + "\r\n\r\n", Encoding.Latin1.GetString(AsciiHeader.Of(Encoding.UTF8.GetBytes(field + "\r\n\r\n"))));

    [Fact]
    public void Sorting_and_threading_use_irregular_values()
    {
        var message = new StoredMessages().Add("x");
        var text = new SearchedMessage(Encoding.ASCII.GetBytes(
            "From: a..b@x\r\nMessage-ID: <p@[192.0.2.1].0>\r\nReferences: <a..b@@x> (<no@x>) <\"q\"@x>\r\n\r\n"));

        var summary = MessageOrder.Summary(message, 0, text);

        Assert.Equal("a..b", text.FirstMailbox("From"));
        Assert.Equal("p@[192.0.2.1].0", summary.Id);
        Assert.Equal(["a..b@@x", "q@x"], summary.References);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Any_mixture_of_special_characters_is_read_and_loses_no_word()
    {
        string[] pieces =
        [
            "<", ">", "(", ")", "\"", "\\", ",", ";", ":", "@", ".", " ", "=", "*", "'", "/", "[", "]", "=?a?q?", "?=",
            "\e$B", "\e(B", "\u00C3\u00A4", "\u00E4", "name", "*0*=", "%", "\r\n ",
        ];
        var random = new Random(TestSeed.Get(4711));
        for (var run = 0; run < 3000; run++)
        {
            var value = string.Concat(random.GetItems(pieces, random.Next(12)));
            var header = $"To: first@x, {value}\r\nDate: {value}\r\nReferences: {value}\r\nSubject: {value}\r\n"
                + $"Content-Type: {value}\r\nContent-Disposition: a; {value}\r\n\r\n";

            Assert.Contains("first", Envelope(header), StringComparison.Ordinal);
            Assert.True(Ascii.IsValid(AsciiHeader.Of(Encoding.Latin1.GetBytes(header))), value);
            Assert.StartsWith("(", await StructureAsync(header + "x\r\n"), StringComparison.Ordinal);
            var text = await SearchedMessage.ReadAsync(Stored(header + "word\r\n"), SearchDepth.Body);
            Assert.Contains(text!.AllTexts(), static each => each.Contains("first@x", StringComparison.Ordinal));
        }
    }

    private static MessageText Stored(string message)
    {
        var bodies = new StoredMessages();
        return new(bodies, bodies.Add(message));
    }

    private static string Envelope(string header) => Shown(MessageHead.Of(Encoding.Latin1.GetBytes(header)).Envelope);

    private static async Task<string> StructureAsync(string message) =>
        Shown((await MessageStructure.ReadAsync(Stored(message))).Extended);

    private static string Shown(byte[] response) => Encoding.Latin1.GetString(response).Replace('"', '\'');
}
