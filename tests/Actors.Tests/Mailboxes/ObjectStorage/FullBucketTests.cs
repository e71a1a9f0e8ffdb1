using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Objects;
using MailCluster.Storage.ObjectStorage;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ObjectStorage;

public sealed class FullBucketTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_bucket_that_accepts_only_small_objects_is_reported_until_the_body_is_moved(bool isMovedHere)
    {
        using var meters = new QuietMeters();
        var state = new ObjectStoreState(new(ObjectStoreKind.S3), new ObjectMetrics(meters), NullLogger.Instance);
        state.Report(null);
        state.WriteFailed("The quota is reached.", 1000);
        Assert.False(state.MayWrite);

        for (var check = 0; check < 3; check++)
        {
            state.Report(null, hasBacklog: check > 0);
            state.Written(999);
            Assert.Equal(("The quota is reached.", false, true), (state.Problem, state.IsWritable, state.MayWrite));
        }

        state.Report(null, hasBacklog: isMovedHere);
        state.Written(isMovedHere ? 1000 : 0);
        Assert.True(state.IsWritable);
    }
}
