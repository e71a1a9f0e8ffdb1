using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

/// <summary>
/// Under the same UIDVALIDITY, a UID must never refer to a different message than it did on the old server.
/// </summary>
public sealed class ForeignUidTests
{
    private const uint Theirs = 1_719_400_000;
    private const uint Now = 1_800_000_000;

    [Theory]
    [InlineData(7, 1, Theirs, 5, Theirs, 5)]
    [InlineData(7, 1, 1, 5, 1, 5)]
    [InlineData(Theirs, 6, Theirs, 9, Theirs, 9)]
    [InlineData(Theirs, 6, Theirs, 6, Theirs, 6)]
    public void A_new_folder_adopts_the_source_UIDs(
        uint own, uint next, uint theirs, uint uid, uint keptValidity, uint keptUid) =>
        Assert.Equal(new ForeignUid(new UidValidity(keptValidity), new Uid(keptUid)), Choose(own, next, theirs, uid));

    [Theory]
    [InlineData(7, 2, Theirs, 5)]
    [InlineData(7, 2, 0, 0)]
    [InlineData(7, 1, 0, 0)]
    // This server may already have used that UIDVALIDITY for a folder of the same name.
    [InlineData(7, 1, 12, 5)]
    public void A_folder_with_its_own_UIDs_keeps_its_numbering(uint own, uint next, uint theirs, uint uid) =>
        Assert.Equal(new ForeignUid(new UidValidity(own), new Uid(next)), Choose(own, next, theirs, uid));

    [Fact]
    public void A_late_source_message_gets_an_unused_UID()
    {
        var next = ForeignUid.FirstOwn(new Uid(6), DateTimeOffset.FromUnixTimeSeconds(Now));

        Assert.Equal(new Uid(Now), next);
        Assert.Equal(next, ForeignUid.FirstOwn(next, DateTimeOffset.FromUnixTimeSeconds(Now + 5)));
        Assert.Equal(
            new ForeignUid(new UidValidity(Theirs), new Uid(Now + 3)), Choose(Theirs, Now + 3, Theirs, 6));
        Assert.Equal(new ForeignUid(new UidValidity(Theirs), new Uid(Now)), Choose(Theirs, 6, Theirs, 0));
    }

    [Fact]
    public void A_UID_collision_changes_the_UIDVALIDITY() =>
        Assert.Equal(new ForeignUid(null, new Uid(8)), Choose(Theirs, 8, Theirs, 7));

    private static ForeignUid Choose(uint own, uint next, uint theirs, uint uid) => ForeignUid.Choose(
        new UidValidity(own), new Uid(next), new UidValidity(theirs), new Uid(uid),
        DateTimeOffset.FromUnixTimeSeconds(Now));
}
