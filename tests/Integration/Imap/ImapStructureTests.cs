using MailCluster.Integration.Support;
using MailKit;
using MailKit.Net.Imap;
using Xunit;
using static MailCluster.Integration.Support.MailKitMessages;

namespace MailCluster.Integration.Imap;

/// <summary>Messages of every MIME structure are listed and fetched as they were stored.</summary>
[Trait("Group", "quick")]
public sealed class ImapStructureTests(ImapNode fixture) : IClassFixture<ImapNode>
{
    public static TheoryData<string> Samples => [.. ImapSample.All.Select(sample => sample.Kind)];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private Node Node => fixture.Running;

    [Fact]
    public void A_bounce_and_other_rare_kinds_of_parts_are_listed()
    {
        string[] parts =
        [
            "text/rfc822-headers\n\nSubject: x", "message/delivery-status\n\nReporting-MTA: dns; a.test",
            "message/global\n\nSubject: x\n\ny", "message/global-headers\n\nSubject: x", "message/news\n\nSubject: x\n\ny",
            "message/external-body; access-type=URL\n\nContent-Type: image/png\n\n", "message/rfc822\n\n",
            "message/rfc822\nContent-Transfer-Encoding: base64\n\neA==", "multipart/mixed\n\nno boundary",
            "message/partial; id=1; number=1; total=2\n\nx", "text\n\nx", "\n\nx",
        ];
        int user = fixture.NextUser();
        foreach (string part in parts)
        {
            Node.Deliver(user, "Content-Type: multipart/report; boundary=q\r\n\r\n--q\r\nContent-Type: "
                + part.ReplaceLineEndings("\r\n") + "\r\n--q--\r\n");
        }

        using ImapClient client = ImapNode.Open(fixture.Imaps, user);
        client.Inbox!.Open(FolderAccess.ReadOnly, Token);
        IList<IMessageSummary> listed = client.Inbox.Fetch(
            0, -1, MessageSummaryItems.BodyStructure | MessageSummaryItems.UniqueId, Token);
        Assert.Equal(parts.Length, listed.Count);
        Assert.All(listed, message => Assert.NotNull(
            client.Inbox.GetBodyPart(message.UniqueId, Assert.Single(message.BodyParts), Token)));
    }

    [Theory]
    [MemberData(nameof(Samples))]
    [Trait("Tier", "full")]
    public void Sent_and_appended_messages_are_fetched_unchanged_whole_and_by_part(string kind)
    {
        ImapSample sample = ImapSample.All.Single(each => each.Kind == kind);
        int user = fixture.NextUser();
        using (Dialogue smtp = Dialogue.Smtp(Node.Smtp))
        {
            string body = sample.IsBinary ? "BINARYMIME" : "8BITMIME";
            Sending.Envelope(smtp, "sender@elsewhere.test", $" BODY={body}", Node.User(user));
            smtp.Send($"BDAT {sample.Octets.Length} LAST\r\n");
            smtp.Send(sample.Octets);
            smtp.Expect("250");
        }

        using ImapClient client = ImapNode.Open(fixture.Imaps, user);
        AssertSame(client.Inbox!, sample);
        if (!sample.IsBinary)
        {
            using ImapDialogue wire = new(fixture.Imaps, user);
            wire.Append("Archive", sample.Octets);
            IMailFolder archive = client.GetFolder("Archive", Token);
            AssertSame(archive, sample);
            Assert.Equal(sample.Octets.Length, Read(archive, archive.UidNext!.Value.Id - 1, "").Length);
        }
    }

    private static void AssertSame(IMailFolder folder, ImapSample sample)
    {
        folder.Open(FolderAccess.ReadOnly, Token);
        IMessageSummary summary = Assert.Single(folder.Fetch(
            0, -1, MessageSummaryItems.UniqueId | MessageSummaryItems.BodyStructure | MessageSummaryItems.Size, Token));
        string sent = sample.Fetched;
        string whole = Read(folder, summary.UniqueId.Id, "");
        Assert.Equal((long)whole.Length, (long)summary.Size!.Value);
        sent += sent.EndsWith("\r\n", StringComparison.Ordinal) ? "" : "\r\n";
        Assert.EndsWith(sent, whole, StringComparison.Ordinal);
        if (sample.Structure.Length > 0)
        {
            Assert.Equal(sample.Structure, Show(summary.Body!));
        }

        foreach ((string section, string text) in sample.Sections)
        {
            Assert.Equal((section, text), (section, Read(folder, summary.UniqueId.Id, section)));
        }

        Assert.All(Leaves(summary.Body!).Where(part => sample.Sections.ContainsKey(part.PartSpecifier)), part =>
            Assert.Equal(sample.Sections[part.PartSpecifier].Length, (int)part.Octets));
    }

    private static string Show(BodyPart part) => part switch
    {
        BodyPartMultipart all => $"{all.ContentType.MimeType}({string.Join(',', all.BodyParts.Select(Show))})",
        BodyPartMessage { Body: { } body } => $"{part.ContentType.MimeType}({Show(body)})",
        _ => part.ContentType.MimeType,
    };

    private static IEnumerable<BodyPartBasic> Leaves(BodyPart part) => part switch
    {
        BodyPartMultipart all => all.BodyParts.SelectMany(Leaves),
        BodyPartBasic one => [one],
        _ => [],
    };
}
