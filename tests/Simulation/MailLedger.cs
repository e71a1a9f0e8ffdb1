using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using MailCluster.Simulation.Store;

namespace MailCluster.Simulation;

/// <summary>
/// Compares the replies that clients received with what the database committed, at every commit and every reply. It
/// checks I1 (no loss), I2 (exactly once), I3 (one writer), I4 (increasing numbers), I5 (only marked messages are
/// removed), I9 (tenant isolation), and I11 for POP3.
/// </summary>
internal sealed class MailLedger(Func<ShardId, ShardRow> shards, MailRows rows, MailFeatures features, Events events)
{
    private readonly SortedDictionary<long, Message> _messages = [];
    private readonly SortedDictionary<long, Box> _boxes = [];
    private readonly SortedDictionary<long, (long Mailbox, long Body)> _spool = [];
    private readonly Dictionary<ShardEpoch, NodePeer> _writers = [];

    public MoveLedger Moves => field ??= new((body, mailbox) => _messages[IdOf(body)].To.Contains(mailbox));

    public int Delivered { get; private set; }

    public int Spooled { get; private set; }

    /// <summary>The number of attempts that were deferred because their mailbox was held.</summary>
    public int Held { get; private set; }

    public int Acknowledged { get; private set; }

    public int Removed { get; private set; }

    public int Opened { get; private set; }

    /// <summary>The number of committed rows that are still in the spool.</summary>
    public int Waiting => _spool.Count;

    /// <summary>Copies have bodies of their own, so the last line of the text identifies the message.</summary>
    public static string TextOf(BodyId body) => FormattableString.Invariant($"Subject: test\r\n\r\n{body.Value}\r\n");

    public void Add(MailboxId mailbox) => _boxes.Add(mailbox.Value, new Box());

    /// <param name="hasText">False for a copy by IMAP, whose body the simulation does not store.</param>
    public void Sending(BodyId body, ImmutableArray<MailboxId> to, bool hasText) =>
        _messages.Add(body.Value, new Message(to, hasText));

    /// <param name="verdict">The reply, or null if the connection broke before it arrived.</param>
    public void Answered(BodyId body, AcceptVerdict? verdict)
    {
        var message = _messages[body.Value];
        message.Verdict = verdict;
        message.IsAnswered = true;
        events.Add($"answer body {body.Value} {verdict?.ToString() ?? "none"}");
        if (verdict == AcceptVerdict.Committed)
        {
            Acknowledged++;
        }

        CheckAnswer(body.Value, message);
    }

    /// <summary>Records the messages that QUIT is about to remove.</summary>
    public void Marking(MailboxId mailbox, ImmutableArray<MessageNumber> numbers) =>
        _boxes[mailbox.Value].Marked.UnionWith(numbers.Select(number => number.Value));

    /// <param name="isRemoved">
    /// Whether the client was told that the messages were removed. If not, nothing is checked.
    /// </param>
    public void QuitAnswered(MailboxId mailbox, ImmutableArray<MessageNumber> numbers, bool isRemoved)
    {
        events.Add($"answer quit {mailbox.Value} {isRemoved}");
        if (!isRemoved)
        {
            return;
        }

        foreach (var number in numbers)
        {
            if (_boxes[mailbox.Value].Present.ContainsKey(number.Value))
            {
                throw new InvariantBrokenException(
                    "POP3", $"QUIT of mailbox {mailbox.Value} was answered +OK and message {number.Value} is there.");
            }

            _boxes[mailbox.Value].KnownRemoved.Add(number.Value);
        }
    }

    /// <summary>
    /// Returns what a maildrop that is opened now must reflect (I11): the messages that were shown before or
    /// acknowledged without the spool, and the removals that were acknowledged.
    /// </summary>
    public (ImmutableArray<long> Present, ImmutableArray<long> Removed) Expected(MailboxId mailbox)
    {
        var box = _boxes[mailbox.Value];
        return ([.. box.Present.Where(row => row.Value.IsKnown).Select(row => row.Key)], [.. box.KnownRemoved]);
    }

    public void OpenAnswered(
        MailboxId mailbox, (ImmutableArray<long> Present, ImmutableArray<long> Removed) expected,
        MaildropSnapshot snapshot)
    {
        var box = _boxes[mailbox.Value];
        events.Add($"answer open {mailbox.Value} {snapshot.Messages.Length}");
        Opened++;
        var last = 0L;
        var shown = new HashSet<long>();
        foreach (var entry in snapshot.Messages)
        {
            if (entry.Number.Value <= last || !box.Given.TryGetValue(entry.Number.Value, out var row)
                || row.Body != entry.Body.Value)
            {
                throw new InvariantBrokenException(
                    "POP3", $"Mailbox {mailbox.Value} shows message {entry.Number.Value} that is not committed.");
            }

            last = entry.Number.Value;
            row.IsKnown = true;
            shown.Add(last);
        }

        if (shown.Overlaps(expected.Removed))
        {
            throw new InvariantBrokenException("I11", $"Mailbox {mailbox.Value} shows a message that was removed.");
        }

        foreach (var number in expected.Present)
        {
            if (!shown.Contains(number) && box.Present.ContainsKey(number))
            {
                throw new InvariantBrokenException(
                    "I11", $"Mailbox {mailbox.Value} does not show message {number}, which was there before.");
            }
        }
    }

