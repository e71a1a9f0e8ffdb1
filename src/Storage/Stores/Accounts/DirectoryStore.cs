using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;
using MailCluster.Storage.Notices;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Mailboxes;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Accounts;

internal sealed class DirectoryStore(ISqlEngine engine, RemovedStore removed, TimeProvider time) : IDirectoryStore
{
    private const string SetKeys =
        "UPDATE account SET salt = $1, iterations = $2, stored_key = $3, server_key = $4, foreign_hash = NULL";

    private readonly ReleasedEvents _events = new(engine);

    public event Action<string> Changed
    {
        add => _events.DirectoryChanged += value;
        remove => _events.DirectoryChanged -= value;
    }

    event Action<string> IDirectoryStore.Noticed
    {
        add => _events.Noticed += value;
        remove => _events.Noticed -= value;
    }

    public ValueTask<TenantRecord?> FindTenantAsync(TenantId tenant, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.FindTenantAsync(tenant), cancellationToken);

    public ValueTask<DomainRecord?> FindDomainAsync(string domain, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.FindDomainAsync(domain), cancellationToken);

    public ValueTask<AccountRecord?> FindAccountAsync(
        string localPart, string domain, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.FindAccountAsync(localPart, domain), cancellationToken);

    public ValueTask<AliasRecord?> FindAliasAsync(
        string localPart, string domain, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.FindAliasAsync(localPart, domain), cancellationToken);

    public ValueTask<DomainRecord?> FindHostDomainAsync(CancellationToken cancellationToken) =>
        engine.ReadAsync(static session => session.FindHostDomainAsync(), cancellationToken);

    public ValueTask<ImmutableArray<DomainRecord>> ListDomainsAsync(
        string? after, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.ListDomainsAsync(after ?? "", limit), cancellationToken);

    public ValueTask<ImmutableArray<AccountRecord>> ListAccountsAsync(
        string domain, string? after, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.ListAccountsAsync(domain, after ?? "", limit), cancellationToken);

    public ValueTask<ImmutableArray<AliasRecord>> ListAliasesAsync(
        string domain, string? after, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.ListAliasesAsync(domain, after ?? "", limit), cancellationToken);

