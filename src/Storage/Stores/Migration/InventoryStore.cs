using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Mailboxes;

namespace MailCluster.Storage.Stores.Migration;

/// <param name="IsChanged">True if the flags were changed after the message was stored.</param>
internal sealed record InventoryRow(
    FolderMessage Message, int Folder, bool IsChanged, ImmutableArray<string> Keywords, string? ForeignUniqueId);

/// <summary>Reads a mailbox's own rows to verify a move. It trusts neither counters nor the marks of imports.</summary>
internal sealed class InventoryStore(ISqlEngine engine)
{
    // Removed messages have negative numbers.
    private static readonly SqlQuery<InventoryRow> Page = SqlQuery.Select<InventoryRow>(
        "FROM message m WHERE mailbox = $1 AND number > $2 ORDER BY number LIMIT $3",
        static fields =>
        {
            var message = FolderFields.Message(fields);
            var folder = fields.Number("folder");
            var changed = fields.NumberOrNull("changed");
            var uniqueId = fields.TextOrNull("foreign_unique_id");
            return row => new(message(row), (int)folder(row), changed(row) is not null, [], uniqueId(row));
        });

    private static readonly SqlQuery<FolderMessage> ByNumber =
        SqlQuery.Select("FROM message m WHERE mailbox = $1 AND number = ANY ($2)", FolderFields.Message);

    public ValueTask<ImmutableArray<InventoryRow>> ListMessagesAsync(
        MailboxId mailbox, long after, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
            {
                var names = await session.ListAsync(KeywordSql.ListNames, static row => row.Text(0), mailbox.Value)
                    .ConfigureAwait(false);
                return await session.ListAsync(
                    Page.Sql, row => WithKeywords(Page.Read(row), names), mailbox.Value, Math.Max(after, 0), limit)
                    .ConfigureAwait(false);
            },
            cancellationToken);

    /// <summary>Returns those of the messages that exist.</summary>
    public ValueTask<ImmutableArray<FolderMessage>> FindAsync(
        MailboxId mailbox, long[] numbers, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(ByNumber, mailbox.Value, Array.FindAll(numbers, static number => number > 0)),
            cancellationToken);

    public ValueTask<ImmutableArray<(string Folder, string Name, byte[] Value)>> ListMetadataAsync(
        MailboxId mailbox, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                "SELECT folder, name, value FROM annotation WHERE mailbox = $1",
                static row => (row.Text(0), row.Text(1), row.Octets(2)), mailbox.Value),
            cancellationToken);

    private static InventoryRow WithKeywords(InventoryRow row, ImmutableArray<string> names) =>
        row.Message.AllKeywords.IsEmpty || names.IsEmpty ? row
            : row with { Keywords = row.Message.AllKeywords.NamesIn(names) };
}
