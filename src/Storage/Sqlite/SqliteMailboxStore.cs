using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Mailboxes;

namespace MailCluster.Storage.Sqlite;

/// <summary>The reads of a mailbox's actor in SQLite. Each runs on one of the reader threads.</summary>
internal sealed class SqliteMailboxStore(Readers readers) : IMailboxStore
{
    public ValueTask<MailboxImage?> LoadAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        new(readers.Ask(database => Load(database, mailbox, inboxMax: null), cancellationToken));

    ValueTask<MailboxImage?> IMailboxStore.LoadBriefAsync(
        MailboxId mailbox, int inboxMax, CancellationToken cancellationToken) =>
        new(readers.Ask(database => Load(database, mailbox, inboxMax), cancellationToken));

    public ValueTask<ImportStanding> FindImportAsync(
        MailboxId mailbox, string key, string? foreignUniqueId, CancellationToken cancellationToken) =>
        new(readers.Ask(database => FindImport(database, mailbox, key, foreignUniqueId), cancellationToken));

    private static ImportStanding FindImport(Database database, MailboxId mailbox, string key, string? foreignUniqueId)
    {
        const string FindMark = "SELECT 1 FROM import_mark WHERE mailbox = ? AND source = ?";
        const string FindUniqueId = "SELECT 1 FROM foreign_unique_id WHERE mailbox = ? AND unique_id = ?";
        if (IsThere(database, FindMark, mailbox, key))
        {
            return ImportStanding.Imported;
        }

        if (foreignUniqueId is not null && IsThere(database, FindUniqueId, mailbox, foreignUniqueId))
        {
            return ImportStanding.UniqueIdTaken;
        }

        return ImportStanding.New;
    }

    private static bool IsThere(Database database, string sql, MailboxId mailbox, string key)
    {
        var find = database.Get(sql);
        find.Bind(1, mailbox.Value);
        find.Bind(2, key);
        var there = find.Step();
        find.Reset();
        return there;
    }

    /// <param name="inboxMax">Null for a full load.</param>
    private static MailboxImage? Load(Database database, MailboxId mailbox, int? inboxMax)
    {
        // All queries use one snapshot. A commit between two of them would show a message without its counter.
        database.Get("BEGIN").Run();
        try
        {
            var head = database.Get("""
                SELECT tenant, last_number, modseq, is_warned, next_folder, next_uidvalidity, collection_octets
                FROM mailbox WHERE id = ?
                """);
            head.Bind(1, mailbox.Value);
            if (!head.Step())
            {
                head.Reset();
                return null;
            }

            var tenant = new TenantId(head.Long(0));
            var lastNumber = head.Long(1);
            var modSeq = head.Long(2);
            var isWarned = head.Long(3) != 0;
            var nextFolder = new FolderId((int)head.Long(4));
            var nextValidity = new UidValidity((uint)head.Long(5));
            var collectionOctets = head.Long(6);
            head.Reset();

            // A delivery advances only its folder's counters, so the folders may raise those of the mailbox.
            var folders = Folders(database, mailbox, ref lastNumber, ref modSeq);
            var isBrief = inboxMax is not null;
            var inbox = Inbox(database, mailbox, inboxMax ?? int.MaxValue, out var importedIds);
            var keywords = Keywords(database, mailbox);
            var takenNumbers = TakenNumbers(database, mailbox, isBrief);

            // Finding the unused keywords reads all messages, so it is done only if the mailbox has many keywords.
            var checksKeywords = !isBrief && keywords.Length >= FolderBook.KeywordsCheckedFrom;
            var checksMoreKeywords = !isBrief && keywords.Length > KeywordSet.FirstCount;
            return new MailboxImage(
                mailbox, tenant, new MessageNumber(lastNumber), new ModSeq(modSeq), folders, inbox ?? [], importedIds,
                takenNumbers, isWarned)
            {
                Keywords = keywords,
                NextFolder = nextFolder,
                NextUidValidity = nextValidity,
                UnusedKeywords = checksKeywords ? ~UsedKeywords(database, mailbox) : 0,
                UnusedMoreKeywords = checksMoreKeywords ? UnusedMore(database, mailbox) : default,
                IsBrief = isBrief,
                IsInboxListed = inbox is not null,
                UnfinishedCopy = FindCopy(database, mailbox),
                CollectionOctets = collectionOctets,
            };
        }
        finally
        {
            database.Rollback();
        }
    }

