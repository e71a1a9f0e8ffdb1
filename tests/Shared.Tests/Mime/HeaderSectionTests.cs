using System.Text;
using MailCluster.Shared.Mime;
using Xunit;

namespace MailCluster.Shared.Tests.Mime;

public sealed class HeaderSectionTests
{
    /// <param name="marked">A message with a bar after each field.</param>
    [Theory]
    [InlineData("")]
    [InlineData("\r\nA: body\r\n")]
    [InlineData("A: 1\r\n|B: 2\r\n\t3\r\n|\r\n C: body\r\n")]
    [InlineData("A: 1\n 2\n|\nB: body\n")]
    [InlineData("A: 1\r\n|\nB: body\r\n\r\n")]
    [InlineData("A: 1\r\n \r\n|stray line\r\n|B: 2\r\n|\r\n")]
    [InlineData("A: 1\r\r2\r\n|B: no line end|")]
    public void Fields_are_split_up_to_the_first_empty_line_with_either_line_end(string marked)
    {
        var message = Encoding.ASCII.GetBytes(marked.Replace("|", "", StringComparison.Ordinal));
        var fields = new List<string>();
        var at = 0;
        for (; HeaderSection.FieldLength(message.AsSpan(at)) is > 0 and var length; at += length)
        {
            fields.Add(Encoding.ASCII.GetString(message, at, length));
        }

        Assert.Equal(marked.Split('|').SkipLast(1), fields);
        Assert.Equal(
            at == message.Length ? -1 : Array.IndexOf(message, (byte)'\n', at) + 1, HeaderSection.Length(message));
    }

    [Theory]
    [InlineData("Subject: a: b\r\n", "Subject", "Subject")]
    [InlineData("Subject \t: a\r\n", "Subject", "Subject")]
    [InlineData("Two words: a\r\n", "", "Two words")]
    [InlineData("Grüße: a\r\n", "", "Grüße")]
    [InlineData("text\r\n", "", "")]
    [InlineData(": a\r\n", "", "")]
    public void Only_the_raw_name_may_have_forbidden_characters(string field, string name, string rawName)
    {
        Assert.Equal(name, Encoding.UTF8.GetString(HeaderSection.NameOf(Encoding.UTF8.GetBytes(field))));
        Assert.Equal(rawName, Encoding.UTF8.GetString(HeaderSection.RawNameOf(Encoding.UTF8.GetBytes(field))));
    }
}
