using System.Formats.Asn1;
using MailCluster.Remote.Ldap;
using Xunit;

namespace MailCluster.Remote.Tests.Ldap;

public sealed class LdapFilterTests
{
    private static readonly string[] Samples =
    [
        "(&(objectClass=person)(|(sn=Smith)(cn=Ann S*))(!(o=a*b*c)))", "(userAccountControl:1.2.840.113556.1.4.803:=2)",
        @"(cn:dn:=\28a\29)", "(:dn:2.5.13.2:=x)", "(n>=5)", "mail=*", "(& (a~=ü)\n (!b<=2) )",
    ];

    [Theory]
    [InlineData("(a=b)", "A306040161040162")]
    [InlineData("(a=)", "A3050401610400")]
    [InlineData("(a=*)", "870161")]
    [InlineData("(a>=b)", "A506040161040162")]
    [InlineData("(a<=b)", "A606040161040162")]
    [InlineData("(a~=b)", "A806040161040162")]
    [InlineData(@"(a=\2A\00ü)", "A30904016104042A00C3BC")]
    [InlineData("(a=b*c*d)", "A40E0401613009800162810163820164")]
    [InlineData("(a=*c*)", "A4080401613003810163")]
    [InlineData("(!(a=*))", "A203870161")]
    [InlineData("(&(a=*)(|(b=*)))", "A008870161A103870162")]
    [InlineData("(a:1.2:=b)", "A90B8103312E32820161830162")]
    [InlineData("(a:DN:=b)", "A9098201618301628401FF")]
    [InlineData("(:1.2:=b)", "A9088103312E32830162")]
    public void A_filter_has_the_encoding_of_RFC_4511(string filter, string hex) => Assert.Equal(hex, Hex(filter));

    [Theory]
    [InlineData(" a=b ", "(a=b)")]
    [InlineData("&(a=b)(c=d)", "(&(a=b)(c=d))")]
    [InlineData("(&\r\n  (a=b)\r\n  ( c=d)\r\n)", "(&(a=b)(c=d))")]
    [InlineData("(!a=b)", "(!(a=b))")]
    [InlineData(@"(a=\(b\))", @"(a=\28b\29)")]
    public void The_spellings_of_other_tools_mean_the_same(string typed, string strict) =>
        Assert.Equal(Hex(strict), Hex(typed));

    [Theory]
    [InlineData("", "At the end, expected an attribute name")]
    [InlineData("(a=b", "At the end, expected \")\"")]
    [InlineData("(a=b))", "At character 6, expected the end")]
    [InlineData("(a=b)(c=d)", "combine filters")]
    [InlineData("(a=b(c))", @"write ( as \28")]
    [InlineData("(a = b)", "At character 3, expected \"=\"")]
    [InlineData(@"(a=b\, c)", @"\5c")]
    [InlineData("(&)", "expected \"(\"")]
    [InlineData("(:=b)", "a matching rule")]
    [InlineData("(a>=b*)", @"* as \2a")]
    public void A_fault_is_named_with_its_position(string filter, string message)
    {
        Assert.False(LdapFilter.TryParse(filter, out var fault));
        Assert.Contains(message, fault, StringComparison.Ordinal);
    }

    [Fact]
    public void Depth_and_length_are_limited()
    {
        Assert.False(LdapFilter.TryParse(new string('!', 10_000) + "a=b", out var deep));
        Assert.Contains("levels", deep, StringComparison.Ordinal);
        Assert.False(LdapFilter.TryParse("a=" + new string('b', LdapFilter.LengthMax), out var longer));
        Assert.Contains("characters", longer, StringComparison.Ordinal);
    }

    [Fact]
    public void A_mutated_filter_is_refused_or_becomes_one_whole_element()
    {
        const string Alphabet = "()&|!=*\\:<>~ a2\0ü\ud800";
        var (random, accepted) = (Mutations.Seeded(), 0);
        for (var round = 0; round < 10_000; round++)
        {
            var text = new string(
                Mutations.Of(
                    [.. Samples[round % Samples.Length]], random, () => Alphabet[random.Next(Alphabet.Length)]));
            if (LdapFilter.TryParse(text, out _))
            {
                var encoded = LdapFilter.Parse(text).Encoded;
                _ = AsnDecoder.ReadEncodedValue(encoded.Span, AsnEncodingRules.BER, out _, out _, out var length);
                Assert.Equal(encoded.Length, length);
                accepted++;
            }
        }

        Assert.InRange(accepted, 500, 9500);
    }

    private static string Hex(string filter) => Convert.ToHexString(LdapFilter.Parse(filter).Encoded.Span);
}
