using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Sqlite;

/// <summary>The directory's changes, inside a transaction of the writer.</summary>
internal static class DirectoryWrites
{
    private const string Postmaster = "postmaster";

    public static DirectoryChange AddDomain(Database database, string tenant, string domain)
    {
        var folded = Folded.Domain(domain);
        if (DirectoryRows.FindDomain(database, folded) is not null)
        {
            return DirectoryChange.AlreadyExists;
        }

        var tenantId = FindOrAddTenant(database, tenant);
        var id = NextId(database, "domain");
        var insert = database.GetShared(DirectorySql.InsertDomain);
        insert.Bind(1, id);
        insert.Bind(2, tenantId);
        insert.Bind(3, domain);
        insert.Bind(4, folded);
        insert.Run();
        AddAccount(database, tenantId, id, Postmaster, null);
        return DirectoryChange.Done;
    }

    /// <param name="isKept">Its users can be brought back, when there is a domain of that name again.</param>
    public static DirectoryChange RemoveDomain(
        Database database, string domain, bool withUsers, long now, bool isKept)
    {
        var folded = Folded.Domain(domain);
        if (DirectoryRows.FindDomain(database, folded) is not { } found)
        {
            return DirectoryChange.NotFound;
        }

        var users = database.Get("SELECT 1 FROM account WHERE domain = ? AND folded <> ? LIMIT 1");
        users.Bind(1, found.Id.Value);
        users.Bind(2, Postmaster);
        var hasUsers = users.Step();
        users.Reset();
        if (hasUsers && !withUsers)
        {
            return DirectoryChange.Conflict;
        }

        var accounts = database.Get("SELECT id FROM account WHERE domain = ?");
        accounts.Bind(1, found.Id.Value);
        var ids = new List<long>();
        while (accounts.Step())
        {
            ids.Add(accounts.Long(0));
        }

        accounts.Reset();
        foreach (var id in ids)
        {
            Remove(database, id, now, isKept);
        }

        RunFor(database, "DELETE FROM alias_target WHERE domain = ?", found.Id.Value);
        RunFor(database, "DELETE FROM alias WHERE domain = ?", found.Id.Value);
        RunFor(database, "DELETE FROM domain WHERE id = ?", found.Id.Value);
        if (DomainName.OtherForm(folded) is not { } other || DirectoryRows.FindDomain(database, other) is null)
        {
            var keys = database.Get("DELETE FROM signing_key WHERE domain = ?");
            keys.Bind(1, DomainName.ToAscii(folded));
            keys.Run();
        }

        return DirectoryChange.Done;
    }

    /// <returns>
    /// How many were new; 0 as well when there is no such domain. Beyond what its tenant may have, none is added.
    /// </returns>
    public static int AddAccounts(
        Database database, string domain, ImmutableArray<(string LocalPart, ScramKeys? Keys)> accounts)
    {
        if (DirectoryRows.FindDomain(database, Folded.Domain(domain)) is not { } found)
        {
            return 0;
        }

        var left = UsersLeft(database, found.Tenant.Value);
        var added = 0;
        foreach (var (localPart, keys) in accounts)
        {
            if (added >= left)
            {
                break;
            }

            added += AddAccount(database, found.Tenant.Value, found.Id.Value, localPart, keys) ? 1 : 0;
        }

        return added;
    }

    public static DirectoryChange SetKeys(Database database, string localPart, string domain, ScramKeys keys)
    {
        var found = DirectoryRows.FindAccount(database, Folded.LocalPart(localPart), Folded.Domain(domain));
        if (found is null)
        {
            return DirectoryChange.NotFound;
        }

        if (!SavedAppPasswords.Fits(found, keys))
        {
            return DirectoryChange.Conflict;
        }

        var update = database.GetShared(PasswordSql.SetKeys);
        BindKeys(update, 1, keys);
        update.Bind(5, found.Id.Value);
        update.Run();
        return DirectoryChange.Done;
    }

    public static DirectoryChange CompleteKeys(Database database, AccountRecord account, ScramKeys keys)
    {
        var update = database.GetShared(PasswordSql.CompleteKeys);
        BindKeys(update, 1, keys);
        update.Bind(5, account.Id.Value);
        update.Bind(6, account.CredentialVersion);
        update.Run();
        return database.Changes == 0 ? DirectoryChange.NotFound : DirectoryChange.Done;
    }

    public static DirectoryChange SetSuspended(Database database, string localPart, string domain, bool suspended)
    {
        var update = database.GetShared(DirectorySql.SetSuspended);
        update.Bind(1, suspended ? 1 : 0);
        update.Bind(2, Folded.LocalPart(localPart));
        update.Bind(3, Folded.Domain(domain));
        update.Run();
        return database.Changes == 0 ? DirectoryChange.NotFound : DirectoryChange.Done;
    }

