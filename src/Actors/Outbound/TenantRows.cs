using System.Collections.Immutable;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Outbound;

/// <summary>The rows of one queue that are in memory, and what is known of the others. For one actor.</summary>
internal sealed class TenantRows(QueueKey queue, int most, DateTimeOffset created)
{
    private readonly Queue<SpoolRow> _waiting = new();

    // Waiting here or under way: a read gives them again.
    private readonly HashSet<SpoolId> _known = [];

    // Ended while a read was under way, whose answer may still have them.
    private readonly HashSet<SpoolId> _ended = [];
    private bool _isStale;
    private long _highestRead;
    private DateTimeOffset _knownSince = created;
    private bool _discardsRead;

    public QueueKey Queue => queue;

    /// <summary>The domain's, or a separate one when the tenant has a route of its own.</summary>
    public required DomainPace Pace { get; init; }

    /// <summary>The tenant's own route is down: until then rows are deferred without a connection.</summary>
    public (SendEnd.Unreachable Why, DateTimeOffset Until)? RouteFailure { get; set; }

    public bool HasWaiting => _waiting.Count > 0;

    /// <summary>The store may have more that is due.</summary>
    public bool HasMore { get; private set; }

    public bool IsReading { get; private set; }

    /// <summary>The tenant has reached a limit: nothing of this queue is sent before this time.</summary>
    public DateTimeOffset RestsUntil { get; set; }

    /// <summary>Nothing of it is waiting here or under way.</summary>
    public bool IsIdle => _known.Count == 0;

    /// <summary>Rows to ask for, so that those that are known already do not hide the others.</summary>
    public int ReadLimit => most + _known.Count;

    /// <summary>Committed just now.</summary>
    /// <param name="rows">Empty: they are to be read.</param>
    public void Arrived(ImmutableArray<SpoolRow> rows)
    {
        if (IsReading || HasMore || rows.IsEmpty || _waiting.Count + rows.Length > most || rows.Any(MayBeOutdated))
        {
            HasMore = true;
            _isStale = IsReading;
            return;
        }

        Add(rows);
    }

    /// <summary>Drops the waiting rows, and the result of a read under way, to read them from the store anew.</summary>
    public void Reload(DateTimeOffset now)
    {
        while (_waiting.TryDequeue(out var row))
        {
            _known.Remove(row.Id);
        }

        (_knownSince, _discardsRead) = (now, IsReading);
        Arrived([]);
    }

    public void ReadBegins() => (IsReading, _isStale, HasMore) = (true, false, false);

    /// <param name="rows">Null: the store could not be read.</param>
    public void ReadEnded(ImmutableArray<SpoolRow>? rows, bool isAll)
    {
        IsReading = false;
        HasMore = rows is null || !isAll || _isStale;
        if (rows is { } found && !_discardsRead)
        {
            Add(found);
            _highestRead = found.Aggregate(_highestRead, static (highest, row) => Math.Max(highest, row.Id.Value));
        }

        _discardsRead = false;
        _ended.Clear();
    }

    /// <summary>
    /// Copies of one message, as many as one transaction takes: they were accepted together and stand so.
    /// </summary>
    public ImmutableArray<SpoolRow> Take(int recipientsMax)
    {
        var first = _waiting.Dequeue();
        var rows = ImmutableArray.CreateBuilder<SpoolRow>();
        rows.Add(first);
        while (rows.Count < recipientsMax && _waiting.TryPeek(out var next) && IsTogether(first, next))
        {
            rows.Add(_waiting.Dequeue());
        }

        return rows.DrainToImmutable();
    }

    /// <summary>They are in the store as what was said of them, or as before.</summary>
    public void Ended(ImmutableArray<SpoolRow> rows, bool isSettled)
    {
        foreach (var row in rows)
        {
            _known.Remove(row.Id);
            if (IsReading)
            {
                _ended.Add(row.Id);
            }
        }

        if (!isSettled)
        {
            // Some of them may be settled all the same: only a read that begins from now on can tell.
            Arrived([]);
        }
    }

    /// <summary>
    /// News of a commit can come after a read has found the row and it was sent. Such a row is taken from the store.
    /// </summary>
    private bool MayBeOutdated(SpoolRow row) => row.Id.Value <= _highestRead || row.Queued <= _knownSince;

    private void Add(ImmutableArray<SpoolRow> rows)
    {
        foreach (var row in rows)
        {
            if (!_ended.Contains(row.Id) && _known.Add(row.Id))
            {
                _waiting.Enqueue(row);
            }
        }
    }

    /// <summary>
    /// 0: all ASCII. 1: UTF-8 in the domain only, which has an ASCII form. 2: UTF-8 in the local part. A transaction
    /// fails as a whole at a host without SMTPUTF8, so its recipients are all of one level.
    /// </summary>
    internal static int Utf8Level(string address) =>
        Ascii.IsValid(address) ? 0 : Ascii.IsValid(address.AsSpan(0, address.LastIndexOf('@') + 1)) ? 1 : 2;

    private static bool IsTogether(SpoolRow left, SpoolRow right) =>
        left.Body == right.Body && left.Envelope.Sender == right.Envelope.Sender
        && Utf8Level(left.Envelope.Recipient) == Utf8Level(right.Envelope.Recipient)
        && left.Envelope.Wishes.Return == right.Envelope.Wishes.Return
        && left.Envelope.Wishes.EnvelopeId == right.Envelope.Wishes.EnvelopeId
        && left.Remote!.ForwardedBy == right.Remote!.ForwardedBy
        && left.Remote!.HasFailed == right.Remote!.HasFailed
        && (left.Remote!.Marks & SpoolMarks.RequiresTls) == (right.Remote!.Marks & SpoolMarks.RequiresTls);
}
