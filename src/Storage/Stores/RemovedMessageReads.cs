using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Storage.Stores;

/// <summary>Lists removed messages with everything that a restore needs. They have the negated mailbox id.</summary>
internal static class RemovedMessageReads
{
    private const string List =
        "SELECT m.number, m.body, m.octets, m.wire_octets, m.traits, m.internal_date, m.removed, m.folder, "
        + "coalesce(f.name, r.name), coalesce(f.special_use, r.special_use), m.flags, m.keywords, m.former_keywords, "
        + "(SELECT i.since FROM import_mark i WHERE i.mailbox = $2 "
        + $"AND i.source = '{RemovedMessage.MarkPrefix}' || m.number), m.more_keywords "
        + "FROM (SELECT * FROM message WHERE mailbox = $1 AND number > $3 ORDER BY number LIMIT $4) m "
        + "LEFT JOIN folder f ON f.mailbox = $2 AND f.id = m.folder "
        + "LEFT JOIN removed_folder r ON r.mailbox = $2 AND r.id = m.folder ORDER BY m.number";

    public static async ValueTask<ImmutableArray<RemovedMessage>> ListAsync(
        ISqlSession session, MailboxId mailbox, MessageNumber after, int limit)
    {
        // The names are read first. If a bit changes its name after that, the messages no longer have the bit.
        var rows = await session.ListAsync(
            $"SELECT id, name FROM {KeywordSql.All}", static row => (Index: (int)row.Number(0), Name: row.Text(1)),
            mailbox.Value).ConfigureAwait(false);
        var keywords = rows.ToDictionary();
        return await session.ListAsync(
            List, row => Read(row, keywords), -mailbox.Value, mailbox.Value, after.Value, limit).ConfigureAwait(false);
    }

    private static RemovedMessage Read(ISqlRow row, Dictionary<int, string> keywords)
    {
        var set = new KeywordSet(row.Number(11), row.IsNull(14) ? null : row.Text(14));
        return new(
            new(row.Number(0)), new(row.Number(1)), (uint)row.Number(2), (uint)row.Number(3),
            (MessageTraits)row.Number(4), row.Time(5), row.Time(6))
        {
            FolderId = new((int)row.Number(7)),
            Folder = row.IsNull(8) ? null : new NewFolder(row.Text(8), row.IsNull(9) ? null : row.Text(9)),
            Flags = (MessageAttributes)row.Number(10),
            Keywords =
            [
                .. set.Indexes().Select(keywords.GetValueOrDefault).OfType<string>(),
                .. row.IsNull(12) ? [] : row.Text(12).Split(' ', StringSplitOptions.RemoveEmptyEntries),
            ],
            IsRestored = !row.IsNull(13),
        };
    }
}
