using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Stores.Access;

/// <summary>The numbers are stored.</summary>
internal enum AccountLinkKind
{
    Reset = 1,
    Confirmation = 2,
    Login = 3,

    /// <summary>Accepting the invitation with the same hash confirms the address.</summary>
    Invitation = 4,
}

/// <param name="SentTo">Null for a login link.</param>
internal sealed record AccountLink(byte[] Hash, AccountLinkKind Kind, Invitee Person, RecoveryAddress? SentTo);

/// <summary>Stores the hashes of links that work once. Adding one deletes some that have expired.</summary>
internal sealed class AccountLinkStore(ISqlEngine engine, TimeProvider time)
{
    private const long LoginsPerPersonMax = 10;

    /// <summary>Simultaneous requests store links that are never sent. They must not displace mailed ones.</summary>
    private const long ResetsPerPersonMax = 10_000;

    private const string RemoveExpired = "DELETE FROM account_link WHERE hash IN "
        + "(SELECT hash FROM account_link WHERE expires < $1 ORDER BY expires LIMIT 100 FOR UPDATE SKIP LOCKED)";

    private const string RemoveOldest = "DELETE FROM account_link WHERE owner = $1 AND kind = $2 AND hash NOT IN "
        + "(SELECT hash FROM account_link WHERE owner = $1 AND kind = $2 ORDER BY expires DESC LIMIT $3)";

    private long Now => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>A link that confirms an address replaces the earlier one, which may have been mistyped.</summary>
    public Task AddAsync(AccountLink link, DateTimeOffset expires, CancellationToken cancellationToken) =>
        engine.WriteAsync(
            async session =>
            {
                var (person, kind) = (link.Person, (long)link.Kind);
                var kept = link.Kind == AccountLinkKind.Reset ? ResetsPerPersonMax - 1
                    : link.Kind == AccountLinkKind.Login ? LoginsPerPersonMax - 1 : 0;
                _ = await session.RunAsync(RemoveOldest, person.LoginId, kind, kept).ConfigureAwait(false);
                _ = await session.RunAsync(RemoveExpired, Now).ConfigureAwait(false);
                return await session.RunAsync(
                    "INSERT INTO account_link (hash, kind, owner, tenant, version, expires, address, holder) "
                    + "VALUES ($1, $2, $3, $4, $5, $6, $7, $8)",
                    link.Hash, kind, person.LoginId, person.Tenant?.Value ?? 0, person.Version,
                    expires.ToUnixTimeMilliseconds(), link.SentTo?.Address, link.SentTo?.Holder ?? 0)
                    .ConfigureAwait(false);
            },
            cancellationToken);

    /// <summary>Returns null unless the link is valid now.</summary>
    public ValueTask<AccountLink?> FindAsync(byte[] hash, AccountLinkKind kind, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => FindAsync(session, hash, kind), cancellationToken);

    /// <summary>Deletes the link. Of simultaneous calls on any nodes, only one gets true.</summary>
    public Task<bool> TakeAsync(AccountLink link, CancellationToken cancellationToken) =>
        engine.WriteAsync(session => DeleteAsync(session, link), cancellationToken);

    /// <summary>Makes a change and deletes the link in one commit, if the link is still valid.</summary>
    public async Task<bool> UseAsync(
        AccountLink link, ChangeNotice notice, Func<ISqlSession, ValueTask<bool>> change,
        CancellationToken cancellationToken) =>
        await engine.ChangeAsync(
            DirectoryScope.OfLogin(link.Person.LoginId), notice,
            async session =>
            {
                if (await FindAsync(session, link.Hash, link.Kind).ConfigureAwait(false) is null
                    || !await change(session).ConfigureAwait(false))
                {
                    return DirectoryChange.NotFound;
                }

                _ = await DeleteAsync(session, link).ConfigureAwait(false);
                return DirectoryChange.Done;
            },
            cancellationToken).ConfigureAwait(false) == DirectoryChange.Done;

    private static async ValueTask<bool> DeleteAsync(ISqlSession session, AccountLink link) =>
        await session.RunAsync("DELETE FROM account_link WHERE hash = $1", link.Hash).ConfigureAwait(false) > 0;

    private async ValueTask<AccountLink?> FindAsync(ISqlSession session, byte[] hash, AccountLinkKind kind) =>
        await session.ListAsync(
            "SELECT owner, tenant, version, address, holder FROM account_link "
            + "WHERE hash = $1 AND kind = $2 AND expires > $3",
            static row => (row.Number(0), row.Number(1), row.Number(2), RecoveryAddress.Read(row, 3)), hash, (long)kind,
            Now).ConfigureAwait(false) is [var (owner, tenant, version, sentTo)]
        && await InvitationStore.FindOwnerAsync(session, owner, tenant, version).ConfigureAwait(false) is { } person
            ? new(hash, kind, person, sentTo) : null;
}
