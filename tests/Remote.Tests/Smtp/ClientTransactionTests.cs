using System.Buffers;
using System.Text;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Smtp.Client;
using Xunit;

namespace MailCluster.Remote.Tests.Smtp;

public sealed class ClientTransactionTests
{
    private const HostExtensions Pipelining = HostExtensions.Pipelining;

    private static readonly ClientEnvelope Envelope = new(
        "a@example.com", [new("b@example.test", NotifyOn.None, null), new("c@example.test", NotifyOn.None, null)],
        100, SmtpBodyKind.SevenBit, false, false, ReturnedPart.Unsaid, null);

    [Fact]
    public void With_pipelining_all_commands_leave_in_one_flight()
    {
        var play = new Play(Envelope, Pipelining);
        Assert.Equal(
            "MAIL FROM:<a@example.com>|RCPT TO:<b@example.test>|RCPT TO:<c@example.test>|DATA|", play.Said());
        Assert.Equal(ClientStep.Body, play.Hear("250 a", "250 b", "550 5.1.1 c", "354 go"));
        Assert.Equal(ClientStep.Done, play.SendBody("250 2.6.0 kept"));
        Assert.Equal("Taken 250 2.6.0|Refused 550 5.1.1", play.Answers());
        Assert.False(play.Transaction.MustReset);
    }

    [Fact]
    public void Without_pipelining_each_command_waits_for_the_reply_before_it()
    {
        var play = new Play(Envelope, HostExtensions.None);
        Assert.Equal("MAIL FROM:<a@example.com>|", play.Said());
        play.Hear("250 a");
        Assert.Equal("RCPT TO:<b@example.test>|", play.Said());
        play.Hear("450 4.2.0 b");
        Assert.Equal("RCPT TO:<c@example.test>|", play.Said());
        play.Hear("250 c");
        Assert.Equal("DATA|", play.Said());
        Assert.Equal(ClientStep.Body, play.Hear("354 go"));
        play.SendBody("554 5.6.0 no");
        Assert.Equal("Deferred 450 4.2.0|Refused 554 5.6.0", play.Answers());
    }

    [Fact]
    public void Data_is_ended_empty_if_the_host_sends_354_without_recipients()
    {
        var play = new Play(Envelope, Pipelining);
        play.Said();
        Assert.Equal(ClientStep.Reply, play.Hear("250 a", "550 5.1.1 b", "450 4.2.1 c", "354 go"));
        Assert.Equal(".|", play.Said());
        Assert.Equal(ClientStep.Done, play.Hear("250 2.0.0 kept nothing"));
        Assert.Equal("Refused 550 5.1.1|Deferred 450 4.2.1", play.Answers());
        Assert.False(play.Transaction.MustClose);
    }

    [Theory]
    [InlineData(Pipelining, "250 a|550 5.1.1 b|550 5.1.1 c|503 5.5.1 nobody", "Refused 550 5.1.1|Refused 550 5.1.1")]
    [InlineData(HostExtensions.None, "250 a|550 5.1.1 b|550 5.1.1 c", "Refused 550 5.1.1|Refused 550 5.1.1")]
    [InlineData(Pipelining, "250 a|250 b|550 5.1.1 c|451 4.3.0 no", "Deferred 451 4.3.0|Refused 550 5.1.1")]
    [InlineData(Pipelining, "550 5.7.1 a|503 b|503 c|503 d", "Refused 550 5.7.1|Refused 550 5.7.1")]
    public void A_transaction_that_the_host_may_have_open_still_is_reset(
        HostExtensions extensions, string replies, string answers)
    {
        var play = new Play(Envelope, extensions);
        Assert.Equal(ClientStep.Done, play.Hear(replies.Split('|')));
        Assert.Equal(answers, play.Answers());
        Assert.True(play.Transaction.MustReset);
        Assert.False(play.Transaction.MustClose);
    }

    [Fact]
    public void A_host_that_accepts_recipients_after_it_refused_MAIL_gets_no_empty_message()
    {
        var play = new Play(Envelope, Pipelining);
        play.Said();
        Assert.Equal(ClientStep.Done, play.Hear("503 nested", "250 b", "250 c", "354 go"));
        Assert.Equal("", play.Said());
        Assert.True(play.Transaction.MustClose);
        Assert.True(play.Transaction.WantsReset);
    }

    [Fact]
    public void A_disconnect_defers_the_unanswered_recipients()
    {
        var play = new Play(Envelope, Pipelining);
        Assert.Equal(ClientStep.Done, play.Hear("250 a", "550 5.1.1 b", "421 4.3.2 bye"));
        Assert.Equal("Refused 550 5.1.1|Deferred 421 4.3.2", play.Answers());
        Assert.True(play.Transaction.MustClose);
    }

    [Theory]
    [InlineData("552 too many", "Deferred 552 5.0.0")]
    [InlineData("552 5.2.2 full", "Refused 552 5.2.2")]
    public void Excess_recipients_are_retried_but_a_full_mailbox_is_not(string reply, string answer)
    {
        var play = new Play(Envelope, Pipelining);
        play.Hear("250 a", "250 b", reply, "354 go");
        play.SendBody("250 ok");
        Assert.Equal($"Taken 250 2.0.0|{answer}", play.Answers());
    }

