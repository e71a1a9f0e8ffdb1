using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>The directory's changes, inside a transaction that holds the directory's lock.</summary>
internal static class PostgresDirectoryWrites
{
    private const string Postmaster = "postmaster";

    // One after the other over all nodes: what is looked for before a change is still so when it is made.
    public const string Lock = "SELECT pg_advisory_xact_lock(1296651592, 2)";

    public static async ValueTask<DirectoryChange> AddDomainAsync(
        NpgsqlConnection connection, string tenant, string domain, CancellationToken stop)
    {
        var folded = Folded.Domain(domain);
        if (await PostgresDirectoryRows.FindDomainAsync(connection, folded, stop).ConfigureAwait(false) is not null)
        {
            return DirectoryChange.AlreadyExists;
        }

        var foldedTenant = Folded.Tenant(tenant);
        var tenantId = await Sql.ScalarAsync<long>(
            connection, DirectorySql.FindTenant, stop, foldedTenant).ConfigureAwait(false);
        if (tenantId == 0)
        {
            tenantId = await NextIdAsync(connection, "tenant", stop).ConfigureAwait(false);
            _ = await Sql.RunAsync(
                connection, DirectorySql.InsertTenant, stop, tenantId, tenant, foldedTenant).ConfigureAwait(false);
        }

        var id = await NextIdAsync(connection, "domain", stop).ConfigureAwait(false);
        _ = await Sql.RunAsync(
            connection, DirectorySql.InsertDomain, stop, id, tenantId, domain, folded).ConfigureAwait(false);
        _ = await AddAccountsAsync(connection, tenantId, id, [(Postmaster, null)], 1, stop).ConfigureAwait(false);
        return DirectoryChange.Done;
    }

    /// <param name="isKept">Its users can be brought back, when there is a domain of that name again.</param>
    public static async ValueTask<DirectoryChange> RemoveDomainAsync(
        NpgsqlConnection connection, string domain, bool withUsers, long now, bool isKept, CancellationToken stop)
    {
        var folded = Folded.Domain(domain);
        if (await PostgresDirectoryRows.FindDomainAsync(connection, folded, stop).ConfigureAwait(false)
            is not { } found)
        {
            return DirectoryChange.NotFound;
        }

        var hasUsers = await Sql.ScalarAsync<bool>(
            connection, "SELECT EXISTS (SELECT FROM account WHERE domain = $1 AND folded <> $2)", stop,
            found.Id.Value, Postmaster).ConfigureAwait(false);
        if (hasUsers && !withUsers)
        {
            return DirectoryChange.Conflict;
        }

        var ids = await Sql.ListAsync(
            connection, "SELECT id FROM account WHERE domain = $1 ORDER BY id", row => row.GetInt64(0), stop,
            found.Id.Value).ConfigureAwait(false);
        await RemoveAsync(connection, [.. ids], now, isKept, stop).ConfigureAwait(false);
        foreach (var sql in (string[])[
            "DELETE FROM alias_target WHERE domain = $1",
            "DELETE FROM alias WHERE domain = $1",
            "DELETE FROM domain WHERE id = $1"])
        {
            _ = await Sql.RunAsync(connection, sql, stop, found.Id.Value).ConfigureAwait(false);
        }

        if (DomainName.OtherForm(folded) is not { } other
            || await PostgresDirectoryRows.FindDomainAsync(connection, other, stop).ConfigureAwait(false) is null)
        {
            _ = await Sql.RunAsync(
                connection, "DELETE FROM signing_key WHERE domain = $1", stop, DomainName.ToAscii(folded))
                .ConfigureAwait(false);
        }

        return DirectoryChange.Done;
    }

