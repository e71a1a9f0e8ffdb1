using System.Runtime.CompilerServices;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.ObjectStorage;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Stores.Migration.Settings;

namespace MailCluster.Storage.Backups;

/// <summary>Reads a user's settings, folders and messages from a backup, a page of messages at a time.</summary>
internal sealed class BackupMailboxes(StoreInspection backup, BackupSchema schema, BackupStart start)
{
    private const long MessagesPerPage = 1000;

    private const string ListCopies =
        "SELECT DISTINCT body, folder FROM message WHERE mailbox = $1 AND body IN "
        + "(SELECT body FROM message WHERE mailbox = $1 GROUP BY body HAVING min(folder) <> max(folder))";

    /// <summary>The limit bounds the size of a user's entry. Beyond it, a second restore may be needed.</summary>
    private const string ListTwins = """
        SELECT DISTINCT body FROM message WHERE mailbox = $1 AND (internal_date, octets) IN (
            SELECT internal_date, octets FROM message WHERE mailbox = $1
            GROUP BY internal_date, octets HAVING min(body) <> max(body))
        LIMIT 1000000
        """;

    private const string ListTwinFolders = """
        SELECT DISTINCT internal_date, octets, folder FROM message WHERE mailbox = $1 AND (internal_date, octets) IN (
            SELECT internal_date, octets FROM message WHERE mailbox = $1
            GROUP BY internal_date, octets HAVING min(body) <> max(body) AND min(folder) <> max(folder))
        """;

    /// <summary>A smaller body is not worth the query that looks for missing chunks.</summary>
    private const long CheckedFrom = 16 * 1024;

    public async IAsyncEnumerable<BackupEntry> ReadAsync(
        SavedDomain domain, SavedUser user, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (whole, keywords, copies) = await backup.ReadAsync(
            async session => (
                await CompleteAsync(session, domain, user).ConfigureAwait(false),
                await ListKeywordsAsync(session, user.Id).ConfigureAwait(false),
                (await session.ListAsync(ListCopies, static row => (row.Number(0), (int)row.Number(1)), user.Id)
                    .ConfigureAwait(false)).ToLookup(static row => row.Item1, static row => row.Item2)),
            cancellationToken).ConfigureAwait(false);
        yield return new(new(User: whole));
        if (schema.Has("collection.id") && start.Folder is null)
        {
            await foreach (var entry in BackupCollections.ReadAsync(backup, user.Id, cancellationToken)
                .ConfigureAwait(false))
            {
                yield return entry;
            }
        }

        var hasSealed = schema.Has("body_store.has_sealed")
            && await backup.ReadAsync(BodyRows.HasSealedAsync, cancellationToken).ConfigureAwait(false) == 1;

        var wanted = whole.Folders.Where(folder => start.Includes(folder.Name)).Select(static folder => folder.Id)
            .ToHashSet();
        var twins = start.Folder is null ? null : await backup.ReadAsync(
            session => ListTwinFoldersAsync(session, user.Id), cancellationToken).ConfigureAwait(false);

        // Within a folder, numbers ascend with the UIDs.
        var list = "SELECT number, body, folder, octets, internal_date, traits, flags, "
            + $"{schema.Number("message.keywords", "0")}, {schema.Text("message.more_keywords")} FROM message "
            + "WHERE mailbox = $1 AND number > $2 ORDER BY number LIMIT $3";
        for (var after = 0L; await backup.ReadAsync(
            session => session.ListAsync(list, Read, user.Id, after, MessagesPerPage), cancellationToken)
            .ConfigureAwait(false) is [.., var last] page; after = last.Number)
        {
            foreach (var (_, own, listed) in page)
            {
                if (start.Folder is not null && !wanted.Contains(listed.Folder))
                {
                    continue;
                }

                var (body, message) = !schema.Has("body_tail.source") ? (own, listed) : await backup.ReadAsync(
                    session => FindSourceAsync(session, own, listed), cancellationToken).ConfigureAwait(false);
                var seal = !hasSealed ? null : await backup.ReadAsync(
                    session => SavedSeal.FindAsync(session, schema, body), cancellationToken).ConfigureAwait(false);
                var twinsIn = twins?[(message.Date, message.Octets)].ToArray();
                var saved = message with { Seal = seal, Body = own, TwinsIn = twinsIn };
                if (!await IsCompleteAsync(body, saved, cancellationToken).ConfigureAwait(false))
                {
                    saved = saved with { Problem = "The backup lacks a part of its body." };
                }

                await using var content =
                    new PieceStream(saved.ContentOctets, PiecesAsync(body, seal, cancellationToken));
                yield return new(new(Message: saved), content);
            }
        }

        (long Number, long Body, SavedMessage Message) Read(ISqlRow row) => (row.Number(0), row.Number(1), new(
            (int)row.Number(2), (uint)row.Number(3), row.Number(4), (MessageTraits)row.Number(5),
            (MessageAttributes)row.Number(6),
            [
                .. new KeywordSet(row.Number(7), row.IsNull(8) ? null : row.Text(8)).Indexes()
                    .Select(keywords.GetValueOrDefault).OfType<string>(),
            ],
            [.. copies[row.Number(1)]]));
    }

    private static async ValueTask<ILookup<(long Date, long Octets), int>> ListTwinFoldersAsync(
        ISqlSession session, long mailbox)
    {
        var rows = await session.ListAsync(
            ListTwinFolders, static row => (Key: (row.Number(0), row.Number(1)), Folder: (int)row.Number(2)), mailbox)
            .ConfigureAwait(false);
        return rows.ToLookup(static row => row.Key, static row => row.Folder);
    }

