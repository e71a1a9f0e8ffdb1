using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Repair;

/// <summary>The state of one record of a served notice.</summary>
/// <param name="IsReady">The body has no known fault, and the mailbox may be changed.</param>
/// <param name="IsOrphaned">The body or the user was erased by a node of 0.9.0, which does not know the record.</param>
/// <param name="IsPresent">The message, or a later copy of it, still exists.</param>
/// <param name="Deleted">When the message was first found to be gone.</param>
internal sealed record NoticeState(
    MessagePlace Place, BodyId Body, bool IsReady, DateTimeOffset Postponed, bool IsOrphaned, bool IsPresent,
    DateTimeOffset? Deleted, bool MayExpire);

/// <summary>Pages through the records of served notices, and ends those that have expired.</summary>
internal sealed class ServedNoticeSearch(ISqlEngine engine, TimeProvider time)
{
    public const int PageRows = 256;

    /// <summary>The body of a local copy continues in its source, which may be the one that has the fault.</summary>
    private const string HasFault = """
        (EXISTS (SELECT 1 FROM body_fault f WHERE f.body = n.body)
        OR EXISTS (SELECT 1 FROM body_tail t JOIN body_fault f ON f.body = t.source WHERE t.body = n.body))
        """;

    private const string HasUser = "EXISTS (SELECT 1 FROM account a WHERE a.id = n.mailbox AND a.removed IS NULL)";

    private const string IsOrphaned = """
        NOT EXISTS (SELECT 1 FROM body b WHERE b.id = n.body)
        OR NOT EXISTS (SELECT 1 FROM account a WHERE a.id = n.mailbox)
        """;

    private const string IsPresent = """
        EXISTS (SELECT 1 FROM message m WHERE m.body = n.body AND m.removed IS NULL
        AND (m.number > n.newest OR (m.mailbox + 0 = n.mailbox AND m.number + 0 = n.number)))
        """;

    private const string SetDeleted = "UPDATE served_notice SET deleted = $3 WHERE mailbox = $1 AND number = $2";

    private const string Postpone = "UPDATE served_notice SET postponed = $2 WHERE mailbox = $1 AND $3 IN (0, body)";

    private const string HasAny = "SELECT mailbox FROM served_notice WHERE mailbox = $1 LIMIT 1";

    private static readonly SqlQuery<NoticeState> Page = SqlQuery.Select(
        """
        FROM (SELECT * FROM served_notice WHERE (mailbox, number) > ($1, $2) AND mailbox <= $3
            ORDER BY mailbox, number LIMIT $4) n
        ORDER BY n.mailbox, n.number
        """,
        Declare);

    /// <param name="last">The last mailbox to list.</param>
    public ValueTask<ImmutableArray<NoticeState>> ListAsync(
        MessagePlace after, MailboxId last, CancellationToken cancellationToken) => engine.ReadAsync(
            session => session.ListAsync(Page, after.Mailbox.Value, after.Number.Value, last.Value, PageRows),
            cancellationToken);

    /// <summary>Notes which messages are gone, and deletes the records of those that have been gone too long.</summary>
    public async Task ExpireAsync(IReadOnlyList<NoticeState> states, TimeSpan keptFor, CancellationToken stop)
    {
        var now = time.GetUtcNow();
        var ended = states.Where(HasEnded).Select(static state => state.Place).ToList();
        var changed = states.Where(static state => state.IsPresent == state.Deleted.HasValue).ToList();
        if (ended.Count + changed.Count > 0)
        {
            _ = await engine.WriteAsync(WriteAsync, stop).ConfigureAwait(false);
        }

        bool HasEnded(NoticeState state) =>
            state.IsOrphaned || (state is { IsPresent: false, MayExpire: true } && now - state.Deleted >= keptFor);

        async ValueTask<bool> WriteAsync(ISqlSession session)
        {
            var rows = changed.Select(object?[] (state) =>
            [
                state.Place.Mailbox.Value, state.Place.Number.Value,
                state.IsPresent ? null : now.ToUnixTimeMilliseconds(),
            ]);
            _ = await session.RunEachAsync(SetDeleted, rows).ConfigureAwait(false);
            await ServedNoticeRows.DeleteAsync(session, ended, now).ConfigureAwait(false);
            return true;
        }
    }

    /// <summary>Makes the job skip records for this long. It writes nothing if the mailbox has none.</summary>
    /// <param name="body">Null selects all records of the mailbox.</param>
    public async Task PostponeAsync(
        MailboxId mailbox, BodyId? body, TimeSpan delay, CancellationToken cancellationToken)
    {
        var found = await engine.ReadAsync(session => session.NumberAsync(HasAny, mailbox.Value), cancellationToken)
            .ConfigureAwait(false);
        if (found is not null)
        {
            var until = delay == TimeSpan.Zero ? 0 : (time.GetUtcNow() + delay).ToUnixTimeMilliseconds();
            _ = await engine.WriteAsync(
                session => session.RunAsync(Postpone, mailbox.Value, until, body?.Value ?? 0), cancellationToken)
                .ConfigureAwait(false);
        }
    }

    private static Func<ISqlRow, NoticeState> Declare(SqlFields fields)
    {
        var mailbox = fields.Number("n.mailbox");
        var number = fields.Number("n.number");
        var body = fields.Number("n.body");
        var mayRenew = MailboxRuleSql.Allows(MailboxAction.Renew, "n.mailbox");
        var isReady = Condition($"NOT {HasFault} AND {HasUser} AND {mayRenew}");
        var postponed = fields.Time("n.postponed");
        var isOrphaned = Condition(IsOrphaned);
        var isPresent = Condition(IsPresent);
        var deleted = fields.TimeOrNull("n.deleted");
        var mayExpire = Condition(MailboxRuleSql.Allows(MailboxAction.Expire, "n.mailbox"));
        return row => new(
            new(new(mailbox(row)), new(number(row))), new(body(row)), isReady(row), postponed(row), isOrphaned(row),
            isPresent(row), deleted(row), mayExpire(row));

        Func<ISqlRow, bool> Condition(string sql) => fields.Flag($"CASE WHEN {sql} THEN 1 ELSE 0 END");
    }
}
