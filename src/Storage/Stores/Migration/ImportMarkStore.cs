using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Mailboxes;

namespace MailCluster.Storage.Stores.Migration;

/// <summary>A message with its folder and the names of its keywords.</summary>
internal sealed record PlacedMessage(
    FolderId Folder, FolderMessage Message, ImmutableArray<string> Keywords, string? ForeignUniqueId);

/// <param name="Message">A message that has the mark's body, or null if there is none.</param>
internal sealed record MarkRow(string Key, string? Note, PlacedMessage? Message);

/// <param name="Note">Null deletes the mark.</param>
/// <param name="FormerKey">Names the mark that gets the new key.</param>
/// <param name="Number">Names a stored message that gets a new mark.</param>
internal sealed record MarkWrite(string Key, string? Note = null, string? FormerKey = null, long? Number = null);

/// <summary>Reads and rewrites the marks by which an import follows its messages from one pass to the next.</summary>
internal sealed class ImportMarkStore(ISqlEngine engine, TimeProvider time)
{
    private const string Put =
        "INSERT INTO import_mark (mailbox, source, note, since) VALUES ($1, $2, $3, $4) "
        + "ON CONFLICT (mailbox, source) DO UPDATE SET note = $3, since = $4";

    private const string Rename =
        "UPDATE import_mark SET source = $2, note = $3, since = $4 WHERE mailbox = $1 AND source = $5 "
        + "AND NOT EXISTS (SELECT 1 FROM import_mark WHERE mailbox = $1 AND source = $2)";

    private const string Bind =
        "INSERT INTO import_mark (mailbox, source, note, since, body) SELECT mailbox, $2, $3, $4, body FROM message "
        + "WHERE mailbox = $1 AND number = $5 ON CONFLICT (mailbox, source) DO NOTHING";

    private const string Owners =
        "SELECT i.source, i.note, a.local_part || '@' || d.name FROM import_mark i JOIN account a ON a.id = i.mailbox "
        + "JOIN domain d ON d.id = a.domain WHERE i.source = ANY ($2) AND i.body IS NULL AND i.note IS NOT NULL "
        + "AND i.mailbox <> $1 AND a.removed IS NULL LIMIT 1000";

    private static readonly SqlQuery<PlacedMessage> Messages =
        SqlQuery.Select("FROM message m WHERE m.mailbox = $1", DeclareMessage);

    // The addition keeps the planner from scanning the mailbox for each mark.
    private static readonly SqlQuery<MarkRow> List = SqlQuery.Select<MarkRow>(
        """
        FROM (SELECT source, note, body FROM import_mark WHERE mailbox = $1 AND source > $2 ORDER BY source LIMIT $3) i
        LEFT JOIN message m ON m.body = i.body AND m.mailbox + 0 = $1 ORDER BY i.source, m.number
        """,
        static fields =>
        {
            var key = fields.Text("i.source");
            var note = fields.TextOrNull("i.note");
            var hasMessage = fields.Flag("m.mailbox");
            var message = DeclareMessage(fields);
            return row => new(key(row), note(row), hasMessage(row) ? message(row) : null);
        });

    /// <summary>Lists marks in the order of their keys. A mark has one row for each copy of its message.</summary>
    public ValueTask<ImmutableArray<MarkRow>> ListAsync(
        MailboxId mailbox, string after, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
            {
                var names = await KeywordsAsync(session, mailbox).ConfigureAwait(false);
                var marks = await session.ListAsync(List, mailbox.Value, after, limit).ConfigureAwait(false);
                return ImmutableArray.CreateRange(
                    marks, mark => mark.Message is { } one ? mark with { Message = WithKeywords(one, names) } : mark);
            },
            cancellationToken);

    /// <summary>Returns the notes of those marks that exist, by their keys.</summary>
    public async Task<Dictionary<string, string?>> FindNotesAsync(
        MailboxId mailbox, string[] keys, CancellationToken cancellationToken)
    {
        var rows = await engine.ReadAsync(
            session => session.ListAsync(
                "SELECT source, note FROM import_mark WHERE mailbox = $1 AND source = ANY ($2)",
                static row => (row.Text(0), row.TextOrNull(1)), mailbox.Value, keys),
            cancellationToken).ConfigureAwait(false);
        return rows.ToDictionary();
    }

    /// <summary>Returns those of the messages that exist, without their keywords.</summary>
    public ValueTask<ImmutableArray<PlacedMessage>> FindAsync(
        MailboxId mailbox, long[] numbers, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(Messages.Append("AND m.number = ANY ($2)"), mailbox.Value, numbers),
            cancellationToken);

