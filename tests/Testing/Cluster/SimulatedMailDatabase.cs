using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Testing.Cluster;

/// <summary>
/// A mail database in virtual time that is as strict as the real one: numbers, UIDs and MODSEQs must increase in commit
/// order, and a removal must find its rows. A test can make it fail, fill up or throw. One or more nodes write to it,
/// each through its own commit queue.
/// </summary>
public sealed class SimulatedMailDatabase(SeededScheduler scheduler) : IMailboxStore, IBodyStore
{
    private readonly Dictionary<MailboxId, SimulatedBox> _boxes = [];
    private readonly List<(BodyId Body, MailboxId Mailbox)> _inserted = [];
    private readonly HashSet<BodyId> _bodies = [];
    private readonly List<SimulatedLane> _lanes = [];
    private readonly SimulatedReceipts _receipts = new();
    private SimulatedLane? _lane;
    private long _nextBody = 1;

    /// <summary>
    /// The duration of a commit. With zero, commits are interleaved randomly with the actors' messages.
    /// </summary>
    public TimeSpan CommitTime { get; set; } = TimeSpan.FromMilliseconds(2);

    public TimeSpan LoadTime { get; set; } = TimeSpan.FromMilliseconds(1);

    /// <summary>Overrides <see cref="LoadTime"/> for individual mailboxes.</summary>
    public Dictionary<MailboxId, TimeSpan> SlowLoads { get; } = [];

    /// <summary>Makes lookups of bodies and receipts fail.</summary>
    public bool IsUnreadable { get; set; }

    /// <summary>The mailboxes that fail to load.</summary>
    public HashSet<MailboxId> Unreadable { get; } = [];

    /// <summary>The mailboxes whose actors throw when they add a message to a commit unit.</summary>
    public HashSet<MailboxId> Breaking { get; } = [];

    /// <summary>The outcome that a failing commit reports.</summary>
    public CommitOutcome Failure { get; set; } = CommitOutcome.StoreFailed;

    /// <summary>The keyword names that were written.</summary>
    public List<string> Keywords { get; } = [];

    public SimulatedSpool Spool { get; } = new(scheduler);

    /// <summary>The number of upcoming commits that fail, each with all of its units.</summary>
    public int CommitsToFail { get; set; }

    public int LoadsToFail { get; set; }

    /// <summary>The number of upcoming units that the commit queue rejects.</summary>
    public int PlacesToRefuse { get; set; }

    /// <summary>The number of upcoming writes that throw inside the actor that makes them.</summary>
    public int TurnsToBreak { get; set; }

    /// <summary>Commits wait until this is false and <see cref="Resume"/> is called.</summary>
    public bool IsHeld { get; set; }

    public int Loads { get; private set; }

    /// <summary>The reasons why units were rejected as invalid. A correct actor never produces such a unit.</summary>
    public List<string> Refusals { get; } = [];

    public List<CommitUnit> Ended { get; } = [];

    public IReadOnlyList<SimulatedRow> Rows(MailboxId mailbox) =>
        _boxes.TryGetValue(mailbox, out var box) ? box.Rows : [];

    public IReadOnlyList<SimulatedRow> JunkRows(MailboxId mailbox) => _boxes[mailbox].Junk?.Rows ?? [];

    /// <summary>Adds a Junk folder. Call this before the mailbox is loaded.</summary>
    public void AddJunkFolder(MailboxId mailbox) => _boxes[mailbox].Junk = new SimulatedJunk();

    /// <summary>Returns every message number that was ever committed, in commit order.</summary>
    public IReadOnlyList<long> Given(MailboxId mailbox) => _boxes[mailbox].Given;

    /// <summary>
    /// Returns the mailbox size in bytes after each committed insert or removal, and whether it was a quota notice.
    /// </summary>
    public IReadOnlyList<(long Octets, bool IsNotice)> Sizes(MailboxId mailbox) => _boxes[mailbox].Sizes;

    public bool IsWarned(MailboxId mailbox) => _boxes[mailbox].IsWarned;

    public IReadOnlyList<long> Removed(MailboxId mailbox) => _boxes[mailbox].Removed;

