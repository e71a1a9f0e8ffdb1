using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Shared.Tests.Smtp;

public sealed class RetriedSenderTests
{
    [Theory]
    [InlineData("0100a1f7-4c1e-000000@big.test", "0100a2f7-4c2e-000000@big.test", true)]
    [InlineData("bounces+abc-ann=a.test@em17.big.test", "bounces+xyz-ann=a.test@em4.big.test", true)]
    [InlineData("SRS0=abc=KN=x.test=bob@fwd.test", "SRS0=def=KO=x.test=bob@fwd.test", true)]
    [InlineData("prvs=123abc=bob@x.test", "Bob@X.test", true)]
    [InlineData("qwertyuiopasdfghjk@big.test", "zxcvbnmasdfghjklqw@big.test", true)]
    [InlineData("ann@big.test", "bob@big.test", false)]
    [InlineData("bounce-1@big1.test", "bounce-1@big2.test", false)]
    [InlineData("", "bounce-1@big.test", false)]
    public void Only_generated_parts_of_an_address_are_ignored(string first, string second, bool isSame) =>
        Assert.Equal(isSame, RetriedSender.StablePartOf(first) == RetriedSender.StablePartOf(second));
}
