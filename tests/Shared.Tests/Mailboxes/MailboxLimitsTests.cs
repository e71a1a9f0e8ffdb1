using MailCluster.Shared.Mailboxes;
using Xunit;

namespace MailCluster.Shared.Tests.Mailboxes;

public sealed class MailboxLimitsTests
{
    private const int None = MailboxLimits.None;

    [Theory]
    [InlineData(null, null, null, null, LimitLevel.Configuration)]
    [InlineData(100L, null, null, 100L, LimitLevel.Tenant)]
    [InlineData(100L, 200L, null, 200L, LimitLevel.Domain)]
    [InlineData(100L, 200L, 300L, 300L, LimitLevel.Mailbox)]
    [InlineData(100L, null, 300L, 300L, LimitLevel.Mailbox)]
    [InlineData(100L, null, (long)None, null, LimitLevel.Mailbox)]
    [InlineData(null, (long)None, null, null, LimitLevel.Domain)]
    [InlineData((long)None, 0L, null, 0L, LimitLevel.Domain)]
    [Trait("Requirement", "STANXPOP3-E0003")]
    public void The_most_specific_level_with_a_value_applies(
        long? tenant, long? domain, long? mailbox, long? expected, LimitLevel from)
    {
        var limits = EffectiveLimits.Of(
            new(None, 90, None), Storage(tenant), Storage(domain), Storage(mailbox));

        Assert.Equal(new EffectiveLimit(expected, from), limits.Storage);
        Assert.Equal(new EffectiveLimit(90, LimitLevel.Configuration), limits.Warning);
        Assert.Equal(new EffectiveLimit(null, LimitLevel.Configuration), limits.Retention);
    }

    [Theory]
    [InlineData(1000L, 90, 900L)]
    [InlineData(1L, 1, 1L)]
    [InlineData(999L, 50, 500L)]
    [InlineData(MailboxLimits.StorageOctetsMax, 100, MailboxLimits.StorageOctetsMax)]
    [InlineData(0L, 90, null)]
    [InlineData((long)None, 90, null)]
    [InlineData(1000L, None, null)]
    [Trait("Requirement", "STANXPOP3-E0004")]
    public void A_warning_is_due_at_its_share_of_the_quota(long storage, int percent, long? expected) =>
        Assert.Equal(expected, Of(storage, percent).WarningOctets);

    [Theory]
    [InlineData(1000L, 0L, 1000L, true)]
    [InlineData(1000L, 0L, 1001L, false)]
    [InlineData(1000L, 999L, 0L, true)]
    [InlineData(1000L, 1000L, 0L, false)]
    [InlineData(0L, 0L, 0L, false)]
    [InlineData(1000L, 1500L, 0L, false)]
    [InlineData(1000L, 1L, long.MaxValue, false)]
    [InlineData((long)None, long.MaxValue, long.MaxValue, true)]
    [Trait("Requirement", "EX07-RFC-1870")]
    public void There_is_room_up_to_the_quota_and_no_message_is_empty(
        long storage, long used, long size, bool expected) =>
        Assert.Equal(expected, Of(storage, 90).HasRoom(used, size));

    [Fact]
    public void A_message_larger_than_the_quota_never_fits()
    {
        Assert.True(Of(1000, 90).NeverFits(1001));
        Assert.False(Of(1000, 90).NeverFits(1000));
        Assert.False(Of(None, 90).NeverFits(long.MaxValue));
    }

    [Theory]
    [InlineData(0L, "0 bytes")]
    [InlineData(1023L, "1023 bytes")]
    [InlineData(1024L, "1 KiB")]
    [InlineData(1536L * 1024 * 1024, "1.5 GiB")]
    [InlineData(MailboxLimits.StorageOctetsMax, "4 EiB")]
    public void Sizes_are_readable(long octets, string expected) => Assert.Equal(expected, StorageText.Size(octets));

    private static MailboxLimits Storage(long? octets) => new(octets, null, null);

    private static EffectiveLimits Of(long storage, int percent) => EffectiveLimits.Of(
        new(storage, percent, None), MailboxLimits.Inherited, MailboxLimits.Inherited, MailboxLimits.Inherited);
}