    /// <returns>How many were new; 0 as well when there is no such domain.</returns>
    public static async ValueTask<int> AddAccountsAsync(
        NpgsqlConnection connection, string domain, ImmutableArray<(string LocalPart, ScramKeys? Keys)> accounts,
        CancellationToken stop)
    {
        if (await PostgresDirectoryRows.FindDomainAsync(connection, Folded.Domain(domain), stop)
            .ConfigureAwait(false) is not { } found)
        {
            return 0;
        }

        var left = await Sql.ScalarAsync<long>(connection, TenantSql.UsersLeft, stop, found.Tenant.Value)
            .ConfigureAwait(false);
        return await AddAccountsAsync(
            connection, found.Tenant.Value, found.Id.Value, accounts, Math.Max(left, 0), stop).ConfigureAwait(false);
    }

    public static async ValueTask<DirectoryChange> SetKeysAsync(
        NpgsqlConnection connection, string localPart, string domain, ScramKeys keys, CancellationToken stop)
    {
        var found = await PostgresDirectoryRows.FindAccountAsync(
            connection, (Folded.LocalPart(localPart), Folded.Domain(domain)), stop).ConfigureAwait(false);
        if (found is null || !SavedAppPasswords.Fits(found, keys))
        {
            return found is null ? DirectoryChange.NotFound : DirectoryChange.Conflict;
        }

        return Changed(await Sql.RunAsync(
            connection, PasswordSql.SetKeys,
            stop, keys.Salt.ToArray(), keys.Iterations, keys.StoredKey.ToArray(), keys.ServerKey.ToArray(),
            found.Id.Value).ConfigureAwait(false));
    }

    public static async ValueTask<DirectoryChange> CompleteKeysAsync(
        NpgsqlConnection connection, AccountRecord account, ScramKeys keys, CancellationToken stop) =>
        Changed(await Sql.RunAsync(
            connection, PasswordSql.CompleteKeys,
            stop, keys.Salt.ToArray(), keys.Iterations, keys.StoredKey.ToArray(), keys.ServerKey.ToArray(),
            account.Id.Value, account.CredentialVersion).ConfigureAwait(false));

    public static async ValueTask<DirectoryChange> SetSuspendedAsync(
        NpgsqlConnection connection, string localPart, string domain, bool suspended, CancellationToken stop) =>
        Changed(await Sql.RunAsync(
            connection, DirectorySql.SetSuspended,
            stop, suspended, Folded.LocalPart(localPart), Folded.Domain(domain)).ConfigureAwait(false));

    public static async ValueTask<DirectoryChange> RemoveAccountAsync(
        NpgsqlConnection connection, string localPart, string domain, long now, bool isKept, CancellationToken stop)
    {
        var found = await PostgresDirectoryRows.FindAccountAsync(
            connection, (Folded.LocalPart(localPart), Folded.Domain(domain)), stop).ConfigureAwait(false);
        if (found is null)
        {
            return DirectoryChange.NotFound;
        }

        await RemoveAsync(connection, [found.Id.Value], now, isKept, stop).ConfigureAwait(false);
        return DirectoryChange.Done;
    }

    /// <summary>With the mailboxes and all that hangs on either.</summary>
    public static async ValueTask EraseAccountsAsync(
        NpgsqlConnection connection, long[] accounts, long now, CancellationToken stop)
    {
        await RemoveMailboxesAsync(connection, accounts, now, stop).ConfigureAwait(false);
        _ = await Sql.RunAsync(connection, "DELETE FROM account WHERE id = ANY ($1)", stop, accounts)
            .ConfigureAwait(false);
    }

