using System.Text;
using MailCluster.Shared.Smtp.Grammar;
using Xunit;

namespace MailCluster.Shared.Tests.Smtp;

/// <summary>Tests the ORCPT parameter (RFC 3461 §4, §4.2; RFC 6533 §3).</summary>
[Trait("Requirement", "EX07-RFC-3461")]
public sealed class OriginalRecipientTests
{
    [Theory]
    [InlineData("rfc822;Alice+2Btag@example.test", "rfc822;Alice+tag@example.test")]
    [InlineData("rfc822;\"a+20b\"@example.test", "rfc822;\"a b\"@example.test")]
    [InlineData("X400;/C+3DUS/", "X400;/C=US/")]
    [InlineData("utf-8;j\\x{F6}rg@ex\\x{E4}mple.test", "utf-8;jörg@exämple.test")]
    [InlineData("UTF-8;\\x{5C}\\x{2B}\\x{1F600}@example.test", "UTF-8;\\+😀@example.test")]
    public void The_next_host_gets_the_address_as_it_came(string value, string decoded)
    {
        Assert.True(OriginalRecipient.TryDecode(Encoding.UTF8.GetBytes(value), isSmtpUtf8: false, out var address));
        Assert.Equal(decoded, address);
        Assert.Equal(value, OriginalRecipient.Encode(decoded, isSmtpUtf8: false));
    }

    [Fact]
    public void With_SMTPUTF8_the_next_host_gets_UTF8()
    {
        const string value = "utf-8;jörg\\x{2B}tag@exämple.test";

        Assert.True(OriginalRecipient.TryDecode(Encoding.UTF8.GetBytes(value), isSmtpUtf8: true, out var address));
        Assert.Equal("utf-8;jörg+tag@exämple.test", address);
        Assert.Equal(value, OriginalRecipient.Encode(address, isSmtpUtf8: true));
        Assert.False(OriginalRecipient.TryDecode(Encoding.UTF8.GetBytes(value), isSmtpUtf8: false, out _));
    }

    [Theory]
    [InlineData("utf-8;a\\x{D800}b@example.test")]
    [InlineData("utf-8;a\\x{0A}b@example.test")]
    [InlineData("utf-8;a\\x{110000}b@example.test")]
    [InlineData("utf-8;a+2Bb@example.test")]
    public void An_invalid_UTF8_original_recipient_is_passed_on_unchanged(string value)
    {
        Assert.True(OriginalRecipient.TryDecode(Encoding.UTF8.GetBytes(value), isSmtpUtf8: false, out var address));
        Assert.Equal(value, address);
    }
}
