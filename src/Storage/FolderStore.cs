using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Storage;

/// <summary>
/// Folders for both engines. Counters are read before rows: a change that comes in between is read twice, never missed.
/// </summary>
internal sealed class FolderStore(ISqlEngine engine) : IFolderStore
{
    private const string Message =
        "SELECT number, uid, modseq, body, octets, wire_octets, internal_date, traits, flags, keywords FROM message ";

    private const string Counts =
        "SELECT m.folder, count(*), CAST(sum(CASE WHEN (m.flags & 1) = 0 THEN 1 ELSE 0 END) AS bigint), "
        + "CAST(sum(CASE WHEN (m.flags & 8) <> 0 THEN 1 ELSE 0 END) AS bigint), "
        + "CAST(sum(CASE WHEN m.uid >= f.recent_from THEN 1 ELSE 0 END) AS bigint), "
        + "CAST(sum(m.wire_octets) AS bigint) FROM message m JOIN folder f ON f.mailbox = m.mailbox "
        + "AND f.id = m.folder WHERE m.mailbox = $1 ";

    private static readonly FolderCounts None = new(0, 0, 0, 0, 0);

    public ValueTask<MailboxFolders?> ListAsync(
        MailboxId mailbox, bool withCounts, CancellationToken cancellationToken) =>
        engine.ReadAsync(async session =>
        {
            var next = await session.ListAsync(
                "SELECT next_folder FROM mailbox WHERE id = $1", static row => row.Number(0), mailbox.Value)
                .ConfigureAwait(false);
            if (next.IsEmpty)
            {
                return null;
            }

            var folders = await session.ListAsync(
                "SELECT id, name, uidvalidity, uid_next, highest_modseq, coalesce(special_use, ''), recent_from "
                + "FROM folder WHERE mailbox = $1 ORDER BY id",
                static row => new FolderRow(
                    new FolderId((int)row.Number(0)), row.Text(1), new UidValidity((uint)row.Number(2)),
                    new Uid((uint)row.Number(3)), new ModSeq(row.Number(4)),
                    row.Text(5) is { Length: > 0 } use ? use : null, new Uid((uint)row.Number(6))),
                mailbox.Value).ConfigureAwait(false);
            var subscribed = await session.ListAsync(
                "SELECT name FROM subscription WHERE mailbox = $1 ORDER BY name", static row => row.Text(0),
                mailbox.Value).ConfigureAwait(false);
            if (withCounts)
            {
                var rows = await session.ListAsync(
                    Counts + "GROUP BY m.folder", static row => (Folder: (int)row.Number(0), Value: ReadCounts(row)),
                    mailbox.Value).ConfigureAwait(false);
                var counts = rows.ToDictionary(static row => row.Folder, static row => row.Value);
                folders =
                    [.. folders.Select(row => row with { Counts = counts.GetValueOrDefault(row.Id.Value, None) })];
            }

            return new MailboxFolders(folders, subscribed, IsNew: next[0] == FolderId.Inbox.Value + 1);
        },
        cancellationToken);

    public async ValueTask<FolderCounts> CountAsync(
        MailboxId mailbox, FolderId folder, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.ListAsync(
                Counts + "AND m.folder = $2 GROUP BY m.folder", ReadCounts, mailbox.Value, (long)folder.Value),
            cancellationToken).ConfigureAwait(false) is [var counts] ? counts : None;

    public ValueTask<FolderView?> LoadAsync(
        MailboxId mailbox, FolderId folder, CancellationToken cancellationToken) =>
        engine.ReadAsync(async session =>
        {
            var head = await HeadAsync(session, mailbox, folder).ConfigureAwait(false);
            if (head.IsEmpty)
            {
                return null;
            }

            var messages = await session.ListAsync(
                Message + "WHERE mailbox = $1 AND folder = $2 ORDER BY number", Read, mailbox.Value,
                (long)folder.Value).ConfigureAwait(false);
            var keywords = await KeywordsAsync(session, mailbox).ConfigureAwait(false);
            return new FolderView(
                folder, head[0].Validity, Next(head[0], messages), head[0].Highest, keywords, messages.AsSpan());
        },
        cancellationToken);

