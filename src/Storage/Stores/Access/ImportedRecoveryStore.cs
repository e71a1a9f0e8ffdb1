using System.Collections.Immutable;
using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores.Access;

/// <param name="LastLink">When the last link to reset the password was sent, if the audit log has one.</param>
internal sealed record ImportedRecovery(string User, string Address, DateTimeOffset? LastLink);

/// <summary>
/// Finds the recovery addresses that an import has confirmed. No row records the origin of an address. So it counts as
/// imported if its user may come from an import, and the audit log has no confirmation by a link.
/// </summary>
internal sealed class ImportedRecoveryStore(ISqlEngine engine)
{
    private const int PageSize = 1000;

    /// <summary>The page is cut first, so that no statement reads more than a page of addresses.</summary>
    private const string Page = """
        SELECT r.owner, r.address, coalesce(a.local_part || '@' || d.name, ''), coalesce(a.tenant, 0),
            CASE WHEN d.id IS NULL OR EXISTS (
                SELECT 1 FROM audit l WHERE l.account = r.owner AND l.account <> 0 AND (l.action = 'recovery.confirm'
                    OR (l.action = 'invitation.mail' AND l.changes LIKE '%"useForRecovery","old":null,"new":"true"%')))
                THEN 0 ELSE a.imported_login END,
            (SELECT max(l.at) FROM audit l
                WHERE l.account = r.owner AND l.account <> 0 AND l.action = 'recovery.request')
        FROM (SELECT owner, address FROM recovery_address WHERE owner > $1 ORDER BY owner LIMIT $2) r
        LEFT JOIN account a ON a.id = r.owner LEFT JOIN domain d ON d.id = a.domain
        ORDER BY r.owner
        """;

    private const string FindImport = "SELECT 1 FROM audit WHERE tenant = $1 AND action = 'user.import' LIMIT 1";

    private readonly Dictionary<long, bool> _hasImport = [];

    /// <summary>Returns at most that many addresses, those of the oldest users first.</summary>
    public async Task<List<ImportedRecovery>> ListAsync(int limit, CancellationToken cancellationToken)
    {
        List<ImportedRecovery> found = [];
        var after = 0L;
        while (await ReadPageAsync(after, cancellationToken).ConfigureAwait(false) is [.., var last] page)
        {
            foreach (var row in page)
            {
                if (await MayBeImportedAsync(row, cancellationToken).ConfigureAwait(false))
                {
                    found.Add(row.Recovery);
                }

                if (found.Count == limit)
                {
                    return found;
                }
            }

            after = last.Owner;
        }

        return found;
    }

    private static Row Read(ISqlRow row) => new(
        row.Number(0), row.Number(3), (ImportedLogin)row.Number(4),
        new(row.Text(2), row.Text(1), row.IsNull(5) ? null : row.Time(5)));

    private ValueTask<ImmutableArray<Row>> ReadPageAsync(long after, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.ListAsync(Page, Read, after, (long)PageSize), cancellationToken);

    /// <summary>Once the password has changed, an imported user looks like one who was added by hand.</summary>
    private async ValueTask<bool> MayBeImportedAsync(Row row, CancellationToken cancellationToken)
    {
        if (!row.Login.HasFlag(ImportedLogin.Recorded))
        {
            return false;
        }

        if (row.Login.HasFlag(ImportedLogin.Password))
        {
            return true;
        }

        if (!_hasImport.TryGetValue(row.Tenant, out var hasImport))
        {
            var entry = await engine.ReadAsync(
                session => session.NumberAsync(FindImport, row.Tenant), cancellationToken).ConfigureAwait(false);
            hasImport = entry is not null;
            _hasImport[row.Tenant] = hasImport;
        }

        return hasImport;
    }

    /// <param name="Login">None if the user is removed, or if a link has confirmed the address.</param>
    private sealed record Row(long Owner, long Tenant, ImportedLogin Login, ImportedRecovery Recovery);
}