    public static DirectoryChange RemoveAccount(
        Database database, string localPart, string domain, long now, bool isKept)
    {
        var found = DirectoryRows.FindAccount(database, Folded.LocalPart(localPart), Folded.Domain(domain));
        if (found is null)
        {
            return DirectoryChange.NotFound;
        }

        Remove(database, found.Id.Value, now, isKept);
        return DirectoryChange.Done;
    }

    /// <summary>With the mailbox and all that hangs on either.</summary>
    public static void EraseAccount(Database database, long account, long now)
    {
        RemoveMailbox(database, account, now);
        RunFor(database, "DELETE FROM account WHERE id = ?", account);
    }

    public static DirectoryChange AddAlias(
        Database database, string localPart, string domain, ImmutableArray<string> targets)
    {
        var foldedDomain = Folded.Domain(domain);
        var foldedLocalPart = Folded.LocalPart(localPart);
        if (DirectoryRows.FindDomain(database, foldedDomain) is not { } found)
        {
            return DirectoryChange.NotFound;
        }

        if (targets.Any(target => IsSame(target, foldedLocalPart, foldedDomain)))
        {
            return DirectoryChange.Conflict;
        }

        if (DirectoryRows.FindAlias(database, foldedLocalPart, foldedDomain) is not null
            || DirectoryRows.FindAccount(database, foldedLocalPart, foldedDomain) is not null)
        {
            return DirectoryChange.AlreadyExists;
        }

        InsertAlias(database, found.Id, localPart, targets);
        return DirectoryChange.Done;
    }

    public static void InsertAlias(
        Database database, DomainId domain, string localPart, ImmutableArray<string> targets)
    {
        var folded = Folded.LocalPart(localPart);
        var insert = database.GetShared(DirectorySql.InsertAlias);
        insert.Bind(1, domain.Value);
        insert.Bind(2, folded);
        insert.Bind(3, localPart);
        insert.Run();
        var insertTarget = database.Get(
            "INSERT INTO alias_target (domain, folded, position, target) VALUES (?, ?, ?, ?)");
        for (var position = 0; position < targets.Length; position++)
        {
            insertTarget.Bind(1, domain.Value);
            insertTarget.Bind(2, folded);
            insertTarget.Bind(3, position);
            insertTarget.Bind(4, targets[position]);
            insertTarget.Run();
        }
    }

    public static DirectoryChange RemoveAlias(Database database, string localPart, string domain)
    {
        var foldedLocalPart = Folded.LocalPart(localPart);
        if (DirectoryRows.FindAlias(database, foldedLocalPart, Folded.Domain(domain)) is not { } found)
        {
            return DirectoryChange.NotFound;
        }

        foreach (var sql in (ReadOnlySpan<string>)[
            "DELETE FROM alias_target WHERE domain = ? AND folded = ?",
                "DELETE FROM alias WHERE domain = ? AND folded = ?"])
        {
            var delete = database.Get(sql);
            delete.Bind(1, found.Domain.Value);
            delete.Bind(2, foldedLocalPart);
            delete.Run();
        }

        return DirectoryChange.Done;
    }

    private static bool IsSame(string address, string foldedLocalPart, string foldedDomain)
    {
        var at = address.LastIndexOf('@');
        return at > 0 && Folded.LocalPart(address[..at]) == foldedLocalPart
            && DomainName.ToAscii(address[(at + 1)..]) == DomainName.ToAscii(foldedDomain);
    }

    private static long FindOrAddTenant(Database database, string tenant)
    {
        var folded = Folded.Tenant(tenant);
        var find = database.GetShared(DirectorySql.FindTenant);
        find.Bind(1, folded);
        var id = find.Step() ? find.Long(0) : 0;
        find.Reset();
        if (id == 0)
        {
            id = NextId(database, "tenant");
            var insert = database.GetShared(DirectorySql.InsertTenant);
            insert.Bind(1, id);
            insert.Bind(2, tenant);
            insert.Bind(3, folded);
            insert.Run();
        }

        return id;
    }

