using MailCluster.Calendars.Cards;
using Xunit;
using static MailCluster.Calendars.Tests.Samples;

namespace MailCluster.Calendars.Tests;

public sealed class CardVersionTests
{
    [Theory]
    [InlineData("EMAIL;TYPE=work;TYPE=pref:k@example.com", "EMAIL;PREF=1;TYPE=work:k@example.com")]
    [InlineData("PHOTO;ENCODING=b;TYPE=JPEG:/9j/AA==", "PHOTO:data:image/jpeg;base64,/9j/AA==")]
    [InlineData("BDAY:1996-04-15", "BDAY:19960415")]
    [InlineData("BDAY:1953-10-15T23:10:00Z", "BDAY:19531015T231000Z")]
    [InlineData("BDAY;X-APPLE-OMIT-YEAR=1604:1604-04-15", "BDAY:--0415")]
    [InlineData("item1.X-ABDATE:2018-12-06|item1.X-ABLabel:_$!<Anniversary>!$_", "ANNIVERSARY:20181206")]
    [InlineData("X-ADDRESSBOOKSERVER-KIND:group|X-ADDRESSBOOKSERVER-MEMBER:urn:uuid:1", "KIND:group|MEMBER:urn:uuid:1")]
    [InlineData("X-ABSHOWAS:COMPANY", "KIND:org")]
    [InlineData("GEO:48.1;-11.5", "GEO:geo:48.1,-11.5")]
    [InlineData("TZ:-05:00", "TZ;VALUE=utc-offset:-0500")]
    [InlineData("ADR;TYPE=home:;;Lane;;;;|LABEL;TYPE=home:Lane\\, 1\\nTown",
        "ADR;LABEL=\"Lane, 1^nTown\";TYPE=home:;;Lane;;;;")]
    [InlineData("GENDER:F|item2.X-OWN;X-A=\"b:c\":d\\,e", "GENDER:F|item2.X-OWN;X-A=\"b:c\":d\\,e")]
    public void A_property_is_converted_in_both_directions(string three, string four)
    {
        Assert.Equal(Card("4.0", four), Convert("3.0", three, "4.0"));
        Assert.Equal(Card("3.0", three), Convert("4.0", four, "3.0"));
    }

    [Theory]
    [InlineData("4.0", "TEL;VALUE=uri;TYPE=\"voice,cell\":tel:+1-555", "TEL;TYPE=voice;TYPE=cell:+1-555")]
    [InlineData("4.0", "TEL;PREF=5:1|TEL;PREF=2:2", "TEL:1|TEL;TYPE=pref:2")]
    [InlineData("4.0", "PHOTO;MEDIATYPE=image/png:https://example.com/a",
        "PHOTO;VALUE=uri;TYPE=PNG:https://example.com/a")]
    [InlineData("4.0", "NOTE:a;b\\nc|TZ:Europe/Berlin", "NOTE:a\\;b\\nc|TZ;VALUE=text:Europe/Berlin")]
    [InlineData("3.0", "BDAY;value=date:1604-06-26|REV:2019-06-26T05:58:35Z", "BDAY:--0626|REV:20190626T055835Z")]
    [InlineData("4.0", "NOTE:a\\Nb|PHOTO;ENCODING=b;TYPE=PNG:iVBO", "NOTE:a\\nb|PHOTO;ENCODING=b;TYPE=PNG:iVBO")]
    [InlineData("3.0", "PHOTO;BASE64:iVBOR AA==", "PHOTO:data:image/png;base64,iVBORAA==")]
    [InlineData("3.0", "NOTE;CHARSET=ISO-8859-1;ENCODING=QUOTED-PRINTABLE:M=FCller", "NOTE:Müller")]
    public void A_form_that_only_one_version_has_is_converted(string version, string lines, string converted)
    {
        var other = version == "3.0" ? "4.0" : "3.0";
        Assert.Equal(Card(other, converted), Convert(version, lines, other));
    }

    [Fact]
    public void A_group_gets_the_name_that_version_3_requires() => Assert.Equal(
        "Team;;;;",
        AddressCard.Load(Bytes("BEGIN:VCARD|VERSION:4.0|UID:a|KIND:group|FN:Team|END:VCARD")).InVersion("3.0")
            .Text("N"));

    private static string Card(string version, string lines) => $"VERSION:{version}|UID:a|FN:Kim|N:Lee;Kim;;;|{lines}";

    private static string Convert(string from, string lines, string to) => string.Join(
        '|', AddressCard.Load(Bytes($"BEGIN:VCARD|{Card(from, lines)}|END:VCARD")).InVersion(to).Lines);
}