    public static async ValueTask<DirectoryChange> AddAliasAsync(
        NpgsqlConnection connection, string localPart, string domain, ImmutableArray<string> targets,
        CancellationToken stop)
    {
        var folded = (LocalPart: Folded.LocalPart(localPart), Domain: Folded.Domain(domain));
        if (await PostgresDirectoryRows.FindDomainAsync(connection, folded.Domain, stop).ConfigureAwait(false)
            is not { } found)
        {
            return DirectoryChange.NotFound;
        }

        if (targets.Any(target => IsSame(target, folded.LocalPart, folded.Domain)))
        {
            return DirectoryChange.Conflict;
        }

        if (await PostgresDirectoryRows.FindAliasAsync(connection, folded, stop).ConfigureAwait(false) is not null
            || await PostgresDirectoryRows.FindAccountAsync(connection, folded, stop).ConfigureAwait(false) is not null)
        {
            return DirectoryChange.AlreadyExists;
        }

        _ = await Sql.RunAsync(
            connection, DirectorySql.InsertAlias, stop, found.Id.Value,
            folded.LocalPart, localPart).ConfigureAwait(false);
        _ = await Sql.RunAsync(
            connection,
            "INSERT INTO alias_target (domain, folded, position, target) "
            + "SELECT $1, $2, at - 1, target FROM unnest($3::text[]) WITH ORDINALITY AS t (target, at)",
            stop, found.Id.Value, folded.LocalPart, targets.ToArray()).ConfigureAwait(false);
        return DirectoryChange.Done;
    }

    public static async ValueTask<DirectoryChange> RemoveAliasAsync(
        NpgsqlConnection connection, string localPart, string domain, CancellationToken stop)
    {
        var folded = Folded.LocalPart(localPart);
        if (await PostgresDirectoryRows.FindAliasAsync(connection, (folded, Folded.Domain(domain)), stop)
            .ConfigureAwait(false) is not { } found)
        {
            return DirectoryChange.NotFound;
        }

        _ = await Sql.RunAsync(
            connection, "DELETE FROM alias_target WHERE domain = $1 AND folded = $2", stop, found.Domain.Value, folded)
            .ConfigureAwait(false);
        return Changed(await Sql.RunAsync(
            connection, "DELETE FROM alias WHERE domain = $1 AND folded = $2", stop, found.Domain.Value, folded)
            .ConfigureAwait(false));
    }

    private static DirectoryChange Changed(int rows) => rows == 0 ? DirectoryChange.NotFound : DirectoryChange.Done;

    private static bool IsSame(string address, string foldedLocalPart, string foldedDomain)
    {
        var at = address.LastIndexOf('@');
        return at > 0 && Folded.LocalPart(address[..at]) == foldedLocalPart
            && DomainName.ToAscii(address[(at + 1)..]) == DomainName.ToAscii(foldedDomain);
    }

    /// <summary>Names that a user or an alias has already are left out.</summary>
    /// <param name="left">Users that the tenant may still get.</param>
    public static async ValueTask<int> AddAccountsAsync(
        NpgsqlConnection connection, long tenant, long domain,
        ImmutableArray<(string LocalPart, ScramKeys? Keys)> accounts, long left, CancellationToken stop)
    {
        var added = await Sql.ScalarAsync<long>(
            connection,
            "WITH named AS (SELECT DISTINCT ON (folded) * FROM unnest($3::text[], $4::text[], $5::bytea[], $6::int[], "
            + "$7::bytea[], $8::bytea[]) WITH ORDINALITY "
            + "AS n (local_part, folded, salt, iterations, stored_key, server_key, at) ORDER BY folded, at), "
            + "fresh AS (SELECT n.*, row_number() OVER (ORDER BY at) AS place FROM named n "
            + "WHERE NOT EXISTS (SELECT FROM account a WHERE a.domain = $2 AND a.folded = n.folded) "
            + "AND NOT EXISTS (SELECT FROM alias l WHERE l.domain = $2 AND l.folded = n.folded) "
            + "ORDER BY at LIMIT $9), "
            + "block AS (UPDATE id_block SET next = next + (SELECT count(*) FROM fresh) WHERE kind = 'account' "
            + "RETURNING next - (SELECT count(*) FROM fresh) AS first), "
            + "added AS (INSERT INTO account (id, tenant, domain, local_part, folded, salt, iterations, stored_key, "
            + "server_key) SELECT block.first + f.place - 1, $1, $2, f.local_part, f.folded, f.salt, f.iterations, "
            + "f.stored_key, f.server_key FROM fresh f CROSS JOIN block RETURNING id), "
            + "valid AS (UPDATE id_block SET next = greatest(next, extract(epoch FROM now())::bigint) + 1 "
            + "WHERE kind = 'uidvalidity' RETURNING next), "
            + "boxes AS (INSERT INTO mailbox (id, tenant, next_uidvalidity) SELECT id, $1, next FROM added, valid), "
            + "inboxes AS (INSERT INTO folder (mailbox, id, name, uidvalidity) "
            + "SELECT id, 1, 'INBOX', next - 1 FROM added, valid) "
            + "SELECT count(*) FROM added",
            stop,
            tenant,
            domain,
            accounts.Select(account => account.LocalPart).ToArray(),
            accounts.Select(account => Folded.LocalPart(account.LocalPart)).ToArray(),
            accounts.Select(account => account.Keys?.Salt.ToArray()).ToArray(),
            accounts.Select(account => account.Keys?.Iterations).ToArray(),
            accounts.Select(account => account.Keys?.StoredKey.ToArray()).ToArray(),
            accounts.Select(account => account.Keys?.ServerKey.ToArray()).ToArray(),
            left).ConfigureAwait(false);
        return (int)added;
    }

