using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Learning;

namespace MailCluster.Storage.Stores.Filters.Learning;

/// <param name="Unread">Set for a lesson whose sender has not been read yet, so it may be about another one.</param>
internal readonly record struct SenderVerdict(
    MailboxId User, LessonKind Kind, long At, (BodyId Body, long Octets)? Unread);

/// <summary>Stores each user's last verdict on proved senders. It outlasts the lesson that it came from.</summary>
internal sealed class SenderVerdictStore(ISqlEngine engine)
{
    /// <summary>Above this number of either kind, a user's oldest verdicts are forgotten.</summary>
    private const long PerUserMax = 1000;

    /// <summary>The delivery of one message reads the senders of at most this many new lessons.</summary>
    private const long UnreadMax = 20;

    /// <summary>The second column is the kind of the lesson: junk (1), a rescue (2) or a retraction (5).</summary>
    private const string Find = $"""
        SELECT mailbox, 2 - is_junk, at, body, 0 FROM sender_verdict WHERE mailbox = ANY ($1) AND sender = $2
        UNION ALL SELECT * FROM (
            SELECT mailbox, kind, at, body, octets FROM junk_lesson
            WHERE mailbox = ANY ($1) AND kind IN (1, 2, 5) AND at > $3
                AND stage + 0 IN (1, {LessonStore.RetractionStage})
            ORDER BY at DESC LIMIT $4) unread
        """;

    private const string Set =
        "INSERT INTO sender_verdict (mailbox, sender, is_junk, body, at) VALUES ($1, $2, $3, $4, $5) "
        + "ON CONFLICT (mailbox, sender) DO UPDATE SET is_junk = excluded.is_junk, body = excluded.body, "
        + "at = excluded.at WHERE excluded.at >= sender_verdict.at";

    private const string Trim =
        "DELETE FROM sender_verdict WHERE mailbox = $1 AND sender IN (SELECT sender FROM sender_verdict "
        + "WHERE mailbox = $1 AND is_junk = $2 ORDER BY at DESC LIMIT 100 OFFSET $3)";

    public static async ValueTask SetAsync(ISqlSession session, Lesson lesson, long sender)
    {
        var (mailbox, isJunk) = (lesson.Teacher.User.Value, lesson.IsJunk ? 1L : 0L);
        await session.RunAsync(Set, mailbox, sender, isJunk, lesson.Body.Value, lesson.At).ConfigureAwait(false);
        await session.RunAsync(Trim, mailbox, isJunk, PerUserMax).ConfigureAwait(false);
    }

    public static ValueTask<int> RetractAsync(ISqlSession session, Lesson retraction, long sender) => session.RunAsync(
        "DELETE FROM sender_verdict WHERE mailbox = $1 AND sender = $2 AND is_junk = 1 AND at <= $3",
        retraction.Teacher.User.Value, sender, retraction.At);

    /// <summary>One statement reads both, so a lesson that is just becoming a verdict cannot be missed.</summary>
    /// <param name="since">Unread lessons before this time are left out.</param>
    public ValueTask<ImmutableArray<SenderVerdict>> ListAsync(
        long[] mailboxes, long sender, DateTimeOffset since, CancellationToken cancellationToken) =>
        engine.ReadByIndexAsync(
            session => session.LookUpAsync(
                Find,
                static row => new SenderVerdict(
                    new(row.Number(0)), (LessonKind)row.Number(1), row.Number(2),
                    row.Number(4) == 0 ? null : (new BodyId(row.Number(3)), row.Number(4))),
                mailboxes, sender, since.ToUnixTimeMilliseconds(), UnreadMax),
            cancellationToken);
}