    /// <summary>False when a user or an alias has the name already.</summary>
    public static bool AddAccount(Database database, long tenant, long domain, string localPart, ScramKeys? keys)
    {
        var folded = Folded.LocalPart(localPart);
        var taken = database.Get(
            "SELECT 1 FROM account WHERE domain = ?1 AND folded = ?2 "
            + "UNION ALL SELECT 1 FROM alias WHERE domain = ?1 AND folded = ?2 LIMIT 1");
        taken.Bind(1, domain);
        taken.Bind(2, folded);
        var isTaken = taken.Step();
        taken.Reset();
        if (isTaken)
        {
            return false;
        }

        var id = NextId(database, "account");
        var insert = database.Get(
            "INSERT INTO account (id, tenant, domain, local_part, folded, salt, iterations, stored_key, server_key) "
            + "VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)");
        insert.Bind(1, id);
        insert.Bind(2, tenant);
        insert.Bind(3, domain);
        insert.Bind(4, localPart);
        insert.Bind(5, folded);
        BindKeys(insert, 6, keys);
        insert.Run();
        var validity = NextUidValidity(database);
        var mailbox = database.Get("INSERT INTO mailbox (id, tenant, next_uidvalidity) VALUES (?, ?, ?)");
        mailbox.Bind(1, id);
        mailbox.Bind(2, tenant);
        mailbox.Bind(3, validity + 1);
        mailbox.Run();
        var inbox = database.Get("INSERT INTO folder (mailbox, id, name, uidvalidity) VALUES (?, ?, 'INBOX', ?)");
        inbox.Bind(1, id);
        inbox.Bind(2, FolderId.Inbox.Value);
        inbox.Bind(3, validity);
        inbox.Run();
        return true;
    }

    /// <summary>The time in seconds, as RFC 9051 §2.3.1.1 suggests, or one more than the last.</summary>
    private static long NextUidValidity(Database database)
    {
        var next = database.Get(
            "UPDATE id_block SET next = max(next, CAST(strftime('%s', 'now') AS INTEGER)) + 1 "
            + "WHERE kind = 'uidvalidity' RETURNING next - 1");
        _ = next.Step();
        var value = next.Long(0);
        next.Reset();
        return value;
    }

    public static void BindKeys(Statement statement, int first, ScramKeys? keys)
    {
        if (keys is null)
        {
            for (var parameter = first; parameter < first + 4; parameter++)
            {
                statement.BindNull(parameter);
            }

            return;
        }

        statement.Bind(first, keys.Salt.AsSpan());
        statement.Bind(first + 1, keys.Iterations);
        statement.Bind(first + 2, keys.StoredKey.AsSpan());
        statement.Bind(first + 3, keys.ServerKey.AsSpan());
    }

    /// <summary>That the tenant may still get.</summary>
    public static long UsersLeft(Database database, long tenant)
    {
        var limit = database.GetShared(TenantSql.UsersLeft);
        limit.Bind(1, tenant);
        var left = limit.Step() ? limit.Long(0) : long.MaxValue;
        limit.Reset();
        return left;
    }

    private static void Remove(Database database, long account, long now, bool isKept)
    {
        if (isKept)
        {
            RemovedRows.HideAccount(database, account, now);
        }
        else
        {
            EraseAccount(database, account, now);
        }
    }

    // Bodies are left to the sweeper: others may hold the same, and a session may be sending one. Removed messages
    // stand under the negative number.
    private static void RemoveMailbox(Database database, long mailbox, long now)
    {
        var mark = database.Get(
            "INSERT OR REPLACE INTO unreferenced (body, since) SELECT DISTINCT body, ?1 FROM message "
            + "WHERE mailbox IN (?2, -?2)");
        mark.Bind(1, now);
        mark.Bind(2, mailbox);
        mark.Run();
        RunFor(database, "DELETE FROM message WHERE mailbox IN (?1, -?1)", mailbox);
        RunFor(database, "DELETE FROM subscription WHERE mailbox = ?", mailbox);
        RunFor(database, "DELETE FROM keyword WHERE mailbox = ?", mailbox);
        RunFor(database, "DELETE FROM tombstone WHERE mailbox = ?", mailbox);
        RunFor(database, "DELETE FROM import_mark WHERE mailbox = ?", mailbox);
        RunFor(database, "DELETE FROM foreign_unique_id WHERE mailbox = ?", mailbox);
        RunFor(database, "DELETE FROM auto_replied WHERE mailbox = ?", mailbox);
        RunFor(database, "DELETE FROM auto_reply WHERE mailbox = ?", mailbox);
        RunFor(database, "DELETE FROM sent_recipients WHERE account = ?", mailbox);
        RunFor(database, "DELETE FROM folder WHERE mailbox = ?", mailbox);
        RunFor(database, "DELETE FROM mailbox WHERE id = ?", mailbox);
    }

    private static void RunFor(Database database, string sql, long key)
    {
        var statement = database.Get(sql);
        statement.Bind(1, key);
        statement.Run();
    }

    private static long NextId(Database database, string kind)
    {
        var take = database.GetShared(DirectorySql.TakeId);
        take.Bind(1, kind);
        _ = take.Step();
        var id = take.Long(0);
        take.Reset();
        return id;
    }
}
