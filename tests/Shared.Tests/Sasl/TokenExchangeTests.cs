using System.Text;
using MailCluster.Shared.Sasl;
using Xunit;

namespace MailCluster.Shared.Tests.Sasl;

/// <summary>In the messages, "|" stands for the separator 0x01.</summary>
public sealed class TokenExchangeTests
{
    [Theory]
    [InlineData("XOAUTH2", "user=ann@x.test|auth=Bearer abc==||", "ann@x.test")]
    [InlineData("xoauth2", "user=|auth=bearer  abc==|", null)]
    [InlineData("OAUTHBEARER", "n,a=ann@x.test,|host=x.test|port=-1|auth=Bearer abc==||", "ann@x.test")]
    [InlineData("OAUTHBEARER", "y,a=a=2Cb=3Dc@x.test,|auth=Bearer abc==||", "a,b=c@x.test")]
    [InlineData("OAUTHBEARER", "n,,|user=bob@x.test|auth=Bearer abc==||", null)]
    public void The_user_and_the_token_are_read(string mechanism, string message, string? user)
    {
        var step = Create(mechanism).Begin(Bytes(message));

        Assert.Equal(new SaslStep.CheckToken(user, "abc=="), step);
        Assert.DoesNotContain("abc", step.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("XOAUTH2", "")]
    [InlineData("XOAUTH2", "user=ann||")]
    [InlineData("XOAUTH2", "user=ann|auth=Basic abc||")]
    [InlineData("XOAUTH2", "user=a\nb|auth=Bearer abc||")]
    [InlineData("XOAUTH2", "user=ann|auth=Bearer a\r\nb||")]
    [InlineData("OAUTHBEARER", "|auth=Bearer abc||")]
    [InlineData("OAUTHBEARER", "p=tls-unique,,|auth=Bearer abc||")]
    public void A_malformed_message_fails_without_a_check(string mechanism, string message) =>
        Assert.Equal(new SaslStep.Failed(SaslFailure.Malformed), Create(mechanism).Begin(Bytes(message)));

    [Fact]
    public void After_a_refusal_the_next_response_fails_even_if_it_has_a_token()
    {
        var (exchange, message) = (Create("OAUTHBEARER"), Bytes("n,,|auth=Bearer abc||"));
        exchange.Begin(message);

        var error = Assert.IsType<SaslStep.Challenge>(exchange.Answer(new SaslAnswer.Account(null)));

        Assert.Equal("""{"status":"invalid_token"}""", Encoding.ASCII.GetString(error.Octets.Span));
        Assert.Equal(new SaslStep.Failed(SaslFailure.BadCredentials), exchange.Respond(message));
    }

    [Theory]
    [InlineData("XOAUTH2")]
    [InlineData("OAUTHBEARER")]
    public void A_token_needs_TLS_like_a_password(string mechanism) =>
        Assert.False(SaslMechanisms.Fits(mechanism, SaslChannel.Clear, passwordNeedsTls: true));

    private static byte[] Bytes(string message) => Encoding.UTF8.GetBytes(message.Replace('|', '\u0001'));

    private static ISaslExchange Create(string mechanism) =>
        SaslMechanisms.TryCreate(mechanism, new("nonce"), out var exchange) ? exchange : null!;
}