    private static ImmutableArray<FolderImage> Folders(Database database, MailboxId mailbox, ref long lastNumber,
        ref long modSeq)
    {
        var rows = database.GetShared(MailboxSql.ListFolders.Sql);
        rows.Bind(1, mailbox.Value);
        var folders = ImmutableArray.CreateBuilder<FolderImage>(1);
        while (rows.Step())
        {
            var folder = MailboxSql.ListFolders.Read(new SqliteRow(rows));
            folders.Add(folder.Image);
            modSeq = Math.Max(modSeq, folder.Image.HighestModSeq.Value);
            lastNumber = Math.Max(lastNumber, folder.LastNumber);
        }

        rows.Reset();
        return folders.DrainToImmutable();
    }

    private static ImmutableArray<string> Keywords(Database database, MailboxId mailbox)
    {
        var rows = database.GetShared(KeywordSql.ListNames);
        rows.Bind(1, mailbox.Value);
        var names = ImmutableArray<string>.Empty;
        while (rows.Step())
        {
            names = names.Add(rows.Text(0));
        }

        rows.Reset();
        return names;
    }

    private static KeywordSet UnusedMore(Database database, MailboxId mailbox)
    {
        var rows = database.GetShared(KeywordSql.ListMoreInUse);
        rows.Bind(1, mailbox.Value);
        var unused = KeywordSql.AllMore;
        while (rows.Step())
        {
            unused = unused.Except(new(0, rows.Text(0)));
        }

        rows.Reset();
        return unused;
    }

    private static long UsedKeywords(Database database, MailboxId mailbox)
    {
        var rows = database.Get("SELECT DISTINCT keywords FROM message WHERE mailbox = ?");
        rows.Bind(1, mailbox.Value);
        var bits = 0L;
        while (rows.Step())
        {
            bits |= rows.Long(0);
        }

        rows.Reset();
        return bits;
    }

    private static UnfinishedCopy? FindCopy(Database database, MailboxId mailbox)
    {
        var rows = database.GetShared(UnfinishedCopySql.Find.Sql);
        rows.Bind(1, mailbox.Value);
        var copy = new UnfinishedCopySql.Reader();
        var row = new SqliteRow(rows);
        while (rows.Step())
        {
            copy.Add(UnfinishedCopySql.Find.Read(row));
        }

        rows.Reset();
        return copy.Build();
    }

    private static ImmutableArray<MessageNumber> TakenNumbers(Database database, MailboxId mailbox, bool isBrief)
    {
        var rows = database.GetShared(isBrief ? MailboxSql.ListTakenNumbersAhead : MailboxSql.ListTakenNumbers);
        rows.Bind(1, mailbox.Value);
        ImmutableArray<MessageNumber>.Builder? numbers = null;
        while (rows.Step())
        {
            numbers ??= ImmutableArray.CreateBuilder<MessageNumber>();
            numbers.Add(new MessageNumber(rows.Long(0)));
        }

        rows.Reset();
        return numbers?.DrainToImmutable() ?? [];
    }

    /// <summary>Returns null if INBOX has more than <paramref name="inboxMax"/> messages.</summary>
    private static ImmutableArray<MessageEntry>? Inbox(
        Database database, MailboxId mailbox, int inboxMax, out ForeignUniqueIds? importedIds)
    {
        // The messages are counted first, so that the array is allocated once at its final size.
        var count = database.GetShared(MailboxSql.CountInbox);
        count.Bind(1, mailbox.Value);
        var messages = count.Step() ? count.Long(0) : 0;
        count.Reset();
        if (messages > inboxMax)
        {
            importedIds = null;
            return null;
        }

        var entries = ImmutableArray.CreateBuilder<MessageEntry>((int)messages);
        var rows = database.GetShared(MailboxSql.ListInbox.Sql);
        var row = new SqliteRow(rows);
        rows.Bind(1, mailbox.Value);
        rows.Bind(2, inboxMax);
        var foreignIds = new ForeignUniqueIds.Builder();
        while (rows.Step())
        {
            var (entry, importedId) = MailboxSql.ListInbox.Read(row);
            entries.Add(entry);
            if (importedId is not null)
            {
                foreignIds.Add(entry.Number, importedId);
            }
        }

        rows.Reset();
        importedIds = foreignIds.Build();
        return entries.DrainToImmutable();
    }
}
