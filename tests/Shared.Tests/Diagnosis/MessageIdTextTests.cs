using System.Text;
using MailCluster.Shared.Diagnosis.MessageTrace;
using Xunit;

namespace MailCluster.Shared.Tests.Diagnosis;

public sealed class MessageIdTextTests
{
    [Theory]
    [InlineData("Subject: x\r\nMessage-ID: <a@b.test>\r\n\r\ntext", "a@b.test")]
    [InlineData("message-id:\r\n\t<a@b.test>\r\nTo: <c@d.test>\r\n\r\n", "a@b.test")]
    [InlineData("Message-Id : (comment) <a@\n b.test> (more)\n\n", "a@b.test")]
    [InlineData("Message-ID: a@b.test\r\nTo: <c@d.test>\r\n", "a@b.test")]
    [InlineData("Message-ID: <größe@b.test>", "größe@b.test")]
    [InlineData("Resent-Message-ID: <r@b.test>\r\nMessage-IDs: <s@b.test>\r\nMessage-ID: <a@b.test>\r\n", "a@b.test")]
    [InlineData("Subject: x\r\n Message-ID: <a@b.test>\r\n", "")]
    [InlineData("Subject: x\r\n\r\nMessage-ID: <a@b.test>\r\n", "")]
    [InlineData("Message-ID:", "")]
    [InlineData("", "")]
    public void The_first_field_of_the_header_section_is_read(string message, string expected) =>
        Assert.Equal(expected, MessageIdText.FromMessage(Encoding.UTF8.GetBytes(message)));

    [Theory]
    [InlineData("a@b.test")]
    [InlineData(" <a@b.test>\n")]
    [InlineData("Message-Id: <a@b.test>")]
    [InlineData("Message-ID: a@b.test")]
    public void An_id_can_be_pasted_in_any_usual_form(string text) =>
        Assert.Equal("a@b.test", MessageIdText.FromInput(text));

    [Fact]
    public void A_long_id_is_cut_at_the_same_place_for_storing_and_searching()
    {
        var id = $"<{new string('a', 5000)}@b.test>";

        Assert.Equal(
            MessageIdText.FromInput(id), MessageIdText.FromMessage(Encoding.UTF8.GetBytes($"Message-ID: {id}\r\n")));
    }
}
