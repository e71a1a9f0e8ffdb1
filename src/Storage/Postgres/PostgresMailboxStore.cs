using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using Npgsql;

namespace MailCluster.Storage.Postgres;

internal sealed class PostgresMailboxStore(ReadPool pool) : IMailboxStore
{
    private const string ListKeywords = $"SELECT name, 0::bigint FROM {KeywordSql.All} ORDER BY id";

    private static readonly string ListKeywordsAndUnused =
        $"SELECT name, CASE WHEN id + 1 = {FolderBook.KeywordsCheckedFrom} THEN "
        + "(SELECT ~coalesce(bit_or(keywords), 0) FROM message WHERE mailbox = $1) ELSE 0 END "
        + $"FROM {KeywordSql.All} ORDER BY id";

    public ValueTask<MailboxImage?> LoadAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        pool.ReadAsync(LoadAsync, (mailbox, (int?)null), cancellationToken);

    ValueTask<MailboxImage?> IMailboxStore.LoadBriefAsync(
        MailboxId mailbox, int inboxMax, CancellationToken cancellationToken) =>
        pool.ReadAsync(LoadAsync, (mailbox, (int?)inboxMax), cancellationToken);

    Task<byte[]?> IMailboxStore.SettleAsync(WriteKey key) => pool.WriteAsync(
        async (connection, stop) =>
        {
            object[] values = [key.Requester.Value, key.Slot, key.Sequence];
            _ = await Sql.RunAsync(connection, ReceiptSql.Cancel, stop, values).ConfigureAwait(false);
            return await Sql.ScalarAsync<byte[]>(connection, ReceiptSql.Find, stop, values).ConfigureAwait(false);
        },
        CancellationToken.None);

    public ValueTask<ImportStanding> FindImportAsync(
        MailboxId mailbox, string key, string? foreignUniqueId, CancellationToken cancellationToken) =>
        pool.ReadAsync(
            static async (connection, import, stop) =>
            {
                await using var command = new NpgsqlCommand(
                    "SELECT CASE WHEN EXISTS (SELECT FROM import_mark WHERE mailbox = $1 AND source = $2) THEN 1 "
                    + "WHEN EXISTS (SELECT FROM foreign_unique_id WHERE mailbox = $1 AND unique_id = $3) THEN 2 "
                    + "ELSE 0 END",
                    connection)
                {
                    Parameters =
                    {
                        new NpgsqlParameter<long> { TypedValue = import.Mailbox.Value },
                        new NpgsqlParameter<string> { TypedValue = import.Key },
                        new NpgsqlParameter<string?> { TypedValue = import.Foreign },
                    },
                };
                return (int)(await command.ExecuteScalarAsync(stop).ConfigureAwait(false))! switch
                {
                    1 => ImportStanding.Imported,
                    2 => ImportStanding.UniqueIdTaken,
                    _ => ImportStanding.New,
                };
            },
            (Mailbox: mailbox, Key: key, Foreign: foreignUniqueId),
            cancellationToken);

    /// <summary>Builds the queries that load a mailbox in one round trip and from one snapshot.</summary>
    /// <param name="inboxMax">Null for a full load.</param>
    private static NpgsqlBatch LoadStatements(NpgsqlConnection connection, MailboxId mailbox, int? inboxMax)
    {
        var isBrief = inboxMax is not null;
        var inbox = Of(mailbox, MailboxSql.ListInbox);
        inbox.Parameters.Add(new NpgsqlParameter<int> { TypedValue = inboxMax ?? int.MaxValue });
        return new(connection)
        {
            BatchCommands =
            {
                new("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY"),
                Of(mailbox, "SELECT tenant, last_number, modseq, is_warned, next_folder, next_uidvalidity, "
                    + "collection_octets FROM mailbox WHERE id = $1"),
                Of(mailbox, MailboxSql.ListFolders),
                Of(mailbox, isBrief ? ListKeywords : ListKeywordsAndUnused),
                isBrief ? new("SELECT WHERE false") : Of(mailbox, KeywordSql.ListMoreInUse),
                Of(mailbox, isBrief ? MailboxSql.ListTakenNumbersAhead : MailboxSql.ListTakenNumbers),
                Of(mailbox, UnfinishedCopySql.Find),
                Of(mailbox, MailboxSql.CountInbox),

                // The index returns the rows in order. A sort would keep the server silent until it has read them all.
                new("SET LOCAL enable_sort = off"),
                inbox,
                new("COMMIT"),
            },
        };
    }