    /// <summary>Returns the shared body of a local copy, and the message with the copy's own head.</summary>
    private static async ValueTask<(long Body, SavedMessage Message)> FindSourceAsync(
        ISqlSession session, long body, SavedMessage message) =>
        await session.ListAsync(
            "SELECT t.source, t.added, b.head FROM body_tail t JOIN body b ON b.id = t.body WHERE t.body = $1",
            row => (row.Number(0), message with { Head = new(row.Octets(2), (int)row.Number(1)) }), body)
            .ConfigureAwait(false) is [var copy] ? copy : (body, message);

    private async ValueTask<bool> IsCompleteAsync(long body, SavedMessage message, CancellationToken cancellationToken)
    {
        if (message.Seal is not null || message.SharedOctets < CheckedFrom)
        {
            return message.Seal?.IsComplete() ?? true;
        }

        var chunks = schema.Has("body_chunk.sequence")
            ? "c.body = $1"
            : $"c.id > $1 << {ChunkIds.Shift} AND c.id < ($1 + 1) << {ChunkIds.Shift}";
        var select = $"""
            SELECT CAST(length(head) + (SELECT coalesce(sum(length(c.octets)), 0) FROM body_chunk c WHERE {chunks})
                AS bigint)
            FROM body WHERE id = $1
            """;
        var stored = await backup.ReadAsync(session => session.NumberAsync(select, body), cancellationToken)
            .ConfigureAwait(false);
        return stored >= message.SharedOctets;
    }

    private async ValueTask<SavedUser> CompleteAsync(ISqlSession session, SavedDomain domain, SavedUser user)
    {
        var subscriptions = schema.Has("subscription.name")
            ? "(SELECT count(*) FROM subscription s WHERE s.mailbox = $1 AND s.name = folder.name)"
            : "1";
        var settings = await SettingsReader.ReadAsync(session, new(OwnerKind.User, user.Id, user.LocalPart), schema)
            .ConfigureAwait(false);
        var scripts = await SavedScripts.ReadAsync(session, schema, SieveOwner.Of(new MailboxId(user.Id)))
            .ConfigureAwait(false);
        var named = settings.Find(OwnerKind.User, static column => column.IsAddress)
            .Select(static cell => cell.Row[cell.Column.Name]).Union(scripts.SelectMany(SavedScripts.AddressesIn))
            .Where(static text => text.Contains('@', StringComparison.Ordinal));
        return user with
        {
            Settings = settings,
            Addresses = Array.FindAll(
                await SavedTargets.IdentifyAsync(session, domain, named).ConfigureAwait(false),
                static target => target.Domain != 0),
            Forwarding = await SavedTargets.IdentifyAsync(
                session, domain,
                await session.ListAsync(
                    "SELECT target FROM alias_target WHERE domain = $1 AND folded = $2 ORDER BY position",
                    static row => row.Text(0), domain.Id, Folded.LocalPart(user.LocalPart)).ConfigureAwait(false))
                .ConfigureAwait(false),
            Scripts = scripts,
            Twins = [.. await session.NumbersAsync(ListTwins, user.Id).ConfigureAwait(false)],
            Folders =
            [
                .. await session.ListAsync(
                    $"SELECT id, name, {schema.Text("folder.special_use")}, {subscriptions} FROM folder "
                    + "WHERE mailbox = $1 ORDER BY id",
                    static row => new SavedFolder(
                        (int)row.Number(0), row.Text(1), row.IsNull(2) ? null : row.Text(2), row.Number(3) != 0),
                    user.Id).ConfigureAwait(false),
            ],
        };
    }

    private async ValueTask<Dictionary<int, string>> ListKeywordsAsync(ISqlSession session, long mailbox) =>
        (await session.ListAsync(
            $"SELECT id, name FROM {(schema.Has("more_keyword.id") ? KeywordSql.All : "keyword WHERE mailbox = $1")}",
            static row => ((int)row.Number(0), row.Text(1)), mailbox).ConfigureAwait(false)).ToDictionary();

    /// <summary>Returns the head and the chunks, or the sealed frames, for as long as the reader asks.</summary>
    private async IAsyncEnumerable<ReadOnlyMemory<byte>> PiecesAsync(
        long body, SavedSeal? seal, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (var sequence = 0L; ; sequence++)
        {
            yield return await backup.ReadAsync(
                session => seal is null ? FindPieceAsync(session, body, sequence)
                    : BodyRows.FindFrameAsync(session, seal.Name!, (int)sequence + 1),
                cancellationToken)
                .ConfigureAwait(false) ?? throw new StoreUnavailableException($"The backup lacks part of body {body}.");
        }
    }

    private ValueTask<byte[]?> FindPieceAsync(ISqlSession session, long body, long sequence)
    {
        return sequence == 0 ? Find("SELECT head FROM body WHERE id = $1", body)
            : schema.Has("body_chunk.sequence")
                ? Find("SELECT octets FROM body_chunk WHERE body = $1 AND sequence = $2", body, sequence)
                : Find("SELECT octets FROM body_chunk WHERE id = $1", (body << ChunkIds.Shift) + sequence);

        ValueTask<byte[]?> Find(string sql, params object[] values) =>
            session.FindAsync(sql, static row => row.Octets(0), values);
    }
}
