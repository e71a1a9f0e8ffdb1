using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Mailboxes;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>
/// Stores the tenants' expiry for Trash and Junk, and finds the expired messages. A message gets a new number whenever
/// it enters a folder, and that number tells the time, so no date is stored. A position of the search is "TENANT DOMAIN
/// LOCAL-PART", and names the last account that was visited.
/// </summary>
internal sealed class FolderExpiryStore(ISqlEngine engine) : IFolderExpirySearch
{
    private const int DomainsPerPage = 16;
    private const int AccountsPerPage = 256;
    private const int MessagesPerCommit = 256;

    /// <summary>With <see cref="MessagesPerCommit"/>, this bounds the work of one batch.</summary>
    private const int FoldersPerPage = 64;

    private const string Domains =
        "SELECT e.tenant, d.id, e.trash_days, e.junk_days FROM tenant_expiry e CROSS JOIN domain d "
        + "WHERE d.tenant = e.tenant AND e.tenant >= $1 AND (e.tenant > $1 OR d.id >= $2) "
        + "ORDER BY e.tenant, d.id LIMIT $3";

    private const string Accounts =
        "SELECT id, folded FROM account WHERE domain = $1 AND folded > $2 ORDER BY folded LIMIT $3";

    // Within a folder, numbers ascend with the UIDs.
    private static readonly string Folders =
        "SELECT f.mailbox, f.id, lower(f.special_use), (SELECT m.number FROM message m WHERE m.mailbox = f.mailbox "
        + "AND m.folder = f.id AND m.removed IS NULL ORDER BY m.uid LIMIT 1) FROM folder f "
        + "WHERE f.mailbox = ANY ($1) AND lower(f.special_use) IN ($2, $3) AND f.messages > 0 AND "
        + MailboxRuleSql.Allows(MailboxAction.ExpireTrashAndJunk, "f.mailbox");

    private const string Messages =
        "SELECT number, octets FROM message WHERE mailbox = $1 AND folder = $2 AND removed IS NULL "
        + "ORDER BY uid LIMIT $3";

    private const string Upsert = """
        INSERT INTO tenant_expiry (tenant, trash_days, junk_days)
        SELECT id, nullif($2, 0), nullif($3, 0) FROM tenant WHERE id = $1
        ON CONFLICT (tenant) DO UPDATE SET trash_days = excluded.trash_days, junk_days = excluded.junk_days
        """;

    private const string Trash = "\\trash";
    private const string Junk = "\\junk";

    public ValueTask<FolderExpiryDays> ReadAsync(TenantId tenant, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => ReadAsync(session, tenant), cancellationToken);

    /// <param name="change">Runs inside the transaction, so it sees a time that another caller has just set.</param>
    public Task SetAsync(
        TenantId tenant, Func<FolderExpiryDays, FolderExpiryDays> change, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(tenant),
            async session =>
            {
                var old = await ReadAsync(session, tenant).ConfigureAwait(false);
                return await WriteAsync(session, tenant, change(old)).ConfigureAwait(false);
            },
            static _ => default, cancellationToken);

    public ValueTask<ExpiryPage> FindAsync(string position, DateTimeOffset now, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => position.Split(' ', 3) is [var tenant, var domain, var after]
                ? FindAsync(session, Id(tenant), Id(domain), after, now) : FindAsync(session, 0, 0, "", now),
            cancellationToken);

    private static async ValueTask<FolderExpiryDays> ReadAsync(ISqlSession session, TenantId tenant)
    {
        var days = await session.FindAsync(
            "SELECT trash_days, junk_days FROM tenant_expiry WHERE tenant = $1", static row => Days(row, 0),
            tenant.Value).ConfigureAwait(false);
        return days ?? FolderExpiryDays.Off;
    }

    private static ValueTask<int> WriteAsync(ISqlSession session, TenantId tenant, FolderExpiryDays days)
    {
        if (days == FolderExpiryDays.Off)
        {
            return session.RunAsync("DELETE FROM tenant_expiry WHERE tenant = $1", tenant.Value);
        }

        return session.RunAsync(Upsert, tenant.Value, days.Trash ?? 0, days.Junk ?? 0);
    }

    private static long Id(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private static FolderExpiryDays Days(ISqlRow row, int column) =>
        new((int?)row.NumberOrNull(column), (int?)row.NumberOrNull(column + 1));

    private static async ValueTask<ExpiryPage> FindAsync(
        ISqlSession session, long tenant, long first, string after, DateTimeOffset now)
    {
        var domains = await session.ListAsync(
            Domains, static row => (Tenant: row.Number(0), Id: row.Number(1), Days: Days(row, 2)), tenant, first,
            DomainsPerPage).ConfigureAwait(false);
        var mailboxes = new Dictionary<long, FolderExpiryDays>();
        string? next = null;
        foreach (var domain in domains)
        {
            var accounts = await session.ListAsync(
                Accounts, static row => (Id: row.Number(0), Name: row.Text(1)), domain.Id,
                domain.Id == first ? after : "", AccountsPerPage - mailboxes.Count).ConfigureAwait(false);
            foreach (var account in accounts)
            {
                mailboxes[account.Id] = domain.Days;
            }

            if (mailboxes.Count == AccountsPerPage)
            {
                next = FormattableString.Invariant($"{domain.Tenant} {domain.Id} {accounts[^1].Name}");
                break;
            }
        }

        if (next is null && domains.Length == DomainsPerPage)
        {
            next = FormattableString.Invariant($"{domains[^1].Tenant} {domains[^1].Id + 1} ");
        }

        ImmutableArray<ExpiredFolder> expired = [];
        if (mailboxes.Count > 0)
        {
            expired = await ListExpiredAsync(session, mailboxes, now).ConfigureAwait(false);
        }

        var isCut = expired.Length == FoldersPerPage
            || expired.Any(static folder => folder.Removal.Numbers.Length == MessagesPerCommit);
        return new(expired, next, domains.Length + mailboxes.Count, isCut);
    }

    private static async ValueTask<ImmutableArray<ExpiredFolder>> ListExpiredAsync(
        ISqlSession session, Dictionary<long, FolderExpiryDays> mailboxes, DateTimeOffset now)
    {
        var folders = await session.ListAsync(
            Folders,
            row => (Mailbox: row.Number(0), Id: row.Number(1), Oldest: row.NumberOrNull(3),
                Days: row.Text(2) == Trash ? mailboxes[row.Number(0)].Trash : mailboxes[row.Number(0)].Junk),
            mailboxes.Keys.ToArray(), Trash, Junk).ConfigureAwait(false);
        var expired = ImmutableArray.CreateBuilder<ExpiredFolder>();
        foreach (var folder in folders.Where(one => IsExpired(one.Oldest, one.Days)).Take(FoldersPerPage))
        {
            var oldest = await session.ListAsync(
                Messages, static row => (Number: row.Number(0), Octets: row.Number(1)), folder.Mailbox, folder.Id,
                MessagesPerCommit).ConfigureAwait(false);
            var messages = oldest.RemoveAll(message => !IsExpired(message.Number, folder.Days));
            if (messages.IsEmpty)
            {
                continue;
            }

            var numbers = messages.Select(static message => new MessageNumber(message.Number));
            var octets = messages.Sum(static message => message.Octets);
            var removal = new MailboxChange.Remove(new((int)folder.Id), [.. numbers], octets);
            expired.Add(new(new(folder.Mailbox), removal));
        }

        return expired.DrainToImmutable();

        bool IsExpired(long? number, int? days) =>
            number is { } known && days is { } kept && new MessageNumber(known).Given <= now.AddDays(-kept);
    }
}