    public ValueTask<FolderDelta?> ReadChangesAsync(
        MailboxId mailbox, FolderView since, CancellationToken cancellationToken) =>
        engine.ReadAsync(async session =>
        {
            var head = await HeadAsync(session, mailbox, since.Folder).ConfigureAwait(false);

            // The floor is the mailbox's: a folder that has not changed misses no removal below it.
            if (head.IsEmpty || head[0].Validity != since.UidValidity
                || (head[0].Floor > since.HighestModSeq.Value && head[0].Highest != since.HighestModSeq))
            {
                return null;
            }

            var last = since.Count == 0 ? 0 : since[since.Count - 1].Number.Value;
            // The sign keeps the engine from reading all numbers below: the few changes have an index.
            var messages = await session.ListAsync(
                Message + "WHERE mailbox = $1 AND number > $3 AND folder = $2 UNION ALL " + Message
                + "WHERE mailbox = $1 AND changed > $4 AND +number <= $3 AND folder = $2",
                Read, mailbox.Value, (long)since.Folder.Value, last, since.HighestModSeq.Value).ConfigureAwait(false);
            var keywords = await KeywordsAsync(session, mailbox).ConfigureAwait(false);
            var removed = await RemovedAsync(session, mailbox, since.Folder, since.HighestModSeq).ConfigureAwait(false);
            return new FolderDelta(head[0].Highest, Next(head[0], messages), keywords, messages, removed);
        },
        cancellationToken);

    public ValueTask<ImmutableArray<Uid>?> FindRemovedAsync(
        MailboxId mailbox, FolderId folder, ModSeq since, CancellationToken cancellationToken) =>
        engine.ReadAsync<ImmutableArray<Uid>?>(async session =>
        {
            var head = await HeadAsync(session, mailbox, folder).ConfigureAwait(false);
            return head.IsEmpty || head[0].Floor > since.Value
                ? null : await RemovedAsync(session, mailbox, folder, since).ConfigureAwait(false);
        },
        cancellationToken);

    private static ValueTask<ImmutableArray<Uid>> RemovedAsync(
        ISqlSession session, MailboxId mailbox, FolderId folder, ModSeq since) =>
        session.ListAsync(
            "SELECT uid FROM tombstone WHERE mailbox = $1 AND modseq > $2 AND folder = $3",
            static row => new Uid((uint)row.Number(0)), mailbox.Value, since.Value, (long)folder.Value);

    private static ValueTask<ImmutableArray<Head>> HeadAsync(
        ISqlSession session, MailboxId mailbox, FolderId folder) =>
        session.ListAsync(
            "SELECT f.uidvalidity, f.uid_next, f.highest_modseq, m.tombstone_floor FROM folder f "
            + "JOIN mailbox m ON m.id = f.mailbox WHERE f.mailbox = $1 AND f.id = $2",
            static row => new Head(
                new UidValidity((uint)row.Number(0)), new Uid((uint)row.Number(1)), new ModSeq(row.Number(2)),
                row.Number(3)),
            mailbox.Value, (long)folder.Value);

    /// <summary>Messages may have come after the head was read.</summary>
    private static Uid Next(Head head, ImmutableArray<FolderMessage> messages) => messages.IsEmpty
        ? head.Next : new(Math.Max(head.Next.Value, messages.Max(static message => message.Uid.Value) + 1));

    /// <summary>Read behind the messages: each keyword is named before the first message has it.</summary>
    private static async ValueTask<ImmutableArray<string>> KeywordsAsync(ISqlSession session, MailboxId mailbox) =>
        await session.ListAsync(
            "SELECT name FROM keyword WHERE mailbox = $1 ORDER BY id", static row => row.Text(0), mailbox.Value)
            .ConfigureAwait(false);

    private static FolderCounts ReadCounts(ISqlRow row) =>
        new((int)row.Number(1), (int)row.Number(2), (int)row.Number(3), (int)row.Number(4), row.Number(5));

    private static FolderMessage Read(ISqlRow row) => new(
        new MessageNumber(row.Number(0)), new Uid((uint)row.Number(1)), new ModSeq(row.Number(2)),
        new BodyId(row.Number(3)), (uint)row.Number(4), (uint)row.Number(5), row.Number(6),
        (MessageTraits)row.Number(7), (MessageAttributes)row.Number(8), row.Number(9));

    private readonly record struct Head(UidValidity Validity, Uid Next, ModSeq Highest, long Floor);
}
