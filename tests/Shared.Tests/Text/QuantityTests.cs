using MailCluster.Shared.Text;
using Xunit;

namespace MailCluster.Shared.Tests.Text;

public sealed class QuantityTests
{
    [Theory]
    [InlineData("0", 0)]
    [InlineData("4096", 4096)]
    [InlineData("512 octets", 512)]
    [InlineData("512B", 512)]
    [InlineData("64k", 64L << 10)]
    [InlineData("500M", 500L << 20)]
    [InlineData("5GB", 5L << 30)]
    [InlineData("5GiB", 5L << 30)]
    [InlineData("5Gi", 5L << 30)]
    [InlineData(" 5 gb\n", 5L << 30)]
    [InlineData("1.5G", 3L << 29)]
    [InlineData(".5T", 1L << 39)]
    [InlineData("0.1K", 102)]
    [InlineData("9223372036854775807", long.MaxValue)]
    public void A_size_is_read_in_powers_of_1024(string text, long expected)
    {
        Assert.True(Quantity.TryParseSize(text, out var octets));
        Assert.Equal(expected, octets);
    }

    [Theory]
    [InlineData("")]
    [InlineData("G")]
    [InlineData(".G")]
    [InlineData("-1G")]
    [InlineData("1,500M")]
    [InlineData("1.000")]
    [InlineData("1.2.3M")]
    [InlineData("5 Gbit")]
    [InlineData("5G5")]
    [InlineData("1e3")]
    [InlineData("0.0001K")]
    [InlineData("8E")]
    [InlineData("9223372036854775808")]
    [InlineData("99999999999999999999999999999999E")]
    public void An_ambiguous_or_oversized_size_is_refused(string text) =>
        Assert.False(Quantity.TryParseSize(text, out _));

    [Theory]
    [InlineData("500ms", 0.5)]
    [InlineData("90s", 90)]
    [InlineData("5 min", 300)]
    [InlineData("1.5H", 5400)]
    [InlineData("1h30m", 5400)]
    [InlineData("1 hour 30 minutes\n", 5400)]
    [InlineData("30 Days", 30 * 86_400)]
    [InlineData("2w", 14 * 86_400)]
    [InlineData("1y", 365 * 86_400)]
    public void A_duration_is_the_sum_of_its_parts(string text, double seconds)
    {
        Assert.True(Quantity.TryParseDuration(text, out var duration));
        Assert.Equal(seconds, duration.TotalSeconds);
    }

    [Theory]
    [InlineData("")]
    [InlineData("5")]
    [InlineData("1h30")]
    [InlineData("6M")]
    [InlineData("6 months")]
    [InlineData("-1d")]
    [InlineData("1,5h")]
    [InlineData("99999999d")]
    [InlineData("20000y20000y")]
    public void An_ambiguous_or_oversized_duration_is_refused(string text) =>
        Assert.False(Quantity.TryParseDuration(text, out _));
}