    /// <summary>Records a commit unit at the instant it is committed.</summary>
    public void Committed(NodePeer writer, CommitUnit unit)
    {
        foreach (var operation in unit.Operations)
        {
            switch (operation)
            {
                case StoreOperation.InsertMessage insert:
                    CheckWriter(writer, unit, insert.Mailbox);
                    Insert(insert, unit.Operations[0] is StoreOperation.TakeSpooled);
                    break;
                case StoreOperation.DeleteMessages delete:
                    CheckWriter(writer, unit, delete.Mailbox);
                    Delete(delete);
                    break;
                case StoreOperation.SetFlags set:
                    CheckWriter(writer, unit, set.Mailbox);
                    break;
                case StoreOperation.InsertSpool spooled:
                    Spool(spooled.Row);
                    break;
                case StoreOperation.DeferSpooled { LastError: HeldMailboxes.Reason }:
                    Held++;
                    break;
                case StoreOperation.TakeSpooled taken:
                    Take(taken, unit);
                    break;
            }
        }

        events.Add($"commit node {writer.Id.Value}/{writer.Incarnation.Value} {unit.Operations.Count}");
    }

    /// <summary>Runs the final checks, after all faults have ended and the cluster has settled.</summary>
    public void CheckEnd()
    {
        foreach (var (body, message) in _messages)
        {
            CheckAnswer(body, message);
            if (_spool.FirstOrDefault(row => row.Value.Body == body) is { Key: > 0 } waiting)
            {
                var (mailbox, _) = waiting.Value;
                throw new InvariantBrokenException(
                    "I1", $"Row {waiting.Key} of message {body} to mailbox {mailbox} is in the spool at the end.");
            }

            var count = message.In.Count;
            if (message.Verdict is null ? count != 0 && count != message.To.Length : !IsAsAnswered(message, count))
            {
                throw new InvariantBrokenException(
                    "I2", $"Message {body} ({message.Verdict}) is in {count} of {message.To.Length} mailboxes.");
            }
        }
    }

    private static bool IsAsAnswered(Message message, int count) =>
        count == (message.Verdict == AcceptVerdict.Committed ? message.To.Length : 0);

    private long IdOf(BodyId body) => rows.TextOf(body) is { } text
        ? long.Parse(text.AsSpan(text.IndexOf("\r\n\r\n", StringComparison.Ordinal)), CultureInfo.InvariantCulture)
        : body.Value;

    private void CheckAnswer(long body, Message message)
    {
        if (message.Verdict == AcceptVerdict.Committed)
        {
            foreach (var mailbox in message.To)
            {
                // A redirected copy is made when the row of the redirecting mailbox is delivered.
                var isSpooled = _spool.ContainsValue((mailbox.Value, body))
                    || (mailbox == features.RedirectTarget && features.Redirecting is { } via
                        && _spool.ContainsValue((via.Value, body)));
                if (!message.In.ContainsKey(mailbox.Value) && !isSpooled)
                {
                    throw new InvariantBrokenException(
                        "I1", $"Message {body} was acknowledged and is nowhere for mailbox {mailbox.Value}.");
                }

                if (!message.WasSpooled)
                {
                    _boxes[mailbox.Value].Given[message.In[mailbox.Value]].IsKnown = true;
                }
            }
        }
        else if (message.Verdict is not null && (message.In.Count > 0 || message.WasSpooled))
        {
            throw new InvariantBrokenException("I2", $"Message {body} was answered {message.Verdict} and is written.");
        }
    }

    private void CheckWriter(NodePeer writer, CommitUnit unit, MailboxId mailbox)
    {
        var shard = shards(ShardId.Of(mailbox));
        var guards = unit.Guards.Where(guard => guard.Shard == shard.Shard).ToArray();
        if (guards is not [var guard] || shard.Owner != writer || shard.Epoch != guard.Epoch)
        {
            throw new InvariantBrokenException(
                "I3",
                $"Node {writer} wrote mailbox {mailbox.Value} under {string.Join(' ', guards)}, and it is {shard}.");
        }

        if (!_writers.TryAdd(guard, writer) && _writers[guard] != writer)
        {
            throw new InvariantBrokenException("I3", $"{writer} and {_writers[guard]} wrote under {guard}.");
        }
    }