    /// <summary>Lists all messages, with or without a mark, in the order of their numbers.</summary>
    public ValueTask<ImmutableArray<PlacedMessage>> ListMessagesAsync(
        MailboxId mailbox, long after, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
            {
                var names = await KeywordsAsync(session, mailbox).ConfigureAwait(false);
                var page = Messages.Append("AND m.number > $2 ORDER BY m.number LIMIT $3");
                var messages = await session.ListAsync(page, mailbox.Value, after, limit).ConfigureAwait(false);
                return ImmutableArray.CreateRange(messages, WithKeywords, names);
            },
            cancellationToken);

    /// <summary>Returns those of the unique-ids that a message has now. Most were never used, which is quick.</summary>
    public ValueTask<ImmutableArray<string>> FindUsedIdsAsync(
        MailboxId mailbox, string[] uniqueIds, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
            {
                var known = await session.ListAsync(
                    "SELECT unique_id FROM foreign_unique_id WHERE mailbox = $1 AND unique_id = ANY ($2)",
                    static row => row.Text(0), mailbox.Value, uniqueIds).ConfigureAwait(false);
                if (known.IsEmpty)
                {
                    return known;
                }

                return await session.ListAsync(
                    "SELECT foreign_unique_id FROM message WHERE mailbox = $1 AND foreign_unique_id = ANY ($2)",
                    static row => row.Text(0), mailbox.Value, known.ToArray()).ConfigureAwait(false);
            },
            cancellationToken);

    /// <summary>Finds the other mailboxes that have one of these marks. Marks of messages are not found.</summary>
    public ValueTask<ImmutableArray<(string Key, string Note, string Address)>> FindOwnersAsync(
        MailboxId mailbox, string[] keys, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                Owners, static row => (row.Text(0), row.Text(1), row.Text(2)), mailbox.Value, keys),
            cancellationToken);

    /// <summary>Lists the entries of IMAP METADATA. Those of the server have the folder 0.</summary>
    public ValueTask<ImmutableArray<(int Folder, string Name, byte[] Value)>> ListMetadataAsync(
        MailboxId mailbox, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                "SELECT coalesce(f.id, 0), a.name, a.value FROM annotation a LEFT JOIN folder f "
                + "ON f.mailbox = $1 AND f.name = a.folder WHERE a.mailbox = $1 AND (f.id > 0 OR a.folder = '')",
                static row => ((int)row.Number(0), row.Text(1), row.Octets(2)), mailbox.Value),
            cancellationToken);

    /// <summary>Writes the marks in order. Consecutive changes of one kind share a round trip.</summary>
    public Task WriteAsync(MailboxId mailbox, IReadOnlyList<MarkWrite> marks, CancellationToken cancellationToken) =>
        engine.WriteAsync(
            async session =>
            {
                var now = time.GetUtcNow().ToUnixTimeMilliseconds();
                var writes = marks.Select(mark => StatementOf(mark, mailbox.Value, now)).ToList();
                for (var at = 0; at < writes.Count;)
                {
                    var sql = writes[at].Sql;
                    var rows = writes.Skip(at).TakeWhile(each => each.Sql == sql).Select(static each => each.Values);
                    at += (await session.RunEachAsync(sql, rows).ConfigureAwait(false)).Count;
                }

                return true;
            },
            cancellationToken);

    private static (string Sql, object?[] Values) StatementOf(MarkWrite mark, long mailbox, long now) => mark switch
    {
        { Note: null } => (MailboxSql.ForgetImport, [mailbox, mark.Key]),
        { FormerKey: { } former } => (Rename, [mailbox, mark.Key, mark.Note, now, former]),
        { Number: { } number } => (Bind, [mailbox, mark.Key, mark.Note, now, number]),
        _ => (Put, [mailbox, mark.Key, mark.Note, now]),
    };

    private static ValueTask<ImmutableArray<string>> KeywordsAsync(ISqlSession session, MailboxId mailbox) =>
        session.ListAsync(KeywordSql.ListNames, static row => row.Text(0), mailbox.Value);

    private static Func<ISqlRow, PlacedMessage> DeclareMessage(SqlFields fields)
    {
        var message = FolderFields.Message(fields);
        var folder = fields.Number("m.folder");
        var uniqueId = fields.TextOrNull("m.foreign_unique_id");
        return row => new(new FolderId((int)folder(row)), message(row), [], uniqueId(row));
    }

    private static PlacedMessage WithKeywords(PlacedMessage placed, ImmutableArray<string> names) =>
        placed.Message.AllKeywords.IsEmpty || names.IsEmpty ? placed
            : placed with { Keywords = placed.Message.AllKeywords.NamesIn(names) };
}
