using System.Globalization;
using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>
/// Visits first the accounts that set a retention, and then the accounts of the domains that set or inherit one. A
/// position is "account ID" or "domain ID LOCAL-PART", and names the last row that was visited.
/// </summary>
internal sealed class RetentionSearch(ISqlEngine engine) : IRetentionSearch
{
    internal const string Accounts =
        RetentionReads.Mailboxes + "AND (a.retention_days > 0 OR a.own_retention_days > 0) ORDER BY a.id LIMIT $2";

    /// <summary>The assumed size of a domain, which decides how many domains are read for one page.</summary>
    private const int AccountsPerDomain = 16;

    private const string IsAnyInherited =
        "SELECT coalesce((SELECT min(id) FROM tenant WHERE retention_days > 0), "
        + "(SELECT min(id) FROM domain WHERE retention_days > 0), "
        + "(SELECT min(own_retention_days) FROM domain WHERE own_retention_days > 0))";

    private const string Domains =
        $"SELECT d.id, {RetentionReads.OfDomain} FROM domain d WHERE d.id >= $1 ORDER BY d.id LIMIT $2";

    private const string Members = $"SELECT {RetentionReads.OfAccount}, a.domain, a.folded FROM account a WHERE ";
    private const string OfDomains = Members + "a.domain = ANY ($2) ORDER BY a.domain, a.folded LIMIT $1";
    private const string RestOfDomain = Members + "a.domain = $2 AND a.folded > $3 ORDER BY a.folded LIMIT $1";

    public ValueTask<RetentionBatch> FindAsync(
        string position, int? presetDays, DateTimeOffset now, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => position.Split(' ', 3) switch
            {
                ["domain", var id, var after] => InDomainsAsync(session, Id(id), after, presetDays, now, limit),
                ["account", var id] => InAccountsAsync(session, Id(id), presetDays, now, limit),
                _ => InAccountsAsync(session, 0, presetDays, now, limit),
            },
            cancellationToken);

    public Task RaiseOldestAsync(StoreOperation.RaiseOldest raise, CancellationToken cancellationToken) =>
        engine.WriteAsync(
            session => session.RunAsync(
                "UPDATE folder SET oldest = $4 WHERE mailbox = $1 AND id = $2 AND last_number = $3",
                raise.Mailbox.Value, raise.Folder.Value, raise.LastNumber.Value,
                raise.Oldest?.ToUnixTimeMilliseconds() ?? long.MaxValue),
            cancellationToken);

    private static long Id(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private static async ValueTask<RetentionBatch> InAccountsAsync(
        ISqlSession session, long after, int? presetDays, DateTimeOffset now, int limit)
    {
        var rows = await session.ListAsync(Accounts, ReadAccount, after, limit).ConfigureAwait(false);
        var found = rows.Select(static row => row.Found).OfType<RetentionCandidate>();
        if (rows.Length == limit)
        {
            return new([.. found], FormattableString.Invariant($"account {rows[^1].Id}"), rows.Length);
        }

        if (!await IsAnyInheritedAsync(session, presetDays).ConfigureAwait(false))
        {
            return new([.. found], null, rows.Length);
        }

        var rest = await InDomainsAsync(session, 0, "", presetDays, now, limit).ConfigureAwait(false);
        return new([.. found, .. rest.Candidates], rest.Next, rows.Length + rest.Examined);

        (long Id, RetentionCandidate? Found) ReadAccount(ISqlRow row)
        {
            var inherited = RetentionReads.Inherited(row, RetentionReads.AfterAccount, presetDays);
            return (row.Number(0), RetentionReads.Candidate(row, inherited, now));
        }
    }

    private static async ValueTask<bool> IsAnyInheritedAsync(ISqlSession session, int? presetDays)
    {
        if (presetDays > 0)
        {
            return true;
        }

        return await session.NumberAsync(IsAnyInherited).ConfigureAwait(false) is not null;
    }

    /// <param name="after">If it is not empty, only the rest of the domain <paramref name="first"/> is read.</param>
    private static async ValueTask<RetentionBatch> InDomainsAsync(
        ISqlSession session, long first, string after, int? presetDays, DateTimeOffset now, int limit)
    {
        var domainsMax = after.Length > 0 ? 1 : (limit / AccountsPerDomain) + 2;
        var domains = await session.ListAsync(
            Domains, row => (Id: row.Number(0), Days: RetentionReads.Inherited(row, 1, presetDays)), first, domainsMax)
            .ConfigureAwait(false);
        var days = domains.Where(static domain => domain.Days.InForce.Value > 0).ToDictionary();

        var sql = OfDomains;
        object?[] values = [limit, days.Keys.ToArray()];
        if (after.Length > 0 && days.ContainsKey(first))
        {
            sql = RestOfDomain;
            values = [limit, first, after];
        }

        var rows = await session.ListAsync(sql, ReadMember, values).ConfigureAwait(false);
        string? next = null;
        if (rows.Length == limit)
        {
            next = FormattableString.Invariant($"domain {rows[^1].Domain} {rows[^1].Name}");
        }
        else if (domains.Length == domainsMax)
        {
            next = FormattableString.Invariant($"domain {domains[^1].Id + 1} ");
        }

        var found = rows.Select(static row => row.Found).OfType<RetentionCandidate>();
        return new([.. found], next, domains.Length + rows.Length);

        (long Domain, string Name, RetentionCandidate? Found) ReadMember(ISqlRow row)
        {
            var domain = row.Number(RetentionReads.AfterAccount);
            var name = row.Text(RetentionReads.AfterAccount + 1);

            // An account with a time of its own has been visited already.
            if (RetentionReads.HasOwnTime(row))
            {
                return (domain, name, null);
            }

            return (domain, name, RetentionReads.Candidate(row, days[domain], now));
        }
    }
}
