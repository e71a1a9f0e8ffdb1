using MailCluster.Shared.Text;
using Xunit;

namespace MailCluster.Shared.Tests.Text;

/// <summary>Tests internationalized domain names (RFC 5890 §2.3.2.4, UTS 46 without transitional processing).</summary>
public sealed class DomainNameTests
{
    [Theory]
    [InlineData("Example.TEST", "example.test")]
    [InlineData("example.test.", "example.test")]
    [InlineData("bücher.example", "xn--bcher-kva.example")]
    [InlineData("BÜCHER.Example", "xn--bcher-kva.example")]
    [InlineData("bu\u0308cher.example", "xn--bcher-kva.example")]
    [InlineData("XN--BCHER-KVA.example", "xn--bcher-kva.example")]
    [InlineData("mail.bücher\u3002example", "mail.xn--bcher-kva.example")]
    [InlineData("\uFF45\uFF58ample.test", "example.test")]
    [InlineData("пример.example", "xn--e1afmkfd.example")]
    [InlineData("한국.example", "xn--3e0b707e.example")]
    [InlineData("straße.example", "xn--strae-oqa.example")]
    [InlineData("STRAẞE.example", "xn--strae-oqa.example")]
    [InlineData("strasse.example", "strasse.example")]
    [InlineData("ναυς.example", "xn--mxaxql.example")]
    [InlineData("*.bücher.example", "*.xn--bcher-kva.example")]
    [InlineData("", "")]
    [InlineData(".", ".")]
    public void Every_way_to_write_a_domain_gives_its_A_labels(string written, string labels) =>
        Assert.Equal(labels, DomainName.ToAscii(written));

    [Theory]
    [InlineData("xn--bcher-kva.example", "bücher.example")]
    [InlineData("Xn--Bcher-Kva.example", "bücher.example")]
    [InlineData("mail.BÜCHER.example", "mail.bücher.example")]
    [InlineData("example.test", "example.test")]
    [InlineData("xn--a.example", "xn--a.example")]
    [InlineData("xn--.example", "xn--.example")]
    [InlineData("xn--\u00FC.example", "xn--\u00FC.example")]
    [InlineData("xn--bcher-2pa.example", "xn--bcher-2pa.example")]
    public void An_invalid_A_label_is_unchanged(string written, string labels) =>
        Assert.Equal(labels, DomainName.ToUnicode(written));

    [Fact]
    public void Only_an_internationalized_name_has_a_second_form()
    {
        Assert.Null(DomainName.OtherForm("example.test"));
        Assert.Equal("xn--bcher-kva.example", DomainName.OtherForm("bücher.example"));
        Assert.Equal("bücher.example", DomainName.OtherForm("xn--bcher-kva.example"));
    }

    [Fact]
    public void A_label_that_is_too_long_for_DNS_equals_itself_only()
    {
        var name = new string('ü', 64) + ".example";

        Assert.Equal(name, DomainName.ToAscii(name));
    }

    [Fact]
    public void Addresses_are_folded_on_both_sides() =>
        Assert.Equal("jörg@xn--bcher-kva.example", DomainName.FoldAddress("JÖRG@Bücher.Example"));
}
