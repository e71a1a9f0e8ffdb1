using System.Net;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Ldap;
using Xunit;

namespace MailCluster.Remote.Tests.Ldap;

public sealed class LdapNameTests
{
    [Theory]
    [Trait("Requirement", "EX07-RFC-2247")]
    [InlineData("Sales.Example.org.", "dc=sales,dc=example,dc=org")]
    [InlineData("bücher.example", "dc=xn--bcher-kva,dc=example")]
    public void A_domain_maps_to_one_component_for_each_label(string domain, string name) =>
        Assert.Equal(name, DistinguishedName.OfDomain(domain));

    [Theory]
    [InlineData("CN=Ann Lee, OU = Staff ,DC=x", "cn=ann lee,ou=staff,dc=x", true)]
    [InlineData(@"cn=Lee\, Ann,dc=x", @"cn=Lee\2C Ann,dc=x", true)]
    [InlineData(@"cn=J\C3\9Crgen", "cn=jürgen", true)]
    [InlineData(@"cn=a\,dc=x", "cn=a,dc=x", false)]
    [InlineData(@"cn=a\ ", "cn=a ", false)]
    [InlineData("cn=a b", "cn=ab", false)]
    public void Spellings_of_one_name_compare_equal(string first, string second, bool isSame) =>
        Assert.Equal(isSame, DistinguishedName.Fold(first) == DistinguishedName.Fold(second));

    [Theory]
    [InlineData("DC1.example.test", "ldaps://dc1.example.test:636")]
    [InlineData("dc1.example.test:389", "ldap://dc1.example.test:389")]
    [InlineData("LDAP://dc1.example.test/", "ldap://dc1.example.test:389")]
    [InlineData("ldaps://[2001:db8::1]", "ldaps://[2001:db8::1]:636")]
    [InlineData("ldaps://[2001:db8::1]:1636", "ldaps://[2001:db8::1]:1636")]
    [InlineData("ldapi:///", null)]
    [InlineData("https://example.test", null)]
    [InlineData("ldap://example.test/dc=example", null)]
    [InlineData("ldap://ann@example.test", null)]
    [InlineData("ldap://example.test:0", null)]
    public void A_server_address_is_parsed_in_common_forms(string text, string? server) =>
        Assert.Equal(server, LdapServer.Parse(text)?.ToString());

    [Fact]
    public void SRV_records_are_tried_by_priority_and_then_by_weight()
    {
        ServiceHost[] records = [new(20, 100, 389, "last"), new(10, 10, 389, "light"), new(10, 90, 389, "heavy")];
        var random = Mutations.Seeded();
        var orders = Enumerable.Range(0, 2000).Select(_ => LdapServer.InOrder(records, random).ToArray()).ToArray();
        Assert.All(orders, order => Assert.Equal((3, "last"), (order.Length, order[^1].Host)));
        Assert.InRange(orders.Count(static order => order[0].Host == "heavy"), 1680, 1900);
    }

    /// <summary>Only the rule runs here. Nothing is looked up, and no connection is made.</summary>
    [Theory]
    [InlineData("localhost", "loopback")]
    [InlineData("2130706433", "loopback")]
    [InlineData("[::ffff:127.0.0.1]", "loopback")]
    [InlineData("169.254.1.1", "link-local")]
    [InlineData("10.9.0.1", "private")]
    [InlineData("10.8.0.1", null)]
    [InlineData("192.0.2.1", null)]
    public void A_special_network_must_be_allowed(string host, string? kind)
    {
        var connector = new LdapConnector(
            null!, new LdapOptions { AllowedNetworks = [IPNetwork.Parse("10.8.0.0/24")] }, TimeProvider.System);
        Assert.Equal(kind, connector.RefusalOf(LdapServer.Parse(host)!)?.Split('(', ')')[1]);
    }
}
