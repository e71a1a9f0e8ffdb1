using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Jmap.Emails;
using MimeKit;
using Xunit;
using static MailCluster.Frontend.Tests.Jmap.Content.ContentCalls;

namespace MailCluster.Frontend.Tests.Jmap.Content;

public sealed class HeaderFormTests
{
    private const string Friends =
        "\" James Smythe\" <j@x>, Friends:\n jane@x, =?UTF-8?Q?John_Sm=C3=AEth?=\n <john@x>;";

    [Theory]
    [InlineData("", " a\n\tb \0\u00FF ", @"' a\r\n\tb \uFFFD '")]
    [InlineData("", "1\nx: 2", "' 2'")]
    [InlineData(":all", "1\nY: 3\nx: 2", "['1',' 2']")]
    [InlineData(":asText", "  a\n b ", "'a b '")]
    [InlineData(":asText", "a =?utf-8?q?=C3?=\n =?utf-8?q?=A4=00=07?= b =?latin1?q?=F6?=", "'a ä b ö'")]
    [InlineData(":asText", "a=?utf-8?q?b?= =?nope?q?c?=", "'a=?utf-8?q?b?= =?nope?q?c?='")]
    [InlineData(":asText", "=?utf-8?q?e=CC=81E=CC=81?=", @"'\u00E9\u00C9'")]
    [InlineData(":asText", "=?utf-8?q?=E2=84=AB=C2=B2?=", @"'\u00C5\u00B2'")]
    [InlineData(":asText", "\u00C4\u00C1\nContent-Type: text/plain; charset=koi8-r", "'да'")]
    [InlineData(":asAddresses", "a@x (Ann), bob", "[{'name':'Ann','email':'a@x'},{'name':null,'email':'bob'}]")]
    [InlineData(":asAddresses", "\"a b\"@x, None:;", @"[{'name':null,'email':'\'a b\'@x'}]")]
    [InlineData(":asAddresses", "", "[]")]
    [InlineData(":asAddresses", "\"=?utf-8?q?a?=\" <\"=?\"@x>", "[{'name':'=?utf-8?q?a?=','email':'=?@x'}]")]
    [InlineData(":asGroupedAddresses", Friends, "[{'name':null,'addresses':[{'name':'James Smythe','email':'j@x'}]},"
        + "{'name':'Friends','addresses':[{'name':null,'email':'jane@x'},{'name':'John Smîth','email':'john@x'}]}]")]
    [InlineData(":asMessageIds", "<a@x> (not <c@x>)\n <b@x>", "['a@x','b@x']")]
    [InlineData(":asMessageIds", "none", "null")]
    [InlineData(":asDate", "Thu, 13 Feb 1969 23:32 -0330 (NST)", "'1969-02-13T23:32:00-03:30'")]
    [InlineData(":asDate:all", "soon", "[null]")]
    [InlineData(":asURLs", "<http://x/(a)\n b> (web), <mailto:a@x>", "['http://x/(a)b','mailto:a@x']")]
    [InlineData(":asURLs", "NO (not allowed)", "null")]
    public void A_field_is_read_in_its_form(string suffix, string value, string expected) =>
        Same(
            expected, new HeaderReader(Bytes($"X:{value}\n\n"), null).Read(HeaderProperty.Parse($"header:X{suffix}")!));

    [Theory]
    [InlineData("header:")]
    [InlineData("header:a b")]
    [InlineData("header:from:asDate")]
    [InlineData("header:Received:asText")]
    [InlineData("header:X:all:asText")]
    [InlineData("header:X:astext")]
    public void An_invalid_property_is_refused(string property) => Assert.Null(HeaderProperty.Parse(property));

    [Theory]
    [InlineData("Raw", @"'a\r\nBcc: x@y'")]
    [InlineData("Raw", @"'a\n b'")]
    [InlineData("Raw", @"'a\r\n \r\n b'")]
    [InlineData("Raw", @"'a\r\n'")]
    [InlineData("Text", "1")]
    [InlineData("Addresses", "[{'email':1}]")]
    [InlineData("Addresses", "[{'address':'a@x'}]")]
    [InlineData("MessageIds", @"['a\r\n b']")]
    [InlineData("Date", "'today'")]
    public void An_invalid_value_is_not_written(string form, string json) =>
        Assert.Null(HeaderWriter.Write("X", Enum.Parse<HeaderForm>(form), Json(json)));

