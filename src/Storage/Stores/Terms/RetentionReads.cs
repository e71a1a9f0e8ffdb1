using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>Finds the mailboxes and messages that retention applies to. It applies to INBOX only.</summary>
internal static class RetentionReads
{
    /// <summary>The columns of the account "a" that <see cref="Candidate"/> takes.</summary>
    public const string OfAccount = "a.id, a.retention_days, a.own_retention_days, "
        + "coalesce((SELECT f.oldest FROM folder f WHERE f.mailbox = a.id AND f.id = 1), 9223372036854775807)";

    /// <summary>The position of the first column that follows <see cref="OfAccount"/>.</summary>
    public const int AfterAccount = 4;

    /// <summary>The columns of the domain "d" that <see cref="Inherited"/> takes.</summary>
    public const string OfDomain =
        "(SELECT t.retention_days FROM tenant t WHERE t.id = d.tenant), d.retention_days, d.own_retention_days";

    /// <summary>The columns of both. Subqueries keep the engines from starting at the domains.</summary>
    public const string Mailboxes = $"SELECT {OfAccount}, "
        + "(SELECT t.retention_days FROM tenant t WHERE t.id = a.tenant), "
        + "(SELECT d.retention_days FROM domain d WHERE d.id = a.domain), "
        + "(SELECT d.own_retention_days FROM domain d WHERE d.id = a.domain) "
        + "FROM account a WHERE a.removed IS NULL AND a.id > $1 ";

    // The positions of the columns of OfAccount that follow the id.
    private const int DaysColumn = 1;
    private const int OwnDaysColumn = 2;
    private const int OldestColumn = 3;

    private const string Shortest =
        "SELECT min(days) FROM ("
        + "SELECT min(retention_days) AS days FROM tenant WHERE retention_days > 0 UNION ALL "
        + "SELECT min(retention_days) FROM domain WHERE retention_days > 0 UNION ALL "
        + "SELECT min(own_retention_days) FROM domain WHERE own_retention_days > 0 UNION ALL "
        + "SELECT min(own_retention_days) FROM account WHERE own_retention_days > 0 AND removed IS NULL UNION ALL "
        + "SELECT min(retention_days) FROM account WHERE retention_days > 0 AND removed IS NULL) levels";

    /// <summary>Uses the folder index, so that each batch does not rescan the older mail of other folders.</summary>
    internal const string ListExpired = $"SELECT number{OfInbox}internal_date < $2 ORDER BY uid LIMIT $3";

    private const string OldestKept = $"SELECT min(internal_date){OfInbox}internal_date >= $2";

    private const string OfInbox = " FROM message WHERE mailbox = $1 AND folder = 1 AND removed IS NULL AND ";

    /// <summary>Finds nothing for a closed mailbox, so a move also stops a sweep that has begun.</summary>
    private static readonly string LastNumber = "SELECT last_number FROM folder WHERE mailbox = $1 AND id = 1 AND "
        + MailboxRuleSql.Allows(MailboxAction.Expire, "$1");

    public static async ValueTask<RetentionPage> ListAsync(
        ISqlSession session, MailboxId after, int? presetDays, DateTimeOffset now, int limit)
    {
        if (presetDays is null && await ShortestAsync(session).ConfigureAwait(false) is null)
        {
            return new([], null);
        }

        var rows = await session.ListAsync(
            Mailboxes + "ORDER BY a.id LIMIT $2",
            row => (Mailbox: new MailboxId(row.Number(0)),
                Candidate: Candidate(row, Inherited(row, AfterAccount, presetDays), now)),
            after.Value, limit).ConfigureAwait(false);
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
        var last = new MessageNumber(lastNumber.Value);
        if (numbers.Length > limit)
        {
            return new(numbers[..limit], false, null, last);
        }

        var oldestKept = await session.NumberAsync(OldestKept, mailbox.Value, before.ToUnixTimeMilliseconds())
            .ConfigureAwait(false);
        if (oldestKept is not { } date)
        {
            return new(numbers, true, null, last);
        }

        return new(numbers, true, DateTimeOffset.FromUnixTimeMilliseconds(date), last);
    }

    /// <param name="first">The position of the columns of <see cref="OfDomain"/>.</param>
    public static PartyLimit Inherited(ISqlRow row, int first, int? presetDays)
    {
        var preset = presetDays > 0 ? presetDays : null;
        var ofTenant = row.NumberOrNull(first);
        var ofDomain = row.NumberOrNull(first + 1);
        var ownOfDomain = row.NumberOrNull(first + 2);
        return new(preset, ofTenant, ofDomain, null, ownOfDomain) { IsRetention = true };
    }

    /// <summary>True if the host or the tenant has set a time for the account itself.</summary>
    public static bool HasOwnTime(ISqlRow row) =>
        row.NumberOrNull(DaysColumn) > 0 || row.NumberOrNull(OwnDaysColumn) > 0;

    /// <summary>Returns null if nothing has expired.</summary>
    public static RetentionCandidate? Candidate(ISqlRow row, PartyLimit inherited, DateTimeOffset now)
    {
        var limit = inherited with
        {
            Mailbox = row.NumberOrNull(DaysColumn),
            OwnMailbox = row.NumberOrNull(OwnDaysColumn),
        };
        if (limit.InForce.Value is not { } days || days <= 0)
        {
            return null;
        }

        var before = now.AddDays(-days);
        if (row.Number(OldestColumn) >= before.ToUnixTimeMilliseconds())
        {
            return null;
        }

        return new(new MailboxId(row.Number(0)), before);
    }
}
