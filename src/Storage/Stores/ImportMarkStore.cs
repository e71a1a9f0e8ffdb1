using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Storage.Stores;

/// <summary>A message with its folder and the names of its keywords.</summary>
internal sealed record PlacedMessage(FolderId Folder, FolderMessage Message, ImmutableArray<string> Keywords);

/// <param name="Message">A message that has the mark's body, or null if there is none.</param>
internal sealed record MarkRow(string Key, string? Note, PlacedMessage? Message);

/// <summary>Reads and rewrites the marks by which an import follows its messages from one pass to the next.</summary>
internal sealed class ImportMarkStore(ISqlEngine engine, TimeProvider time)
{
    private const string Columns =
        "m.number, m.uid, m.modseq, m.body, m.octets, m.wire_octets, m.internal_date, m.traits, m.flags, m.keywords, "
        + "m.more_keywords, m.folder";

    // The addition keeps the planner from scanning the mailbox for each mark.
    private const string List =
        $"SELECT {Columns}, i.source, i.note FROM (SELECT source, note, body FROM import_mark WHERE mailbox = $1 "
        + "AND source > $2 ORDER BY source LIMIT $3) i LEFT JOIN message m ON m.body = i.body AND m.mailbox + 0 = $1 "
        + "ORDER BY i.source, m.number";

    private const string Put =
        "INSERT INTO import_mark (mailbox, source, note, since) VALUES ($1, $2, $3, $4) "
        + "ON CONFLICT (mailbox, source) DO UPDATE SET note = $3, since = $4";

    private const string Rename =
        "UPDATE import_mark SET source = $2, note = $3, since = $4 WHERE mailbox = $1 AND source = $5 "
        + "AND NOT EXISTS (SELECT 1 FROM import_mark WHERE mailbox = $1 AND source = $2)";

    /// <summary>Lists marks in the order of their keys. A mark has one row for each copy of its message.</summary>
    public ValueTask<ImmutableArray<MarkRow>> ListAsync(
        MailboxId mailbox, string after, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
            {
                var names = await KeywordsAsync(session, mailbox).ConfigureAwait(false);
                return await session.ListAsync(
                    List,
                    row => new MarkRow(
                        row.Text(12), row.IsNull(13) ? null : row.Text(13), row.IsNull(0) ? null : Read(row, names)),
                    mailbox.Value, after, limit).ConfigureAwait(false);
            },
            cancellationToken);

    /// <summary>Returns those of the messages that exist, without their keywords.</summary>
    public ValueTask<ImmutableArray<PlacedMessage>> FindAsync(
        MailboxId mailbox, long[] numbers, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                $"SELECT {Columns} FROM message m WHERE m.mailbox = $1 AND m.number = ANY ($2)",
                static row => Read(row, []), mailbox.Value, numbers),
            cancellationToken);

    /// <param name="marks">A null note deletes the mark. A former key names the mark that gets the new key.</param>
    public Task WriteAsync(
        MailboxId mailbox, IReadOnlyList<(string Key, string? Note, string? FormerKey)> marks,
        CancellationToken cancellationToken) =>
        engine.WriteAsync(
            async session =>
            {
                var now = time.GetUtcNow().ToUnixTimeMilliseconds();
                foreach (var (key, note, former) in marks)
                {
                    _ = note is null
                        ? await session.RunAsync(MailboxSql.ForgetImport, mailbox.Value, key).ConfigureAwait(false)
                        : former is null
                            ? await session.RunAsync(Put, mailbox.Value, key, note, now).ConfigureAwait(false)
                            : await session.RunAsync(Rename, mailbox.Value, key, note, now, former)
                                .ConfigureAwait(false);
                }

                return true;
            },
            cancellationToken);

    private static ValueTask<ImmutableArray<string>> KeywordsAsync(ISqlSession session, MailboxId mailbox) =>
        session.ListAsync(KeywordSql.ListNames, static row => row.Text(0), mailbox.Value);

    private static PlacedMessage Read(ISqlRow row, ImmutableArray<string> names)
    {
        var message = FolderStore.Read(row);
        return new(
            new FolderId((int)row.Number(11)), message,
            message.AllKeywords.IsEmpty || names.IsEmpty ? [] : message.AllKeywords.NamesIn(names));
    }
}