    private static async ValueTask<MailboxImage?> LoadAsync(
        NpgsqlConnection connection, (MailboxId Mailbox, int? InboxMax) load, CancellationToken cancellationToken)
    {
        var (mailbox, inboxMax) = load;
        await using var batch = LoadStatements(connection, mailbox, inboxMax);
        await using var rows = await batch.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        if (!await rows.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            return null;
        }

        var tenant = new TenantId(rows.GetInt64(0));
        var (lastNumber, modSeq) = (rows.GetInt64(1), rows.GetInt64(2));
        var isWarned = rows.GetBoolean(3);
        var collectionOctets = rows.GetInt64(6);
        var (nextFolder, nextValidity) = (new FolderId(rows.GetInt32(4)), new UidValidity((uint)rows.GetInt64(5)));
        var folders = ImmutableArray.CreateBuilder<FolderImage>(1);
        await NextAsync(rows, cancellationToken).ConfigureAwait(false);
        while (await rows.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            folders.Add(MailboxSql.ReadFolder(new PostgresRow(rows)));
            modSeq = Math.Max(modSeq, rows.GetInt64(4));
            lastNumber = Math.Max(lastNumber, rows.GetInt64(5));
        }

        var (keywords, unused) = await KeywordsAsync(rows, cancellationToken).ConfigureAwait(false);
        await NextAsync(rows, cancellationToken).ConfigureAwait(false);
        var taken = ImmutableArray.CreateBuilder<MessageNumber>();
        while (await rows.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            taken.Add(new MessageNumber(rows.GetInt64(0)));
        }

        await NextAsync(rows, cancellationToken).ConfigureAwait(false);
        var copy = new UnfinishedCopySql.Reader();
        while (await rows.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            copy.Add(new PostgresRow(rows));
        }

        var (inbox, importedIds) =
            await InboxAsync(rows, inboxMax ?? int.MaxValue, cancellationToken).ConfigureAwait(false);
        return new MailboxImage(
            mailbox, tenant, new MessageNumber(lastNumber), new ModSeq(modSeq), folders.DrainToImmutable(),
            inbox ?? [], importedIds, taken.ToImmutable(), isWarned)
        {
            Keywords = keywords, UnusedKeywords = unused.First, NextFolder = nextFolder, NextUidValidity = nextValidity,
            UnusedMoreKeywords = inboxMax is null ? unused with { First = 0 } : default,
            IsBrief = inboxMax is not null, IsInboxListed = inbox is not null, UnfinishedCopy = copy.Build(),
            CollectionOctets = collectionOctets,
        };
    }

    private static async ValueTask<(ImmutableArray<string> Names, KeywordSet Unused)> KeywordsAsync(
        NpgsqlDataReader rows, CancellationToken cancellationToken)
    {
        await NextAsync(rows, cancellationToken).ConfigureAwait(false);
        var (names, unused) = (ImmutableArray.CreateBuilder<string>(), KeywordSql.AllMore);
        while (await rows.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            names.Add(rows.GetString(0));
            unused = unused with { First = unused.First | rows.GetInt64(1) };
        }

        await NextAsync(rows, cancellationToken).ConfigureAwait(false);
        while (await rows.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            unused = unused.Except(new(0, rows.GetString(0)));
        }

        return (names.ToImmutable(), unused);
    }

    /// <summary>The list is null if INBOX has more than <paramref name="inboxMax"/> messages.</summary>
    private static async ValueTask<(ImmutableArray<MessageEntry>? Inbox, ForeignUniqueIds? Foreign)> InboxAsync(
        NpgsqlDataReader rows, int inboxMax, CancellationToken cancellationToken)
    {
        // The messages are counted first, so that the array is allocated once at its final size.
        await NextAsync(rows, cancellationToken).ConfigureAwait(false);
        var messages = await rows.ReadAsync(cancellationToken).ConfigureAwait(false) ? rows.GetInt64(0) : 0;
        if (messages > inboxMax)
        {
            return (null, null);
        }

        var entries = ImmutableArray.CreateBuilder<MessageEntry>((int)messages);
        await NextAsync(rows, cancellationToken).ConfigureAwait(false);
        var foreignIds = new ForeignUniqueIds.Builder();
        while (await rows.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            entries.Add(new MessageEntry(
                new MessageNumber(rows.GetInt64(0)),
                new BodyId(rows.GetInt64(1)),
                (uint)rows.GetInt64(2),
                (uint)rows.GetInt64(3),
                (MessageTraits)rows.GetInt32(4)));
            if (!await rows.IsDBNullAsync(5, cancellationToken).ConfigureAwait(false))
            {
                foreignIds.Add(entries[^1].Number, rows.GetString(5));
            }
        }

        return (entries.DrainToImmutable(), foreignIds.Build());
    }

    private static Task<bool> NextAsync(NpgsqlDataReader rows, CancellationToken cancellationToken) =>
        rows.NextResultAsync(cancellationToken);

    private static NpgsqlBatchCommand Of(MailboxId mailbox, string sql) => new(sql)
    {
        Parameters = { new NpgsqlParameter<long> { TypedValue = mailbox.Value } },
    };
}
