using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Learning;

namespace MailCluster.Storage.Stores.Filters.Learning;

internal sealed record Lesson(long Id, BodyId Body, long Octets, LessonKind Kind, long At, JunkReader Teacher)
{
    public bool IsJunk => Kind == LessonKind.Junk;
}

/// <param name="Identity">Changes whenever the classifier's lessons do.</param>
/// <param name="Waiting">The lessons that the classifier has not read yet.</param>
internal sealed record LessonCounts(long Junk, long Wanted, long Waiting, long Unsent, string Identity);

/// <summary>
/// The queue of lessons for the junk filters. A lesson stays after it is learned, so that the classifier's model can be
/// built again without the lessons of a user who has left.
/// </summary>
internal sealed class LessonStore(ISqlEngine engine)
{
    /// <summary>The number of lessons of each <see cref="LessonKind"/> that are kept.</summary>
    public const int LessonsMax = 8000;

    /// <summary>The stage of a retraction until its sender is read.</summary>
    public const string RetractionStage = "3";

    /// <summary>A user's further lessons of one kind are ignored once this many have been given in 24 hours.</summary>
    private const int PerDayMax = 300;

    private const int WantedPerDayMax = 50;

    /// <summary>rspamd answers some messages with a server error every time.</summary>
    private const int AttemptsMax = 10;

    private const string Insert = """
        INSERT INTO junk_lesson (mailbox, body, octets, kind, at, stage)
        SELECT $1, body, max(octets), $3, $4, 1 FROM
        """;

    private const string IfAllowed = """
        AND NOT EXISTS (SELECT 1 FROM account a JOIN tenant_junk_opt_out o ON o.tenant = a.tenant WHERE a.id = $1)
        AND (SELECT count(*) FROM junk_lesson WHERE mailbox = $1 AND kind = $3 AND at > $4 - 86400000) < $5
        GROUP BY body LIMIT $5
        """;

    private const string ReplaceLesson = """
        ON CONFLICT (mailbox, body) DO UPDATE SET kind = excluded.kind, at = excluded.at, to_send = 1, stage = 1
        WHERE (excluded.kind <> 3 AND junk_lesson.kind <> excluded.kind)
            OR (junk_lesson.stage = 0 AND junk_lesson.kind <> 1)
        """;

    /// <summary>A retraction replaces any lesson about the message except a rescue.</summary>
    private const string InsertRetraction = $"""
        INSERT INTO junk_lesson (mailbox, body, octets, kind, at, stage, to_send)
        SELECT $1, body, max(octets), $3, $4, {RetractionStage}, 0 FROM message
        WHERE mailbox = $1 AND number = ANY ($2) {IfAllowed}
        ON CONFLICT (mailbox, body) DO UPDATE
        SET kind = excluded.kind, at = excluded.at, to_send = 0, stage = excluded.stage WHERE junk_lesson.kind <> 2
        """;

    private const string DeleteRetraction =
        $"DELETE FROM junk_lesson WHERE id = $1 AND at = $2 AND stage = {RetractionStage}";

    private const string DeleteReports = """
        DELETE FROM junk_lesson WHERE id IN (
            SELECT id FROM junk_lesson
            WHERE mailbox = $1 AND kind = 1 AND at <= $2 AND sender = $3 AND proved_domain = $4 FOR UPDATE SKIP LOCKED)
        """;

    private const string OfMessages =
        " AND mailbox = $1 AND body IN (SELECT body FROM message WHERE mailbox = $1 AND number = ANY ($2))";

    private const string SetProfile =
        "UPDATE junk_lesson SET stage = 2, is_read = 1, features = $3, sender = $4, proved_domain = $5, language = $6, "
        + "is_html = $7 WHERE id = $1 AND at = $2 AND stage = 1";

    // The accounts of removed users have a negative tenant.
    private const string Usable =
        "FROM junk_lesson l JOIN account a ON a.id = l.mailbox AND a.tenant > 0 "
        + "WHERE l.at <= $1 AND NOT EXISTS (SELECT 1 FROM tenant_junk_opt_out o WHERE o.tenant = a.tenant) ";

    private const string Lessons = "SELECT l.id, l.body, l.octets, l.kind, l.at, a.tenant, a.id " + Usable;

    private const string Count =
        "SELECT l.kind, count(*), CAST(sum(l.at + a.tenant) AS bigint) " + Usable
        + "AND l.stage = 2 GROUP BY l.kind ORDER BY l.kind";

    /// <summary>Kept mail is no lesson until it is confirmed.</summary>
    private const string IsDue = " AND (stage > 0 OR kind <> 4)";

