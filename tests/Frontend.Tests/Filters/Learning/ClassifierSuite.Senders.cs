using System.Text;
using MailCluster.Intake.JunkControl;
using MailCluster.NodeHost;
using MailCluster.Shared.Learning;
using MailCluster.Storage.Stores.Filters.Learning;
using MimeKit;
using MimeKit.Cryptography;
using Xunit;

namespace MailCluster.Frontend.Tests.Filters.Learning;

public abstract partial class ClassifierSuite
{
    private const string Daemon = "From: MAILER-DAEMON@relay.test";

    [Fact]
    [Trait("Tier", "full")]
    public async Task Bounces_and_answers_are_not_filed_unless_they_are_forged()
    {
        var plain = $"plain-{Node.NewName()}";
        await SendOriginalAsync(Ann, $"kim@{plain} kim@{_far}");
        var quote = $"{Offer}\nTo: kim@{plain}\nMessage-Id:\n <1@a>";
        var encoded = Convert.ToBase64String(Encoding.ASCII.GetBytes(quote));
        var answer = $"In-Reply-To: <1@a>\n\n{Offer}";
        (string Sender, string Text)[] real =
        [
            ("", $"{Daemon}\n\n{quote}"),
            ("", $"\n{quote}"),
            ("Postmaster@relay.test", $"{Daemon}\n\n{quote}"),
            ("", $"{Daemon}\nContent-Transfer-Encoding: base64\n\n{encoded}"),
            ("", $"{Daemon}\n\n{Offer}\nX-Original-Message-ID: <1@a>\nFinal-Recipient: rfc822; kim@{plain}"),
            ("", $"From: kim@{plain}\n{answer}"),
            ($"lee@{plain}", $"From: lee@{plain}\nReferences: <1@a> <2@b>\n\n{Offer}"),
            ($"lee@{_far}", $"From: lee@{_far}\n{answer}"),
        ];
        foreach (var (sender, text) in real)
        {
            Assert.Equal((text, "INBOX 0"), (text, await ReceiveAsync(sender, Ann, text)));
            Assert.Matches("^Junk", await ReceiveAsync(sender, Bob, text));
        }

        (string Sender, string Text)[] forged =
        [
            ("", $"{Daemon}\n\n{Offer}\nTo: kim@{plain}\nMessage-ID: <2@a>"),
            ("", $"{Daemon}\n\n{Offer}\nTo: kim@other.test\nMessage-ID: <1@a>"),
            ("", $"From: x@forger.test\n{answer} kim@{plain}"),
            ("x@forger.test", $"{Daemon}\n\n{quote}"),
            ("x@forger.test", $"From: x@forger.test\n{answer}"),
            ("x@forger.test", $"From: kim@{plain}\n{answer}"),
            ($"x@sub.{plain}", $"From: x@sub.{plain}\n{answer}"),
            (Ann, $"From: {Ann}\n{answer}"),
        ];
        foreach (var (sender, text) in forged)
        {
            Assert.Equal((text, "Junk"), (text, (await ReceiveAsync(sender, Ann, text))[..4]));
        }
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Bounce_without_a_message_id_needs_the_address_of_a_recent_recipient()
    {
        var plain = $"plain-{Node.NewName()}";
        var kim = $"kim.o'neil+a@{plain}";
        var mailbox = await SendOriginalAsync(Ann, $"{kim} {Ann} {Bob}");
        var bounce = $"{Daemon}\n\n{Offer}\n";
        string[] real =
        [
            $"{bounce}<{kim}>:",
            $"{bounce}{kim}... User unknown",
            $"{bounce}'{kim.ToUpperInvariant()}'",
            $"X-Failed-Recipients: {kim}\n{bounce}",
            $"From: {kim}\nAuto-Submitted: auto-replied\n\n{Offer}",
        ];
        foreach (var text in real)
        {
            Assert.Equal((text, "INBOX 0"), (text, await ReceiveAsync("", Ann, text)));
        }

        var guesses = string.Concat(Enumerable.Range(0, 10).Select(static number => $"{number}@a "));
        foreach (var named in (string[])["", $"lee@{plain}", $"x{kim}", $"{kim}.test", Ann, Bob, guesses + kim])
        {
            Assert.Equal((named, "Junk"), (named, (await ReceiveAsync("", Ann, bounce + named))[..4]));
        }

        Assert.Matches("^Junk", await ReceiveAsync("", Bob, real[0]));
        Assert.Matches("^Junk", await ReceiveAsync("x@forger.test", Ann, real[0]));
        await Node.SqlAsync("UPDATE sent_message SET at = at - 8 * 86400000 WHERE mailbox = $1 RETURNING ''", mailbox);
        Assert.Matches("^Junk", await ReceiveAsync("", Ann, real[0]));
        Assert.Equal("INBOX 0", await ReceiveAsync("", Ann, $"{real[0]}\nMessage-ID: <1@a>"));
    }

    [Theory]
    [Trait("Tier", "full")]
    [InlineData("", "References: <1@a>\n\n")]
    [InlineData("MDaemon@relay.test", "\nMessage-ID: <1@a>\n")]
    public async Task Plain_text_bounce_from_a_relay_is_not_filed(string sender, string reference)
    {
        await SendOriginalAsync(Ann, $"kim@{_far} {Bob}");

        Assert.Equal("INBOX 0", await ReceiveAsync(sender, Ann, $"{Daemon}\n{reference}{Offer}\nkim@{_far}"));
    }

    [Theory]
    [Trait("Tier", "full")]
    [InlineData("Message-ID: &lt;1@a&gt;<br>")]
    [InlineData("<b>Message-ID:</b> &lt;1@a&gt;")]
    public async Task Bounce_that_quotes_the_message_id_in_html_is_not_filed(string quote)
    {
        await SendOriginalAsync(Ann, $"kim@{_far} {Bob}");
        var bounce = $"{Daemon}\nContent-Type: text/html\n\n{Offer}\n&lt;lee@{_far}&gt;\n{quote}";

        Assert.Equal("INBOX 0", await ReceiveAsync("", Ann, bounce));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Bounce_that_calls_its_queue_id_a_message_id_is_matched_by_address()
    {
        await SendOriginalAsync(Ann, $"kim@{_far} {Bob}");
        var bounce = $"{Daemon}\n\n{Offer}\nMessage-ID: 1tXyzA-0004Ab-2C\n";

        Assert.Equal("INBOX 0", await ReceiveAsync("", Ann, $"{bounce}kim@{_far}"));
        Assert.Matches("^Junk", await ReceiveAsync("", Ann, $"{bounce}lee@{_far}"));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Answer_reaches_all_readers_of_an_alias_unless_it_fails_dmarc_or_comes_too_late()
    {
        var sales = $"sales@{Judged}";
        var strict = $"strict-{Node.NewName()}";
        Node.Dns.AddText($"_dmarc.{strict}", "v=DMARC1; p=none");
        await Node.OkAsync($"alias add {sales} {Ann} {Bob}");
        var mailbox = await SendOriginalAsync(sales, $"kim@{_far} kim@{strict}");

        Assert.Equal("INBOX 0", await AnswerAsync($"lee@{_far}"));
        Assert.Matches("^Junk", await AnswerAsync($"lee@{strict}"));
        await Node.SqlAsync("UPDATE sent_message SET at = 1 WHERE mailbox = $1 RETURNING ''", mailbox);
        await Node.Service<SentMessageStore>().TrimAsync(Cancelled);
        Assert.Matches("^Junk", await AnswerAsync($"max@{_far}"));

        async Task<string> AnswerAsync(string author)
        {
            await Node.SendAsync(
                author, sales, $"From: {author}\nSubject: CHEA\nComments: {author}\nIn-Reply-To: <1@a>\n\n{Offer}");
            await Until.TrueAsync(async () => await FindAsync(Bob, author) != "nowhere");
            return await FindAsync(Bob, author);
        }
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Move_from_junk_to_an_ordinary_folder_ends_the_verdict_but_a_deletion_does_not()
    {
        var shop = $"shop@{Node.AddSendingDomain()}";
        await Node.AppendAsync(Ann, "Invoices", []);
        await Node.AppendAsync(Ann, "Kuka", []);
        await SendAsync(shop, Ann, Minutes);
        await MoveAsync(Ann, "INBOX", "Junk", 0);
        foreach (var target in (string[])["Trash", "Kuka", "Invoices"])
        {
            Assert.Matches("^Junk", await DeliverAsync(shop, Ann, Minutes));
            await MoveAsync(Ann, "Junk", target, 1);
        }

        Assert.Matches("^INBOX", await DeliverAsync(shop, Ann, Minutes));
        await Until.TrueAsync(async () => await LessonsAsync(Ann) is []);
        Assert.Matches("^INBOX", await DeliverAsync(shop, Ann, Minutes));
        await MoveAsync(Ann, "Invoices", "Junk", 0);
        Assert.Matches("^Junk", await DeliverAsync(shop, Ann, Minutes));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Signature_of_a_sending_service_protects_mail_and_has_its_own_verdicts()
    {
        var shop = $"billing@shop-{Node.NewName()}";
        var service = Node.AddSendingDomain();
        using var key = ReadyRsaKeys.Create();

        Assert.Matches("^Junk", await DeliverAsync(shop, Ann, Offer));
        Assert.Matches("^INBOX", await DeliverSignedAsync(service));
        await MoveAsync(Ann, "INBOX", "Junk", 0);
        Assert.Matches("^Junk", await DeliverSignedAsync(service));
        Assert.Matches("^INBOX", await DeliverSignedAsync(Node.AddSendingDomain()));

        async Task<string> DeliverSignedAsync(string signer)
        {
            var mark = Node.NewName();
            var published = Convert.ToBase64String(key.ExportSubjectPublicKeyInfo());
            Node.Dns.AddText($"{mark}._domainkey.{signer}", "v=DKIM1; p=", published[..200], published[200..]);
            using var pem = new MemoryStream(Encoding.ASCII.GetBytes(key.ExportRSAPrivateKeyPem()));
            using var text = new MemoryStream(
                Encoding.ASCII.GetBytes($"From: {shop}\r\nSubject: CHEA\r\nComments: {mark}\r\n\r\n{Offer}\r\n"));
            using var message = await MimeMessage.LoadAsync(text, Cancelled);
            new DkimSigner(pem, signer, mark).Sign(message, [HeaderId.From]);
            await Node.SendAsync($"bounces@{signer}", Ann, message);
            return await FindAsync(Ann, mark);
        }
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Address_whose_mail_draws_no_reports_does_not_share_its_domains_reputation()
    {
        var billing = $"billing@{_far}";
        Assert.Matches("^Junk", await DeliverAsync(billing, Ann, Offer));
        for (var copy = 0; copy < SenderReputation.CopiesPerReportMax; copy++)
        {
            await SendAsync(billing, Bob, Minutes);
        }

        await Node.Service<JunkClassifier>().SaveVolumesAsync(Cancelled);
        await Node.Service<SenderVolumeStore>().TrimAsync(Cancelled);

        // Forgetting what the model was built from starts a training.
        await Until.TrueAsync(async () =>
        {
            await Node.SqlAsync("UPDATE junk_model SET lessons = '' RETURNING ''");
            return (await DeliverAsync(billing, Ann, Offer)).StartsWith("INBOX", StringComparison.Ordinal);
        });
        Assert.Matches("^Junk", await DeliverAsync($"new@{_far}", Ann, Offer));
    }

    /// <summary>Has Ann send the message 1@a to two domains, and returns her mailbox once that is stored.</summary>
    private async Task<long> SendOriginalAsync(string sender, string recipients)
    {
        await Node.SendAsync(sender, recipients, $"From: {sender}\nMessage-ID: <1@a>\n\nhello", login: Ann);
        var mailbox = (await AccountAsync(Ann)).Id.Value;
        await Until.TrueAsync(async () =>
            await Node.SqlAsync("SELECT '' FROM sent_message WHERE mailbox = $1", mailbox) is [_, _, ..]);
        return mailbox;
    }

    private async Task<string> ReceiveAsync(string sender, string recipient, string text)
    {
        var mark = Node.NewName();
        await Node.SendAsync(sender, recipient, $"Comments: {mark}\nSubject: CHEA\n{text}");
        return await FindAsync(recipient, mark);
    }
}