    /// <summary>Returns the mailboxes that received this body, with one entry per committed row.</summary>
    public IEnumerable<MailboxId> Committed(BodyId body) =>
        _inserted.Where(inserted => inserted.Body == body).Select(inserted => inserted.Mailbox);

    public void Add(MailboxId mailbox, params ReadOnlySpan<MessageEntry> messages)
    {
        var box = new SimulatedBox();
        foreach (var message in messages)
        {
            box.Rows.Add(new SimulatedRow(
                message.Number.Value, box.UidNext++, message.Body, message.Octets, message.WireOctets));
            box.LastNumber = message.Number.Value;
            box.ModSeq++;
        }

        _boxes.Add(mailbox, box);
    }

    public void Remove(MailboxId mailbox) => _boxes.Remove(mailbox);

    /// <summary>
    /// Decides whether a node may write to a shard in an epoch. Null means a single node without fencing.
    /// </summary>
    public Func<NodePeer, ShardEpoch, bool>? Fence { get; set; }

    /// <summary>The number of units rejected because the node no longer owned one of their shards.</summary>
    public int FencedOff { get; internal set; }

    public void Resume()
    {
        IsHeld = false;
        _lanes.ForEach(lane => lane.Schedule());
    }

    /// <summary>Returns the commit queue of a single-node run. The queue writes nothing after a crash.</summary>
    public ICommitter NewCommitter() => _lane ??= NewLane(default);

    /// <summary>Creates the commit queue for one incarnation of a node.</summary>
    public SimulatedLane NewLane(NodePeer node)
    {
        var lane = new SimulatedLane(this, scheduler, node);
        _lanes.Add(lane);
        return lane;
    }

    /// <summary>Kills the process of a single-node run.</summary>
    /// <param name="durable">See <see cref="SimulatedLane.Crash"/>.</param>
    public void Crash(int durable)
    {
        _lane?.Crash(durable);
        _lane = null;
    }

    internal void Forget(SimulatedLane lane) => _lanes.Remove(lane);

    public ValueTask<ImportStanding> FindImportAsync(
        MailboxId mailbox, string key, string? foreignUniqueId, CancellationToken cancellationToken) =>
        ValueTask.FromResult(
            _boxes[mailbox].Marks.Contains(key) ? ImportStanding.Imported
            : foreignUniqueId is not null && _boxes[mailbox].ForeignUniqueIds.Contains(foreignUniqueId)
                ? ImportStanding.UniqueIdTaken
                : ImportStanding.New);

    public async ValueTask<MailboxImage?> LoadAsync(MailboxId mailbox, CancellationToken cancellationToken)
    {
        Loads++;
        await Task.Delay(SlowLoads.GetValueOrDefault(mailbox, LoadTime), scheduler.Time, cancellationToken);
        if (LoadsToFail > 0 || Unreadable.Contains(mailbox))
        {
            LoadsToFail = Math.Max(LoadsToFail - 1, 0);
            throw new StoreUnavailableException("Loads fail.");
        }

        // Read now and reply later, so the result misses anything committed in between.
        var image = _boxes.TryGetValue(mailbox, out var box) ? box.Image(mailbox) : null;
        await Task.Delay(LoadTime, scheduler.Time, cancellationToken);
        return image;
    }

    Task<byte[]?> IMailboxStore.SettleAsync(WriteKey key) => IsUnreadable
        ? Task.FromException<byte[]?>(new StoreUnavailableException("Reads fail."))
        : Task.FromResult(_receipts.Settle(key));

    public BodyId NextId() => new(_nextBody++);

