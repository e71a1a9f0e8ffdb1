using System.Collections.Concurrent;
using System.Runtime.InteropServices;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Testing.Cluster;

/// <summary>Mailboxes for tests on real threads. Every mailbox exists, and commits end at once unless held.</summary>
public sealed class MemoryMailStore : IMailboxStore, ICommitter
{
    private readonly Lock _gate = new();
    private readonly Dictionary<MailboxId, SimulatedBox> _boxes = [];
    private readonly List<CommitUnit> _held = [];
    private bool _isHolding;

    /// <summary>The number of commits that wait for <see cref="Resume"/>.</summary>
    public int Held
    {
        get
        {
            lock (_gate)
            {
                return _held.Count;
            }
        }
    }

    public ConcurrentQueue<MailboxId> Loads { get; } = new();

    public void Fill(MailboxId mailbox, int messages)
    {
        lock (_gate)
        {
            var box = BoxOf(mailbox);
            box.Rows.AddRange(
                Enumerable.Range(1, messages).Select(i => new SimulatedRow(i, (uint)i, new BodyId(i), 100, 103)));
            (box.LastNumber, box.ModSeq, box.UidNext) = (messages, messages, (uint)messages + 1);
        }
    }

    public void Hold() => _isHolding = true;

    public void Resume()
    {
        lock (_gate)
        {
            _isHolding = false;
            _held.ForEach(Completed);
            _held.Clear();
        }
    }

    public ValueTask<MailboxImage?> LoadAsync(MailboxId mailbox, CancellationToken cancellationToken)
    {
        Loads.Enqueue(mailbox);
        lock (_gate)
        {
            return new(BoxOf(mailbox).Image(mailbox));
        }
    }

    public ValueTask<ImportStanding> FindImportAsync(
        MailboxId mailbox, string key, string? foreignUniqueId, CancellationToken cancellationToken) =>
        new(ImportStanding.New);

    public bool TryEnqueue(CommitUnit unit) => true;

    public void Completed(CommitUnit unit)
    {
        lock (_gate)
        {
            if (_isHolding)
            {
                _held.Add(unit);
                return;
            }

            foreach (var insert in unit.Operations.OfType<StoreOperation.InsertMessage>())
            {
                BoxOf(insert.Mailbox).Insert(insert);
            }

            foreach (var delete in unit.Operations.OfType<StoreOperation.DeleteMessages>())
            {
                BoxOf(delete.Mailbox).Delete(delete);
            }
        }

        ThreadPool.QueueUserWorkItem(_ => unit.End(unit.IsRefused ? CommitOutcome.Refused : CommitOutcome.Committed));
    }

    private SimulatedBox BoxOf(MailboxId mailbox) =>
        CollectionsMarshal.GetValueRefOrAddDefault(_boxes, mailbox, out _) ??= new SimulatedBox();
}