    private void Insert(StoreOperation.InsertMessage insert, bool isFromSpool)
    {
        var box = _boxes[insert.Mailbox.Value];
        var number = insert.Number.Value;
        if (number <= box.LastNumber || insert.ModSeq.Value <= box.ModSeq || insert.Uid.Value <= box.LastUid)
        {
            throw new InvariantBrokenException(
                "I4", $"Mailbox {insert.Mailbox.Value} gave {insert} after number {box.LastNumber}.");
        }

        var isMoved = Moves.Inserted(insert.Body, insert.Mailbox);
        if (!_messages.TryGetValue(IdOf(insert.Body), out var message)
            || !(isMoved || message.To.Contains(insert.Mailbox)))
        {
            throw new InvariantBrokenException(
                "I9", $"Message {insert.Body.Value} is in mailbox {insert.Mailbox.Value}, to which it was not sent.");
        }

        if (!isMoved && !message.In.TryAdd(insert.Mailbox.Value, number))
        {
            throw new InvariantBrokenException(
                "I2", $"Message {insert.Body.Value} is in mailbox {insert.Mailbox.Value} twice.");
        }

        if (!isMoved && message.HasText)
        {
            var text = rows.TextOf(insert.Body)
                ?? throw new InvariantBrokenException("I1", $"Message {insert.Body.Value} has no stored body.");
            features.Check(insert, text, isFromSpool);
        }

        (box.LastNumber, box.ModSeq, box.LastUid) = (number, insert.ModSeq.Value, insert.Uid.Value);
        var row = new Row(insert.Body.Value);
        box.Given.Add(number, row);
        box.Present.Add(number, row);
        Delivered++;
    }

    private void Delete(StoreOperation.DeleteMessages delete)
    {
        var box = _boxes[delete.Mailbox.Value];
        if (delete.ModSeq.Value <= box.ModSeq)
        {
            throw new InvariantBrokenException("I4", $"Mailbox {delete.Mailbox.Value} gave MODSEQ {delete.ModSeq}.");
        }

        box.ModSeq = delete.ModSeq.Value;
        foreach (var number in delete.Numbers)
        {
            if (!(box.Marked.Contains(number.Value) || Moves.Removed(delete.Mailbox, number))
                || !box.Present.Remove(number.Value))
            {
                throw new InvariantBrokenException(
                    "I5", $"Message {number.Value} of mailbox {delete.Mailbox.Value} was removed and not marked.");
            }

            Removed++;
        }
    }

    private void Spool(SpoolRow row)
    {
        var message = _messages[IdOf(row.Body)];
        if (message.In.ContainsKey(row.Mailbox.Value) || _spool.ContainsValue((row.Mailbox.Value, IdOf(row.Body))))
        {
            throw new InvariantBrokenException("I2", $"Message {row.Body.Value} is spooled twice.");
        }

        message.WasSpooled = true;
        _spool.Add(row.Id.Value, (row.Mailbox.Value, IdOf(row.Body)));
        Spooled++;
    }

    private void Take(StoreOperation.TakeSpooled taken, CommitUnit unit)
    {
        if (!_spool.Remove(taken.Id.Value, out var row))
        {
            throw new InvariantBrokenException("I2", $"Row {taken.Id.Value} of the spool was taken twice.");
        }

        if (!unit.Operations.OfType<StoreOperation.InsertMessage>().Any(
            insert => insert.Mailbox.Value == row.Mailbox && IdOf(insert.Body) == row.Body))
        {
            throw new InvariantBrokenException("I1", $"Row {taken.Id.Value} was taken without its message.");
        }
    }

    private sealed class Message(ImmutableArray<MailboxId> to, bool hasText)
    {
        public bool HasText => hasText;

        public ImmutableArray<MailboxId> To => to;

        /// <summary>The message's number in each mailbox, including mailboxes that it was removed from.</summary>
        public SortedDictionary<long, long> In { get; } = [];

        public AcceptVerdict? Verdict { get; set; }

        public bool IsAnswered { get; set; }

        public bool WasSpooled { get; set; }
    }

    private sealed class Box
    {
        public SortedDictionary<long, Row> Given { get; } = [];

        public SortedDictionary<long, Row> Present { get; } = [];

        public HashSet<long> Marked { get; } = [];

        /// <summary>Messages whose removal was acknowledged.</summary>
        public HashSet<long> KnownRemoved { get; } = [];

        public long LastNumber { get; set; }

        public long ModSeq { get; set; }

        public uint LastUid { get; set; }
    }

    private sealed class Row(long body)
    {
        public long Body => body;

        /// <summary>Whether a client knows that the message exists.</summary>
        public bool IsKnown { get; set; }
    }
}
