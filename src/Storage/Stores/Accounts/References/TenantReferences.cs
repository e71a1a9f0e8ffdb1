using MailCluster.Shared;
using MailCluster.Storage.Declarations;

namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>Names the features that a tenant uses, when the tenant is removed or a domain leaves it.</summary>
internal static class TenantReferences
{
    public static readonly AddressUse LeftBehind = new(FindLeftBehindAsync);

    public static async ValueTask<ReferenceReport> FindOwnedAsync(ISqlSession session, TenantId tenant)
    {
        const string Effect = "They are deleted with the tenant.";
        var report = new ReferenceReport(isForHost: true);
        await AddAsync("administrator", new(UserReferences.AdministratorKind, "Administrators", Effect, Follows: true))
            .ConfigureAwait(false);
        await AddAsync("api_token", new("token", "API tokens", Effect, Follows: true)).ConfigureAwait(false);
        report.Add(
            new("tenant-setting", "Settings", Effect, Follows: true),
            await ListUsedAsync(session, tenant.Value).ConfigureAwait(false));
        report.Add(
            new("removed-user", "Removed users", "They cannot be restored once the tenant is removed."),
            await session.ListAsync(
                "SELECT local_part || '@' || removed_from FROM account WHERE tenant = $1 AND removed >= 0",
                static row => row.Text(0), -tenant.Value).ConfigureAwait(false));
        return report;

        async Task AddAsync(string table, ReferenceKind kind) => report.Add(kind, await session.ListAsync(
            $"SELECT name FROM {table} WHERE tenant = $1", static row => row.Text(0), tenant.Value)
            .ConfigureAwait(false));
    }

    private static async ValueTask FindLeftBehindAsync(AddressScan scan, ReferenceReport report)
    {
        if (scan.Change.IsMove)
        {
            report.Add(
                new("tenant-setting", "Settings of the old tenant", "They no longer apply to the domain."),
                await ListUsedAsync(scan.Session, scan.Tenant).ConfigureAwait(false));
        }
    }

    private static async ValueTask<List<string>> ListUsedAsync(ISqlSession session, long tenant)
    {
        List<string> used = [];
        foreach (var feature in Features.All)
        {
            foreach (var table in feature.Tables.Where(static table => table.Owner == OwnerKind.Tenant))
            {
                if (ConditionOf(table) is { } condition && await session.NumberAsync(
                    $"SELECT {table.OwnerColumn} FROM {table.Name} WHERE {condition} LIMIT 1", tenant)
                    .ConfigureAwait(false) is not null)
                {
                    used.Add(feature.Name);
                }
            }
        }

        return used;
    }

    /// <summary>Selects the rows that show that tenant $1 uses a feature. Columns count if they are set.</summary>
    private static string? ConditionOf(DeclaredTable table) => table switch
    {
        { Columns: [{ IsPermanentId: true }] } => null,
        { Transfer: Transfer.Columns } => $"{table.Where} AND (" + string.Join(" OR ", table.Columns.Select(
            static column => column.Default is { } unset ? $"{column.Name} <> {unset}" : $"{column.Name} IS NOT NULL"))
            + ")",
        { Transfer: Transfer.Rows or Transfer.Files, Key: not null } => table.Where,
        _ => null,
    };
}
