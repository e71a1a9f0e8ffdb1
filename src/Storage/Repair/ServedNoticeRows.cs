using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Mailboxes;

namespace MailCluster.Storage.Repair;

/// <summary>Writes and reads the rows of the table served_notice (decision 102).</summary>
internal static class ServedNoticeRows
{
    private const int OtherMailboxesMax = 100;

    private const string CountRecorded = "SELECT count(*) FROM served_notice WHERE mailbox = $1 AND number = ANY ($2)";

    /// <summary>A queued copy has the number 0, and a removed message the negated id of its mailbox.</summary>
    private const string ListHolders = """
        SELECT abs(mailbox), number FROM message WHERE body = $1
        UNION ALL SELECT mailbox, 0 FROM spool WHERE body = $1 AND mailbox IS NOT NULL
        """;

    private const string Insert = """
        INSERT INTO served_notice (mailbox, number, body, newest, other_mailboxes, folder, folder_name, special_use,
            flags, keywords, internal_date, octets, wire_octets, traits)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14) ON CONFLICT DO NOTHING
        """;

    private const string Delete = "DELETE FROM served_notice WHERE mailbox = $1 AND number = ANY ($2) RETURNING body";

    private const string RestoreMark =
        $"import_mark i WHERE i.mailbox = n.mailbox AND i.source = '{RemovedMessage.MarkPrefix}' || n.number";

    private static readonly SqlQuery<ServedNotice> OfBody =
        SqlQuery.Select("FROM served_notice n WHERE n.body = $1 ORDER BY n.mailbox, n.number", Declare);

    /// <inheritdoc cref="SealedBodies.RecordNoticeAsync"/>
    public static async ValueTask<bool> RecordAsync(
        ISqlEngine engine, MailboxId mailbox, BodyId body, IReadOnlyList<MessageNumber> numbers)
    {
        // A client that fetches a notice again and again causes no further commit.
        long[] values = [.. numbers.Select(static number => number.Value)];
        var recorded = await engine.ReadAsync(
            session => session.NumberAsync(CountRecorded, mailbox.Value, values), CancellationToken.None)
            .ConfigureAwait(false);
        if (recorded == values.Length)
        {
            return true;
        }

        return await engine.WriteAsync(session => AddAsync(session, mailbox, body, numbers), CancellationToken.None)
            .ConfigureAwait(false);
    }

    /// <returns>False if one of the messages is gone. The others are recorded.</returns>
    public static async ValueTask<bool> AddAsync(
        ISqlSession session, MailboxId mailbox, BodyId body, IReadOnlyList<MessageNumber> numbers)
    {
        // The holders are read first, so a move that happens meanwhile gets a number above "newest".
        var holders = await session.ListAsync(ListHolders, ReadPlace, body.Value).ConfigureAwait(false);
        var messages = await RemovedMessageReads.FindPresentAsync(session, mailbox, numbers).ConfigureAwait(false);
        var newest = holders.Select(static holder => holder.Number).Concat(numbers).Max();
        var others = holders.Select(static holder => holder.Mailbox.Value).Where(id => id != mailbox.Value).ToHashSet();
        var othersText = others.Count > OtherMailboxesMax ? null : string.Join(' ', others);
        var rows = messages.Select(object?[] (message) =>
        [
            mailbox.Value, message.Number.Value, body.Value, newest.Value, othersText, (long)message.FolderId.Value,
            message.Folder?.Name, message.Folder?.SpecialUse, (long)message.Flags, string.Join(' ', message.Keywords),
            message.Received.ToUnixTimeMilliseconds(), (long)message.Octets, (long)message.WireOctets,
            (long)message.Traits,
        ]);
        _ = await session.RunEachAsync(Insert, rows).ConfigureAwait(false);
        return messages.Length == numbers.Count;
    }

    public static ValueTask<ImmutableArray<ServedNotice>> ListAsync(ISqlSession session, BodyId body) =>
        session.ListAsync(OfBody, body.Value);

    /// <summary>Deletes records, and hands their bodies to the sweeper.</summary>
    public static async ValueTask DeleteAsync(ISqlSession session, IEnumerable<MessagePlace> places, DateTimeOffset now)
    {
        List<long> bodies = [];
        foreach (var ofMailbox in places.GroupBy(static place => place.Mailbox, static place => place.Number.Value))
        {
            var deleted = await session.NumbersAsync(Delete, ofMailbox.Key.Value, ofMailbox.ToArray())
                .ConfigureAwait(false);
            bodies.AddRange(deleted);
        }

        if (bodies.Count > 0)
        {
            var since = now.ToUnixTimeMilliseconds();
            await AccountEraser.MarkUnreferencedAsync(session, bodies.Select(body => (body, since)))
                .ConfigureAwait(false);
        }
    }

    /// <summary>Reads a mailbox and a message number from the first two columns.</summary>
    public static MessagePlace ReadPlace(ISqlRow row) => new(new(row.Number(0)), new(row.Number(1)));

    private static MailboxId[]? ParseMailboxes(string? text) => text?.Split(' ', StringSplitOptions.RemoveEmptyEntries)
        .Select(static id => new MailboxId(long.Parse(id, CultureInfo.InvariantCulture))).ToArray();

    private static Func<ISqlRow, ServedNotice> Declare(SqlFields fields)
    {
        var mailbox = fields.Number("n.mailbox");
        var number = fields.Number("n.number");
        var body = fields.Number("n.body");
        var newest = fields.Number("n.newest");
        var others = fields.TextOrNull("n.other_mailboxes");
        var folder = fields.Number("n.folder");
        var folderName = fields.TextOrNull("n.folder_name");
        var specialUse = fields.TextOrNull("n.special_use");
        var flags = fields.Number("n.flags");
        var keywords = fields.Text("n.keywords");
        var internalDate = fields.Time("n.internal_date");
        var octets = fields.Number("n.octets");
        var wireOctets = fields.Number("n.wire_octets");
        var traits = fields.Number("n.traits");
        var isRestored = fields.Flag($"(SELECT 1 FROM {RestoreMark})");
        return row =>
        {
            var message = new RemovedMessage(
                new(number(row)), new(body(row)), (uint)octets(row), (uint)wireOctets(row), (MessageTraits)traits(row),
                internalDate(row), Removed: default)
            {
                FolderId = new((int)folder(row)),
                Folder = folderName(row) is { } name ? new NewFolder(name, specialUse(row)) : null,
                Flags = (MessageAttributes)flags(row),
                Keywords = [.. keywords(row).Split(' ', StringSplitOptions.RemoveEmptyEntries)],
                IsRestored = isRestored(row),
            };
            return new(new(mailbox(row)), message, new(newest(row)), ParseMailboxes(others(row)));
        };
    }
}