    public ValueTask<MailboxTotals?> TotalsAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.FindAsync(MailboxSql.Totals, MailboxSql.ReadTotals, mailbox.Value), cancellationToken);

    public Task<DirectoryChange> AddDomainAsync(string tenant, string domain, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfDomain(domain).Adding() with { TenantNames = [tenant] }, ChangeNotice.OfDomain(domain),
            async session =>
            {
                if (await session.FindDomainAsync(domain).ConfigureAwait(false) is not null)
                {
                    return DirectoryChange.AlreadyExists;
                }

                if (await session.NumberAsync(PlanSql.DomainsLeft + "t.folded = $1", Folded.Tenant(tenant))
                    .ConfigureAwait(false) <= 0)
                {
                    return DirectoryChange.Conflict;
                }

                _ = await session.InsertDomainAsync(tenant, domain, Party.Host, time.GetUtcNow())
                    .ConfigureAwait(false);
                return DirectoryChange.Done;
            },
            cancellationToken);

    public Task<DirectoryChange> RemoveDomainAsync(
        string domain, bool withUsers, CancellationToken cancellationToken) =>
        removed.RemoveDomainAsync(domain, withUsers, cancellationToken);

    public Task<int> AddAccountsAsync(
        string domain, ImmutableArray<(string LocalPart, ScramKeys? Keys)> accounts,
        CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfDomain(domain).Adding(accounts.Length),
            session => AddAccountsAsync(session, domain, accounts),
            static _ => default, cancellationToken);

    public Task<DirectoryChange> SetKeysAsync(
        string localPart, string domain, ScramKeys keys, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfDomain(domain), ChangeNotice.OfAddress($"{localPart}@{domain}", Topics.Private),
            async session => await session.FindAccountAsync(localPart, domain).ConfigureAwait(false) switch
            {
                null => DirectoryChange.NotFound,
                var found when !SavedAppPasswords.Fits(found, keys) => DirectoryChange.Conflict,
                var found => await session.ChangeRowAsync(
                    SetKeys + ", must_change_password = 0, credential_version = credential_version + 1 WHERE id = $5",
                    [.. await CredentialWriter.ValuesAsync(session, keys).ConfigureAwait(false), found.Id.Value])
                    .ConfigureAwait(false),
            },
            cancellationToken);

    public Task<DirectoryChange> CompleteKeysAsync(
        AccountRecord account, ScramKeys keys, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(account), ChangeNotice.Of(account, Topics.Private),
            async session =>
            {
                // Another node may have stored a higher count meanwhile.
                if (await session.FindAccountAsync(account.Id).ConfigureAwait(false) is not { } current
                    || current.CredentialVersion != account.CredentialVersion
                    || current.Keys?.Iterations > keys.Iterations)
                {
                    return DirectoryChange.NotFound;
                }

                var values = await CredentialWriter.ValuesAsync(session, keys).ConfigureAwait(false);
                await ReplacedHashStore.NoteAsync(session, account, keys).ConfigureAwait(false);
                await SessionStamps.RenewAsync(session, account.Id.Value, SessionStamps.Of(current), keys)
                    .ConfigureAwait(false);
                return await session.ChangeRowAsync(
                    SetKeys + " WHERE id = $5 AND credential_version = $6",
                    [.. values, account.Id.Value, account.CredentialVersion]).ConfigureAwait(false);
            },
            cancellationToken);

    public Task<DirectoryChange> SetSuspendedAsync(
        string localPart, string domain, bool suspended, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfDomain(domain), ChangeNotice.OfAddress($"{localPart}@{domain}"),
            session => session.ChangeRowAsync(
                "UPDATE account SET suspended = $1, directory_suspended = 0, "
                + "credential_version = credential_version + 1 WHERE folded = $2 "
                + "AND domain = (SELECT id FROM domain WHERE folded = $3)",
                suspended, Folded.LocalPart(localPart), Folded.Domain(domain)),
            cancellationToken);

    public Task<DirectoryChange> RemoveAccountAsync(
        string localPart, string domain, CancellationToken cancellationToken) =>
        removed.RemoveAccountAsync(localPart, domain, cancellationToken);

    public Task<DirectoryChange> AddAliasAsync(
        string localPart, string domain, ImmutableArray<string> targets, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfDomain(domain), ChangeNotice.OfAddress($"{localPart}@{domain}"),
            async session =>
            {
                if (await session.FindDomainAsync(domain).ConfigureAwait(false) is not { } found)
                {
                    return DirectoryChange.NotFound;
                }

                if (targets.Any(target => IsSameAddress(target, localPart, domain)))
                {
                    return DirectoryChange.Conflict;
                }

                if (await session.IsNameInUseAsync(found.Id, localPart).ConfigureAwait(false))
                {
                    return DirectoryChange.AlreadyExists;
                }

                await session.InsertAliasesAsync(found.Id, [(localPart, targets)]).ConfigureAwait(false);
                return DirectoryChange.Done;
            },
            cancellationToken);

    public Task<DirectoryChange> RemoveAliasAsync(
        string localPart, string domain, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfDomain(domain), ChangeNotice.OfAddress($"{localPart}@{domain}"),
            async session => await session.FindDomainAsync(domain).ConfigureAwait(false) is { } found
                ? await session.DeleteAliasAsync(found.Id, Folded.LocalPart(localPart)).ConfigureAwait(false)
                : DirectoryChange.NotFound,
            cancellationToken);

    private static bool IsSameAddress(string address, string localPart, string domain)
    {
        var at = address.LastIndexOf('@');
        return at > 0 && Folded.LocalPart(address[..at]) == Folded.LocalPart(localPart)
            && DomainName.ToAscii(address[(at + 1)..]) == DomainName.ToAscii(Folded.Domain(domain));
    }

    /// <summary>Skips names that are taken, and stops at the tenant's limit of users.</summary>
    private async ValueTask<int> AddAccountsAsync(
        ISqlSession session, string domain, ImmutableArray<(string LocalPart, ScramKeys? Keys)> accounts)
    {
        if (await session.FindDomainAsync(domain).ConfigureAwait(false) is not { } found)
        {
            return 0;
        }

        var left = await session.UsersLeftAsync(found.Tenant).ConfigureAwait(false);
        var taken = await session.TakenNamesAsync(
            found.Id, [.. accounts.Select(static account => Folded.LocalPart(account.LocalPart))])
            .ConfigureAwait(false);
        NewAccount[] added =
        [
            .. accounts.Where(account => taken.Add(Folded.LocalPart(account.LocalPart)))
                .Take((int)Math.Clamp(left, 0, int.MaxValue))
                .Select(static account => new NewAccount(account.LocalPart, account.Keys)),
        ];
        await session.InsertAccountsAsync(found, added, Party.Host, time.GetUtcNow()).ConfigureAwait(false);
        return added.Length;
    }
}
