using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Caches the counters of recently written mailboxes. The data directory is locked and nothing else writes them, so the
/// cache always matches the database. It is cleared after a rollback.
/// </summary>
internal sealed class CounterCache(Database database, int tombstonesPerMailbox)
{
    private const int MailboxesMax = 16_384;

    /// <summary>Selects one row per folder. Each is added to the counters of the earlier rows.</summary>
    private static readonly (string Sql, Func<ISqlRow, MailboxCounters?, MailboxCounters> Add) Load = DeclareLoad();

    private readonly Dictionary<long, MailboxCounters> _mailboxes = [];
    private readonly List<FolderCounters> _dirtyFolders = [];
    private readonly List<MailboxCounters> _dirtyMailboxes = [];
    private readonly List<(long Mailbox, long Octets)> _written = [];
    private readonly List<long> _resized = [];
    private readonly Statement _load = database.Get(Load.Sql);

    private readonly Statement _writeFolder = database.Get("""
        UPDATE folder SET uid_next = ?, highest_modseq = ?, last_number = ?, octets = ?, oldest = ?
        WHERE mailbox = ? AND id = ?
        """);

    private readonly Statement _writeMailbox = database.Get("""
        UPDATE mailbox SET last_number = ?, modseq = ?, tombstones = ?, tombstone_floor = ?, is_warned = ?
        WHERE id = ?
        """);

    // Finds the newest tombstone of the older half. Tombstones with the same MODSEQ are deleted together.
    private readonly Statement _tombstoneCut = database.Get(
        "SELECT modseq FROM tombstone WHERE mailbox = ? ORDER BY modseq LIMIT 1 OFFSET ?");

    private readonly Statement _tombstoneTrim = database.Get("DELETE FROM tombstone WHERE mailbox = ? AND modseq <= ?");

    /// <summary>Returns null if the mailbox does not exist.</summary>
    public MailboxCounters? Find(long mailbox)
    {
        if (_mailboxes.TryGetValue(mailbox, out var known))
        {
            return known;
        }

        _load.Bind(1, mailbox);
        MailboxCounters? counters = null;
        var row = new SqliteRow(_load);
        while (_load.Step())
        {
            counters = Load.Add(row, counters);
        }

        _load.Reset();
        if (counters is not null)
        {
            _mailboxes.Add(mailbox, counters);
        }

        return counters;
    }

    public void Dirty(FolderCounters folder)
    {
        if (!folder.IsDirty)
        {
            folder.IsDirty = true;
            _dirtyFolders.Add(folder);
        }
    }

    public void Dirty(MailboxCounters mailbox)
    {
        if (!mailbox.IsDirty)
        {
            mailbox.IsDirty = true;
            _dirtyMailboxes.Add(mailbox);
        }
    }

    /// <summary>Notes a change of the mailbox's size that no folder has caused.</summary>
    public void Resized(MailboxCounters mailbox) => _resized.Add(mailbox.Mailbox);

    /// <summary>Starts a new transaction by forgetting which mailboxes the previous one wrote.</summary>
    public void Begin()
    {
        _written.Clear();
        _resized.Clear();
    }

    /// <summary>Updates the usage cache. Call it after the transaction is committed.</summary>
    public void Publish(UsageCache usage)
    {
        foreach (var (mailbox, octets) in _written)
        {
            usage.Committed(mailbox, octets);
        }
    }

