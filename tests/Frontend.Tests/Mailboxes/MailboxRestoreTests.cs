using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Mailboxes;

/// <summary>Checks that "mailbox restore" puts messages back in their original folders and state.</summary>
public sealed class MailboxRestoreTests(RunningNode node) : IClassFixture<RunningNode>, IAsyncLifetime
{
    private const MessageAttributes Flags = MessageAttributes.Seen | MessageAttributes.Flagged;

    private static readonly DateTimeOffset Date = new(2024, 3, 1, 10, 0, 0, TimeSpan.Zero);
    private static int _users;

    private readonly string _name = $"user{Interlocked.Increment(ref _users)}";
    private MailboxId _mailbox;

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private IMailStore Store => node.Node.Store;

    private OpenFolders Folders => node.Node.Services.GetRequiredService<OpenFolders>();

    public async ValueTask InitializeAsync()
    {
        await Store.Directory.AddDomainAsync("restores", "restore.test", Cancelled);
        await Store.Directory.AddAccountsAsync("restore.test", [(_name, null)], Cancelled);
        _mailbox = (await Store.Directory.FindAccountAsync(_name, "restore.test", Cancelled))!.Id.Mailbox;
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Fact]
    public async Task A_deleted_folder_returns_with_its_messages_flags_keywords_and_dates()
    {
        await ChangeAsync(new MailboxChange.DeleteFolder(await FillAsync("Old/Sent", 600, "\\Sent")));
        Assert.Contains("\tOld/Sent", await RunAsync("removed"), StringComparison.Ordinal);

        Assert.Contains("600 messages", await RunAsync("restore"), StringComparison.Ordinal);

        var folders = await ListAsync();
        Assert.Equal(["INBOX 0", "Old 0", "Old/Sent\\Sent 600"], Describe(folders));
        Assert.Contains("Old/Sent", folders.Subscribed);

        // Remove the messages again to see the state in which they were restored.
        await ChangeAsync(new MailboxChange.DeleteFolder(folders.Find("Old/Sent")!.Id));
        var again = await RemovedAsync();
        Assert.Equal(600, again.Length);
        Assert.All(again, message => Assert.Equal(
            (Flags, Date, "Paid"), (message.Flags, message.Received, Assert.Single(message.Keywords))));
    }

    [Fact]
    public async Task Messages_follow_a_renamed_folder_and_go_into_a_new_folder_of_a_deleted_name()
    {
        var (renamed, deleted) = (await FillAsync("Bills", 1), await FillAsync("Lists", 2));
        var view = await Store.Folders.LoadAsync(_mailbox, renamed, Cancelled);
        await ChangeAsync(new MailboxChange.Remove(renamed, [view![0].Number], 4));
        await ChangeAsync(new MailboxChange.RenameFolders([(renamed, "Invoices")]));
        await ChangeAsync(new MailboxChange.DeleteFolder(deleted));
        await FillAsync("Lists", 1);

        Assert.Contains("3 messages", await RunAsync("restore"), StringComparison.Ordinal);

        Assert.Equal(["INBOX 0", "Invoices 1", "Lists 3"], Describe(await ListAsync()));
    }

    [Fact]
    public async Task Repeated_and_concurrent_restores_bring_each_message_back_once()
    {
        await ChangeAsync(new MailboxChange.DeleteFolder(await FillAsync("Lists", 3)));

        // A restore put the first message back and was then interrupted.
        var first = (await RemovedAsync())[0];
        var put = new MailboxChange.Put(FolderId.Inbox, [Message(first.Body)]) { Restored = [first.Number] };
        var (sent, _) = ChangeWire.Read(ChangeWire.Write(put, []))!.Value;
        await ChangeAsync(sent);
        Assert.Equal(ChangeOutcome.Conflict, (await Folders.ChangeAsync(_mailbox, put, [])).Outcome);

        await Task.WhenAll(RunAsync("restore"), RunAsync("restore"));

        Assert.Equal(["INBOX 1", "Lists 2"], Describe(await ListAsync()));
        Assert.Empty(await RemovedAsync());
    }

    private static PutMessage Message(BodyId body) => new(
        body, 4, 4, MessageTraits.None, Date.ToUnixTimeMilliseconds(), Flags | MessageAttributes.Deleted, ["Paid"]);

    private static IEnumerable<string> Describe(MailboxFolders folders) =>
        folders.Folders.Select(folder => $"{folder.Name}{folder.SpecialUse} {folder.Counts!.Messages}");

    private async Task<FolderId> FillAsync(string name, int messages, string? specialUse = null)
    {
        await ChangeAsync(new MailboxChange.CreateFolders([new(name, specialUse)]));
        var folder = (await ListAsync()).Find(name)!.Id;
        var body = new StoreOperation.InsertBody(Store.Bodies.NextId(), "text"u8.ToArray(), 4, 0);
        await ChangeAsync(new MailboxChange.Put(folder, [.. Enumerable.Repeat(Message(body.Body), messages)]), body);
        return folder;
    }

    private async Task ChangeAsync(MailboxChange change, params ImmutableArray<StoreOperation.InsertBody> bodies) =>
        Assert.Equal(ChangeOutcome.Done, (await Folders.ChangeAsync(_mailbox, change, bodies)).Outcome);

    private async Task<MailboxFolders> ListAsync() => (await Folders.ListAsync(_mailbox, withCounts: true, Cancelled))!;

    private ValueTask<ImmutableArray<RemovedMessage>> RemovedAsync() =>
        Store.Removed.ListMessagesAsync(_mailbox, default, 1000, Cancelled);

    private async Task<string> RunAsync(string command)
    {
        var run = await CommandRun.ToAsync(node, "mailbox", command, $"{_name}@restore.test");
        Assert.True(run.Code == ExitCode.Done, run.Error);
        return run.Output + run.Error;
    }
}