    [Theory]
    [InlineData("Addresses")]
    [InlineData("MessageIds")]
    public void A_very_long_list_is_cut(string form) => Assert.Equal(
        HeaderReader.ItemsMax,
        new HeaderReader(Bytes($"X: {string.Join(',', Enumerable.Repeat("<a@x>", 2000))}\n"), null)
            .Read(new("X", Enum.Parse<HeaderForm>(form)))!.AsArray().Count);

    [Theory]
    [InlineData("Text", "'ä <list.x.test>'", "=?utf-8?b?w6Q=?= <list.x.test>")]
    [InlineData("Text", @"'a\r\nBcc: b'", "a Bcc: b")]
    [InlineData("Addresses", "[{'name':'A, B','email':'a@bücher.test'}]", "\"A, B\" <a@xn--bcher-kva.test>")]
    [InlineData("Addresses", "[{'email':'a@x, b@x'},{'email':'c(@x'}]", "<\"a@x, b@x\">, <\"c(@x\">")]
    [InlineData("Addresses", @"[{'email':'\'a,b\'@[IPv6:::1]'}]", "<\"a,b\"@[IPv6:::1]>")]
    [InlineData("Addresses", "[{'email':'a@x>, <b@x'},{'name':'c'}]", "<\"a@x>, <b@x\">, c <>")]
    [InlineData("Addresses", "[{'email':'Kim Lee <k@x>'}]", "Kim Lee <k@x>")]
    [InlineData("Addresses", "[{'email':'a@bücher.test..'}]", "a@xn--bcher-kva.test..")]
    [InlineData("Addresses", "[{'email':'\u202Aa@x\u202C'},{'email':'K <k@x\u200B>\u200E'}]", "a@x, K <k@x>")]
    [InlineData("Addresses", "[{'email':'MAILTO:a@x'},{'email':'b@x; '}]", "a@x, b@x")]
    [InlineData("MessageIds", "'<a@x> <b@x>'", "<a@x> <b@x>")]
    [InlineData("MessageIds", "['','<a@x><b@x>']", "<a@x> <b@x>")]
    [InlineData("MessageIds", "'a@x'", "<a@x>")]
    [InlineData("MessageIds", "['<a@x>','b@x']", "<a@x> <b@x>")]
    [InlineData("Date", "'2020-01-15T00:00:00-03:30'", "Wed, 15 Jan 2020 00:00:00 -0330")]
    public void A_value_is_written_in_ASCII(string form, string json, string expected) =>
        Assert.Equal($"X: {expected}\r\n", HeaderWriter.Write("X", Enum.Parse<HeaderForm>(form), Json(json)));

    [Fact]
    public void Generated_subjects_and_names_are_read_back_by_this_server_and_by_MimeKit()
    {
        string[] pieces =
        [
            "Ann", " ", " ", "ü", "日本語", "😀", ",", "\"", "\\", "(", ":", "<a@x>", ".", "_", "=?utf-8?q?a?=", "?=",
            new('w', 70), new('é', 40), "word word word",
        ];
#pragma warning disable CA5394 // The cases must be repeatable.
        var random = new Random(1);
        var texts = Enumerable.Range(0, 600).Select(n => $"a{string.Concat(random.GetItems(pieces, n % 12))}z");
#pragma warning restore CA5394
        foreach (var text in texts.Append(new('x', 3000)))
        {
            var to = new JsonArray(new JsonObject { ["name"] = text, ["email"] = "a@x" });
            var header = HeaderWriter.Write("Subject", HeaderForm.Text, text)
                + HeaderWriter.Write("To", HeaderForm.Addresses, to) + "\r\n";
            var reader = new HeaderReader(Encoding.ASCII.GetBytes(header), null);
            using var stream = new MemoryStream(Encoding.ASCII.GetBytes(header));
            using var message = MimeMessage.Load(stream, TestContext.Current.CancellationToken);

            string?[] read =
            [
                (string?)reader.Read(HeaderProperty.Named["subject"]), message.Subject, Assert.Single(message.To).Name,
                (string?)reader.Read(HeaderProperty.Named["to"])![0]!["name"],
            ];
            Assert.True(read.All(one => one == text), $"{text}\n{header}{string.Join('\n', read)}");
        }
    }
}