    private static async ValueTask RemoveAsync(
        NpgsqlConnection connection, long[] accounts, long now, bool isKept, CancellationToken stop)
    {
        if (!isKept)
        {
            await EraseAccountsAsync(connection, accounts, now, stop).ConfigureAwait(false);
            return;
        }

        _ = await Sql.RunAsync(
            connection,
            "UPDATE account a SET removed_from = d.folded, domain = -a.domain, tenant = -a.tenant, "
            + "folded = a.folded || '/' || a.id, removed = $2 FROM domain d WHERE d.id = a.domain AND a.id = ANY ($1)",
            stop, accounts, now).ConfigureAwait(false);
    }

    // Removed messages stand under the negative number.
    // The counters first, as a commit has it last: one that is under way is waited for, and one that comes later finds
    // no row and is undone. Bodies are left to the sweeper: others may hold the same, and a session may be sending one.
    private static async ValueTask RemoveMailboxesAsync(
        NpgsqlConnection connection, long[] mailboxes, long now, CancellationToken stop)
    {
        long[] both = [.. mailboxes, .. mailboxes.Select(static mailbox => -mailbox)];
        _ = await Sql.RunAsync(
            connection, "SELECT FROM folder WHERE mailbox = ANY ($1) ORDER BY mailbox, id FOR UPDATE", stop, mailboxes)
            .ConfigureAwait(false);
        _ = await Sql.RunAsync(
            connection,
            "INSERT INTO unreferenced (body, since) SELECT DISTINCT body, $2 FROM message WHERE mailbox = ANY ($1) "
            + "ORDER BY body ON CONFLICT (body) DO UPDATE SET since = EXCLUDED.since",
            stop, both, now).ConfigureAwait(false);
        foreach (var table in (string[])[
            "message", "subscription", "keyword", "tombstone", "import_mark", "foreign_unique_id", "auto_replied",
            "auto_reply", "folder"])
        {
            _ = await Sql.RunAsync(connection, $"DELETE FROM {table} WHERE mailbox = ANY ($1)", stop, both)
                .ConfigureAwait(false);
        }

        _ = await Sql.RunAsync(connection, "DELETE FROM sent_recipients WHERE account = ANY ($1)", stop, mailboxes)
            .ConfigureAwait(false);
        _ = await Sql.RunAsync(connection, "DELETE FROM mailbox WHERE id = ANY ($1)", stop, mailboxes)
            .ConfigureAwait(false);
    }

    private static ValueTask<long> NextIdAsync(NpgsqlConnection connection, string kind, CancellationToken stop) =>
        Sql.ScalarAsync<long>(
            connection, DirectorySql.TakeId, stop, kind);
}