    /// <summary>This database keeps no content, so a bounce returns an empty message.</summary>
    public ValueTask<int> ReadAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken) => new(0);

    public ValueTask ReadStagedAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public async ValueTask<bool> ExistsAsync(BodyId body, CancellationToken cancellationToken)
    {
        await Task.Delay(LoadTime, scheduler.Time, cancellationToken);
        return IsUnreadable ? throw new StoreUnavailableException("Reads fail.") : _bodies.Contains(body);
    }

    public ValueTask<int> ReadMessageAsync(
        MailboxId mailbox,
        MessageNumber number,
        BodyId body,
        Memory<byte> destination,
        CancellationToken cancellationToken) => throw new NotSupportedException();

    /// <summary>Returns false if the queue should reject the unit. Throws to simulate a failing actor.</summary>
    internal bool TakesPlace(CommitUnit unit)
    {
        if (unit.Operations.OfType<StoreOperation.InsertMessage>().Any(row => Breaking.Contains(row.Mailbox)))
        {
            throw new InvalidOperationException("Its turns break.");
        }

        // The spool's own writes do not come from a mailbox actor.
        var isOfTurn = !unit.Operations.Any(
            operation => operation is StoreOperation.InsertSpool or StoreOperation.DeferSpooled
                or StoreOperation.MarkSpooled or StoreOperation.NoteTrouble or StoreOperation.ClearTrouble);
        if (TurnsToBreak > 0 && isOfTurn)
        {
            TurnsToBreak--;
            throw new InvalidOperationException("A turn breaks.");
        }

        if (PlacesToRefuse > 0)
        {
            PlacesToRefuse--;
            return false;
        }

        return true;
    }

    internal bool TryWrite(CommitUnit unit)
    {
        if (unit.Operations.OfType<StoreOperation.RecordReceipt>().Any(receipt => _receipts.IsUsed(receipt.Key)))
        {
            return false;
        }

        // A unit is atomic, so validate all operations before applying any.
        for (var at = 0; at < unit.Operations.Count; at++)
        {
            if (Fault(unit.Operations[at], unit.Operations.Take(at)) is { } fault)
            {
                Refusals.Add(fault);
                return false;
            }
        }

        foreach (var operation in unit.Operations)
        {
            Write(operation);
        }

        return true;
    }

    private string? Fault(StoreOperation operation, IEnumerable<StoreOperation> before) => operation switch
    {
        StoreOperation.RecordImport import when _boxes[import.Mailbox].Marks.Contains(import.Key) => "imported before",
        StoreOperation.InsertMessage message when !_boxes.ContainsKey(message.Mailbox) => "no such mailbox",
        StoreOperation.InsertMessage message => _boxes[message.Mailbox].Fault(message),
        StoreOperation.DeleteMessages delete when !_boxes.ContainsKey(delete.Mailbox) => "no such mailbox",
        StoreOperation.DeleteMessages delete => _boxes[delete.Mailbox].Fault(delete),
        StoreOperation.DeleteFolder delete when _boxes[delete.Mailbox].Junk is null => "no such folder",
        StoreOperation.InsertBody body when _bodies.Contains(body.Body) => "body committed before",
        StoreOperation.TakeSpooled taken when !Spool.Rows.ContainsKey(taken.Id) => "no such row",
        StoreOperation.CountSent count => Spool.Outbound.Fault(count, before),
        _ => null,
    };

    private void Write(StoreOperation operation)
    {
        switch (operation)
        {
            case StoreOperation.InsertMessage message:
                _boxes[message.Mailbox].Insert(message);
                _inserted.Add((message.Body, message.Mailbox));
                break;
            case StoreOperation.DeleteMessages delete:
                _boxes[delete.Mailbox].Delete(delete);
                break;
            case StoreOperation.DeleteFolder delete:
                _boxes[delete.Mailbox].Junk = null;
                break;
            case StoreOperation.InsertBody body:
                _bodies.Add(body.Body);
                break;
            case StoreOperation.InsertKeyword keyword:
                Keywords.Add(keyword.Name);
                break;
            case StoreOperation.RecordImport import:
                _boxes[import.Mailbox].Marks.Add(import.Key);
                break;
            case StoreOperation.RecordReceipt receipt:
                _receipts.Write(receipt.Key, receipt.Reply);
                break;
            case StoreOperation.MarkWarned mark:
                _boxes[mark.Mailbox].MarkWarned();
                break;
            case StoreOperation.RearmWarning rearm:
                _boxes[rearm.Mailbox].Rearm(rearm.Below);
                break;
            default:
                Spool.Write(operation);
                break;
        }
    }
}
