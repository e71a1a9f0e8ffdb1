using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Stores.Migration;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Accounts;

/// <summary>
/// Removes and restores accounts inside a directory transaction. A removed account gets the negated ids of its domain
/// and tenant, so normal queries do not find it. Its mailbox and settings stay in place (decision 31).
/// </summary>
internal static class RemovedAccounts
{
    // The id in the folded name keeps removed accounts of the same name apart. A user's forwarding is an alias with
    // the user's name.
    private static readonly string Hide =
        "UPDATE account SET removed = $2, removed_from = $3, removed_forwarding = (SELECT string_agg(t.target, $4 "
        + "ORDER BY t.position) FROM alias_target t WHERE t.domain = account.domain AND t.folded = account.folded), "
        + "domain = -domain, tenant = -tenant, folded = folded || '/' || id WHERE id = ANY ($1) "
        + $"RETURNING CASE WHEN removed_forwarding IS NOT NULL THEN folded END, id, {SetUpStore.Restrictions}";

    private const string Find =
        "SELECT id, -domain, local_part, removed_forwarding FROM account WHERE removed >= 0 AND removed_from = $1 "
        + "AND folded = $2 || '/' || id AND tenant = $3 ORDER BY removed DESC, id DESC LIMIT 1";

    private const string Show =
        "UPDATE account SET domain = $1, tenant = -tenant, folded = $2, removed = NULL, removed_from = NULL, "
        + "removed_forwarding = NULL, credential_version = credential_version + 1 WHERE id = $3";

    private const string FindUnusedPostmaster =
        $"SELECT id FROM account a WHERE domain = $1 AND folded = $2 AND {PasswordStore.HasNoPassword} "
        + "AND NOT EXISTS (SELECT 1 FROM message m WHERE m.mailbox = a.id) "
        + "AND NOT EXISTS (SELECT 1 FROM alias l WHERE l.domain = $1 AND l.folded = $2)";

    /// <summary>Removes accounts of one domain. Their forwarding stops, and is kept in their rows.</summary>
    /// <param name="removed">The time of the removal, or <see cref="AccountEraser.Erasing"/>.</param>
    public static async ValueTask HideAsync(
        ISqlSession session, DomainRecord domain, IEnumerable<long> accounts, long removed)
    {
        List<(string? Forwarding, long Id, long Restrictions)> restricted = [];
        foreach (var batch in accounts.Chunk(DirectoryInserts.BatchRows))
        {
            var hidden = await session.ListAsync(
                Hide, static row => (Forwarding: row.TextOrNull(0), Id: row.Number(1), Restrictions: row.Number(2)),
                batch, removed, Folded.Domain(domain.Name), "\n").ConfigureAwait(false);
            restricted.AddRange(hidden.Where(static one => one.Restrictions != 0));
            string[] forwarding =
            [
                .. hidden.Select(static one => one.Forwarding).OfType<string>()
                    .Select(static name => name[..name.LastIndexOf('/')]),
            ];
            foreach (var table in forwarding.Length > 0 ? (string[])["alias_target", "alias"] : [])
            {
                _ = await session.RunAsync(
                    $"DELETE FROM {table} WHERE domain = $1 AND folded = ANY ($2)", domain.Id.Value, forwarding)
                    .ConfigureAwait(false);
            }
        }

        foreach (var same in restricted.GroupBy(static one => one.Restrictions, static one => one.Id))
        {
            await SetUpStore.KeepStoppedAsync(session, domain.Tenant, new(same.Key), [.. same]).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the id of the account that <see cref="RestoreAsync"/> would bring back, or null.</summary>
    public static ValueTask<long?> FindAsync(ISqlSession session, string localPart, DomainRecord domain) =>
        session.NumberAsync(Find, Folded.Domain(domain.Name), Folded.LocalPart(localPart), -domain.Tenant.Value);

    /// <inheritdoc cref="IRemovedStore.RestoreAccountAsync"/>
    public static async ValueTask<DirectoryChange> RestoreAsync(
        ISqlSession session, string localPart, string domainName, long now)
    {
        var name = Folded.LocalPart(localPart);
        if (await session.FindDomainAsync(domainName).ConfigureAwait(false) is not { } domain
            || await session.FindAsync(
                Find + " FOR UPDATE", Read, Folded.Domain(domainName), name, -domain.Tenant.Value)
                .ConfigureAwait(false) is not { } account)
        {
            return DirectoryChange.NotFound;
        }

        // A domain that was added again has a new postmaster. If that one is unused, the old one replaces it.
        var isPostmaster = name == ImportPlan.Postmaster;
        if (isPostmaster && account.Domain != domain.Id.Value
            && await session.NumberAsync(FindUnusedPostmaster, domain.Id.Value, name).ConfigureAwait(false)
                is { } unused)
        {
            await HideAsync(session, domain, [unused], now).ConfigureAwait(false);
        }
        else if (await session.IsNameInUseAsync(domain.Id, name).ConfigureAwait(false))
        {
            return DirectoryChange.AlreadyExists;
        }
        else if (!isPostmaster && await session.UsersLeftAsync(domain.Tenant).ConfigureAwait(false) <= 0)
        {
            return DirectoryChange.Conflict;
        }

        _ = await session.RunAsync(Show, domain.Id.Value, name, account.Id).ConfigureAwait(false);
        if (account.Forwarding is { } targets)
        {
            await session.InsertAliasesAsync(domain.Id, [(account.LocalPart, [.. targets.Split('\n')])])
                .ConfigureAwait(false);
        }

        await RemovedDomains.RestoreAsync(session, account.Domain, domain).ConfigureAwait(false);
        DirectorySession.Announce(session, ChangeNotice.OfMember(domain.Tenant, name, domainName));
        if (account.Domain != domain.Id.Value)
        {
            DirectorySession.Announce(session, ChangeNotice.OfDomain(domainName, Topics.Directory | Topics.Limits));
            var retention = await OwnRetentions.OfMailboxesAsync(session, [account.Id]).ConfigureAwait(false);
            await retention.RestoreAsync(session).ConfigureAwait(false);
        }

        return DirectoryChange.Done;
    }

    private static Hidden Read(ISqlRow row) =>
        new(row.Number(0), row.Number(1), row.Text(2), row.IsNull(3) ? null : row.Text(3));

    /// <param name="Domain">The id that the account's domain had when the account was removed.</param>
    private sealed record Hidden(long Id, long Domain, string LocalPart, string? Forwarding);
}
