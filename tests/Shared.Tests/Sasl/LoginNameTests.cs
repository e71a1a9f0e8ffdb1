using MailCluster.Shared.Sasl;
using Xunit;

namespace MailCluster.Shared.Tests.Sasl;

public sealed class LoginNameTests
{
    [Theory]
    [InlineData("ann@x.test", "", "ann@x.test", null)]
    [InlineData("a*b@x.test", "", "a*b@x.test", null)]
    [InlineData("info*ann", "", "info*ann", null)]
    [InlineData("info@x.test*", "", "info@x.test*", null)]
    [InlineData("@*ann@x.test", "", "@*ann@x.test", null)]
    [InlineData("info@x.test*ann@x.test", "", "ann@x.test", "info@x.test")]
    [InlineData("info@x.test*ann", "", "ann", "info@x.test")]
    [InlineData("i*o@x.test**a*n@x.test", "", "*a*n@x.test", "i*o@x.test")]
    [InlineData("ann@x.test", "ANN@x.test", "ann@x.test", null)]
    [InlineData("ann@x.test", "info@x.test", "ann@x.test", "info@x.test")]
    [InlineData("ann@x.test", "info@x.test*ann@x.test", "ann@x.test", "info@x.test")]
    [InlineData("info@x.test*ann@x.test", "info@x.test*ann@x.test", "ann@x.test", "info@x.test")]
    [InlineData("info@x.test*ann@x.test", "Info@X.test", "ann@x.test", "info@x.test")]
    [InlineData("info@x.test*ann@x.test", "ann@x.test", "ann@x.test", "info@x.test")]
    public void A_login_names_a_person_and_perhaps_a_mailbox(
        string user, string authorizationIdentity, string person, string? mailbox) =>
        Assert.Equal(new(person, mailbox), LoginName.Of(user, authorizationIdentity));

    [Fact]
    public void Two_different_mailboxes_contradict_each_other() =>
        Assert.True(LoginName.Of("info@x.test*ann@x.test", "sales@x.test").IsContradictory);
}