    private const string CountWaiting =
        $"SELECT count(*) FROM junk_lesson WHERE stage IN (0, 1, {RetractionStage}){IsDue}";

    /// <summary>The oldest lessons of the tenants, and of their users, that have the most.</summary>
    private const string Excess =
        "SELECT id FROM (SELECT id, at, row_number() OVER (PARTITION BY tenant ORDER BY of_user, at DESC) AS place "
        + "FROM (SELECT l.id, l.at, a.tenant, row_number() OVER (PARTITION BY l.mailbox ORDER BY l.at DESC) AS of_user "
        + "FROM junk_lesson l LEFT JOIN account a ON a.id = l.mailbox WHERE l.kind = $1 "
        + "AND (SELECT count(*) FROM junk_lesson WHERE kind = $1) > $2) u) t "
        + "ORDER BY place, at DESC LIMIT 1000 OFFSET $2";

    /// <summary>Returns the statements that the commit path of either engine runs for the operation.</summary>
    public static (string Sql, object[] Values)[] StatementsOf(StoreOperation.RecordLessons record)
    {
        long[] ids = record.Spooled is { } row ? [row.Value] : [.. record.Numbers.Select(static one => one.Value)];
        if (record.Withdraws)
        {
            return
            [
                ("DELETE FROM junk_lesson WHERE kind = 1" + OfMessages, [record.Mailbox.Value, ids]),
                ("DELETE FROM sender_verdict WHERE is_junk = 1" + OfMessages, [record.Mailbox.Value, ids]),
            ];
        }

        var source = record.Spooled is null ? "message WHERE mailbox = $1 AND number" : "spool WHERE id";
        long limit = record.Kind == LessonKind.Wanted ? WantedPerDayMax : PerDayMax;
        object[] values = [record.Mailbox.Value, ids, (long)record.Kind, record.Now.ToUnixTimeMilliseconds(), limit];
        if (record.Kind == LessonKind.Retraction)
        {
            return [(InsertRetraction, values)];
        }

        return [($"{Insert} {source} = ANY ($2) {IfAllowed} {ReplaceLesson}", values)];
    }

    /// <summary>Lessons that may change a verdict on a sender come first.</summary>
    public ValueTask<ImmutableArray<Lesson>> ListUnreadAsync(
        DateTimeOffset until, int limit, CancellationToken cancellationToken) => ListAsync(
        $"AND l.stage IN (1, {RetractionStage}) ORDER BY l.kind IN (3, 4), l.at, l.id",
        until, limit, cancellationToken);

    /// <summary>Lists the lessons for rspamd. Those that have failed come last.</summary>
    public ValueTask<ImmutableArray<Lesson>> ListUnsentAsync(
        DateTimeOffset until, int limit, CancellationToken cancellationToken) =>
        ListAsync("AND l.to_send > 0 AND l.stage > 0 ORDER BY l.to_send, l.at", until, limit, cancellationToken);

    /// <summary>Stores what the classifier has read, and the user's verdict on a proved sender.</summary>
    /// <param name="profile">Null if the message is gone. The lesson is deleted then.</param>
    /// <returns>False if nothing was stored, also if the user has changed the lesson meanwhile.</returns>
    public Task<bool> SetProfileAsync(Lesson lesson, MessageProfile? profile, CancellationToken cancellationToken) =>
        engine.WriteAsync(
            async session =>
            {
                if (profile is not var (features, style, sender))
                {
                    await session.RunAsync("DELETE FROM junk_lesson WHERE id = $1", lesson.Id).ConfigureAwait(false);
                    return false;
                }

                var isSet = await session.RunAsync(
                    SetProfile, lesson.Id, lesson.At, MemoryMarshal.AsBytes(features.AsSpan()).ToArray(),
                    sender.Address, sender.Domain, (long)style.Language, style.IsHtml ? 1L : 0L)
                    .ConfigureAwait(false) > 0;
                if (isSet && sender.IsProved && lesson.Kind is LessonKind.Junk or LessonKind.NotJunk)
                {
                    await SenderVerdictStore.SetAsync(session, lesson, sender.Address).ConfigureAwait(false);
                }

                return isSet;
            },
            cancellationToken);

    /// <summary>
    /// Deletes a retraction together with the user's earlier junk verdict and junk lessons about a proved sender. It
    /// does nothing if the user has moved the message back meanwhile.
    /// </summary>
    public Task RetractAsync(Lesson retraction, JunkSender sender, CancellationToken cancellationToken) =>
        engine.WriteAsync(
            async session =>
            {
                var deleted =
                    await session.RunAsync(DeleteRetraction, retraction.Id, retraction.At).ConfigureAwait(false);
                if (deleted > 0 && sender.IsProved)
                {
                    var mailbox = retraction.Teacher.User.Value;
                    await session.RunAsync(DeleteReports, mailbox, retraction.At, sender.Address, sender.Domain)
                        .ConfigureAwait(false);
                    await SenderVerdictStore.RetractAsync(session, retraction, sender.Address).ConfigureAwait(false);
                }

                return deleted;
            },
            cancellationToken);

