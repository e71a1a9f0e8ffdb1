using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Storage.Stores.Mailboxes;

/// <summary>Lists removed messages with everything that a restore needs. They have the negated mailbox id.</summary>
internal static class RemovedMessageReads
{
    private const string Page =
        $"FROM (SELECT * FROM message WHERE mailbox = $1 AND number > $3 ORDER BY number LIMIT $4) m {Folders}";

    private const string Present = $"FROM (SELECT * FROM message WHERE mailbox = $1 AND number = ANY ($3)) m {Folders}";

    private const string Folders = """
        LEFT JOIN folder f ON f.mailbox = $2 AND f.id = m.folder
        LEFT JOIN removed_folder r ON r.mailbox = $2 AND r.id = m.folder ORDER BY m.number
        """;

    private const string RestoreMark =
        $"import_mark i WHERE i.mailbox = $2 AND i.source = '{RemovedMessage.MarkPrefix}' || m.number";

    public static ValueTask<ImmutableArray<RemovedMessage>> ListAsync(
        ISqlSession session, MailboxId mailbox, MessageNumber after, int limit) =>
        ReadAsync(session, mailbox, Page, -mailbox.Value, mailbox.Value, after.Value, limit);

    /// <summary>Describes messages that have not been removed in the same way, and skips those that have.</summary>
    public static ValueTask<ImmutableArray<RemovedMessage>> FindPresentAsync(
        ISqlSession session, MailboxId mailbox, IEnumerable<MessageNumber> numbers)
    {
        long[] values = [.. numbers.Select(static number => number.Value)];
        return ReadAsync(session, mailbox, Present, mailbox.Value, mailbox.Value, values);
    }

    private static async ValueTask<ImmutableArray<RemovedMessage>> ReadAsync(
        ISqlSession session, MailboxId mailbox, string from, params object?[] values)
    {
        // The names are read first. If a bit changes its name after that, the messages no longer have the bit.
        var rows = await session.ListAsync(
            $"SELECT id, name FROM {KeywordSql.All}", static row => (Index: (int)row.Number(0), Name: row.Text(1)),
            mailbox.Value).ConfigureAwait(false);
        var query = SqlQuery.Select(from, fields => Declare(fields, rows.ToDictionary()));
        return await session.ListAsync(query, values).ConfigureAwait(false);
    }

    private static Func<ISqlRow, RemovedMessage> Declare(SqlFields fields, Dictionary<int, string> names)
    {
        var number = fields.Number("m.number");
        var body = fields.Number("m.body");
        var octets = fields.Number("m.octets");
        var wireOctets = fields.Number("m.wire_octets");
        var traits = fields.Number("m.traits");
        var internalDate = fields.Time("m.internal_date");
        var removed = fields.Time("coalesce(m.removed, 0)");
        var folder = fields.Number("m.folder");
        var folderName = fields.TextOrNull("coalesce(f.name, r.name)");
        var specialUse = fields.TextOrNull("coalesce(f.special_use, r.special_use)");
        var flags = fields.Number("m.flags");
        var bits = fields.Number("m.keywords");
        var moreBits = fields.TextOrNull("m.more_keywords");
        var formerKeywords = fields.TextOrNull("m.former_keywords");
        var isRestored = fields.Flag($"(SELECT 1 FROM {RestoreMark})");
        return row => new(
            new(number(row)), new(body(row)), (uint)octets(row), (uint)wireOctets(row), (MessageTraits)traits(row),
            internalDate(row), removed(row))
        {
            FolderId = new((int)folder(row)),
            Folder = folderName(row) is { } name ? new NewFolder(name, specialUse(row)) : null,
            Flags = (MessageAttributes)flags(row),
            Keywords =
            [
                .. new KeywordSet(bits(row), moreBits(row)).Indexes().Select(names.GetValueOrDefault).OfType<string>(),
                .. formerKeywords(row)?.Split(' ', StringSplitOptions.RemoveEmptyEntries) ?? [],
            ],
            IsRestored = isRestored(row),
        };
    }
}
