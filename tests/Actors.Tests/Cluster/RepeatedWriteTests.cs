using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using Xunit;

namespace MailCluster.Actors.Tests.Cluster;

/// <summary>Node one copies messages into a mailbox on node two, and the reply does not arrive.</summary>
public sealed class RepeatedWriteTests
{
    private static readonly MailboxId Bob = MailClusterRun.Bob;

    private readonly MailClusterRun _run = new();

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_copy_whose_owner_dies_is_stored_once_under_its_uid(int durable) => _run.Scheduler.Run(async () =>
    {
        var (copy, owner, next) = (await BeginHeldCopyAsync(), _run.Two, _run.Three);
        _run.Kill(owner, durable);
        Assert.Equal(durable, _run.Database.Rows(Bob).Count);
        _run.Database.Resume();
        _run.Claim(owner, next);

        var changed = await copy;
        Assert.Equal(ChangeOutcome.Done, changed.Outcome);
        Assert.Equal(Assert.Single(_run.Database.Rows(Bob)).Uid, changed.FirstUid.Value);
    });

    [Fact]
    public void A_removal_behind_a_refused_delivery_succeeds() => _run.Scheduler.Run(async () =>
    {
        await _run.Two.DeliverAsync(Bob);
        var message = (await _run.One.OpenAsync(Bob))!.Messages[0];
        _run.Database.IsHeld = true;
        _ = _run.Two.DeliverAsync(message.Body, Bob);
        await _run.WaitAsync(TimeSpan.FromMilliseconds(100));
        var removal = _run.One.DeleteAsync(Bob, message.Number);
        await _run.WaitAsync(TimeSpan.FromMilliseconds(100));
        _run.Database.Resume();

        Assert.True(await removal);
    });

    [Fact]
    public void A_copy_that_is_repeated_before_its_commit_is_stored_once() => _run.Scheduler.Run(async () =>
    {
        var copy = await BeginHeldCopyAsync();
        await CutLinkAsync();

        Assert.Equal(new Uid(1), (await copy).FirstUid);
        Assert.Single((await _run.One.OpenAsync(Bob))!.Messages);
    });

    [Fact]
    public void A_copy_that_misses_its_deadline_can_no_longer_commit() => _run.Scheduler.Run(async () =>
    {
        Assert.Equal(AskFailure.NotHere, await WhyAsync(await BeginHeldCopyAsync()));

        _run.Database.Resume();
        await _run.WaitAsync(TimeSpan.FromSeconds(1));
        Assert.Empty(_run.Database.Rows(Bob));
    });

    [Fact]
    public void The_result_is_unknown_if_the_receipt_cannot_be_read() => _run.Scheduler.Run(async () =>
    {
        var copy = await BeginHeldCopyAsync();
        _run.Database.IsUnreadable = true;
        await CutLinkAsync();

        Assert.Equal(AskFailure.Interrupted, await WhyAsync(copy));
    });

    [Fact]
    public void A_delivery_writes_no_receipt() => _run.Scheduler.Run(async () =>
    {
        await _run.Two.DeliverAsync(Bob);

        Assert.Equal(
            ["InsertBody", "InsertMessage"],
            _run.Database.Ended.SelectMany(unit => unit.Operations).Select(operation => operation.GetType().Name));
    });

    private static async Task<AskFailure> WhyAsync(Task copy) =>
        (await Assert.ThrowsAsync<AskFailedException>(() => copy)).Why;

    private async Task<Task<MailboxChanged>> BeginHeldCopyAsync()
    {
        _run.Database.IsHeld = true;
        var put = new MailboxChange.Put(FolderId.Inbox, [new(new BodyId(7), 100, 103, default, 0, default, [])]);
        var copy = _run.One.Region.ChangeAsync(Bob, put, [], TimeSpan.FromSeconds(30)).AsTask();
        await _run.WaitAsync(TimeSpan.FromSeconds(1));
        return copy;
    }

    private async Task CutLinkAsync()
    {
        _run.Network.Cut(_run.One.Self.Id, _run.Two.Self.Id);
        await _run.WaitAsync(TimeSpan.FromSeconds(1));
        _run.Database.Resume();
        await _run.WaitAsync(TimeSpan.FromSeconds(1));
    }
}
