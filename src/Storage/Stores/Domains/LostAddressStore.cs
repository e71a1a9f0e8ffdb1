using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Stores.Domains;

/// <param name="Marks">Counts the changes since the last check, so that a running check notices a further one.</param>
internal sealed record MarkedDomain(DomainId Id, string Name, long Marks);

/// <param name="Person">Null if the user is removed.</param>
internal sealed record RemoteRecovery(long Owner, Invitee? Person, string Address);

internal sealed record RemoteArchive(TenantId Tenant, string TenantName, string Address);

/// <summary>
/// Finds the recovery addresses and archives that were set for another server, in a domain that is now hosted here. A
/// change of the domain's routing marks it in the same commit, and a job then tells their owners.
/// </summary>
internal sealed class LostAddressStore(ISqlEngine engine, TimeProvider time)
{
    /// <summary>The text after the last "@". An index of each table has this expression.</summary>
    private const string Domain = "lower(substr(address, length(rtrim(address, replace(address, '@', ''))) + 1))";

    private const string RecoveryInDomain = $"FROM recovery_address WHERE holder = 0 AND {Domain} IN ($1, $2)";
    private const string ArchivesInDomain = $"FROM tenant_archive WHERE is_remote = 1 AND {Domain} IN ($1, $2)";

    private const string Mark = $"""
        UPDATE domain SET address_marks = address_marks + 1
        WHERE id = $3 AND (EXISTS (SELECT 1 {RecoveryInDomain}) OR EXISTS (SELECT 1 {ArchivesInDomain}))
        """;

    private const string ListRecovery = $"SELECT owner, address {RecoveryInDomain} AND told < $3 LIMIT $4";

    private const string ListArchives = $"""
        SELECT tenant, (SELECT t.name FROM tenant t WHERE t.id = tenant_archive.tenant), address {ArchivesInDomain}
        AND told < $3 AND (tenant = $5 OR $5 = 0) LIMIT $4
        """;

    /// <summary>An MX that changes back and forth must not flood other people with notices.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromDays(7);

    /// <summary>Marks a domain whose mail may have become local, if anybody has such an address in it.</summary>
    public static async ValueTask MarkAsync(ISqlSession session, DomainId domain, string name)
    {
        var (ascii, unicode) = FormsOf(name);
        if (await session.RunAsync(Mark, ascii, unicode, domain.Value).ConfigureAwait(false) > 0)
        {
            DirectorySession.Announce(session, ChangeNotice.Of(domain, Topics.Jobs));
        }
    }

    public ValueTask<MarkedDomain?> FindMarkedAsync(CancellationToken cancel) => engine.ReadAsync(
        static session => session.FindAsync(
            "SELECT id, name, address_marks FROM domain WHERE address_marks > 0 ORDER BY id LIMIT 1",
            static row => new MarkedDomain(new(row.Number(0)), row.Text(1), row.Number(2))),
        cancel);

    public Task UnmarkAsync(MarkedDomain domain, CancellationToken cancel) => WriteAsync(
        "UPDATE domain SET address_marks = 0 WHERE id = $1 AND address_marks = $2", domain.Id.Value, domain.Marks,
        cancel);

    /// <summary>Lists the recovery addresses in the domain whose owners have not been told recently.</summary>
    public ValueTask<List<RemoteRecovery>> ListRecoveryAsync(string domain, int limit, CancellationToken cancel) =>
        engine.ReadAsync(
            async session =>
            {
                var (ascii, unicode) = FormsOf(domain);
                var rows = await session.ListAsync(
                    ListRecovery, static row => (Owner: row.Number(0), Address: row.Text(1)), ascii, unicode,
                    ToldBefore(), (long)limit).ConfigureAwait(false);
                List<RemoteRecovery> found = [];
                foreach (var (owner, address) in rows)
                {
                    found.Add(new(owner, await FindPersonAsync(session, owner).ConfigureAwait(false), address));
                }

                return found;
            },
            cancel);

    /// <summary>Lists the archives in the domain whose tenants have not been told recently.</summary>
    /// <param name="only">Null for all tenants.</param>
    public ValueTask<ImmutableArray<RemoteArchive>> ListArchivesAsync(
        string domain, TenantId? only, int limit, CancellationToken cancel)
    {
        var (ascii, unicode) = FormsOf(domain);
        return engine.ReadAsync(
            session => session.ListAsync(
                ListArchives, static row => new RemoteArchive(new(row.Number(0)), row.Text(1), row.Text(2)), ascii,
                unicode, ToldBefore(), (long)limit, only?.Value ?? 0),
            cancel);
    }

    public Task SetToldAsync(RemoteRecovery recovery, CancellationToken cancel) =>
        WriteAsync("UPDATE recovery_address SET told = $2 WHERE owner = $1", recovery.Owner, Now(), cancel);

    public Task SetToldAsync(RemoteArchive archive, CancellationToken cancel) =>
        WriteAsync("UPDATE tenant_archive SET told = $2 WHERE tenant = $1", archive.Tenant.Value, Now(), cancel);

    private static (string Ascii, string Unicode) FormsOf(string domain)
    {
        var folded = Folded.Domain(domain);
        return (DomainName.ToAscii(folded), DomainName.ToUnicode(folded));
    }

    private static async ValueTask<Invitee?> FindPersonAsync(ISqlSession session, long login)
    {
        if (login > 0)
        {
            var user = await session.FindAccountAsync(new AccountId(login)).ConfigureAwait(false);
            return user is null ? null : new(user);
        }

        var administrator = await AdministratorStore.FindAsync(session, -login).ConfigureAwait(false);
        return administrator is null ? null : new(null, administrator);
    }

    private long Now() => time.GetUtcNow().ToUnixTimeMilliseconds();

    private long ToldBefore() => (time.GetUtcNow() - Pause).ToUnixTimeMilliseconds();

    private async Task WriteAsync(string sql, long id, long value, CancellationToken cancel) =>
        await engine.WriteBookkeepingAsync(session => session.RunAsync(sql, id, value), cancel).ConfigureAwait(false);
}
