using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Testing;
using MimeKit;
using Xunit;
using static MailCluster.Frontend.Tests.Jmap.Content.ContentCalls;

namespace MailCluster.Frontend.Tests.Jmap.Content;

[Collection(nameof(JmapNode))]
public sealed class ComposerTests(JmapNode node)
{
    [Fact]
    public async Task Header_properties_and_the_structure_come_back_as_they_were_set()
    {
        using var ann = await node.NewUserAsync();
        const string Header = """
            'from':[{'name':'Müller, Ann','email':'a@x.test'}],'to':[{'name':null,'email':'unfinished'}],
            'header:Cc:asGroupedAddresses':[{'name':'Büro','addresses':[{'name':null,'email':'b@x'}]}],
            'subject':'Grüße','sentAt':'2020-02-03T04:05:06+05:30','messageId':['1@x'],'references':['2@x','3@x'],
            'header:X-A:all':[' 1','2\r\n 3'],'header:List-Post:asURLs':['mailto:l@x'],'bcc':null
            """;
        var part = $"'name':'{new string('ä', 90)} \\'1\\'.ics','disposition':'inline','cid':'c@x',"
            + "'language':['de','en-GB'],'location':'http://x/a','header:X-B:asText':'ö'";

        var id = (string)(await CreateAsync(ann, $"{Header},'bodyStructure':{{'subParts':"
            + $"[{{'partId':'t','header:Content-Type':'text/calendar; method=REPLY',{part}}}]}}"))["id"]!;

        Same($"{{'id':'{id}',{Header}}}", await ann.GetEmailAsync(id, $"'properties':{Names(Header)}"));
        Same($"[{{{part}}}]", (await ann.GetEmailAsync(id, $"'bodyProperties':{Names(part)}"))["attachments"]);
        Assert.Contains(
            "text/calendar; method=REPLY; charset=utf-8",
            (await ann.GetEmailAsync(id, "'bodyProperties':['headers']")).ToJsonString(), StringComparison.Ordinal);

        static string Names(string json) =>
            $"['{string.Join("','", Json($"{{{json}}}")!.AsObject().Select(one => one.Key))}']";
    }

    [Fact]
    public async Task A_text_is_stored_in_seven_bit_lines_and_comes_back_unchanged()
    {
        using var ann = await node.NewUserAsync();
        foreach (var text in (string[])
            ["", "a", "a\n", "a \n\n.\n-- \nb ", "ä=41\t\r\n", "a\rb\0", new('x', 40_000), new('€', 20_000)])
        {
            var created = await CreateAsync(ann, "'textBody':[{'partId':'t'}]", text);

            var email = await ann.GetEmailAsync((string)created["id"]!, "'fetchTextBodyValues':true");
            var raw = (await ann.ReadBlobAsync(created["blobId"]))!;
            Assert.Equal(
                text.Replace("\r\n", "\n", StringComparison.Ordinal), (string?)email["bodyValues"]!["1"]!["value"]);
            Assert.Matches(@"^([\t -~]{0,78}\r\n)+\z", Encoding.Latin1.GetString(raw));
            Assert.Equal(raw.Length, (int)created["size"]!);
            Assert.EndsWith("@example.org", (string?)email["messageId"]![0], StringComparison.Ordinal);
            Assert.NotNull(email["sentAt"]);
        }
    }

    [Fact]
    public async Task Uploads_parts_and_messages_can_be_attached()
    {
        using var ann = await node.NewUserAsync();
        var (file, inner) = (Noise(300_000), "Subject: old\n" + Multipart("mixed", "\n\u00E4", Base64("a/b", [0, 10])));
        var old = await ann.GetEmailAsync(await ann.StoreAsync(inner));

        var created = await CreateAsync(ann, $$"""
            'textBody':[{'partId':'t'}],'htmlBody':[{'blobId':'{{await ann.UploadAsync(Bytes("<p>"))}}'}],
            'attachments':[{'blobId':'{{await ann.UploadAsync(file)}}','type':'image/png','cid':'logo','size':1},
            {'blobId':'{{old["attachments"]![0]!["blobId"]}}','type':''},{'blobId':'{{await ann.UploadAsync([])}}'},
            {'blobId':'{{old["blobId"]}}','type':'message/rfc822'}]
            """);

        var parts = (await ann.GetEmailAsync((string)created["id"]!))["attachments"]!.AsArray();
        Assert.Equal(
            [file, [0, 10], [], Bytes(inner)],
            await Task.WhenAll(parts.Select(one => ann.ReadBlobAsync(one!["blobId"]))));
        using var raw = new MemoryStream((await ann.ReadBlobAsync(created["blobId"]))!);
        using var message = await MimeMessage.LoadAsync(raw, TestContext.Current.CancellationToken);
        Assert.Equal(
            "mixed(alternative(plain related(html png)) octet-stream octet-stream rfc822)", Shape(message.Body!));
        Assert.Equal("8bit", message.Attachments.Last().Headers[HeaderId.ContentTransferEncoding]);

        static string Shape(MimeEntity part) => part.ContentType.MediaSubtype
            + (part is MimeKit.Multipart parts ? $"({string.Join(' ', parts.Select(Shape))})" : "");
    }

