using System.Globalization;
using MailCluster.Shared.Imap;
using Xunit;

namespace MailCluster.Shared.Tests.Imap;

public sealed class SequenceSetTests
{
    /// <summary>
    /// A migrated folder has UIDs above 1,700,000,000, so ranges must not be enumerated one UID at a time.
    /// </summary>
    [Theory]
    [InlineData("1:9,20:4000000000", "1 0")]
    [InlineData("5,8:9,20:30", "5 5 8 30")]
    [InlineData("25:4000000000", "0 25")]
    [InlineData("", "10 19")]
    [InlineData("1:7,4000000000", "3 4 1 2 2 7 4000000000 4000000000")]
    public void Ranges_are_clipped_to_the_requested_set(string expected, string ends)
    {
        var set = new SequenceSet([
            .. ends.Split(' ').Select(static end => uint.Parse(end, CultureInfo.InvariantCulture)).Chunk(2)
                .Select(static range => (range[0], range[1])),
        ]);
        Assert.Equal(expected, SequenceSet.Of(set.Among([(1, 9), (20, 4_000_000_000)])));
    }

    [Fact]
    public void Adjacent_numbers_merge_into_one_range() =>
        Assert.Equal("1:3,5,7:12", SequenceSet.Of([(1u, 1u), (2u, 3u), (5u, 5u), (7u, 9u), (10u, 12u)]));
}
