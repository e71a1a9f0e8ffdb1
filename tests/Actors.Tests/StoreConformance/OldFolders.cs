using MailCluster.Actors.Storage;
using MailCluster.Shared;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>Mailboxes that an earlier version imported without their special folders, in both engines.</summary>
internal static class OldFolders
{
    public static async Task AssertCompletedAsync(IStoreEngine engine)
    {
        var token = TestContext.Current.CancellationToken;
        MailboxId imported, unused;
        await using (var store = await engine.OpenAsync(TimeProvider.System))
        {
            (imported, unused) = (await store.AddUserAsync("ann"), await store.AddUserAsync("bob"));
            Assert.Equal(CommitOutcome.Committed, await store.CommitAsync(
                new StoreOperation.InsertFolder(imported, new(2), "Sent Items", new(4_000_000_000), "\\Sent"),
                new StoreOperation.InsertFolder(imported, new(3), "SPAM", new(8), null),
                new StoreOperation.InsertFolder(imported, new(4), "Sent", new(9), null)));
        }

        await engine.RewindAsync("outbound");

        await using var opened = await engine.OpenAsync(TimeProvider.System);
        var folders = (await opened.Folders.ListAsync(imported, withCounts: false, token))!;
        Assert.Equal(
            ["INBOX", "Sent Items\\Sent", "SPAM\\Junk", "Sent", "Archive\\Archive", "Drafts\\Drafts", "Trash\\Trash"],
            folders.Folders.Select(folder => folder.Name + folder.SpecialUse));
        Assert.Equal(["Archive", "Drafts", "Trash"], folders.Subscribed);
        Assert.Distinct(folders.Folders.Select(folder => folder.UidValidity));
        var image = (await opened.Mailboxes.LoadAsync(imported, token))!;
        Assert.All(folders.Folders, folder => Assert.True(
            folder.Id.Value < image.NextFolder.Value && folder.UidValidity.Value < image.NextUidValidity.Value));
        Assert.True((await opened.Folders.ListAsync(unused, withCounts: false, token))!.IsNew);
    }
}
