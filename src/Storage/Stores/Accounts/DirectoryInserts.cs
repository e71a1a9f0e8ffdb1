using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sending;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Stores.Migration;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Accounts;

internal readonly record struct NewAccount(
    string LocalPart, ScramKeys? Keys = null, string? ForeignHash = null, Party SuspendedBy = Party.None,
    long? StorageOctets = null, string? DirectoryKey = null, string? DisplayName = null,
    bool MustChangePassword = false, long? OwnStorageOctets = null, string? Plan = null,
    ImportedLogin Imported = ImportedLogin.None);

/// <summary>
/// Adds domains, accounts and aliases inside a directory transaction. The caller must have checked that the names are
/// free.
/// </summary>
internal static class DirectoryInserts
{
    /// <summary>Rows per statement, so that each statement of a large import ends within the command timeout.</summary>
    public const int BatchRows = 2000;

    /// <summary>Adds the domain with its postmaster, and the tenant if it is new.</summary>
    /// <param name="isNew">False for a domain that was in use before. It gets no default routing and no setup.</param>
    public static async ValueTask<DomainRecord> InsertDomainAsync(
        this ISqlSession session, string tenant, string domain, Party by, DateTimeOffset now, bool isNew = true)
    {
        DirectorySession.Announce(session, ChangeNotice.OfDomain(domain));
        if (await session.NumberAsync("SELECT id FROM tenant WHERE folded = $1", Folded.Tenant(tenant))
            .ConfigureAwait(false) is not { } tenantId)
        {
            tenantId = await session.InsertTenantAsync(tenant).ConfigureAwait(false);
        }

        var id = await TakeIdsAsync(session, "domain", 1).ConfigureAwait(false);
        _ = await session.RunAsync(
            "INSERT INTO domain (id, tenant, name, folded, owned_since, routing, in_setup) "
            + "VALUES ($1, $2, $3, $4, $5, $6, $7)",
            id, tenantId, domain, Folded.Domain(domain), now.ToUnixTimeMilliseconds(), (long)DomainRouting.Auto,
            isNew ? 1L : 0L).ConfigureAwait(false);
        var added = new DomainRecord(new DomainId(id), new TenantId(tenantId), domain);
        if (isNew)
        {
            _ = await RoutingStore.ApplyDefaultAsync(session, added.Id).ConfigureAwait(false);
        }

        await LostAddressStore.MarkAsync(session, added.Id, domain).ConfigureAwait(false);
        _ = await DomainClaimStore.DeleteAsync(session, added.Tenant, domain).ConfigureAwait(false);
        await session.InsertAccountsAsync(added, [new(ImportPlan.Postmaster)], by, now).ConfigureAwait(false);
        return added;
    }

    /// <returns>The tenant's id.</returns>
    public static async ValueTask<long> InsertTenantAsync(this ISqlSession session, string name)
    {
        var id = await TakeIdsAsync(session, "tenant", 1).ConfigureAwait(false);
        _ = await session.RunAsync(
            "INSERT INTO tenant (id, name, folded) VALUES ($1, $2, $3)", id, name, Folded.Tenant(name))
            .ConfigureAwait(false);
        return id;
    }

    /// <summary>Adds the accounts with their mailboxes.</summary>
    /// <param name="by">The party that adds them; see <see cref="InheritedTerms"/>.</param>
    public static async ValueTask InsertAccountsAsync(
        this ISqlSession session, DomainRecord domain, IEnumerable<NewAccount> accounts, Party by, DateTimeOffset now)
    {
        foreach (var batch in accounts.Chunk(BatchRows))
        {
            DirectorySession.Announce(
                session, ChangeNotice.OfEach(batch, user => ChangeNotice.OfAddress($"{user.LocalPart}@{domain.Name}")));
            var credentials = await CredentialWriter.OpenAsync(session).ConfigureAwait(false);
            var first = await TakeIdsAsync(session, "account", batch.Length).ConfigureAwait(false);
            long[] ids = [.. Enumerable.Range(0, batch.Length).Select(index => first + index)];
            await session.InsertAsync(
                "account",
                [
                    new("id", ids),
                    Column("tenant", batch, _ => domain.Tenant.Value),
                    Column("domain", batch, _ => domain.Id.Value),
                    Column("local_part", batch, static account => account.LocalPart),
                    Column("folded", batch, static account => Folded.LocalPart(account.LocalPart)),
                    Column("salt", batch, static account => account.Keys?.Salt.ToArray()),
                    Column("iterations", batch, static account => account.Keys?.Iterations),
                    Column("stored_key", batch, account => credentials.StoredKey(account.Keys)),
                    Column("server_key", batch, account => credentials.ServerKey(account.Keys)),
                    Column("foreign_hash", batch, account => credentials.ImportedHash(account.ForeignHash)),
                    Column("suspended", batch, static account => account.SuspendedBy != Party.None),
                    Column("storage_octets", batch, static account => account.StorageOctets),
                    Column("directory_key", batch, static account => account.DirectoryKey),
                    Column("display_name", batch, static account => account.DisplayName),
                    Column("folded_name", batch, static account => Folded.Person(account.DisplayName)),
                    Column("must_change_password", batch, static account => account.MustChangePassword ? 1 : 0),
                    Column("own_storage_octets", batch, static account => account.OwnStorageOctets),
                    Column("added_at", batch, _ => now.ToUnixTimeMilliseconds()),
                    Column("plan", batch, static account => account.Plan),
                    Column("imported_login", batch, static account => (int)account.Imported),
                    Column("suspended_by_host", batch, static one => SuspensionStore.Stored(one.SuspendedBy).Host),
                    Column("suspended_by", batch, static one => SuspensionStore.Stored(one.SuspendedBy).Others),
                    Column(
                        "directory_suspended", batch, static one => SuspensionStore.Stored(one.SuspendedBy).Directory),
                ]).ConfigureAwait(false);
            await InsertMailboxesAsync(session, domain.Tenant, ids, now).ConfigureAwait(false);
            var added = batch.Select(static account => Folded.LocalPart(account.LocalPart)).Zip(ids).ToDictionary();
            await InheritedTerms.ApplyAsync(session, domain, added, by).ConfigureAwait(false);
        }
    }

