using System.Text.Json.Nodes;
using Xunit;
using static MailCluster.Frontend.Tests.Jmap.Content.ContentCalls;
using static MailCluster.Frontend.Tests.Jmap.IndexedMailbox;

namespace MailCluster.Frontend.Tests.Jmap;

/// <summary>Reads mail as phones, mailing lists and clients in other languages write it.</summary>
[Collection(nameof(SqliteIndexNode))]
public sealed class EverydayMailTests(SqliteIndexNode node)
{
    private const string Html = "Content-Type: text/html\n\n<img src=cid:a>";
    private const string Inline = "\nContent-Disposition: inline; filename=IMG_1";
    private const string Embedded = Inline + "\nContent-ID: <a>";

    private static readonly string Photo = Base64("image/jpeg" + Inline, [1]);

    [Fact]
    public async Task Photos_are_attachments_and_logos_are_not()
    {
        using var box = await AddAsync(node);
        string[] photos =
        [
            Photo, Multipart("mixed", "\nLook", Photo, "\nSent from my phone"),
            Multipart("mixed", "\nLook", Base64("video/quicktime" + Embedded, [1])),
            Multipart("alternative", "\nLook", Multipart("mixed", Html, Photo, Html)),
            Multipart("related", Html, Base64("image/heic" + Embedded, Noise(200_000))),
            Multipart("mixed", [.. Enumerable.Repeat("\na", 400), Photo]),
        ];
        string[] logos =
        [
            Multipart("mixed", Html, Base64("image/jpeg" + Embedded, [1])),
            Multipart("related", Html, Base64("image/png" + Embedded, Noise(200_000))),
        ];
        foreach (var message in photos.Concat(logos))
        {
            var id = await box.Ann.StoreAsync(message);
            var found = await box.QueryAsync(new { filter = new { hasAttachment = true } });
            var email = await box.Ann.GetEmailAsync(id);

            var isPhoto = photos.Contains(message);
            Assert.Equal((isPhoto, isPhoto), ((bool)email["hasAttachment"]!, found.Contains(id)));
            Assert.True(!isPhoto || email["attachments"]!.AsArray().Count == 1);
        }
    }

    [Fact]
    public async Task A_picture_with_a_Content_ID_beside_the_HTML_is_listed_as_an_attachment()
    {
        using var box = await AddAsync(node);
        var body = Multipart("alternative", "\nLook", "Content-Type: text/html\n\nLook");
        var id = await box.Ann.StoreAsync(Multipart("mixed", body, Base64("image/png" + Embedded, [1])));

        var email = await box.Ann.GetEmailAsync(id);

        Assert.Equal("image/png", (string?)Assert.Single(email["attachments"]!.AsArray())!["type"]);
        Assert.False((bool)email["hasAttachment"]!);
    }

    [Fact]
    public async Task An_Email_that_version_0_8_has_indexed_keeps_its_parts()
    {
        using var box = await AddAsync(node);
        var message = Multipart("mixed", "\nLook", Photo).ReplaceLineEndings("\r\n");
        var old = await box.AppendAsync(message);
        await box.CountAsync("inbox");

        // Version 0.8.0 did not set the bit that makes photos attachments.
        const long PhotosBit = 1 << 30;
        await node.SqlAsync(
            "UPDATE email_row SET flags = flags - $2 WHERE mailbox = $1 RETURNING ''", box.Number, PhotosBit);
        var later = await box.AppendAsync(message);

        foreach (var command in (string[])["NOOP", "STORE 1:2 +FLAGS (\\Seen)", "COPY 1:2 Sent", "MOVE 1:2 Trash"])
        {
            await box.ImapAsync(command);
            await box.CountAsync("inbox");
            Assert.Equal([later], await box.QueryAsync(new { filter = new { hasAttachment = true } }));
            Same("[]", (await box.Ann.GetEmailAsync(old))["attachments"]);
        }
    }

    [Theory]
    [InlineData(true, "AW:|sv :|Re: AW: [list] WG:|Antw.:|Re(2):|AW[3]:|回复：|Re：|Отв:|ΑΠ:|İlt:|Trả lời:|\u200Fرد:")]
    [InlineData(true, "תגובה:|Př:|Προωθ:|i\u0307lt:")]
    [InlineData(false, "Lunch:|AW: New|AW|2:|Rest:")]
    public async Task A_reply_joins_its_thread_only_with_a_known_prefix(bool joins, string prefixes)
    {
        using var box = await AddAsync(node);
        var thread = await ThreadOfAsync("Subject: Offer: 7\r\nMessage-ID: <a@x>");
        foreach (var prefix in prefixes.Split('|'))
        {
            var other = await ThreadOfAsync($"Subject: {prefix} Offer: 7\r\nIn-Reply-To: <a@x>");
            Assert.True(joins == (thread == other), prefix);
        }

        async Task<string?> ThreadOfAsync(string header) =>
            (string?)(await box.Ann.GetEmailAsync(await box.AppendAsync($"{header}\r\n\r\n")))["threadId"];
    }