    [Fact]
    public void Parameters_are_sent_only_if_the_host_supports_them()
    {
        var envelope = Envelope with
        {
            Sender = "",
            Recipients = [new("b@example.test", NotifyOn.Success | NotifyOn.Delay, "rfc822;b+x=y@example.com")],
            Kind = SmtpBodyKind.EightBitMime, Return = ReturnedPart.Headers, EnvelopeId = "id 1+2",
        };
        var all = Pipelining | HostExtensions.Size | HostExtensions.Dsn | HostExtensions.EightBitMime;
        Assert.Equal(
            "MAIL FROM:<> SIZE=100 BODY=8BITMIME RET=HDRS ENVID=id+201+2B2|"
            + "RCPT TO:<b@example.test> NOTIFY=SUCCESS,DELAY ORCPT=rfc822;b+2Bx+3Dy@example.com|DATA|",
            new Play(envelope, all).Said());
        Assert.Equal(
            "MAIL FROM:<> BODY=8BITMIME|", new Play(envelope, HostExtensions.EightBitMime).Said());
    }

    [Theory]
    [Trait("Requirement", "OXSMTP-GEN-06")]
    [Trait("Requirement", "EX07-RFC-3461")]
    [InlineData(true, "MAIL FROM:<a@example.com> SMTPUTF8|", "ORCPT=utf-8;jürgen@example.test|")]
    [InlineData(false, "MAIL FROM:<a@example.com>|", "ORCPT=utf-8;j\\x{FC}rgen@example.test|")]
    public void An_original_recipient_with_UTF_8_has_the_form_of_RFC_6533(bool isSmtpUtf8, string mail, string end)
    {
        var text = new Play(
            Envelope with
            {
                IsSmtpUtf8 = isSmtpUtf8,
                Recipients = [new("b@example.test", NotifyOn.None, "utf-8;jürgen@example.test")],
            },
            Pipelining | HostExtensions.Dsn | HostExtensions.SmtpUtf8).Said();
        Assert.StartsWith(mail, text, StringComparison.Ordinal);
        Assert.Contains(end, text, StringComparison.Ordinal);
    }

    [Fact]
    public void Binary_octets_go_in_pieces_with_a_reply_for_each()
    {
        var play = new Play(
            Envelope with { Kind = SmtpBodyKind.BinaryMime },
            Pipelining | HostExtensions.Chunking | HostExtensions.BinaryMime);
        Assert.DoesNotContain("DATA", play.Said(), StringComparison.Ordinal);
        Assert.Equal(ClientStep.Body, play.Hear("250 a", "250 b", "250 c"));
        play.Transaction.WriteChunk(play.Output, 10, isLast: false);
        Assert.Equal("BDAT 10|", play.Said());
        Assert.Equal(ClientStep.Body, play.Hear("250 10 octets"));
        play.Transaction.WriteChunk(play.Output, 0, isLast: true);
        Assert.Equal("BDAT 0 LAST|", play.Said());
        Assert.Equal(ClientWait.DataEnd, play.Transaction.Awaited);
        Assert.Equal(ClientStep.Done, play.Hear("552 5.3.4 too big"));
        Assert.Equal("Refused 552 5.3.4|Refused 552 5.3.4", play.Answers());
        Assert.True(play.Transaction.MustReset);
    }

    [Fact]
    public void A_reset_before_the_message_has_a_reply_of_its_own()
    {
        var play = new Play(Envelope, Pipelining, resetsFirst: true);
        Assert.StartsWith("RSET|MAIL FROM:", play.Said(), StringComparison.Ordinal);
        Assert.Equal(ClientStep.Body, play.Hear("250 reset", "250 a", "250 b", "250 c", "354 go"));

        var slow = new Play(Envelope, HostExtensions.None, resetsFirst: true);
        Assert.Equal("RSET|", slow.Said());
        slow.Hear("250 reset");
        Assert.Equal("MAIL FROM:<a@example.com>|", slow.Said());
    }

    /// <summary>Runs a transaction without a network.</summary>
    private sealed class Play
    {
        public Play(ClientEnvelope envelope, HostExtensions extensions, bool resetsFirst = false)
        {
            Transaction = new ClientTransaction(envelope, new HostAbilities("mx", extensions, null, []));
            Transaction.Begin(Output, resetsFirst);
        }

        public ClientTransaction Transaction { get; }

        public ArrayBufferWriter<byte> Output { get; } = new();

        /// <summary>Returns what was written since the last call. "|" stands for CRLF.</summary>
        public string Said()
        {
            var text = Encoding.UTF8.GetString(Output.WrittenSpan).Replace("\r\n", "|", StringComparison.Ordinal);
            Output.ResetWrittenCount();
            return text;
        }

        public ClientStep Hear(params string[] replies)
        {
            var step = ClientStep.Reply;
            foreach (var reply in replies)
            {
                Assert.Equal(ClientStep.Reply, step);
                Assert.True(ReplyReader.TryRead(Encoding.UTF8.GetBytes(reply + "\r\n"), out var view, out _));
                step = Transaction.Take(view, Output);
            }

            return step;
        }

        public ClientStep SendBody(string reply)
        {
            Transaction.DataSent();
            return Hear(reply);
        }

        public string Answers() => string.Join(
            '|', Transaction.Answers.ToArray().Select(
                static answer => $"{answer.Fate} {answer.Reply.Code} {answer.Reply.Status}"));
    }
}
