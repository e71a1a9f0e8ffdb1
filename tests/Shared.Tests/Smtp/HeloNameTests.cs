using System.Text;
using MailCluster.Shared.Smtp.Grammar;
using Xunit;

namespace MailCluster.Shared.Tests.Smtp;

/// <summary>Tests the HELO and EHLO argument (RFC 5321 §4.1.4, §4.4).</summary>
public sealed class HeloNameTests
{
    [Theory]
    [InlineData("x", "x")]
    [InlineData("my_pc.office.test", "my_pc.office.test")]
    [InlineData("[192.0.2.1]", "[192.0.2.1]")]
    [InlineData("[IPv6:2001:db8::1]", "[IPv6:2001:db8::1]")]
    [InlineData("MÜLLER-PC", "M_LLER-PC")]
    [InlineData("日本", "__")]
    [InlineData("???????-??", "_______-__")]
    [InlineData("SCAN STATION 2", "SCAN_STATION_2")]
    [InlineData("Anna's PC (new); by mx.test", "Anna_s_PC__new___by_mx.test")]
    [InlineData("[a) by b]", "[a__by_b]")]
    [InlineData("[192.0.2.1", "_192.0.2.1")]
    [InlineData("[]", "__")]
    public void Any_name_is_accepted_and_printed_in_safe_characters(string text, string printed)
    {
        Assert.True(HeloName.IsTaken(Encoding.UTF8.GetBytes(text)));
        Assert.Equal(printed, HeloName.Printed(Encoding.UTF8.GetBytes(text)));
    }

    [Theory]
    [InlineData("x", true)]
    [InlineData("my_pc", true)]
    [InlineData("[192.0.2.1]", true)]
    [InlineData("[anything-printable]", true)]
    [InlineData("a b", true)]
    [InlineData("a(b", true)]
    [InlineData("[]", true)]
    [InlineData("[a b]", true)]
    [InlineData("[a", true)]
    [InlineData("", false)]
    public void Helo_name_is_parsed_leniently(string text, bool isTaken) =>
        Assert.Equal(isTaken, HeloName.IsTaken(Encoding.UTF8.GetBytes(text)));

    [Fact]
    public void Charsets_other_than_utf8_are_accepted()
    {
        Assert.True(HeloName.IsTaken(Encoding.Latin1.GetBytes("MÜLLER-PC")));
        Assert.Equal("M_LLER-PC", HeloName.Printed(Encoding.Latin1.GetBytes("MÜLLER-PC")));
    }

    [Theory]
    [InlineData("")]
    [InlineData("a\0")]
    [InlineData("a\tb")]
    [InlineData("a\u007F")]
    public void Empty_names_and_control_characters_are_refused(string text) =>
        Assert.False(HeloName.IsTaken(Encoding.UTF8.GetBytes(text)));

    [Fact]
    public void Longest_name_is_that_of_a_domain()
    {
        Assert.True(HeloName.IsTaken(Enumerable.Repeat((byte)'a', 255).ToArray()));
        Assert.False(HeloName.IsTaken(Enumerable.Repeat((byte)'a', 256).ToArray()));
    }
}