    /// <summary>Writes each changed row once.</summary>
    public void Flush()
    {
        foreach (var folder in _dirtyFolders)
        {
            _writeFolder.Bind(1, folder.UidNext);
            _writeFolder.Bind(2, folder.HighestModSeq);
            _writeFolder.Bind(3, folder.LastNumber);
            _writeFolder.Bind(4, folder.Octets);
            _writeFolder.Bind(5, folder.Oldest);
            _writeFolder.Bind(6, folder.Mailbox.Mailbox);
            _writeFolder.Bind(7, folder.Folder);
            _writeFolder.Run();
            _written.Add((folder.Mailbox.Mailbox, folder.Mailbox.Octets()));
            folder.IsDirty = false;
        }

        foreach (var mailbox in _dirtyMailboxes)
        {
            TrimTombstones(mailbox);
            _writeMailbox.Bind(1, mailbox.LastNumber);
            _writeMailbox.Bind(2, mailbox.ModSeq);
            _writeMailbox.Bind(3, mailbox.Tombstones);
            _writeMailbox.Bind(4, mailbox.TombstoneFloor);
            _writeMailbox.Bind(5, mailbox.IsWarned ? 1 : 0);
            _writeMailbox.Bind(6, mailbox.Mailbox);
            _writeMailbox.Run();
            mailbox.IsDirty = false;
        }

        foreach (var mailbox in _resized)
        {
            _written.Add((mailbox, Find(mailbox)?.Octets() ?? 0));
        }

        _resized.Clear();
        _dirtyFolders.Clear();
        _dirtyMailboxes.Clear();
        if (_mailboxes.Count > MailboxesMax)
        {
            _mailboxes.Clear();
        }
    }

    public void Forget()
    {
        _mailboxes.Clear();
        _dirtyFolders.Clear();
        _dirtyMailboxes.Clear();
    }

    private static (string, Func<ISqlRow, MailboxCounters?, MailboxCounters>) DeclareLoad()
    {
        var fields = new SqlFields();
        var mailbox = DeclareMailbox(fields);
        var id = fields.NumberOrNull("f.id");
        var uidNext = fields.Number("f.uid_next");
        var highestModSeq = fields.Number("f.highest_modseq");
        var lastNumber = fields.Number("f.last_number");
        var octets = fields.Number("f.octets");
        var oldest = fields.Number("f.oldest");
        var list = fields.Complete().Sql;
        return ($"SELECT {list} FROM mailbox m LEFT JOIN folder f ON f.mailbox = m.id WHERE m.id = ?", Add);

        MailboxCounters Add(ISqlRow row, MailboxCounters? counters)
        {
            counters ??= mailbox(row);
            if (id(row) is { } number)
            {
                var folder = new FolderCounters(counters, (int)number)
                {
                    UidNext = uidNext(row),
                    HighestModSeq = highestModSeq(row),
                    LastNumber = lastNumber(row),
                    Octets = octets(row),
                    Oldest = oldest(row),
                };
                counters.Add(folder);
                counters.LastNumber = Math.Max(counters.LastNumber, folder.LastNumber);
                counters.ModSeq = Math.Max(counters.ModSeq, folder.HighestModSeq);
            }

            return counters;
        }
    }

    private static Func<ISqlRow, MailboxCounters> DeclareMailbox(SqlFields fields)
    {
        var id = fields.Number("m.id");
        var lastNumber = fields.Number("m.last_number");
        var modSeq = fields.Number("m.modseq");
        var tombstones = fields.Number("m.tombstones");
        var floor = fields.Number("m.tombstone_floor");
        var isWarned = fields.Flag("m.is_warned");
        var collectionOctets = fields.Number("m.collection_octets");
        return row => new(id(row))
        {
            LastNumber = lastNumber(row),
            ModSeq = modSeq(row),
            Tombstones = tombstones(row),
            TombstoneFloor = floor(row),
            IsWarned = isWarned(row),
            CollectionOctets = collectionOctets(row),
        };
    }

    private void TrimTombstones(MailboxCounters mailbox)
    {
        if (mailbox.Tombstones <= 2L * tombstonesPerMailbox)
        {
            return;
        }

        _tombstoneCut.Bind(1, mailbox.Mailbox);
        _tombstoneCut.Bind(2, mailbox.Tombstones - tombstonesPerMailbox - 1);
        var floor = _tombstoneCut.Step() ? _tombstoneCut.Long(0) : 0;
        _tombstoneCut.Reset();
        _tombstoneTrim.Bind(1, mailbox.Mailbox);
        _tombstoneTrim.Bind(2, floor);
        _tombstoneTrim.Run();
        mailbox.Tombstones -= database.Changes;
        mailbox.TombstoneFloor = Math.Max(mailbox.TombstoneFloor, floor);
    }
}
