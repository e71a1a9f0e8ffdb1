using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Sharing;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Calendars;

/// <summary>A user, shared mailbox or group in a tenant's address book.</summary>
/// <param name="Id">The id of an account, or the negative id of a group.</param>
internal readonly record struct BookEntry(long Id, string? Name, string? Address);

/// <summary>One row of the log of a tenant's address book.</summary>
/// <param name="Stamp">A random number, because versions repeat in a new log and after a database restore.</param>
/// <param name="Entry">The id of the entry that was added, changed or removed, or 0 for the start of the log.</param>
internal sealed record BookChange(long Version, long Stamp, long Entry);

/// <summary>
/// Reads a tenant's address book straight from its accounts and groups. Triggers log the last 5,000 changes while the
/// book is turned on, and start the log anew when all entries may have changed.
/// </summary>
internal sealed class TenantBookStore(ISqlEngine engine)
{
    /// <summary>
    /// Lists what the plans in this tenant say about visibility. A change of a plan cannot restart the logs of all its
    /// tenants, so this is mixed into the stamps, which then no longer match those that clients have.
    /// </summary>
    private const string Plans = $"""
        (SELECT string_agg(v.state, ' ') FROM (
            SELECT p.name || '=' || (p.switches_off & {SwitchBits.Visible}) AS state FROM service_plan p
            WHERE ((p.switches_off | p.switches_on) & {SwitchBits.Visible}) <> 0
                AND (SELECT 1 FROM account a WHERE a.tenant = $1 AND a.plan = p.name LIMIT 1) = 1
            UNION ALL SELECT 'hidden' FROM tenant t
            WHERE t.id = $1 AND ({SwitchSql.Planned} & {SwitchBits.Visible}) <> 0) v)
        """;

    private const string Changes = $"SELECT version, stamp, entry, {Plans} FROM tenant_book_change WHERE tenant = $1 ";

    private const string Groups =
        "SELECT -g.id, g.name, (SELECT min(l.local_part || '@' || d.name) FROM group_address l "
        + "JOIN domain d ON d.id = l.domain WHERE l.user_group = g.id AND d.tenant = g.tenant) "
        + $"FROM user_group g WHERE g.tenant = $1 AND {Visibility.OfGroup}";

    private static readonly string Users =
        "SELECT a.id AS id, a.display_name AS name, a.local_part || '@' || d.name AS address FROM account a "
        + "JOIN domain d ON d.id = a.domain WHERE a.tenant = $1 AND NOT a.suspended AND a.folded <> 'postmaster' "
        + $"AND {Visibility.OfUser("a")}";

    /// <inheritdoc cref="Visibility.IsOpenAsync"/>
    public ValueTask<bool> IsOpenAsync(TenantId tenant, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => Visibility.IsOpenAsync(session, tenant), cancellationToken);

    /// <summary>Returns the last change, or null if the tenant has turned the book off.</summary>
    public ValueTask<BookChange?> FindLastAsync(TenantId tenant, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.FindAsync(Changes + "ORDER BY version DESC LIMIT 1", ReadChange, tenant.Value),
            cancellationToken);

    /// <summary>Lists the changes from a version on, including that version.</summary>
    public ValueTask<ImmutableArray<BookChange>> ListChangesAsync(
        TenantId tenant, long from, long limit, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            Changes + "AND version >= $2 ORDER BY version LIMIT $3", ReadChange, tenant.Value, from, limit),
        cancellationToken);

    /// <summary>Lists the entries after an id, in the order of their ids.</summary>
    public ValueTask<ImmutableArray<BookEntry>> ListAsync(
        TenantId tenant, long after, long limit, CancellationToken cancellationToken) => ListAsync(
        $"{Users} AND a.id > $2 UNION ALL {Groups} AND -g.id > $2 ORDER BY 1 LIMIT $3", [tenant.Value, after, limit],
        cancellationToken);

    /// <summary>Lists the entries whose name or address contains one of the words, in any letter case.</summary>
    /// <param name="words">At least one. Each has only lowercase ASCII letters and digits.</param>
    public ValueTask<ImmutableArray<BookEntry>> SearchAsync(
        TenantId tenant, IReadOnlyList<string> words, CancellationToken cancellationToken)
    {
        var matches = words.Select(static (_, index) =>
            FormattableString.Invariant($"lower(e.name) LIKE ${index + 2} OR lower(e.address) LIKE ${index + 2}"));
        return ListAsync(
            $"SELECT e.id, e.name, e.address FROM ({Users} UNION ALL {Groups}) e WHERE {string.Join(" OR ", matches)}",
            [tenant.Value, .. words.Select(static word => $"%{word}%")], cancellationToken);
    }

    /// <summary>Returns those of the entries that exist in this tenant.</summary>
    public ValueTask<ImmutableArray<BookEntry>> FindAsync(
        TenantId tenant, long[] ids, CancellationToken cancellationToken) => ListAsync(

        // The sum keeps the planner from reading the whole tenant through its index.
        $"{Users.Replace("a.tenant =", "a.tenant + 0 =", StringComparison.Ordinal)} AND a.id = ANY ($2) "
        + $"UNION ALL {Groups} AND g.id = ANY ($3)",
        [tenant.Value, ids, Array.ConvertAll(ids, static id => -id)], cancellationToken);

    public Task<DirectoryChange> SwitchAsync(TenantId tenant, bool isOn, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(tenant), default(ChangeNotice),
            session => session.ChangeRowAsync(
                "UPDATE tenant SET address_book = $2 WHERE id = $1", tenant.Value, isOn ? 1L : 0L),
            cancellationToken);

    private static BookChange ReadChange(ISqlRow row) => new(
        row.Number(0), (row.TextOrNull(3)?.Split(' ') ?? []).Aggregate(row.Number(1), Mix), row.Number(2));

    private static long Mix(long stamp, string state) =>
        stamp ^ BinaryPrimitives.ReadUInt32LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(state)));

    private ValueTask<ImmutableArray<BookEntry>> ListAsync(
        string sql, object[] values, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            sql,
            static row => new BookEntry(
                row.Number(0), row.IsNull(1) ? null : PersonName.Clean(row.Text(1)),
                row.IsNull(2) ? null : row.Text(2)),
            values),
        cancellationToken);
}
