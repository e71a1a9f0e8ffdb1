using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Storage.Stores;

/// <param name="IsChanged">True if the flags were changed after the message was stored.</param>
internal sealed record InventoryRow(
    FolderMessage Message, int Folder, bool IsChanged, ImmutableArray<string> Keywords, string? ForeignUniqueId);

/// <summary>Reads a mailbox's own rows to verify a move. It trusts neither counters nor the marks of imports.</summary>
internal sealed class InventoryStore(ISqlEngine engine)
{
    // Removed messages have negative numbers.
    private const string Messages = """
        SELECT number, uid, modseq, body, octets, wire_octets, internal_date, traits, flags, keywords, more_keywords,
            folder, changed, foreign_unique_id FROM message WHERE mailbox = $1
        """;

    public ValueTask<ImmutableArray<InventoryRow>> ListMessagesAsync(
        MailboxId mailbox, long after, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
            {
                var names = await session.ListAsync(KeywordSql.ListNames, static row => row.Text(0), mailbox.Value)
                    .ConfigureAwait(false);
                return await session.ListAsync(
                    $"{Messages} AND number > $2 ORDER BY number LIMIT $3", row => Read(row, names), mailbox.Value,
                    Math.Max(after, 0), limit).ConfigureAwait(false);
            },
            cancellationToken);

    /// <summary>Returns those of the messages that exist.</summary>
    public ValueTask<ImmutableArray<FolderMessage>> FindAsync(
        MailboxId mailbox, long[] numbers, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                $"{Messages} AND number = ANY ($2)", FolderStore.Read, mailbox.Value,
                Array.FindAll(numbers, static number => number > 0)),
            cancellationToken);

    public ValueTask<ImmutableArray<(string Folder, string Name, byte[] Value)>> ListMetadataAsync(
        MailboxId mailbox, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                "SELECT folder, name, value FROM annotation WHERE mailbox = $1",
                static row => (row.Text(0), row.Text(1), row.Octets(2)), mailbox.Value),
            cancellationToken);

    private static InventoryRow Read(ISqlRow row, ImmutableArray<string> names)
    {
        var message = FolderStore.Read(row);
        return new(
            message, (int)row.Number(11), !row.IsNull(12),
            message.AllKeywords.IsEmpty || names.IsEmpty ? [] : message.AllKeywords.NamesIn(names), row.TextOrNull(13));
    }
}