    /// <summary>Records an attempt to teach rspamd, unless the user has changed the lesson meanwhile.</summary>
    public Task SetSentAsync(Lesson lesson, bool isFinal, CancellationToken cancellationToken) => engine.WriteAsync(
        session => session.RunAsync(
            "UPDATE junk_lesson SET to_send = CASE WHEN to_send < $3 THEN to_send + 1 ELSE 0 END "
            + "WHERE id = $1 AND at = $2 AND to_send > 0",
            lesson.Id, lesson.At, isFinal ? 0L : AttemptsMax),
        cancellationToken);

    public ValueTask<LessonCounts> CountAsync(DateTimeOffset until, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
            {
                var kinds = await session.ListAsync(
                    Count, static row => (Kind: (LessonKind)row.Number(0), Count: row.Number(1), Sum: row.Number(2)),
                    until.ToUnixTimeMilliseconds()).ConfigureAwait(false);
                var junk = kinds.Where(static one => one.Kind == LessonKind.Junk).Sum(static one => one.Count);
                return new LessonCounts(
                    junk, kinds.Sum(static one => one.Count) - junk,
                    await session.NumberAsync(CountWaiting).ConfigureAwait(false) ?? 0,
                    await session.NumberAsync("SELECT count(*) FROM junk_lesson WHERE to_send > 0" + IsDue)
                        .ConfigureAwait(false) ?? 0,
                    string.Join(' ', kinds));
            },
            cancellationToken);

    /// <summary>Reads all that the classifier learns from, in short queries.</summary>
    public async Task<List<JunkSample>> ListSamplesAsync(DateTimeOffset until, CancellationToken cancellationToken)
    {
        var (samples, after) = (new List<JunkSample>(), 0L);
        while (await engine.ReadAsync(
            session => session.ListAsync(
                "SELECT l.id, a.tenant, l.mailbox, l.kind, l.features, l.at, l.sender, l.proved_domain, l.language, "
                + $"l.is_html {Usable}AND l.stage = 2 AND l.id > $2 ORDER BY l.id LIMIT 1000",
                static row => (Id: row.Number(0), Sample: SampleOf(row)),
                until.ToUnixTimeMilliseconds(), after),
            cancellationToken).ConfigureAwait(false) is [.., var last] page)
        {
            samples.AddRange(page.Select(static row => row.Sample));
            after = last.Id;
        }

        return samples;
    }

    /// <returns>True if there may be more to delete.</returns>
    public async Task<bool> TrimAsync(CancellationToken cancellationToken)
    {
        var deleted = 0;
        foreach (var kind in Enum.GetValues<LessonKind>().Except([LessonKind.None]))
        {
            var ids = await engine.ReadAsync(
                session => session.NumbersAsync(Excess, (long)kind, (long)LessonsMax), cancellationToken)
                .ConfigureAwait(false);
            deleted += ids.IsEmpty ? 0 : await engine.WriteAsync(
                session => session.RunAsync(
                    "DELETE FROM junk_lesson WHERE id IN "
                    + "(SELECT id FROM junk_lesson WHERE id = ANY ($1) FOR UPDATE SKIP LOCKED)", ids.ToArray()),
                cancellationToken).ConfigureAwait(false);
        }

        return deleted > 0;
    }

    private static JunkSample SampleOf(ISqlRow row) => new(
        new(new(row.Number(1)), new(row.Number(2))), row.Number(3) == (long)LessonKind.Junk,
        MemoryMarshal.Cast<byte, uint>(row.Octets(4)).ToArray())
    {
        Kind = (LessonKind)row.Number(3),
        At = row.Number(5),
        Sender = new(row.Number(6), row.Number(7)),
        Style = new((int)row.Number(8), row.Number(9) != 0),
    };

    private ValueTask<ImmutableArray<Lesson>> ListAsync(
        string rest, DateTimeOffset until, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            $"{Lessons}{rest} LIMIT $2",
            static row => new Lesson(
                row.Number(0), new(row.Number(1)), row.Number(2), (LessonKind)row.Number(3), row.Number(4),
                new(new(row.Number(5)), new(row.Number(6)))),
            until.ToUnixTimeMilliseconds(), (long)limit),
        cancellationToken);
}
