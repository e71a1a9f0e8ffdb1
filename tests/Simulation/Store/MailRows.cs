using System.Collections.Immutable;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Testing.Cluster;

namespace MailCluster.Simulation.Store;

/// <summary>The committed mail data: mailboxes, the spool and commit tokens.</summary>
internal sealed class MailRows
{
    private readonly SortedDictionary<long, Box> _boxes = [];
    private readonly SortedDictionary<long, SpoolRow> _spool = [];
    private readonly HashSet<long> _tokens = [];
    private readonly Dictionary<long, string> _bodies = [];
    private int _taken;

    public MailRows() => Outbound = new SimulatedOutbound(() => _spool.Values);

    /// <summary>The state of outbound delivery.</summary>
    public SimulatedOutbound Outbound { get; }

    /// <summary>A planted bug that keeps every nth delivered spool row. 0 disables it.</summary>
    public int KeepsEvery { get; init; }

    /// <summary>A planted bug that accepts the same body twice.</summary>
    public bool TakesBodiesAgain { get; init; }

    /// <summary>A planted bug that commits a write whose key is used.</summary>
    public bool IgnoresKeys { get; init; }

    public SimulatedReceipts Receipts { get; } = new();

    public long SpoolCount => _spool.Count;

    public void Add(MailboxId mailbox) => _boxes.Add(mailbox.Value, new Box());

    public bool HasBody(BodyId body) => _bodies.ContainsKey(body.Value);

    /// <summary>Returns null for the message of an IMAP copy, whose body is not simulated.</summary>
    public string? TextOf(BodyId body) => _bodies.GetValueOrDefault(body.Value);

    public bool HasToken(long token) => _tokens.Contains(token);

    /// <summary>Returns why the unit cannot be written after the earlier units, or null if it can.</summary>
    public string? Fault(CommitUnit unit, IEnumerable<CommitUnit> before)
    {
        // This case is rare, so a linear search through the transaction's earlier writes is fast enough.
        var written = before.SelectMany(earlier => earlier.Operations).ToList();
        foreach (var operation in unit.Operations)
        {
            if (Fault(operation, written) is { } fault)
            {
                return fault;
            }

            written.Add(operation);
        }

        return null;
    }

    public void Write(long token, IEnumerable<CommitUnit> units)
    {
        _tokens.Add(token);
        foreach (var operation in units.SelectMany(unit => unit.Operations))
        {
            switch (operation)
            {
                case StoreOperation.InsertBody body:
                    _bodies[body.Body.Value] = Encoding.ASCII.GetString(body.Head.Span);
                    break;
                case StoreOperation.InsertCopyBody copy:
                    _bodies[copy.Body.Value] = Encoding.ASCII.GetString(copy.Head)
                        + _bodies[copy.Source.Value][(copy.Head.Length - copy.Added)..];
                    break;
                case StoreOperation.InsertMessage message:
                    _boxes[message.Mailbox.Value].Insert(message);
                    break;
                case StoreOperation.DeleteMessages delete:
                    _boxes[delete.Mailbox.Value].Delete(delete);
                    break;
                case StoreOperation.SetFlags set:
                    _boxes[set.Mailbox.Value].SetFlags(set);
                    break;
                case StoreOperation.RecordReceipt receipt:
                    Receipts.Write(receipt.Key, receipt.Reply);
                    break;
                case StoreOperation.InsertSpool inserted:
                    _spool.Add(inserted.Row.Id.Value, inserted.Row);
                    break;
                case StoreOperation.TakeSpooled taken:
                    if (KeepsEvery == 0 || ++_taken % KeepsEvery != 0)
                    {
                        _spool.Remove(taken.Id.Value);
                    }

                    break;
                case StoreOperation.DeferSpooled deferred when _spool.TryGetValue(deferred.Id.Value, out var row):
                    _spool[row.Id.Value] = row with
                    {
                        Attempts = deferred.Attempts,
                        NextAttempt = deferred.NextAttempt,
                        LastError = deferred.LastError,
                    };
                    break;
                case StoreOperation.MarkSpooled marked
                    when _spool.TryGetValue(marked.Id.Value, out var row) && row.Remote is { } remote:
                    var marks = (remote.Marks & ~marked.Removed) | marked.Added;
                    _spool[row.Id.Value] = row with { Remote = remote with { Marks = marks } };
                    break;
                default:
                    Outbound.Write(operation);
                    break;
            }
        }
    }

    public MailboxImage? Load(MailboxId mailbox) =>
        _boxes.TryGetValue(mailbox.Value, out var box) ? box.Image(mailbox) : null;

    public FolderView Inbox(MailboxId mailbox) => _boxes[mailbox.Value].View;

    public SpoolMailboxes Due(MailboxId? from, DateTimeOffset now, int limit)
    {
        var waiting = _spool.Values.Where(row => row.Remote is null).GroupBy(row => row.Mailbox)
            .Where(group => from is null || Order(group.Key).CompareTo(Order(from.Value)) >= 0)
            .OrderBy(group => Order(group.Key)).ToList();
        return new(
            [
                .. waiting.Take(limit).Where(group => group.Any(row => row.NextAttempt <= now))
                    .Select(group => group.Key),
            ],
            waiting.Count > limit ? waiting[limit].Key : null);
    }