    [Theory]
    [InlineData("'name':'😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀😀','cid':'logo (1).png'")]
    [InlineData("'name':'=?utf-8?q?a.exe?=','cid':null")]
    [InlineData(@"'name':'a\tb','cid':null")]
    public async Task An_attachment_keeps_its_names_when_it_is_forwarded_as_Twake_Mail_does(string names)
    {
        using var ann = await node.NewUserAsync();
        var first = await CreateAsync(ann, $"'attachments':[{{'blobId':'{await ann.UploadAsync([7])}',{names}}}]");
        var described = (await ann.GetEmailAsync((string)first["id"]!))["attachments"]!;

        var created = await CreateAsync(ann, $$"""
            'attachments':{{described.ToJsonString()}},'htmlBody':[{'partId':'t'}],'header:Return-Path:asText':'a@x',
            'bodyValues':{'t':{'value':'a','header:Accept-Language:asText':'en'} }
            """);
        await ann.CallAsync("Email/set", new { destroy = new[] { first["id"] } });

        var email = await ann.GetEmailAsync((string)created["id"]!, "'bodyProperties':['name','cid']");
        Same($"[{{{names}}}]", email["attachments"]);
        Assert.Equal([7], await ann.ReadBlobAsync(created["attachments"]![0]!["blobId"]));
    }

    [Theory]
    [InlineData("'textBody':[{'partId':'t','charset':'us-ascii','size':1}],'htmlBody':[]")]
    [InlineData("'bodyStructure':{'partId':'t'},'attachments':[],'keywords':[]")]
    [InlineData("'textBody':[{'partId':'t'}],'inReplyTo':'<a@x>','receivedAt':'2020-01-01T01:00:00+01:00'")]
    public async Task A_mistake_with_only_one_meaning_is_accepted(string properties)
    {
        using var ann = await node.NewUserAsync();

        var created = await CreateAsync(ann, properties, "ä");

        Assert.Null(created["description"]);
        var email = await ann.GetEmailAsync((string)created["id"]!, "'fetchAllBodyValues':true");
        Same("'ä'", email["bodyValues"]!["1"]!["value"]);
    }

    [Fact]
    public async Task Each_rule_of_the_RFC_refuses_its_property()
    {
        using var ann = await node.NewUserAsync();
        string[] parts =
        [
            "'headers':[]", "'blobId':'U1'", "'charset':8", "'size':-1",
            "'header:Content-Transfer-Encoding':'8bit'",
            "'type':'multipart/mixed'", "'type':'a b'", "'type':'a/b','header:content-type':'a/b'", "'other':1",
            "'cid':'a','header:Content-ID':'<b>'", @"'name':'a\r\nb'", "'disposition':'a;b'", "'language':['a b']",
        ];
        foreach (var json in parts.Select(part => $"'bodyStructure':{{'partId':'t',{part}}}").Concat(
        [
            "'headers':[]", "'id':'M1'", "'from':[],'header:from':'a@x'", "'header:From:asText':'a'", "'to':'a@x'",
            "'header:Content-Type':'a/b'", "'attachments':[{}],'bodyStructure':{'partId':'t'}", "'header:X:all':'a'",
            "'subject':'a','bodyStructure':{'partId':'t','header:Subject':'b'}", "'textBody':[{'partId':'u'}]",
            "'textBody':[{'partId':'t'},{'partId':'t'}]", "'htmlBody':[{'partId':'t','type':'text/plain'}]",
            "'bodyValues':{'t':{'value':'','isTruncated':true}}", "'attachments':[{}]",
            "'bodyValues':{'t':{'value':'','isEncodingProblem':true}}",
        ]))
        {
            var error = await CreateAsync(ann, json);
            Assert.True((string?)error["type"] == "invalidProperties", json);
            Assert.Contains(json.Split('\'')[1], JmapClient.Texts(error["properties"]));
        }

        Same(
            "{'type':'blobNotFound','notFound':['U0','x']}",
            await CreateAsync(ann, "'attachments':[{'blobId':'U0'},{'blobId':'x'},{'blobId':'x'}]"));
        foreach (var part in (string[])["{'partId':'t'}", $"{{'blobId':'{await ann.UploadAsync(Noise(300_000))}'}}"])
        {
            var repeated = $"'attachments':[{string.Join(',', Enumerable.Repeat(part, 900))}]";
            Same("'tooLarge'", (await CreateAsync(ann, repeated, new('a', 100_000)))["type"]);
        }

        Same("'tooLarge'", (await CreateAsync(ann, $"'subject':'{new string('a', 300_000)}'"))["type"]);
        Same("[]", (await ann.CallAsync("Email/get"))["list"]);
    }

    /// <summary>Returns the created Email or the error. The body value "t" has the text.</summary>
    private static async Task<JsonNode> CreateAsync(JmapClient client, string properties, string text = "text")
    {
        var email = Json($"{{{properties},'mailboxIds':{{'{await client.FolderAsync("inbox")}':true}}}}")!;
        email["bodyValues"] ??= new JsonObject { ["t"] = new JsonObject { ["value"] = text } };
        var result = await client.CallAsync("Email/set", new { create = new { email } });
        return (result["created"] ?? result["notCreated"])!["email"]!;
    }
}
