using System.Text;
using MailCluster.Messages;
using Xunit;
using static MailCluster.Frontend.Tests.Jmap.Content.ContentCalls;

namespace MailCluster.Frontend.Tests.Jmap.Content;

[Collection(nameof(JmapNode))]
public sealed class EmailContentTests(JmapNode node)
{
    private const string Values = "'fetchAllBodyValues':true";

    [Fact]
    public async Task Get_returns_the_default_properties()
    {
        using var ann = await node.NewUserAsync();
        const string Message = "From: Bob <b@x.test>\nSubject: Hi\nMessage-ID: <1@x>\n\nHello\n there\n";
        var id = await ann.StoreAsync(Message);

        var email = await ann.GetEmailAsync(id);

        var part = $$"""
            [{'partId':'1','blobId':'{{email["blobId"]}}-1','size':15,'name':null,'type':'text/plain',
            'charset':'us-ascii','disposition':null,'cid':null,'language':null,'location':null}]
            """;
        var thread = (await ann.CallAsync("Thread/get", new { ids = new[] { email["threadId"] } }))["list"]![0]!;
        Same(
            $$"""
            {'id':'{{id}}','blobId':'B{{id[1..]}}','threadId':'{{thread["id"]}}','keywords':{},
            'mailboxIds':{'{{await ann.FolderAsync("inbox")}}':true},'size':{{Bytes(Message).Length}},
            'receivedAt':'{{email["receivedAt"]}}','messageId':['1@x'],'inReplyTo':null,'references':null,'sender':null,
            'from':[{'name':'Bob','email':'b@x.test'}],'to':null,'cc':null,'bcc':null,'replyTo':null,'subject':'Hi',
            'sentAt':null,'hasAttachment':false,'preview':'Hello there','bodyValues':{},'textBody':{{part}},
            'htmlBody':{{part}},'attachments':[]}
            """,
            email);
        Assert.Equal(Bytes(Message), await ann.ReadBlobAsync(email["blobId"]));
        Same($"[{{'id':'{id}'}}]", (await ann.CallAsync("Email/get", Json("{'properties':[]}")))["list"]);
        foreach (var invalid in (string[])
            ["'properties':['header:From:asDate']", "'bodyProperties':['from']", "'maxBodyValueBytes':-1"])
        {
            Assert.Equal("invalidArguments", await ann.ErrorAsync("Email/get", Json($"{{{invalid}}}")));
        }
    }

    [Fact]
    public async Task The_example_of_the_RFC_is_divided_into_body_and_attachments()
    {
        using var ann = await node.NewUserAsync();
        var alternative = Multipart(
            "alternative", Multipart("mixed", Part('B'), Part('C', "image/jpeg"), Part('D')),
            Multipart("related", Part('E', "text/html"), Part('F', "image/jpeg")));
        var files = Multipart(
            "mixed", alternative, Part('G', "image/jpeg\nContent-Disposition: ATTACHMENT"),
            Part('H', "application/x-excel"), Part('J', "message/rfc822"));

        var email = await ann.ParseAsync(Multipart("mixed", Part('A'), files, Part('K')), "'fetchHTMLBodyValues':true");

        Assert.Equal(("ABCDK", "AEK", "CFGHJ"), (Letters("textBody"), Letters("htmlBody"), Letters("attachments")));
        Assert.Equal(["1", "5", "10"], email["bodyValues"]!.AsObject().Select(one => one.Key));

        static string Part(char id, string type = "text/plain") => $"Content-ID: <{id}>\nContent-Type: {type}\n\nA: b";

        string Letters(string list) => string.Concat(email[list]!.AsArray().Select(part => part!["cid"]));
    }

    [Theory]
    [InlineData("related", "image/png\nContent-ID: <a>", false)]
    [InlineData("related", "image/png; name=a.png\nContent-Disposition: inline", false)]
    [InlineData("mixed", "text/plain", false)]
    [InlineData("mixed", "text/plain; name=a.txt", true)]
    [InlineData("mixed", "application/pdf\nContent-Disposition: inline; filename=a.pdf", true)]
    [InlineData("mixed", "image/png\nContent-ID: <a>\nContent-Disposition: attachment", true)]
    public async Task Embedded_images_and_footers_are_no_attachments(string parent, string type, bool expected)
    {
        var bodies = new Imap.StoredMessages();
        var row = bodies.Add(Bytes(Multipart(parent, "Content-Type: text/html\n\na", $"Content-Type: {type}\n\nb")));

        Assert.Equal(expected, (await OutlineReader.ReadAsync(new(bodies, row))).HasAttachment);
    }

