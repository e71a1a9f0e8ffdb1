using System.Security.Cryptography;
using System.Text;
using MailCluster.Messages;
using MailCluster.Shared.Text;
using Xunit;

namespace MailCluster.Frontend.Tests.Imap;

/// <summary>
/// Every later version trusts the message data that the store has cached. If you change how it is computed, give it a
/// new number (<see cref="Actors.Storage.CachedText"/>) or clear the full-text index in a migration, and then update
/// the hash here.
/// </summary>
public sealed class CachedFormTests
{
    private const string Header =
        "Received: from a by b\r\nFrom: =?utf-8?q?J=C3=BCrgen?= <@way.test:j@example.test>\r\nTo: Friends: b@x.test;\r\n"
        + "Subject: =?utf-8?q?h=C3=A4?=\r\nDate: Mon, 7 Feb 1994 21:52:25 -0800\r\nMessage-ID: <1@x.test>\r\n"
        + "References: <0@x.test>\r\nContent-Type: multipart/report; boundary=q\r\n\r\n";

    private const string Body =
        "--q\r\nContent-Type: text/html; charset=utf-8\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n<p>caf=C3=A9\r\n"
        + "--q\r\nContent-Type: message/rfc822\r\n\r\nSubject: inner\r\n\r\nhello\r\n--q\r\n"
        + "Content-Type: text/rfc822-headers\r\n\r\nSubject: bounced\r\n--q\r\n"
        + "Content-Type: image/png; name*=utf-8''%C3%A9.png\r\nContent-Disposition: attachment\r\n\r\nx\r\n--q--\r\n";

    [Fact]
    public void The_cached_envelope_format_is_frozen() => Assert.Equal(
        "B2FFD87C427CE115", HashOf(CachedForm.Of(MessageHead.Of(Encoding.ASCII.GetBytes(Header)))));

    [Fact]
    public async Task The_cached_structure_format_is_frozen()
    {
        var bodies = new StoredMessages();
        var view = StoredMessages.View(bodies.Add(Header + Body));
        Assert.Equal(
            "8BEE1252E1E3ADD8",
            HashOf(CachedForm.Of(await MessageStructure.ReadAsync(new MessageText(bodies, view[0])))));
    }

    [Fact]
    public async Task The_cached_outline_format_is_frozen()
    {
        var bodies = new StoredMessages();
        var outline = await OutlineReader.ReadAsync(new(bodies, bodies.Add(Header + Body)));
        Assert.Equal("55515C06347B286B", HashOf(CachedForm.Of(outline)));
        Assert.Equal(outline, CachedForm.Outline(CachedForm.Of(outline)));
    }

    [Fact]
    public async Task The_full_text_terms_are_frozen()
    {
        var bodies = new StoredMessages();
        var view = StoredMessages.View(bodies.Add(Header + Body));
        var text = await SearchedMessage.ReadAsync(new MessageText(bodies, view[0]), Shared.Imap.SearchDepth.Body);
        var terms = string.Join(' ', TextTerms.Of(text!.AllTexts()).Order());
        Assert.Equal("B407170D7D933F39", HashOf(Encoding.ASCII.GetBytes(terms)));
    }

    private static string HashOf(byte[] octets) => Convert.ToHexString(SHA256.HashData(octets))[..16];
}