    public ImmutableArray<SpoolRow> Due(MailboxId mailbox, DateTimeOffset until, int limit) =>
    [
        .. _spool.Values.Where(row => row.Remote is null && row.Mailbox == mailbox && row.NextAttempt <= until)
            .OrderBy(row => row.NextAttempt).Take(limit),
    ];

    public SpoolRow? Find(SpoolId id) => _spool.GetValueOrDefault(id.Value);

    public DateTimeOffset? OldestSpooled() => _spool.Values.FirstOrDefault(row => !row.IsParked)?.Queued;

    private static (int Shard, long Number) Order(MailboxId mailbox) => (mailbox.Shard, mailbox.Value);

    private string? Fault(StoreOperation operation, List<StoreOperation> written)
    {
        switch (operation)
        {
            case StoreOperation.InsertMessage { Mailbox: var mailbox } insert:
                var last = written.OfType<StoreOperation.InsertMessage>()
                    .LastOrDefault(earlier => earlier.Mailbox == mailbox);
                return !_boxes.TryGetValue(mailbox.Value, out var box) ? "no such mailbox"
                    : insert.Number.Value <= (last?.Number.Value ?? box.LastNumber) ? "number given before"
                    : insert.Uid.Value <= (last?.Uid.Value ?? box.LastUid) ? "UID given before"
                    : insert.ModSeq.Value <= (last?.ModSeq.Value ?? box.ModSeq) ? "MODSEQ given before"
                    : null;
            case StoreOperation.InsertBody body:
                // A primary key also holds within a transaction. A message can be forwarded to a shard that then moves
                // to the accepting node, whose spool commit shares a transaction with the delivery.
                var isTaken = _bodies.ContainsKey(body.Body.Value)
                    || written.OfType<StoreOperation.InsertBody>().Any(earlier => earlier.Body == body.Body);
                return isTaken && !TakesBodiesAgain ? "body committed before" : null;
            case StoreOperation.DeleteMessages delete:
                // A transaction never removes a message that it adds, because no client has seen it yet.
                var gone = written.OfType<StoreOperation.DeleteMessages>()
                    .Where(earlier => earlier.Mailbox == delete.Mailbox).SelectMany(earlier => earlier.Numbers);
                return delete.Numbers.Except(gone).Count(number => _boxes[delete.Mailbox.Value].Has(number))
                    == delete.Numbers.Length ? null : "not there";
            case StoreOperation.TakeSpooled taken:
                return _spool.ContainsKey(taken.Id.Value)
                    && !written.OfType<StoreOperation.TakeSpooled>().Any(earlier => earlier.Id == taken.Id)
                    ? null : "no such row";
            case StoreOperation.RecordReceipt { Key: var key } when !IgnoresKeys:
                return Receipts.IsUsed(key) || written.OfType<StoreOperation.RecordReceipt>().Any(earlier =>
                    earlier.Key with { Sequence = key.Sequence } == key && earlier.Key.Sequence >= key.Sequence)
                    ? "key used before" : null;
            case StoreOperation.CountSent count:
                return Outbound.Fault(count, written);
            default:
                return null;
        }
    }

    private sealed class Box
    {
        public FolderView View { get; private set; } =
            new(FolderId.Inbox, new UidValidity(1), new Uid(1), default, [], []);

        public long LastNumber { get; private set; }

        public uint LastUid { get; private set; }

        public long ModSeq => View.HighestModSeq.Value;

        public bool Has(MessageNumber number) => View.Find(number) is not null;

        public void Insert(StoreOperation.InsertMessage message)
        {
            (LastNumber, LastUid) = (message.Number.Value, message.Uid.Value);
            Write(message.ModSeq, View.Messages().Append(new FolderMessage(
                message.Number, message.Uid, message.ModSeq, message.Body, message.Octets, message.WireOctets, 0,
                message.Traits, message.Flags, 0)));
        }

        public void Delete(StoreOperation.DeleteMessages delete) =>
            Write(delete.ModSeq, View.Messages().Where(row => !delete.Numbers.Contains(row.Number)));

        public void SetFlags(StoreOperation.SetFlags set) => Write(set.ModSeq, View.Messages().Select(
            row => set.Numbers.Contains(row.Number)
                ? row with { Flags = (row.Flags & ~set.Removed) | set.Added, ModSeq = set.ModSeq } : row));

        public MailboxImage Image(MailboxId mailbox) => new(
            mailbox,
            new TenantId(1),
            new MessageNumber(LastNumber),
            new ModSeq(ModSeq),
            [new FolderImage(FolderId.Inbox, "INBOX", new UidValidity(1), new Uid(LastUid + 1), new ModSeq(ModSeq))],
            [.. View.Messages().Select(row => new MessageEntry(row.Number, row.Body, row.Octets, row.WireOctets))]);

        private void Write(ModSeq modSeq, IEnumerable<FolderMessage> rows) =>
            View = new(View.Folder, View.UidValidity, new Uid(LastUid + 1), modSeq, [], [.. rows]);
    }
}
