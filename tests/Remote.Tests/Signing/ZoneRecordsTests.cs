using MailCluster.Remote.Signing;
using Xunit;

namespace MailCluster.Remote.Tests.Signing;

public sealed class ZoneRecordsTests
{
    [Theory]
    [InlineData("a.test", RecordState.Missing, "")]
    [InlineData("a.test", RecordState.Different, "; ")]
    [InlineData("a.test", RecordState.Unknown, "; ")]
    [InlineData("_dmarc.a.test", RecordState.Unknown, "; ")]
    [InlineData("k._domainkey.a.test", RecordState.Unknown, "")]
    public void A_record_that_could_void_a_published_policy_is_a_comment(string name, RecordState state, string prefix)
    {
        var zone = ZoneRecords.ToZoneFile([new PublishedRecord(name, "TXT", "wanted", "", state, "")]);

        Assert.EndsWith($"\n{prefix}{name}. IN TXT \"wanted\"\n", zone, StringComparison.Ordinal);
    }
}
