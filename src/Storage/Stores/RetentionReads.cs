using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.Stores;

/// <summary>Finds the mailboxes and messages that retention applies to. It applies to INBOX only.</summary>
internal static class RetentionReads
{
    private const string AllMailboxes =
        "SELECT a.id, coalesce(a.retention_days, d.retention_days, t.retention_days, $1), f.oldest FROM account a "
        + "JOIN domain d ON d.id = a.domain JOIN tenant t ON t.id = a.tenant JOIN folder f ON f.mailbox = a.id AND "
        + "f.id = 1 WHERE a.id > $2 ORDER BY a.id LIMIT $3";

    private const string IsAnySet =
        "SELECT CAST(EXISTS (SELECT 1 FROM tenant WHERE retention_days > 0) OR EXISTS (SELECT 1 FROM domain WHERE "
        + "retention_days > 0) OR EXISTS (SELECT 1 FROM account WHERE retention_days > 0) AS integer)";

    private const string Shortest =
        "SELECT min(days) FROM ("
        + "SELECT min(retention_days) AS days FROM tenant WHERE retention_days > 0 UNION ALL "
        + "SELECT min(retention_days) FROM domain WHERE retention_days > 0 UNION ALL "
        + "SELECT min(retention_days) FROM account WHERE retention_days > 0 AND removed IS NULL) levels";

    /// <summary>Uses the folder index, so that each batch does not rescan the older mail of other folders.</summary>
    internal const string ListExpired = $"SELECT number{OfInbox}internal_date < $2 ORDER BY uid LIMIT $3";

    private const string OfInbox = " FROM message WHERE mailbox = $1 AND folder = 1 AND removed IS NULL AND ";

    /// <summary>Finds nothing for a closed mailbox, so a move also stops a sweep that has begun.</summary>
    private static readonly string LastNumber = "SELECT last_number FROM folder WHERE mailbox = $1 AND id = 1 AND "
        + MailboxRuleSql.Allows(MailboxAction.Expire, "$1");

    public static async ValueTask<RetentionPage> ListAsync(
        ISqlSession session, MailboxId after, int? presetDays, DateTimeOffset now, int limit)
    {
        if (presetDays is null && await session.NumberAsync(IsAnySet).ConfigureAwait(false) == 0)
        {
            return new([], null);
        }

        var rows = await session.ListAsync(
            AllMailboxes, row => (Mailbox: new MailboxId(row.Number(0)), Candidate: Candidate(row, row.Number(1), now)),
            presetDays ?? (int)MailboxLimits.None, after.Value, limit).ConfigureAwait(false);
        return new(
            [.. rows.Select(static row => row.Candidate).OfType<RetentionCandidate>()],
            rows.Length < limit ? null : rows[^1].Mailbox);
    }

    public static async ValueTask<int?> ShortestAsync(ISqlSession session) =>
        (int?)await session.NumberAsync(Shortest).ConfigureAwait(false);

    public static async ValueTask<ExpiredMessages> ListExpiredAsync(
        ISqlSession session, MailboxId mailbox, DateTimeOffset before, int limit)
    {
        // The number is read first, so a message that arrives between the reads has a higher one.
        var lastNumber = await session.NumberAsync(LastNumber, mailbox.Value).ConfigureAwait(false);
        if (lastNumber is null)
        {
            return new([], true, null, default);
        }

        var numbers = await session.ListAsync(
            ListExpired, static row => new MessageNumber(row.Number(0)), mailbox.Value,
            before.ToUnixTimeMilliseconds(), limit + 1L).ConfigureAwait(false);
        var isAll = numbers.Length <= limit;
        var oldest = !isAll ? null : await session.NumberAsync(
            $"SELECT min(internal_date){OfInbox}internal_date >= $2", mailbox.Value, before.ToUnixTimeMilliseconds())
            .ConfigureAwait(false);
        return new(
            isAll ? numbers : numbers[..limit], isAll,
            oldest is { } date ? DateTimeOffset.FromUnixTimeMilliseconds(date) : null,
            new MessageNumber(lastNumber.Value));
    }

    /// <summary>
    /// Reads a mailbox id from column 0 and its oldest date from column 2. Returns null if nothing has expired.
    /// </summary>
    public static RetentionCandidate? Candidate(ISqlRow row, long days, DateTimeOffset now) =>
        days > 0 && now.AddDays(-days) is var before
        && row.Number(2) < before.ToUnixTimeMilliseconds()
            ? new(new MailboxId(row.Number(0)), before)
            : null;
}