    [Theory]
    [InlineData("INBOX", "(\\Draft) ")]
    [InlineData("Drafts", "")]
    public async Task Replaced_drafts_do_not_fill_their_thread(string folder, string flags)
    {
        using var box = await AddAsync(node);
        var first = await box.Ann.GetEmailAsync(await box.AppendAsync(Reply(1), "Sent"));
        var versions = string.Join(' ', Enumerable.Repeat(flags + Literal(Reply(1)), 199));
        await box.ImapAsync($"APPEND {folder} {versions}", $"SELECT {folder}");
        await box.CountAsync("inbox");
        await box.ImapAsync("STORE 1:* +FLAGS.SILENT (\\Deleted)", "EXPUNGE");
        await box.CountAsync("inbox");

        var reply = await box.Ann.GetEmailAsync(await box.AppendAsync(Reply(1)));

        Assert.Equal((string?)first["threadId"], (string?)reply["threadId"]);
    }

    [Theory]
    [InlineData("Subject: a\n\nthe quarterly\nfigures")]
    [InlineData("Subject: a\n\n> > the quarterly \n> > figures")]
    [InlineData("Content-Type: text/plain; charset=latin1\n\nQuarterly\u00A0figures")]
    [InlineData("Content-Type: text/plain; format=flowed; delsp=yes\n\nquarterly  \nfigures")]
    [InlineData("Subject: quarterly\n\t figures\n\na")]
    public async Task A_phrase_is_found_and_marked_across_any_white_space(string message)
    {
        using var box = await AddAsync(node);
        string[] emailIds = [await box.Ann.StoreAsync(message)];
        await box.Ann.StoreAsync("Subject: a\n\nfigures quarterly > figures, quarterly\nsales figures");
        string[] phrases =
            ["\"quarterly figures\"", "“quarterly  figures”", "”quarterly figures”", "«\u00A0quarterly figures »"];
        foreach (var text in phrases)
        {
            var filter = new { text };
            Assert.Equal(emailIds, await box.QueryAsync(new { filter }));
            var snippet = (await box.Ann.CallAsync("SearchSnippet/get", new { filter, emailIds }))["list"]![0]!;
            Assert.Matches("<mark>.uarterly figures</mark>", (string?)(snippet["subject"] ?? snippet["preview"]));
        }
    }

    [Theory]
    [InlineData("yes", 1)]
    [InlineData("no", 0)]
    public async Task A_word_is_found_across_a_soft_line_break_whose_space_is_deleted(string delSp, int expected)
    {
        using var box = await AddAsync(node);
        await box.AppendAsync(
            $"Content-Type: text/plain; charset=utf-8; format=flowed; DelSp={delSp}\r\n\r\n> 四半 \r\n> 期の数字\r\n");

        Assert.Equal(expected, (await box.QueryAsync(new { filter = new { body = "四半期" } })).Length);
    }

    [Fact]
    public void The_full_text_index_does_not_rule_out_a_wrapped_phrase() => Assert.Empty(
        Assert.Single(new Shared.Imap.SearchKey.Phrase(null, "quarterly figures").NeededTerms().Alternatives)
            .Except(Shared.Text.TextTerms.Of(["quarterly\r\nfigures"])));

    [Fact]
    public async Task Any_header_field_can_be_read_as_text()
    {
        using var box = await AddAsync(node);
        var id = await box.Ann.StoreAsync("List-Post: <mailto:l@x>\nReceived: by a\n\n");

        Same(
            $"{{'id':'{id}','header:List-Post:asText':'<mailto:l@x>','header:Received:asText:all':['by a']}}",
            await box.Ann.GetEmailAsync(id, "'properties':['header:List-Post:asText','header:Received:asText:all']"));
    }

    [Fact]
    public async Task Only_a_result_reference_may_name_more_Emails_than_maxObjectsInGet()
    {
        using var box = await AddAsync(node);
        var append = $"APPEND INBOX {string.Join(' ', Enumerable.Repeat(Literal(Reply(1)), 350))}";
        await box.ImapAsync(append, append, append);

        var responses = await box.Ann.SendAsync(("Thread/get", "{}"), ("Email/get", Json(
            "{'#ids':{'resultOf':'0','name':'Thread/get','path':'/list/*/emailIds'},'properties':['subject']}")!));

        var ids = Assert.IsType<JsonArray>(responses[1]![1]!["list"]).Select(one => (string?)one!["id"]).ToHashSet();
        Assert.Equal(1050, ids.Count);
        Assert.Equal("requestTooLarge", await box.Ann.ErrorAsync("Email/get", new { ids }));
    }
}
