using MailCluster.Remote.Ldap;
using Xunit;

namespace MailCluster.Remote.Tests.Ldap;

public sealed class LdapResponseTests
{
    // Active Directory writes every length of a sequence in four bytes.
    private const string Entry = "020102" + "6484000000180404636E3D61" + "3010300E04046D61696C3106040162040161";
    private const string Refusal = "020101" + "610A0A0131" + "0400" + "0403611B00";
    private const string Referral = "020102" + "650C0A010A04000400" + "A303040178";

    private const string Page = "020102" + "65070A010004000400" + "A02830260416"
        + "312E322E3834302E3131333535362E312E342E333139" + "010100" + "04093007020100" + "04020A0B";

    [Fact]
    public void An_entry_keeps_unsorted_values_under_a_name_in_any_case()
    {
        var entry = Assert.IsType<LdapEntry>(Parse(Entry));
        Assert.Equal("cn=a", entry.Name);
        Assert.Equal(["b", "a"], entry.Texts("MAIL"));
    }

    [Fact]
    public void A_result_has_its_code_its_referral_and_its_cookie()
    {
        Assert.Equal(
            "LDAP result 49, InvalidCredentials: a\uFFFD", Assert.IsType<LdapResult>(Parse(Refusal)).Describe());
        Assert.Equal("x", Assert.IsType<LdapResult>(Parse(Referral)).Referral);
        Assert.Equal([10, 11], Assert.IsType<LdapResult>(Parse(Page)).Cookie.ToArray());
    }

    [Theory]
    [InlineData("4854")]
    [InlineData("3080")]
    [InlineData("3085")]
    public void Another_protocol_and_an_unbounded_length_are_refused(string start) =>
        Assert.Throws<LdapException>(() => LdapResponse.HeaderLength(Convert.FromHexString(start)));

    [Fact]
    public void A_mutated_message_is_read_or_refused_as_malformed()
    {
        var (random, refused) = (Mutations.Seeded(), 0);
        string[] samples = [Entry, Refusal, Referral, Page, "020102" + "7303040178"];
        for (var round = 0; round < 20_000; round++)
        {
            var message = Mutations.Of(
                [.. Convert.FromHexString(samples[round % samples.Length])], random,
                () => (byte)random.Next(random.Next(2) == 0 ? 12 : 256));
            try
            {
                _ = (LdapResponse.Parse(message) as LdapResult)?.Describe();
            }
            catch (LdapException)
            {
                refused++;
            }
        }

        Assert.InRange(refused, 1000, 19_900);
    }

    private static LdapResponse Parse(string hex) => LdapResponse.Parse(Convert.FromHexString(hex));
}
