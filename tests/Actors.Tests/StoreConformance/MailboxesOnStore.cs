using System.Collections.Concurrent;
using Akka.Actor;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>
/// Mailbox actors on a real store. It records their loads and commits, and can delay or reject one commit.
/// </summary>
internal sealed class MailboxesOnStore : ICommitter, IMailboxStore, IAsyncDisposable
{
    public const int PerCommit = 10;
    public const int InboxListedMax = 3;

    private readonly QuietMeters _meters = new();
    private readonly IMailStore _store;
    private readonly ActorSystem _system;
    private readonly MailboxRegion _region;
    private readonly TaskCompletionSource<CommitUnit> _held = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _commits;

    public MailboxesOnStore(IMailStore store)
    {
        _store = store;
        _system = PoolActors.Start(_meters);
        var options = new MailboxOptions { MessagesPerCommit = PerCommit, InboxListedMax = InboxListedMax };
        _region = new MailboxRegion(
            new ShardActors(_system), this, this, options, new MailboxMetrics(_meters), NullLoggerFactory.Instance);
        Maildrops = new Maildrops(_region);
        Folders = new OpenFolders(store.Folders, _region);
    }

    public Maildrops Maildrops { get; }

    public MailboxDependencies Dependencies => _region.Dependencies;

    public OpenFolders Folders { get; }

    /// <summary>The commit with this number, counted from 1, waits for <see cref="ReleaseAsync"/>.</summary>
    public int HoldCommit { get; set; }

    /// <summary>The commit with this number finds the queue full.</summary>
    public int RejectCommit { get; set; }

    public Task Held => _held.Task;

    /// <summary>For each commit, the most messages that it adds, changes or removes.</summary>
    public ConcurrentQueue<int> CommitSizes { get; } = [];

    /// <summary>For each load, the number of messages that it has read.</summary>
    public ConcurrentQueue<int> LoadSizes { get; } = [];

    public Task<MailboxChanged> ChangeAsync(MailboxId mailbox, MailboxChange change) =>
        Folders.ChangeAsync(mailbox, change, []).AsTask();

    /// <summary>Sends a write with an idempotency key, as a node of a cluster does.</summary>
    public Task<TReply> AskAsync<TReply>(MailboxId mailbox, object request, WriteKey key)
        where TReply : notnull
    {
        var question = new Question<TReply>(_system);
        _region.Shards.Deliver(new(EntityAddress.Of(mailbox), request) { ReplyTo = question, Key = key });
        return question.UntilAsync(TimeSpan.FromMinutes(1)).AsTask();
    }

    public Task<CommitOutcome> DeliverAsync(MailboxId mailbox, string text = "new")
    {
        var body = _store.Body(text);
        var delivery = new Deliver(
            _region, [mailbox], body, new MailboxCommand.Deliver(body.Body, (uint)text.Length, (uint)text.Length));
        delivery.Begin();
        return delivery.Unit.Completion;
    }

    public async Task ReleaseAsync()
    {
        var unit = await _held.Task;
        Assert.True(_store.Committer.TryEnqueue(unit));
        _store.Committer.Completed(unit);
    }

    public bool TryEnqueue(CommitUnit unit)
    {
        CommitSizes.Enqueue(unit.Operations.Select(operation => operation switch
        {
            StoreOperation.DeleteMessages delete => delete.Numbers.Length,
            StoreOperation.SetFlags flags => flags.Numbers.Length,
            _ => 0,
        }).Append(unit.Operations.OfType<StoreOperation.InsertMessage>().Count()).Max());
        var number = Interlocked.Increment(ref _commits);
        return number == HoldCommit
            ? _held.TrySetResult(unit)
            : number != RejectCommit && _store.Committer.TryEnqueue(unit);
    }

    public void Completed(CommitUnit unit) => _store.Committer.Completed(unit);

    public async ValueTask<MailboxImage?> LoadAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        Recorded(await _store.Mailboxes.LoadAsync(mailbox, cancellationToken));

    async ValueTask<MailboxImage?> IMailboxStore.LoadBriefAsync(
        MailboxId mailbox, int inboxMax, CancellationToken cancellationToken) =>
        Recorded(await _store.Mailboxes.LoadBriefAsync(mailbox, inboxMax, cancellationToken));

    public ValueTask<ImportStanding> FindImportAsync(
        MailboxId mailbox, string key, string? foreignUniqueId, CancellationToken cancellationToken) =>
        _store.Mailboxes.FindImportAsync(mailbox, key, foreignUniqueId, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        Folders.Dispose();
        await _system.Terminate();
        _meters.Dispose();
    }

    private MailboxImage? Recorded(MailboxImage? image)
    {
        LoadSizes.Enqueue(image!.Inbox.Length + image.TakenNumbers.Length);
        return image;
    }
}