    public static async ValueTask InsertAliasesAsync(
        this ISqlSession session, DomainId domain,
        IEnumerable<(string LocalPart, ImmutableArray<string> Targets)> aliases)
    {
        foreach (var batch in aliases.Chunk(BatchRows))
        {
            await session.InsertAsync(
                "alias",
                [
                    Column("domain", batch, _ => domain.Value),
                    Column("folded", batch, static alias => Folded.LocalPart(alias.LocalPart)),
                    Column("local_part", batch, static alias => alias.LocalPart),
                ]).ConfigureAwait(false);
            var targets = batch.SelectMany(static alias => alias.Targets.Select(
                (target, position) => (Folded: Folded.LocalPart(alias.LocalPart), Position: position, Target: target)));
            foreach (var rows in targets.Chunk(BatchRows))
            {
                await session.InsertAsync(
                    "alias_target",
                    [
                        Column("domain", rows, _ => domain.Value),
                        Column("folded", rows, static row => row.Folded),
                        Column("position", rows, static row => row.Position),
                        Column("target", rows, static row => row.Target),
                    ]).ConfigureAwait(false);
            }
        }
    }

    /// <returns>NotFound if there is no such alias.</returns>
    public static async ValueTask<DirectoryChange> DeleteAliasAsync(
        this ISqlSession session, DomainId domain, string folded)
    {
        _ = await session.RunAsync("DELETE FROM alias_target WHERE domain = $1 AND folded = $2", domain.Value, folded)
            .ConfigureAwait(false);
        return await session.ChangeRowAsync("DELETE FROM alias WHERE domain = $1 AND folded = $2", domain.Value, folded)
            .ConfigureAwait(false);
    }

    private static async ValueTask InsertMailboxesAsync(
        ISqlSession session, TenantId tenant, long[] ids, DateTimeOffset now)
    {
        // UIDVALIDITY is the time in seconds, as RFC 9051 §2.3.1.1 suggests, but always above the last value.
        // All mailboxes of a change share the reserved value.
        var uidValidity = (session as DirectorySession)?.TakeIds("uidvalidity", 0) ?? (await session.NumberAsync(
            "UPDATE id_block SET next = CASE WHEN next > $1 THEN next ELSE $1 END + 1 WHERE kind = 'uidvalidity' "
            + "RETURNING next - 1",
            now.ToUnixTimeSeconds()).ConfigureAwait(false))!.Value;
        await session.InsertAsync(
            "mailbox",
            [
                new("id", ids),
                Column("tenant", ids, _ => tenant.Value),
                Column("next_uidvalidity", ids, _ => uidValidity + 1),
            ]).ConfigureAwait(false);
        await session.InsertAsync(
            "folder",
            [
                new("mailbox", ids),
                Column("id", ids, static _ => FolderId.Inbox.Value),
                Column("name", ids, static _ => "INBOX"),
                Column("uidvalidity", ids, _ => uidValidity),
            ]).ConfigureAwait(false);
    }

    /// <returns>The first of <paramref name="count"/> consecutive ids.</returns>
    private static async ValueTask<long> TakeIdsAsync(ISqlSession session, string kind, long count) =>
        (session as DirectorySession)?.TakeIds(kind, count) ?? (await session.NumberAsync(
            "UPDATE id_block SET next = next + $2 WHERE kind = $1 RETURNING next - $2", kind, count)
            .ConfigureAwait(false))!.Value;

    private static SqlColumn Column<TRow, TValue>(string name, TRow[] rows, Converter<TRow, TValue> value) =>
        new(name, Array.ConvertAll(rows, value));
}