    [Fact]
    public async Task Body_values_are_decoded_and_truncated()
    {
        using var ann = await node.NewUserAsync();
        (string Part, string Value, bool IsProblem, bool IsTruncated)[] cases =
        [
            ("plain; charset=latin1\nContent-Transfer-Encoding: quoted-printable\n\n=E4=\n\nb", "ä\nb", false, false),
            ("plain; charset=utf-8\n\n12345678", "12345678", false, false),
            ("plain; charset=utf-8\n\n12345\u00F0\u009F\u0098\u0080", "12345", false, true),
            ("html\n\n<p>a<a href=x>", "<p>a", false, true),
            ("plain; charset=utf-8\n\na\u00E4b", "aäb", true, false),
            ("plain; charset=shift_jis\n\n\u0082\u00A0", "あ", false, false),
            ("plain; charset=nope\n\nab", "ab", true, false),
            ("plain\nContent-Transfer-Encoding: nope\n\n=41", "=41", true, false),
            ("plain; charset=utf-8\n\na" + string.Concat(Enumerable.Repeat("\u00C3\u00A4", 9000)), "aäää", false, true),
        ];

        var email = await ann.ParseAsync(
            Multipart("mixed", cases.Select(one => $"Content-Type: text/{one.Part}")),
            $"{Values},'maxBodyValueBytes':8");

        Assert.Equal(
            cases.Select(one => (one.Value, one.IsProblem, one.IsTruncated)),
            email["bodyValues"]!.AsObject().Select(one => one.Value!).Select(one =>
                ((string)one["value"]!, (bool)one["isEncodingProblem"]!, (bool)one["isTruncated"]!)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_file_inside_an_attached_message_is_downloaded(bool isEncoded)
    {
        using var ann = await node.NewUserAsync();
        var file = Noise(isEncoded ? 300_001 : 2_000_000);
        var inner = "Subject: inner\n" + Multipart("mixed", "\ntext", Base64("a/b; name*=utf-8''%C3%A4.bin", file));
        var attached = isEncoded ? Base64("message/rfc822", Bytes(inner)) : $"Content-Type: message/rfc822\n\n{inner}";
        var id = await ann.StoreAsync("Subject: outer\n" + Multipart("mixed", "\nfirst", attached, "\nfooter"));

        var outer = await ann.GetEmailAsync(id, Values);
        var blob = (string)outer["attachments"]![0]!["blobId"]!;
        var part = (await ann.ParseBlobAsync(blob))["attachments"]![0]!;

        Same("'footer'", outer["bodyValues"]!["3"]!["value"]);
        Same(outer.ToJsonString(), await ann.GetEmailAsync(id, Values));
        Same(
            $"{{'id':null,'keywords':null,'subject':'inner','size':{Bytes(inner).Length}}}",
            await ann.ParseBlobAsync(blob, "'properties':['id','keywords','subject','size']"));
        Assert.Equal(("ä.bin", file.Length), ((string)part["name"]!, (int)part["size"]!));
        Assert.Equal(file, await ann.ReadBlobAsync(part["blobId"]));
        var refused = await ann.CallAsync("Email/parse", Json($"{{'blobIds':['{blob}-2','{blob}-3','-1']}}"));
        Same($"['{blob}-2']", refused["notParsable"]);
        Same($"['{blob}-3','-1']", refused["notFound"]);
        Assert.Null(refused["parsed"]);
    }

    [Fact]
    public async Task Many_parts_are_cut_and_cannot_multiply_beyond_the_limit_of_a_response()
    {
        using var ann = await node.NewUserAsync();
        var id = await ann.StoreAsync("Subject: many\n" + Multipart("mixed", Enumerable.Repeat("\na", 2500)));
        var bodyProperties = Enumerable.Range(0, 200).Select(number => $"header:{new string('x', 2000)}{number}");

        var responses = await ann.SendAsync(
            ("Email/get", new { bodyProperties }), ("Email/get", Json($"{{'ids':['{id}'],'bodyProperties':[]}}")!));

        Same("'requestTooLarge'", responses[0]![1]!["type"]);
        Assert.Equal(OutlineReader.PartsMax - 1, responses[1]![1]!["list"]![0]!["textBody"]!.AsArray().Count);
    }

    [Fact]
    public async Task Messages_with_many_parts_do_not_break_a_listing()
    {
        using var ann = await node.NewUserAsync();
        var ids = await Task.WhenAll(((int[])[2000, 2000, 2000, 2000, 40])
            .Select(parts => ann.StoreAsync(Multipart("mixed", Enumerable.Repeat("\na", parts)))));

        var list = (await ann.CallAsync("Email/get", new { ids }))["list"]!.AsArray();

        Assert.Equal([1999, 1999, 1999, 50, 40], list.Select(one => one!["textBody"]!.AsArray().Count));
    }

    [Fact]
    public async Task Snippets_mark_the_wanted_words_and_escape_all_else()
    {
        using var ann = await node.NewUserAsync();
        var filler = string.Concat(Enumerable.Repeat("&euro;&amp; ", 100));
        var id = await ann.StoreAsync(
            $"Subject: <Red> & green\nContent-Type: text/html\n\n{filler}<b>r</b>ed &lt;i&gt; blue\n sky {filler}\n");

        var result = await ann.CallAsync("SearchSnippet/get", Json($$"""
            {'emailIds':['{{id}}','M0'],'filter':{'operator':'AND','conditions':
            [{'text':'red','body':'\'blue sky\''},{'operator':'NOT','conditions':[{'subject':'green'}]}]} }
            """));

        var preview = (string)result["list"]![0]!["preview"]!;
        Same("'&lt;<mark>Red</mark>&gt; &amp; green'", result["list"]![0]!["subject"]);
        Same("['M0']", result["notFound"]);
        Assert.Contains("€&amp; <mark>red</mark> &lt;i&gt; <mark>blue sky</mark> €", preview, StringComparison.Ordinal);
        Assert.InRange(Encoding.UTF8.GetByteCount(preview), 250, 255);
        Same(
            $"{{'accountId':'{ann.AccountId}',"
            + $"'list':[{{'emailId':'{id}','subject':null,'preview':null}}],'notFound':null}}",
            await ann.CallAsync("SearchSnippet/get", Json($"{{'emailIds':['{id}']}}")));
        Assert.Equal(
            "unsupportedFilter", await ann.ErrorAsync("SearchSnippet/get", Json("{'emailIds':[],'filter':{'a':1}}")));
    }
}
