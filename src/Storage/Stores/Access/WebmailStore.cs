using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Accounts.References;

namespace MailCluster.Storage.Stores.Access;

/// <summary>Identifies a user for webmail's own database.</summary>
/// <param name="Tenant">The permanent id of the tenant, within which that of the user is unique.</param>
/// <param name="Added">Null if it is unknown since when the user has existed.</param>
internal sealed record WebmailOwner(long Account, long Person, long Tenant, DateTimeOffset? Added = null);

/// <summary>An address that a user has had until a rename.</summary>
internal sealed record FormerAddress(string Address, DateTimeOffset Until);

/// <summary>
/// Stores the tickets and passwords of webmail. They are columns of a console session, so whatever deletes that
/// session deletes them too, and each session has at most one of each.
/// </summary>
internal sealed class WebmailStore(ISqlEngine engine)
{
    private const int RenamesMax = 10;

    private const string Redeem = """
        UPDATE web_session SET webmail_ticket = NULL, webmail_ticket_expires = NULL, webmail_password = $4
        WHERE login = $1 AND webmail_ticket = $2 AND webmail_ticket_expires > $3
        """;

    /// <summary>
    /// Webmail keeps times in seconds. If a predecessor may have left in the second in which the user was added, that
    /// second does not count as the user's.
    /// </summary>
    private const string FindOwner = """
        SELECT coalesce(a.permanent_id, a.id), coalesce(t.permanent_id, t.id),
            CASE WHEN a.restored_from IS NOT NULL THEN NULL
                WHEN EXISTS (
                    SELECT 1 FROM audit WHERE at BETWEEN a.added_at - 1000 AND a.added_at
                    AND action IN ('user.remove', 'user.erase', 'user.rename', 'domain.remove', 'domain.rename'))
                THEN a.added_at + 1000
                ELSE a.added_at END
        FROM account a JOIN tenant t ON t.id = a.tenant WHERE a.id = $1
        """;

    /// <summary>A removed account has the negated id of its tenant.</summary>
    private const string ListKept = """
        SELECT a.id, coalesce(a.permanent_id, a.id), CAST(0 AS bigint) FROM account a WHERE a.id = ANY ($1)
        UNION ALL SELECT a.id, coalesce(a.permanent_id, a.id), coalesce(t.permanent_id, t.id)
        FROM account a JOIN tenant t ON t.id = abs(a.tenant) WHERE coalesce(a.permanent_id, a.id) = ANY ($2)
        """;

    public Task SetTicketAsync(byte[] webSession, byte[] ticket, DateTimeOffset expires, CancellationToken cancel) =>
        engine.WriteBookkeepingAsync(
            session => session.RunAsync(
                "UPDATE web_session SET webmail_ticket = $2, webmail_ticket_expires = $3 WHERE hash = $1", webSession,
                ticket, expires.ToUnixTimeMilliseconds()),
            cancel);

    /// <summary>Uses the ticket up and sets the password. Returns false if there is no such ticket.</summary>
    public async Task<bool> RedeemAsync(
        AccountId user, byte[] ticket, byte[] password, DateTimeOffset now, CancellationToken cancel)
    {
        // Anybody can send a ticket, so a wrong one must not cause a write.
        var found = await engine.ReadAsync(
            session => session.NumberAsync(
                "SELECT login FROM web_session WHERE login = $1 AND webmail_ticket = $2", user.Value, ticket),
            cancel).ConfigureAwait(false);
        if (found is null)
        {
            return false;
        }

        var changed = await engine.WriteBookkeepingAsync(
            session => session.RunAsync(Redeem, user.Value, ticket, now.ToUnixTimeMilliseconds(), password),
            cancel).ConfigureAwait(false);
        return changed == 1;
    }

    /// <summary>Returns the hash of the console session that has this password, or null.</summary>
    public ValueTask<byte[]?> FindSessionAsync(AccountId user, byte[] password, CancellationToken cancel) =>
        engine.ReadAsync(
            session => session.FindAsync(
                "SELECT hash FROM web_session WHERE login = $1 AND webmail_password = $2", static row => row.Octets(0),
                user.Value, password),
            cancel);

    /// <summary>Returns the hashes of the user's console sessions that have opened webmail.</summary>
    public ValueTask<ImmutableArray<byte[]>> ListSessionsAsync(AccountId user, CancellationToken cancel) =>
        engine.ReadAsync(
            session => session.ListAsync(
                "SELECT hash FROM web_session WHERE login = $1 AND webmail_password IS NOT NULL",
                static row => row.Octets(0), user.Value),
            cancel);

    public ValueTask<WebmailOwner?> FindOwnerAsync(AccountId user, CancellationToken cancel) => engine.ReadAsync(
        session => session.FindAsync(
            FindOwner, row => new WebmailOwner(user.Value, row.Number(0), row.Number(1), row.TimeOrNull(2)),
            user.Value),
        cancel);

    /// <summary>Returns the latest renames that the audit log still has, newest first.</summary>
    public ValueTask<ImmutableArray<FormerAddress>> ListFormerAddressesAsync(
        AccountId user, CancellationToken cancel) => engine.ReadAsync(
        session => session.ListAsync(
            "SELECT target, at FROM audit WHERE account = $1 AND account <> 0 AND action = 'user.rename' "
            + "ORDER BY id DESC LIMIT $2",
            static row => new FormerAddress(row.Text(0), row.Time(1)), user.Value, (long)RenamesMax),
        cancel);

    /// <summary>Returns the names that the domain has had in its tenant, newest first.</summary>
    public ValueTask<ImmutableArray<NamePeriod>> ListFormerNamesAsync(
        DomainId domain, TenantId tenant, CancellationToken cancel) =>
        engine.ReadAsync(session => FormerNames.ListAsync(session, domain, tenant), cancel);

    /// <summary>Returns those of the owners who exist or can be restored, under either of their ids.</summary>
    public async Task<WebmailOwner[]> ListKeptAsync(WebmailOwner[] owners, CancellationToken cancel)
    {
        var accounts = Array.ConvertAll(owners, static owner => owner.Account);
        var people = Array.ConvertAll(owners, static owner => owner.Person);
        var kept = await engine.ReadAsync(
            session => session.ListAsync(
                ListKept, static row => new WebmailOwner(row.Number(0), row.Number(1), row.Number(2)), accounts,
                people),
            cancel).ConfigureAwait(false);
        return Array.FindAll(owners, owner => kept.Any(row =>
            row.Account == owner.Account || (row.Person == owner.Person && row.Tenant == owner.Tenant)));
    }

    /// <summary>Returns the newest history id. While it stays the same, no account id is used twice.</summary>
    public ValueTask<string?> FindHistoryAsync(CancellationToken cancel) => engine.ReadAsync(
        static session => session.FindAsync(
            "SELECT id FROM history ORDER BY number DESC LIMIT 1", static row => row.Text(0)),
        cancel);
}
