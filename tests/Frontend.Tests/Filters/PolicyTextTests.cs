using MailCluster.Actors.JunkControl;
using MailCluster.Shared;
using Xunit;

namespace MailCluster.Frontend.Tests.Filters;

/// <summary>Tests how sender patterns and relay hosts are read and matched.</summary>
public sealed class PolicyTextTests
{
    [Theory]
    [InlineData(" Ann@Example.TEST ", "ann@example.test")]
    [InlineData("Lee, Ann <ann@example.test>", "ann@example.test")]
    [InlineData("@example.test", "example.test")]
    [InlineData("*@example.test.", "example.test")]
    [InlineData(".example.test", "*.example.test")]
    [InlineData("*@*.Bücher.test", "*.xn--bcher-kva.test")]
    [InlineData("*.test", "*.test")]
    [InlineData("", null)]
    [InlineData("*", null)]
    [InlineData("ann", null)]
    [InlineData("ann@", null)]
    [InlineData("a*@example.test", null)]
    [InlineData("192.0.2.1", null)]
    [InlineData("a@one.test,b@two.test", null)]
    [InlineData("A <a@one.test>, B <b@two.test>", null)]
    [InlineData("ann@example.test\r\nx", null)]
    public void A_sender_is_read_in_the_forms_that_people_type(string text, string? pattern) =>
        Assert.Equal(pattern, SenderPattern.Normalize(text));

    [Theory]
    [InlineData("Old.Example.test", "old.example.test:25")]
    [InlineData("[old.example.test]:2525", "old.example.test:2525")]
    [InlineData("192.0.2.1:26", "192.0.2.1:26")]
    [InlineData("2001:db8::1", "[2001:db8::1]:25")]
    [InlineData("[2001:db8::1]:26", "[2001:db8::1]:26")]
    [InlineData("10.1", null)]
    [InlineData("010.0.0.1", null)]
    [InlineData("old.test:0", null)]
    [InlineData("old.test:65536", null)]
    [InlineData("smtp://old.test", null)]
    [InlineData("a b", null)]
    [InlineData("", null)]
    public void A_relay_host_is_a_name_or_an_address_with_an_optional_port(string text, string? host) =>
        Assert.Equal(host, RelayHost.TryParse(text, out var read) ? read.ToString() : null);

    [Theory]
    [InlineData("boss@shop.test", true, "boss@shop.test")]
    [InlineData("BOSS+x@Shop.test", true, "boss@shop.test")]
    [InlineData("boss@shop.test", false, "shop.test")]
    [InlineData("news@mail.shop.test", true, null)]
    [InlineData("friend@a.b.bulk.test", true, "*.bulk.test")]
    [InlineData("friend@bulk.test", true, null)]
    [InlineData("friend@notbulk.test", true, null)]
    [InlineData("", true, null)]
    public void The_most_specific_entry_of_a_list_counts_and_a_block_wins_between_lists(
        string sender, bool isVerified, string? pattern)
    {
        var (tenant, user) = (new TenantId(7), new MailboxId(7));
        var matches = new SenderMatches(
        [
            new(ListOwner.Of(user), "shop.test", false, default),
            new(ListOwner.Of(user), "boss@shop.test", true, default),
            new(ListOwner.Of(tenant), "*.bulk.test", false, default),
            new(ListOwner.Of(user), "friend@a.b.bulk.test", true, default),
        ]);

        Assert.Equal(
            pattern, matches.Decide(tenant, user, new ClaimedSender(sender) { IsVerified = isVerified })?.Pattern);
    }
}
