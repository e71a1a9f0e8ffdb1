using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.ColdMail;

/// <summary>The messages of a mailbox up to the number are packed.</summary>
internal sealed record PackPosition(long Round, long Number);

/// <param name="Body">The body that holds the message's bytes, which for a local copy is the shared one.</param>
internal sealed record UnpackedMessage(long Number, long Body, bool IsCold);

/// <summary>
/// Stores how far each mailbox is packed. Whether a mailbox has work then follows from one message: the first after
/// that position.
/// </summary>
internal static class PackPositions
{
    /// <summary>Applies the <see cref="ColdAge"/> in $1 and $2 to the message "m".</summary>
    private static readonly string IsCold = $"CASE WHEN {ColdSql.IsCold("$1", "$2")} THEN 1 ELSE 0 END";

    private static readonly string Due = $"""
        SELECT b.id FROM mailbox b WHERE b.id = ANY ($3) AND 1 = (
            SELECT {IsCold} FROM message m WHERE m.mailbox = b.id AND m.number > coalesce(
                (SELECT p.number FROM pack_position p
                WHERE p.mailbox = b.id AND p.round = (SELECT pack_round FROM body_store)), 0)
            ORDER BY m.number LIMIT 1)
        ORDER BY b.id
        """;

    private const string Find = """
        SELECT s.pack_round, coalesce(p.number, 0) FROM body_store s
        LEFT JOIN pack_position p ON p.mailbox = $1 AND p.round = s.pack_round
        """;

    private static readonly string Messages = $"""
        SELECT m.number, coalesce((SELECT t.source FROM body_tail t WHERE t.body = m.body), m.body), {IsCold}
        FROM message m WHERE m.mailbox = $3 AND m.number > $4 ORDER BY m.number LIMIT $5
        """;

    private const string Save = """
        INSERT INTO pack_position (mailbox, round, number) SELECT id, $2, $3 FROM mailbox WHERE id = $1
        ON CONFLICT (mailbox) DO UPDATE SET round = $2, number = $3
        """;

    public static ValueTask<ImmutableArray<long>> ListMailboxesAsync(ISqlSession session, long after, long limit) =>
        session.NumbersAsync("SELECT id FROM mailbox WHERE id > $1 ORDER BY id LIMIT $2", after, limit);

    /// <summary>Returns the mailboxes whose first unpacked message has this age.</summary>
    public static ValueTask<ImmutableArray<long>> ListDueAsync(ISqlSession session, long[] mailboxes, ColdAge age) =>
        session.NumbersAsync(Due, age.Date, age.Number, mailboxes);

    public static async ValueTask<PackPosition> FindAsync(ISqlSession session, long mailbox)
    {
        var rows = await session.ListAsync(Find, static row => new PackPosition(row.Number(0), row.Number(1)), mailbox)
            .ConfigureAwait(false);
        return rows[0];
    }

    public static ValueTask<ImmutableArray<UnpackedMessage>> ListMessagesAsync(
        ISqlSession session, long mailbox, long after, ColdAge age, long limit) => session.ListAsync(
        Messages, static row => new UnpackedMessage(row.Number(0), row.Number(1), row.Number(2) != 0),
        age.Date, age.Number, mailbox, after, limit);

    public static ValueTask<int> SaveAsync(ISqlSession session, long mailbox, PackPosition position) =>
        session.RunAsync(Save, mailbox, position.Round, position.Number);

    /// <summary>Makes all mailboxes start again, because any of them may share a body that was unpacked.</summary>
    public static ValueTask<int> RestartAsync(ISqlSession session) =>
        session.RunAsync("UPDATE body_store SET pack_round = pack_round + 1");
}
